package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// clusterLedger records the acknowledged and consumed messages, and follows the topology and the replicas in the groups' logs.
type clusterLedger struct {
	c        *cluster
	w        *world
	messages []*clusterMessage
	byID     map[string]*clusterMessage
	audited  map[string]bool // the resources that have an audit record

	// These start over when the cluster is restored, which starts a new era.
	era      int
	logs     map[string]*groupTruth
	topology topology.Topology // the newest that is committed
	removals map[string]*removal
	moves    map[uint64][]uint64 // by server, those that were ever asked to take over its replicas
	named    map[uint64]bool     // the servers that were ever asked to take over a replica
}

type clusterMessage struct {
	id, group string
	kind      sendKind
	ackedAt   int64  // by the true clock; 0 unless it was acknowledged
	index     uint64 // of the first entry that stored it in this era
	storedAt  int64  // the time of that entry, in Unix microseconds
	consumed  bool
}

// groupTruth is the reference log of one broker group.
type groupTruth struct {
	entries map[uint64]truthEntry
	leaders map[uint64]int // by term
	term    uint64         // the newest with a leader
	voters  []uint64       // as that leader has last shown them
}

// A removal is a committed removal of a broker group.
type removal struct {
	micros      int64 // the time of its entry
	committedAt int64 // by the true clock, in Unix microseconds
	forced      bool
	discards    []inspect.Obstacle
	// backedUp is the last entry of the group that a backup had by then. It is nil unless backups were made before the retirement.
	backedUp *uint64
}

func newClusterLedger(c *cluster) *clusterLedger {
	l := &clusterLedger{c: c, w: c.w, byID: map[string]*clusterMessage{}, audited: map[string]bool{}}
	l.begin(topology.Topology{})
	return l
}

func (l *clusterLedger) begin(p topology.Topology) {
	l.era++
	l.topology, l.logs, l.removals = p, map[string]*groupTruth{}, map[string]*removal{}
	l.moves, l.named = map[uint64][]uint64{}, map[uint64]bool{}
}

func (l *clusterLedger) newMessage(group string, kind sendKind) *clusterMessage {
	m := &clusterMessage{id: fmt.Sprint("m", len(l.byID)), group: group, kind: kind}
	l.messages, l.byID[m.id] = append(l.messages, m), m
	return m
}

// groups returns the broker groups that exist, the meta group first.
func (l *clusterLedger) groups() []string {
	names := slices.DeleteFunc(slices.Clone(configuredGroups), func(name string) bool { return l.topology.Retired[name].Removed })
	for _, g := range l.topology.Groups {
		names = append(names, g.Name)
	}
	return names
}

func (l *clusterLedger) allowMove(from, to uint64) {
	l.named[to] = true
	if !slices.Contains(l.moves[from], to) {
		l.moves[from] = append(l.moves[from], to)
	}
}

func (l *clusterLedger) noneReplaced(nodes []uint64) bool {
	return !slices.ContainsFunc(nodes, func(id uint64) bool { return l.topology.Replacement(id) != 0 })
}

// observe compares a replica's newly applied entries with the other replicas, and checks its group's membership.
func (l *clusterLedger) observe(r *groupReplica) {
	t := l.logs[r.name]
	if t == nil {
		t = &groupTruth{entries: map[uint64]truthEntry{}, leaders: map[uint64]int{}}
		l.logs[r.name] = t
	}
	r.disks.watched = true
	defer func() { r.disks.watched = false }()
	for r.read < r.shard.Committed() {
		next, err := r.entries(r.read+1, func(e entry.Record) error { return l.add(r.name, t, e) })
		if errors.Is(err, seglog.ErrCompacted) {
			next = r.shard.First()
		} else if err != nil {
			if !r.isExcusedReadError(err) {
				l.w.violate("%s: %v", r, err)
			}
			return
		}
		r.read = next - 1
	}
	st := r.shard.Status()
	if !st.Leads {
		return
	}
	if other, ok := t.leaders[st.Term]; ok && other != r.id {
		l.w.violate("members %d and %d both lead group %s in term %d", other+1, r.id+1, r.name, st.Term)
	}
	t.leaders[st.Term] = r.id
	if st.Term < t.term {
		return
	}
	for _, id := range t.voters {
		if slices.Contains(st.Members.Voters, id) {
			continue
		}
		l.w.covered(Removed)
		if !l.succeeded(id, st.Members.Voters, membersMax) {
			l.w.violate("group %s has gone from the voters %v to %v without the replacement of %d", r.name, t.voters, st.Members.Voters, id)
		}
	}
	t.term, t.voters = st.Term, st.Members.Voters
	l.c.springTrap(st.Members)
}

// succeeded reports whether one of voters was asked to take over from a server, directly or through at most depth others.
func (l *clusterLedger) succeeded(id uint64, voters []uint64, depth int) bool {
	return depth > 0 && slices.ContainsFunc(l.moves[id], func(by uint64) bool {
		return slices.Contains(voters, by) || l.succeeded(by, voters, depth-1)
	})
}

