package topology

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Retirement is the state of a broker group that gets no new messages. A removed group keeps its entry, so that a node
// whose configuration still lists the group does not start it.
type Retirement struct {
	Since   int64 `json:"since"`
	Removed bool  `json:"removed,omitempty"`
	// RemovedAt is the time of the removal, in Unix milliseconds. Release e2119eae records neither it nor Forced, so Forced
	// means nothing if RemovedAt is 0.
	RemovedAt int64 `json:"removedAt,omitempty"`
	Forced    bool  `json:"forced,omitempty"`   // whether the removal was allowed to discard messages
	Harmless  bool  `json:"harmless,omitempty"` // whether it was forced, but found nothing to discard
	// FromVersion is the version of the topology that the removal has replaced. It identifies the group's last freeze.
	FromVersion uint64 `json:"fromVersion,omitempty"`
	// Remains is nil if the group could not be asked.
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

// maxRemainsBytes limits Remains as JSON, because the topology keeps it forever.
const maxRemainsBytes = 16 << 10

// Bounded leaves out whole fields until the rest is small enough. Their absence makes a verdict more cautious.
func (r Remains) Bounded() *Remains {
	tooLarge := func() bool {
		encoded, _ := json.Marshal(r) // strings always encode
		return len(encoded) > maxRemainsBytes
	}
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
