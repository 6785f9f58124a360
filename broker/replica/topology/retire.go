package topology

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Retirement is the state of a broker group that gets no new messages. A removed group keeps its entry, so that a node
// whose configuration still lists the group does not start it.
type Retirement struct {
	Since   int64 `json:"since"`
	Removed bool  `json:"removed,omitempty"`
	// RemovedAt is the time of the removal, in Unix milliseconds. Release 0.6.0 records neither it nor Forced, so Forced
	// means nothing if RemovedAt is 0.
	RemovedAt int64 `json:"removedAt,omitempty"`
	Forced    bool  `json:"forced,omitempty"`   // whether the removal was allowed to discard messages
	Harmless  bool  `json:"harmless,omitempty"` // whether it was forced, but found nothing to discard
	// FromVersion is the version of the topology that the removal has replaced. It identifies the group's last freeze.
	FromVersion uint64 `json:"fromVersion,omitempty"`
	// Remains is nil if the group could not be asked, or later removals have needed the space.
	Remains *Remains `json:"remains,omitempty"`
}

// Remains holds the facts that only a removed broker group had, and that verdicts on its messages need.
type Remains struct {
	Broadcasting []string `json:"broadcasting,omitempty"` // the consumer groups that broadcast
	// Tags holds the last subscription of each consumer group that filters a topic by tags, by topic and then by group.
	Tags map[string]map[string]string `json:"tags,omitempty"`
	// Unreleased is set if the group had scheduled messages or open transactions. Topics then lists the topics that they can be for,
	// unless there are too many.
	Unreleased bool     `json:"unreleased,omitempty"`
	Topics     []string `json:"topics,omitempty"`
}

// Limits on Remains as JSON. With the list of discarded data, the topology must fit in one command of the log.
const (
	maxRemainsBytes    = 128 << 10
	maxAllRemainsBytes = 256 << 10
)

func (r *Remains) size() int {
	encoded, _ := json.Marshal(r) // strings always encode
	return len(encoded)
}

// WithRemains returns the topology with the remains of a removed group, at the same version. If they do not fit, it drops those of the
// oldest removals, whose trail expires first.
func (p Topology) WithRemains(group string, remains *Remains) Topology {
	p.Retired = maps.Clone(p.Retired)
	newestFirst := slices.SortedFunc(maps.Keys(p.Retired), func(a, b string) int {
		return cmp.Or(cmp.Compare(p.Retired[b].FromVersion, p.Retired[a].FromVersion), cmp.Compare(a, b))
	})
	total := 0
	for _, name := range newestFirst {
		r := p.Retired[name]
		if name == group {
			r.Remains = remains
		}
		if total += r.Remains.size(); total > maxAllRemainsBytes {
			r.Remains = nil
		}
		p.Retired[name] = r
	}
	return p
}

// Bounded leaves out whole fields until the rest is small enough. Verdicts then treat the consumer groups like any other.
func (r Remains) Bounded() *Remains {
	tooLarge := func() bool { return r.size() > maxRemainsBytes }
	if tooLarge() {
		r.Topics = nil
	}
	if tooLarge() {
		r.Tags = nil
	}
	if tooLarge() {
		r.Broadcasting = nil
	}
	return &r
}

// Discard lists the data that the removal of a broker group has discarded.
type Discard struct {
	Group   string `json:"group"`
	Packed  []byte `json:"packed"`            // a JSON array of inspect.Obstacle, compressed with gzip
	Audited bool   `json:"audited,omitempty"` // whether the audit log has the list
}

// CheckRetirable returns an error unless the cluster has or had the group, and can do without it.
func (p Topology) CheckRetirable(c Cluster, group string) error {
	_, added := p.Group(group)
	_, retired := p.Retired[group]
	switch {
	case !added && !retired && !slices.Contains(c.Groups, group):
		return fmt.Errorf("broker group %.100q is not in this cluster", group)
	case group == c.Groups[0]:
		return fmt.Errorf("broker group %s stores the cluster's topology, users and rules, so it cannot be retired", group)
	}
	return nil
}

// Retire returns the topology in which producers are routed away from a group.
func (p Topology) Retire(group string, now int64) Topology {
	if _, retired := p.Retired[group]; retired {
		return p
	}
	return p.withRetirement(group, Retirement{Since: now})
}

// Unretire undoes Retire.
func (p Topology) Unretire(group string) (Topology, error) {
	r, retired := p.Retired[group]
	if r.Removed {
		return p, fmt.Errorf("broker group %s has already been removed", group)
	}
	if !retired {
		return p, nil
	}
	n := p.next()
	delete(n.Retired, group)
	return n, nil
}

// RemoveGroup returns the topology without a retired group.
func (p Topology) RemoveGroup(group string, now int64, forced bool) (Topology, error) {
	r, retired := p.Retired[group]
	if !retired {
		return p, fmt.Errorf("broker group %s still gets new messages: run contrail cluster retire-group %[1]s first", group)
	}
	if r.Removed {
		return p, nil
	}
	n := p.withRetirement(group, Retirement{Since: r.Since, Removed: true, RemovedAt: now, Forced: forced, FromVersion: p.Version})
	n.Groups = slices.DeleteFunc(n.Groups, func(g Group) bool { return g.Name == group })
	delete(n.Leaders, group)
	return n, nil
}

// AbandonRemoval returns the same topology with the next version, which a removal that was checked earlier does not expect. It fails
// if such a removal has been committed.
func (p Topology) AbandonRemoval(group string) (Topology, error) {
	if p.Retired[group].Removed {
		return p, fmt.Errorf("broker group %s has already been removed", group)
	}
	return p.next(), nil
}

// DiscardAudited returns the topology that records that the audit log has the list of a group's removal.
func (p Topology) DiscardAudited(group string) Topology {
	d := p.LastDiscard
	if d == nil || d.Group != group || d.Audited {
		return p
	}
	n := p.next()
	n.LastDiscard = &Discard{Group: group, Packed: d.Packed, Audited: true}
	return n
}

func (p Topology) withRetirement(group string, r Retirement) Topology {
	n := p.next()
	if n.Retired == nil {
		n.Retired = map[string]Retirement{}
	}
	n.Retired[group] = r
	return n
}