func (l *clusterLedger) add(group string, t *groupTruth, r entry.Record) error {
	e := truthEntry{r.Term, r.Pos, maphash.Bytes(hashSeed, r.Data)}
	if known, ok := t.entries[r.Index]; ok {
		if known != e {
			return fmt.Errorf("entry %d of group %s differs from that of another replica", r.Index, group)
		}
		return nil
	}
	t.entries[r.Index] = e
	l.w.covered(Entries)
	b, err := entry.Decode(r.Data)
	if err != nil {
		return err
	}
	return errors.Join(b.Messages(func(_ int, v message.View, _ entry.Origin) error {
		if m := l.byID[idOf(v)]; m != nil && m.index == 0 {
			m.index, m.storedAt = r.Index, b.NowMicros
		}
		return nil
	}), b.Commands(func(kind entry.Kind, body []byte) error {
		var put catalog.Topic
		if kind != entry.KindTopicPut || json.Unmarshal(body, &put) != nil || put.Name != topology.Topic {
			return nil
		}
		return l.noteTopology([]byte(put.Attributes[topology.Attribute]), b.NowMicros)
	}))
}

// noteTopology records a committed version. The log of a restored cluster still has those of the era before.
func (l *clusterLedger) noteTopology(encoded []byte, micros int64) error {
	p, err := topology.Parse(encoded)
	old := l.topology
	if err != nil || micros < l.c.backups.restoredAt {
		return err
	}
	l.w.logf("the topology is %s", encoded)
	if p.Version < old.Version || p.Version == old.Version && string(encoded) != string(old.Encode()) {
		return fmt.Errorf("the topology %s follows %s", encoded, old.Encode())
	}
	if d := old.LastDiscard; d != nil && !l.audited[audit.Resource("brokerGroup", d.Group)] {
		if next := p.LastDiscard; next == nil || next.Group != d.Group || next.Audited {
			return fmt.Errorf("the removal of group %s will never be in the audit log", d.Group)
		}
	}
	l.topology = p
	for _, id := range slices.Sorted(maps.Keys(p.Drained)) {
		if by := p.Drained[id].By; by != 0 {
			l.allowMove(id, by)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old.Retired)) {
		switch was, is := old.Retired[name], p.Retired[name]; {
		case was.Removed && !is.Removed:
			return fmt.Errorf("the removed group %s is back", name)
		case is.Removed && !was.Removed:
			l.removals[name] = &removal{micros, l.w.unixMicros(), is.Forced, plan.Discarded(p, name), l.c.backups.reach(name, is.Since)}
			l.w.coveredIf(is.Forced, RemovalsForced)
			l.w.coveredIf(!is.Forced, RemovalsClean)
		}
	}
	return nil
}

// noteResult checks that a command has listed the same discarded data as the topology.
func (l *clusterLedger) noteResult(group string, listed []inspect.Obstacle) {
	r := l.removals[group]
	if r == nil {
		l.w.violate("the removal of group %s has succeeded without being committed", group)
		return
	}
	told, unknown := countDiscards(listed)
	if stored, _ := countDiscards(r.discards); told != stored && !unknown {
		l.w.violate("the removal of group %s has listed %v, but the topology has %v", group, listed, r.discards)
	}
}

func countDiscards(all []inspect.Obstacle) (messages int, unknown bool) {
	for _, o := range all {
		n, _ := strconv.Atoi(o.Values["messages"])
		messages, unknown = messages+n, unknown || o.Effect == inspect.MayDiscard
	}
	return messages, unknown
}

// undelivered returns an acknowledged message of an existing group that has not been consumed.
func (l *clusterLedger) undelivered() error {
	for _, m := range l.messages {
		if m.ackedAt != 0 && !m.consumed && !l.topology.Retired[m.group].Removed {
			return fmt.Errorf("%s was acknowledged by group %s, but is never delivered", m.id, m.group)
		}
	}
	return nil
}

// checkRemovals checks that each removal has listed everything that it broke.
func (l *clusterLedger) checkRemovals() {
	for _, group := range slices.Sorted(maps.Keys(l.removals)) {
		r := l.removals[group]
		listed, unknown := countDiscards(r.discards)
		names := func(code string) bool {
			return unknown || slices.ContainsFunc(r.discards, func(o inspect.Obstacle) bool { return o.Code == code })
		}
		var lost []string
		for _, m := range l.messages {
			if m.group != group || m.ackedAt == 0 {
				continue
			}
			if !m.consumed {
				lost = append(lost, m.id)
			}
			inWindow := m.kind == sendDeduplicated && m.storedAt+clusterWindow.Microseconds() > r.micros+2*clusterSkew
			if inWindow && !names("dedup-window") {
				l.w.violate("group %s was removed within the deduplication window of %s; listed: %v", group, m.id, r.discards)
			}
			if r.backedUp != nil && m.consumed && m.index > *r.backedUp && !names("not-backed-up") {
				l.w.violate("group %s was removed although no backup has %s; listed: %v", group, m.id, r.discards)
			}
		}
		if len(lost) > listed && !unknown || !r.forced && len(r.discards) > 0 {
			l.w.violate("the removal of group %s has lost %v; forced: %t; listed: %v", group, lost, r.forced, r.discards)
		}
		l.w.coveredIf(unknown, RemovalsUnknown)
		l.w.result.Coverage[Discarded] += len(lost)
	}
}
