package plan

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

// The list of a removal's discarded data is committed with it, as part of the topology. The meta group's leader copies it from there to the
// audit log, so no node has to survive for that. The next removal waits for the copy.

// Limits of a list of obstacles.
const (
	MaxObstacles   = 20_000
	maxListBytes   = 3 << 20   // as JSON without texts, so that a response has room for those
	maxPackedBytes = 384 << 10 // so that the topology fits into one entry of the log
)

const moreObstacles = "more-obstacles"

// Bounded cuts a list to its limits. Its last entry then counts the rest, including the entries that an earlier call cut from a part of it.
func Bounded(all []inspect.Obstacle) []inspect.Obstacle {
	var listed []inspect.Obstacle
	omitted := 0
	for _, o := range all {
		if o.Code != moreObstacles {
			listed = append(listed, o)
			continue
		}
		count, _ := strconv.Atoi(o.Values["count"])
		omitted += count
	}
	n := min(len(listed), MaxObstacles)
	for !fits(listed[:n]) {
		n -= 1 + n/8
	}
	if omitted += len(listed) - n; omitted == 0 {
		return listed
	}
	return append(slices.Clip(listed[:n]), inspect.NewObstacle(inspect.MayDiscard, moreObstacles, "count", omitted))
}

func fits(list []inspect.Obstacle) bool {
	plain, _ := json.Marshal(list) // strings always encode
	return len(plain) <= maxPackedBytes || len(plain) <= maxListBytes && len(pack(list)) <= maxPackedBytes
}

func pack(list []inspect.Obstacle) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_ = json.NewEncoder(w).Encode(list) // strings always encode, and a buffer takes any write
	_ = w.Close()
	return packed.Bytes()
}

func unpack(packed []byte) (list []inspect.Obstacle, _ error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	err = json.NewDecoder(r).Decode(&list)
	return list, err
}

// Discarded lists the data that the removal of a broker group has discarded. The topology keeps that only until the next removal.
func Discarded(p topology.Topology, group string) []inspect.Obstacle {
	if d := p.LastDiscard; d != nil && d.Group == group {
		if list, err := unpack(d.Packed); err == nil {
			return list
		}
	}
	if r := p.Retired[group]; r.RemovedAt != 0 && !r.Forced {
		return nil
	}
	return []inspect.Obstacle{inspect.NewObstacle(inspect.MayDiscard, "removed-earlier", "group", group)}
}

// NotRestored returns the list for a restore that has removed some broker groups by leaving them out. groups must not be empty.
func NotRestored(groups []string) *topology.Discard {
	var list []inspect.Obstacle
	for _, name := range groups {
		list = append(list, inspect.NewObstacle(inspect.MayDiscard, "not-restored", "group", name))
	}
	return &topology.Discard{Group: groups[0], Packed: pack(list)}
}

// Audited is the goal that the audit log has the latest removal with its list, and that the topology records this.
type Audited struct{}

func (Audited) next(s *State) Decision {
	d := s.Topology.LastDiscard
	if d == nil || d.Audited {
		return Decision{}
	}
	return take(Step{Action: Audit, Group: d.Group})
}
