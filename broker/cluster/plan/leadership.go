package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

const (
	// RouteRefresh is the time within which clients with default settings learn a new route. They ask every 30 s.
	RouteRefresh = 35 * time.Second
	// NameRefresh is the time within which they learn a host name's new address. Kubernetes' DNS server and Java each
	// cache the old one for 30 s.
	NameRefresh = 65 * time.Second

	never = time.Duration(math.MaxInt64)
)

// Led is the goal that the right node leads a broker group. Only the current leader can do anything about it.
type Led struct {
	Group string
	// Leaving is set if this node is about to stop, so that any successor is better than an election.
	Leaving bool
}

func (goal Led) next(s *State) Decision {
	g := s.group(goal.Group)
	if g == nil || !g.Raft.Leads {
		return Decision{}
	}
	voters := g.Raft.Members.Voters
	unusable := func(id uint64) bool { return !g.Raft.CanLead(id) || s.usableIn(id) > 0 }
	var to uint64
	switch {
	case goal.Leaving || s.cannotWork(s.Self):
		to = s.successor(g)
	case s.givesUp(g, s.Self): // any usable node is better than this one
		to = s.preferred(g, slices.DeleteFunc(slices.Clone(voters), unusable))
	default:
		if to = s.preferred(g, voters); unusable(to) {
			return Decision{}
		}
		return take(Step{Action: Transfer, Group: g.Name, To: to, After: s.Times.Settled})
	}
	if to == 0 {
		return s.leaderStays(g)
	}
	return take(Step{Action: Transfer, Group: g.Name, To: to})
}

// givesUp reports whether the operator wants a node not to lead a group.
func (s *State) givesUp(g *Group, node uint64) bool {
	return s.isDrained(node) || g.Request.Remove == node
}

// preferred returns the one of voters that should lead a group, or 0 if none may.
func (s *State) preferred(g *Group, voters []uint64) uint64 {
	wanted := cmp.Or(s.Topology.Leaders[g.Name], g.Preferred)
	for _, id := range append([]uint64{wanted}, s.inTurn(g, wanted, voters)...) {
		if slices.Contains(voters, id) && !s.givesUp(g, id) {
			return id
		}
	}
	return 0
}

// inTurn returns the voters except one, in order of preference. The order differs between groups, so that a departing node's groups are
// spread over the others.
func (s *State) inTurn(g *Group, except uint64, voters []uint64) []uint64 {
	others := slices.DeleteFunc(slices.Sorted(slices.Values(voters)), func(id uint64) bool { return id == except })
	if len(others) == 0 {
		return nil
	}
	turn := slices.IndexFunc(s.Groups, func(other Group) bool { return other.Name == g.Name }) % len(others)
	return slices.Concat(others[turn:], others[:turn])
}

// usableIn returns the time until routes may send clients to another node.
func (s *State) usableIn(id uint64) time.Duration {
	switch n := s.node(id); {
	case s.status(id).StoppingSince != 0, s.cannotWork(id):
		return never
	case n.Status == nil && !n.Outdated: // it is still starting
		return NameRefresh
	case n.Outdated || !slices.Contains(s.Named, id):
		return 0
	default: // clients may have cached its old IP address
		return time.Duration(n.Status.SettlesIn) * time.Millisecond
	}
}

// successor returns the node that takes over a group that this one cannot keep, or 0. It may be drained, or unknown to clients.
func (s *State) successor(g *Group) uint64 {
	st := &g.Raft
	candidates := slices.DeleteFunc(s.inTurn(g, s.Self, st.Members.Voters), func(id uint64) bool {
		return s.usableIn(id) == never || !st.CanLead(id) && !equallyFull(st, id)
	})
	if len(candidates) == 0 {
		return 0
	}
	slices.SortStableFunc(candidates, func(a, b uint64) int { return cmp.Compare(s.usableIn(a), s.usableIn(b)) })
	return candidates[max(0, slices.IndexFunc(candidates, func(id uint64) bool { return !s.givesUp(g, id) }))]
}

// equallyFull reports whether a replica lacks only the disk space to take over from a leader that lacks it too. Consumers
// need a leader even when all disks are full.
func equallyFull(st *shard.Status, id uint64) bool {
	own, _ := st.Peer(st.ID)
	p, _ := st.Peer(id)
	allFull := !slices.ContainsFunc(st.Peers, func(p shard.Peer) bool { return st.CanLead(p.ID) })
	return st.Leads && own.Full && allFull && !p.Learner && p.Unfit == "" && p.CaughtUp(st.Commit)
}

// hasSuccessor reports whether another voter can take over from the leader, at the latest when it has caught up.
func (s *State) hasSuccessor(g *Group) bool {
	st := g.raft()
	return slices.ContainsFunc(st.Members.Voters, func(id uint64) bool {
		p, _ := st.Peer(id)
		fit := !s.isDown(id) && !s.cannotWork(id) && !p.Full && p.Unfit == ""
		return id != g.Leader && fit && !s.givesUp(g, id)
	})
}

// leaderStays explains why a group is still led by a node that should give it up.
func (s *State) leaderStays(g *Group) Decision {
	if s.hasSuccessor(g) {
		return hindered(inspect.Waits, "leader-moving", "group", g.Name, "node", g.Leader)
	}
	return hindered(inspect.Blocks, "no-successor", "group", g.Name, "node", g.Leader)
}
