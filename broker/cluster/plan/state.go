package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
)

// State is what one node knows about its cluster. Any of it may be out of date.
type State struct {
	Self       uint64
	Now        time.Time
	Topology   topology.Topology
	Layout     topology.Cluster
	Nodes      []inspect.NodeHealth
	Named      []uint64          // the nodes that clients find through DNS, and whose IP address may thus change at a restart
	Groups     []Group           // those that are open on this node, the meta group first
	Failed     map[string]string // by added broker group, why this node cannot open it
	HasStandby bool              // the cluster has two sites
	Times      Times
	Bug        inject.Switch
}

// Group is a broker group as one node sees it.
type Group struct {
	inspect.BrokerGroup
	Raft      shard.Status        // of this node's replica; it says nothing about the group if that is Elsewhere
	Request   shard.MemberRequest // unknown if the group is Elsewhere
	Preferred uint64              // its leader according to the configuration, or 0
	Frozen    bool                // whether this node's replica rejects writes
	// FrozenAt is when a removal last relied on the group's freeze, or when this leader found it. It is zero if there is none.
	FrozenAt time.Time
}

// Times holds the waits of a plan.
type Times struct {
	Quiet   time.Duration // how long a broker group must have had no message before it is removed
	Freeze  time.Duration // how long it rejects writes for a removal that is not committed
	Settled time.Duration // how long a preferred leader must be ready before leadership moves back to it
}

// The usual Times.
const (
	QuietBeforeRemoval = 40 * time.Second // longer than the 30 s for which clients keep a route
	FreezeLimit        = 30 * time.Second // well above the time that it takes to commit a removal
	SettledFor         = 5 * time.Second
)

// UsualTimes returns the Times of a real cluster.
func UsualTimes() Times { return Times{QuietBeforeRemoval, FreezeLimit, SettledFor} }

func (s *State) group(name string) *Group {
	if i := slices.IndexFunc(s.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return &s.Groups[i]
	}
	return nil
}

// groupNames returns the broker groups that are open on this node, and those that should be.
func (s *State) groupNames() (names []string) {
	for i := range s.Groups {
		names = append(names, s.Groups[i].Name)
	}
	for _, g := range s.Topology.Groups {
		if !slices.Contains(names, g.Name) {
			names = append(names, g.Name)
		}
	}
	return names
}

// node returns a node. One that is missing from the configuration is unreachable.
func (s *State) node(id uint64) inspect.NodeHealth {
	if i := slices.IndexFunc(s.Nodes, func(n inspect.NodeHealth) bool { return n.ID == id }); i >= 0 {
		return s.Nodes[i]
	}
	return inspect.NodeHealth{ID: id}
}

// status returns a node's status, which is empty if the node has not reported one.
func (s *State) status(id uint64) *inspect.NodeStatus {
	return cmp.Or(s.node(id).Status, &inspect.NodeStatus{})
}

func (s *State) isDown(id uint64) bool { return !s.node(id).Reachable }

func (s *State) fitness(id uint64) inspect.Fitness { return s.status(id).Fitness() }

func (s *State) isDrained(id uint64) bool {
	_, drained := s.Topology.Drained[id]
	return drained
}

// raft returns the group's membership and the leader's view of it. A node without a replica has only the leader's report.
func (g *Group) raft() *shard.Status {
	if !g.Elsewhere {
		return &g.Raft
	}
	st := &shard.Status{Lead: g.Leader, Term: g.Term, Commit: g.CommitIndex}
	for _, m := range g.Members {
		p := shard.Peer{ID: m.ID, Match: m.MatchIndex, State: m.State, Active: m.Active, Learner: m.State == "learner"}
		st.Peers = append(st.Peers, p)
		if p.Learner {
			st.Members.Learners = append(st.Members.Learners, m.ID)
		} else {
			st.Members.Voters = append(st.Members.Voters, m.ID)
		}
	}
	return st
}

// runsOtherVersion reports whether a node is known to run another version than this one.
func (s *State) runsOtherVersion(id uint64) bool {
	version := s.node(id).Version
	return version != "" && version != s.node(s.Self).Version
}

// unled explains why a broker group has no leader.
func (s *State) unled(g *Group) Decision {
	if added, ok := s.Topology.Group(g.Name); ok && !added.Done {
		if i := slices.IndexFunc(added.InitialMembers, s.isDown); i >= 0 {
			return hindered(inspect.Blocks, "founder-down", "group", g.Name, "node", added.InitialMembers[i])
		}
	}
	voters := g.raft().Members.Voters
	if running := len(slices.DeleteFunc(slices.Clone(voters), s.isDown)); len(voters) > 0 && 2*running <= len(voters) {
		wayOut := "lost-group-advice"
		if g.Name == s.Groups[0].Name || s.HasStandby { // it cannot be removed
			wayOut = "lost-cluster-advice"
		}
		return hindered(inspect.Blocks, "majority-down", "group", g.Name, "running", running, "replicas", len(voters), "advice", wayOut)
	}
	return hindered(inspect.Waits, "electing", "group", g.Name)
}
