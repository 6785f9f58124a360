package plan

import (
	"maps"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Added is the goal that all initial members of an added broker group run, and that the topology records this.
type Added struct{ Group string }

func (goal Added) next(s *State) Decision {
	g, exists := s.Topology.Group(goal.Group)
	if !exists || g.Done {
		return Decision{}
	}
	return finish(s.additionProgress(g))
}

// Drained is the goal that a drained node leads nothing, has no replicas if it is replaced, and that the topology records this. The goals
// Led and Replicas do the work.
type Drained struct{ Node uint64 }

func (goal Drained) next(s *State) Decision {
	d, drained := s.Topology.Drained[goal.Node]
	if !drained || d.Done {
		return Decision{}
	}
	return finish(s.drainProgress(goal.Node, d))
}

func finish(p inspect.ChangeProgress) Decision {
	if p.State == inspect.Done {
		return take(Step{Action: Finish, Progress: p})
	}
	return Decision{Obstacles: p.Obstacles}
}

// Progress returns the changes that are running, have failed or stay in effect, without their texts.
func Progress(s *State) []inspect.ChangeProgress {
	p, all := s.Topology, []inspect.ChangeProgress{}
	for _, g := range p.Groups {
		if !g.Done || s.group(g.Name) == nil { // a backup relies on this to learn of a group that it cannot see
			all = append(all, s.additionProgress(g))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Retired)) {
		if r := p.Retired[name]; !r.Removed {
			c := progress(inspect.RetireGroup, name, r.Since, journal.BrokerGroupRetired)
			c.Obstacles = Next(s, Writable{name}).Obstacles
			all = append(all, c)
		}
	}
	for i := range s.Groups {
		if g := &s.Groups[i]; g.Request.Pending() {
			r := g.Request
			c := progress(inspect.MembersChange, g.Name, r.Since, journal.ReplicasChanging, "broker", g.Name, "add", r.Add, "remove", r.Remove)
			c.Obstacles = s.advance(g, move{r.Remove, r.Add}).Obstacles
			all = append(all, c)
		}
	}
	for _, id := range s.Layout.Nodes {
		if d, ok := p.Drained[id]; ok {
			all = append(all, s.drainProgress(id, d))
		}
	}
	return all
}

func progress(kind, subject string, since int64, code string, fields ...any) inspect.ChangeProgress {
	return inspect.ChangeProgress{Kind: kind, Subject: subject, State: inspect.Running, Since: since, Code: code,
		Values: inspect.Values(append(fields, "subject", subject)...)}
}

func (s *State) additionProgress(added topology.Group) inspect.ChangeProgress {
	if cause := s.Failed[added.Name]; cause != "" {
		c := progress(inspect.AddGroup, added.Name, added.AddedAt, journal.ReplicaNotStarted, "node", s.node(s.Self).Name, "error", cause)
		c.State = inspect.Failed
		return c
	}
	running, obstacles := 0, []inspect.Obstacle(nil)
	g := s.group(added.Name)
	switch {
	case g == nil:
		obstacles = notOpen(added.Name)
	case g.Leader == 0:
		obstacles = s.unled(g).Obstacles
	}
	for _, id := range added.InitialMembers {
		switch {
		case g == nil:
		case slices.ContainsFunc(g.Members, func(m inspect.BrokerMember) bool { return m.ID == id && m.Active }):
			running++
		case g.Leader == 0:
		case !g.HasReplicaOn(id): // it has been replaced
			running++
		case s.isDown(id) && s.Topology.Replacement(id) == 0:
			obstacles = append(obstacles, inspect.NewObstacle(inspect.Blocks, "replica-down", "group", g.Name, "node", id))
		default:
			obstacles = append(obstacles, inspect.NewObstacle(inspect.Waits, "replicas-behind", "group", g.Name))
		}
	}
	replicas := len(added.InitialMembers)
	c := progress(inspect.AddGroup, added.Name, added.AddedAt, journal.BrokerGroupProgress, "running", running, "replicas", replicas)
	c.Percent, c.Obstacles = 100*running/replicas, distinct(obstacles)
	if len(obstacles) == 0 {
		c.State = inspect.Done
	}
	return c
}

func notOpen(group string) []inspect.Obstacle {
	return []inspect.Obstacle{inspect.NewObstacle(inspect.Waits, "not-open", "group", group)}
}

func (s *State) drainProgress(id uint64, d topology.Drain) inspect.ChangeProgress {
	names, by := s.groupNames(), s.Topology.Replacement(id)
	leads, unknown, replicas := 0, 0, 0
	var obstacles []inspect.Obstacle
	for _, name := range names {
		g := s.group(name)
		if g == nil {
			unknown++
			obstacles = append(obstacles, notOpen(name)...)
			continue
		}
		moving := by != 0 && (g.HasReplicaOn(id) || slices.Contains(g.raft().Members.Outgoing, id))
		if moving {
			replicas++
			obstacles = append(obstacles, s.advance(g, move{id, by}).Obstacles...)
		}
		switch g.Leader {
		case 0: // the drained node could still be elected
			unknown++
			obstacles = append(obstacles, s.unled(g).Obstacles...)
		case id:
			leads++
			if !moving { // otherwise the replacement may become the successor
				obstacles = append(obstacles, s.leaderStays(g).Obstacles...)
			}
		}
	}
	steps, left := len(names), leads+unknown
	fields := []any{"node", id, "leads", leads, "brokerGroups", len(names)}
	if by != 0 {
		steps, left = 2*len(names), left+replicas
		fields = append(fields, "replicas", replicas, "replacement", by)
	}
	c := progress(inspect.DrainOf, strconv.FormatUint(id, 10), d.Since, journal.DrainProgress, fields...)
	c.Percent, c.Obstacles = 100*(steps-left)/max(1, steps), distinct(obstacles)
	if left == 0 {
		c.State = inspect.Done
	}
	return c
}

// distinct drops the repeats of an obstacle that holds up several broker groups.
func distinct(all []inspect.Obstacle) (kept []inspect.Obstacle) {
	for _, o := range all {
		if !slices.ContainsFunc(kept, func(k inspect.Obstacle) bool { return k.Code == o.Code && maps.Equal(k.Values, o.Values) }) {
			kept = append(kept, o)
		}
	}
	return kept
}

// Started returns the event with which the meta group's leader records a change. Its Code is empty if the change has none.
func Started(c inspect.ClusterChange) inspect.ChangeProgress {
	event := func(state, code string, fields ...any) inspect.ChangeProgress {
		p := progress("cluster", c.Group, 0, code, fields...)
		p.State = state
		return p
	}
	switch c.Kind {
	case inspect.AddGroup:
		return event(inspect.Running, journal.BrokerGroupAdded, "nodes", c.Nodes)
	case inspect.RetireGroup:
		return event(inspect.Running, journal.BrokerGroupRetired)
	case inspect.UnretireGroup:
		return event(inspect.Done, journal.BrokerGroupResumed)
	case inspect.RemoveGroup:
		return event(inspect.Done, journal.BrokerGroupRemoved)
	case inspect.DrainOf:
		if c.By != 0 {
			return event(inspect.Running, journal.DrainStarted, "node", c.Node, "replacement", c.By)
		}
		return event(inspect.Running, journal.DrainStarted, "node", c.Node)
	case inspect.Undrain:
		return event(inspect.Done, journal.DrainEnded, "node", c.Node)
	case inspect.Prefer:
		return event(inspect.Running, journal.LeaderPreferred, "node", c.Node)
	}
	return inspect.ChangeProgress{}
}
