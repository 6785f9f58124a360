package plan

import (
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

// A Goal is a state of the cluster that a node works toward.
type Goal interface {
	next(*State) Decision
}

// A Decision has a step to take now, the obstacles, or neither if the goal is reached. It has both if one part of a goal can continue
// while another cannot.
type Decision struct {
	Step      Step
	Obstacles []inspect.Obstacle
}

// Next returns what to do about a goal.
func Next(s *State, goal Goal) Decision { return goal.next(s) }

// Reached reports whether nothing is left to do.
func (d Decision) Reached() bool { return d.Step.Action == "" && len(d.Obstacles) == 0 }

// An Action is a kind of step.
type Action string

// The actions, with the fields of Step that they use besides Group.
const (
	Open          Action = "open"           // start this node's replica
	Close         Action = "close"          // take it out of service
	Reroute       Action = "reroute"        // update the routes, which are read-only for a retired group
	Transfer      Action = "transfer"       // move the leadership to To, once that has been the decision for After
	ChangeMembers Action = "change-members" // propose Members
	NoteJoined    Action = "note-joined"    // store that the new replica of Request has joined
	ClearRequest  Action = "clear-request"  // forget the group's Request, which is fulfilled unless there is a Failure
	Thaw          Action = "thaw"           // commit Change, and then let the group accept writes again
	Finish        Action = "finish"         // commit that the change in Progress is complete
	Audit         Action = "audit"          // store the group's removal in the audit log, and commit that this is done
	Survey        Action = "survey"         // read the topics of all broker groups into Request.Topics
	Examine       Action = "examine"        // send Change to the node To, for Request.Examined
	Commit        Action = "commit"         // have the meta group's leader commit Change
)

// A Step is one action. It is safe to repeat, and to leave unfinished.
type Step struct {
	Action   Action
	Group    string
	To       uint64
	After    time.Duration
	Unfit    string // with Transfer: why this node cannot work, or ""
	Members  shard.MemberChange
	Request  shard.MemberRequest
	Failure  string
	Change   inspect.ClusterChange
	Progress inspect.ChangeProgress
}

func take(step Step) Decision { return Decision{Step: step} }

func hindered(effect, code string, fields ...any) Decision {
	return Decision{Obstacles: []inspect.Obstacle{inspect.NewObstacle(effect, code, fields...)}}
}

// Duties returns the goals that the node pursues without being asked, except those of leadership.
func Duties(s *State) (goals []Goal) {
	for _, name := range s.groupNames() {
		goals = append(goals, Serve{name})
	}
	for i := range s.Groups {
		if g := &s.Groups[i]; g.Raft.Leads {
			goals = append(goals, Writable{g.Name}, Replicas{g.Name})
		}
	}
	if !s.Groups[0].Raft.Leads {
		return goals
	}
	goals = append(goals, Audited{})
	for _, g := range s.Topology.Groups {
		if !g.Done {
			goals = append(goals, Added{g.Name})
		}
	}
	for _, id := range s.Layout.Nodes {
		if d, drained := s.Topology.Drained[id]; drained && !d.Done {
			goals = append(goals, Drained{id})
		}
	}
	return goals
}

// Serve is the goal that this node serves a broker group as the topology says: open, retired or removed.
type Serve struct{ Group string }

func (goal Serve) next(s *State) Decision {
	g := s.group(goal.Group)
	_, added := s.Topology.Group(goal.Group)
	retirement, retired := s.Topology.Retired[goal.Group]
	switch {
	case g == nil && added:
		return take(Step{Action: Open, Group: goal.Group})
	case g == nil:
	case retirement.Removed:
		return take(Step{Action: Close, Group: goal.Group})
	case g.Retired != retired:
		return take(Step{Action: Reroute, Group: goal.Group})
	}
	return Decision{}
}
