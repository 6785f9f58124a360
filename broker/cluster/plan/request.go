package plan

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

// Request is the goal that the topology has an operator's change. Its last step is Commit, which a dry run leaves out. Before that, a
// retirement or a removal collects evidence, which the caller adds to the goal.
type Request struct {
	Change inspect.ClusterChange
	// Objections holds the responses of the cluster's features to an inspect.Removal that has only the group's name.
	Objections []inspect.Obstacle
	// Topics holds the topics of each broker group that has responded to the step Survey. It is nil before that step.
	Topics   map[string][]inspect.Topic
	Examined *Examination // the result of the latest step Examine, or nil
}

func (r Request) next(s *State) Decision {
	c := r.Change
	switch c.Kind {
	case inspect.RetireGroup, inspect.RemoveGroup:
		return r.retire(s)
	case inspect.UnretireGroup:
		if len(r.Objections) > 0 {
			return Decision{Obstacles: r.Objections}
		}
	case inspect.DrainOf:
		// The first replacement may have been lost after it took over some replicas, which this change would leave there.
		first := s.Topology.Replacement(c.Node)
		if c.By != 0 && first != 0 && first != c.By && s.isDown(first) && s.holdsVoter(first) {
			return hindered(inspect.Blocks, "replacement-has-replicas", "node", c.Node, "replacement", first, "by", c.By)
		}
	case inspect.Prefer:
		if s.fitness(c.Node) != inspect.Fit {
			return hindered(inspect.Blocks, "leader-cannot-work", "node", c.Node)
		}
	}
	return take(Step{Action: Commit, Change: c})
}

// ErrOutdated means that a removal has to be checked again.
var ErrOutdated = errors.New("the cluster's topology has changed since the last check; try again")

// errNotAudited keeps a removal from replacing the list of the previous one too early.
var errNotAudited = errors.New("the audit log does not have the previous removal yet; try again")

// Passes reports whether an error of Apply can pass by itself.
func Passes(err error) bool { return errors.Is(err, ErrOutdated) || errors.Is(err, errNotAudited) }

// Check returns why a change is invalid, or nil.
func Check(s *State, c inspect.ClusterChange) error {
	if _, err := Apply(s, c); !Passes(err) {
		return err
	}
	return nil
}

// Apply returns the topology with a change, which the meta group's leader then commits. It covers all kinds but add-group, which needs
// the nodes' addresses. s needs only its Topology, Layout and Now.
func Apply(s *State, c inspect.ClusterChange) (topology.Topology, error) {
	p, now := s.Topology, s.Now.UnixMilli()
	switch c.Kind {
	case inspect.RetireGroup, inspect.UnretireGroup, inspect.RemoveGroup:
		if err := p.CheckRetirable(s.Layout, c.Group); err != nil {
			return p, err
		}
	}
	switch c.Kind {
	case inspect.RetireGroup:
		return p.Retire(c.Group, now), nil
	case inspect.UnretireGroup:
		return p.Unretire(c.Group)
	case inspect.RemoveGroup:
		return applyRemoval(s, c)
	case inspect.AbandonRemoval:
		return p.AbandonRemoval(c.Group)
	case inspect.DrainOf:
		return p.Drain(s.Layout, c.Node, c.By, now)
	case inspect.Undrain:
		return p.Undrain(s.Layout, c.Node)
	case inspect.Prefer:
		return p.Lead(s.Layout, c.Group, c.Node)
	case inspect.Address:
		return p.SetAddr(s.Layout, c.Group, c.Node, c.Addrs[c.Node])
	}
	return p, fmt.Errorf("invalid change %.100q: must be add-group, retire-group, unretire-group, remove-group, drain, undrain or prefer",
		c.Kind)
}

func applyRemoval(s *State, c inspect.ClusterChange) (topology.Topology, error) {
	old := s.Topology
	p, err := old.RemoveGroup(c.Group, s.Now.UnixMilli(), c.Force)
	if err != nil || p.Version == old.Version {
		return p, err
	}
	if c.IfVersion != 0 && c.IfVersion != old.Version && !s.Bug.Is(inject.RemoveAfterThaw) {
		return old, ErrOutdated
	}
	if d := old.LastDiscard; d != nil && !d.Audited {
		return old, errNotAudited
	}
	removed := p.Retired[c.Group]
	removed.Harmless = c.Force && len(c.Discards) == 0
	p.Retired[c.Group] = removed
	p.LastDiscard = &topology.Discard{Group: c.Group, Packed: pack(c.Discards)}
	return p.WithRemains(c.Group, c.Remains), nil
}

// Finished returns the topology in which the change of a step Finish is complete.
func Finished(p topology.Topology, c inspect.ChangeProgress) topology.Topology {
	if c.Kind == inspect.AddGroup {
		return p.GroupDone(c.Subject)
	}
	node, _ := strconv.ParseUint(c.Subject, 10, 64) // drainProgress has formatted it
	return p.DrainDone(node)
}
