package simulation

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

const commandTimeout = 20 * second

// command sends a change to any server, and reports whether it has succeeded.
func (c *cluster) command(p *process, change inspect.ClusterChange) (result inspect.ChangeResult, ok bool) {
	s := c.someServer()
	if s == nil {
		return result, false
	}
	text, _ := json.Marshal(change)
	c.w.logf("%s gets the command %s", s, text)
	body, rejected := s.call(p, commandTimeout, change, always)
	_ = json.Unmarshal(body, &result) // a server that has died sends none
	c.w.logf("the command %s ends: %v; discards %v", text, rejected, result.Discards)
	return result, rejected == nil
}

// insist repeats a command a few times, as long as it fails without naming an obstacle.
func (c *cluster) insist(p *process, change inspect.ClusterChange) (result inspect.ChangeResult, ok bool) {
	for range 3 {
		if result, ok = c.command(p, change); ok || len(result.Obstacles) > 0 {
			break
		}
		p.sleep(500 * milli)
	}
	return result, ok
}

// changeServers is one episode in which the operator drains and replaces servers.
func (c *cluster) changeServers(p *process) {
	w, l := c.w, c.leader(metaGroup)
	if l == nil || !c.replicasSettled() {
		c.followAdvice(p)
		return
	}
	holders := l.shard.Status().Members.Voters
	old, other := holders[w.rng.IntN(len(holders))], holders[w.rng.IntN(len(holders))]
	switch spares := membersMax - c.used; {
	case spares >= 3 && w.chance(70):
		c.replace(p, old, other)
	case !c.losesServers && spares > 0 && w.chance(50):
		c.requestMembers(p, old)
	case !c.losesServers && old != other && w.chance(40):
		w.covered(Shrunk)
		c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: old, By: other})
	default:
		c.maintain(p, c.server(old))
	}
}

// replicasSettled reports whether every broker group has a leader, and no replica that is lost, new or due to leave.
func (c *cluster) replicasSettled() bool {
	return !slices.ContainsFunc(c.ledger.groups(), func(name string) bool {
		l := c.leader(name)
		if l == nil {
			return true
		}
		m := l.shard.Status().Members
		mustGo := func(id uint64) bool { return c.server(id).gone || c.ledger.topology.Replacement(id) != 0 }
		return len(m.Learners)+len(m.Outgoing) > 0 || slices.ContainsFunc(m.Voters, mustGo)
	})
}

// maintain drains a server, restarts it if the planner calls that safe, and undrains it.
func (c *cluster) maintain(p *process, s *server) {
	if _, ok := c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: s.raft()}); ok {
		c.w.covered(Drains)
	}
	p.sleep(c.w.between(0, 3*second))
	if s.up && !s.paused && plan.Next(s.executor.Observe(), plan.Stop{Node: s.raft()}).Reached() {
		c.w.covered(SafeStops)
		s.executor.HandOver()
		c.w.kill(s.member)
	}
	c.insist(p, inspect.ClusterChange{Kind: inspect.Undrain, Node: s.raft()})
}

// spare starts a server that has never run, and returns its ID, or 0 if there is none.
func (c *cluster) spare() uint64 {
	if c.used == membersMax {
		return 0
	}
	c.used++
	c.servers[c.used-1].boot()
	return uint64(c.used)
}

// replace moves a server's replicas to a spare, and injects a second event during the move.
func (c *cluster) replace(p *process, old, other uint64) {
	w := c.w
	lost := w.chance(60) && c.lose(old)
	first := c.spare()
	twist := w.rng.IntN(6)
	if twist < 3 && c.losesServers {
		c.trap = &trap{first, []cover{LostAsLearner, LostInJoint, LostAsVoter}[twist]}
	}
	c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: old, By: first})
	p.sleep(w.between(0, 2*second))
	switch under := !c.replicasSettled(); {
	case twist == 3 && other != old:
		w.coveredIf(under, TwoAtOnce)
		c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: other, By: c.spare()})
	case twist == 4 && !lost:
		w.coveredIf(under, UndrainedMidway)
		c.insist(p, inspect.ClusterChange{Kind: inspect.Undrain, Node: old})
	case twist == 4:
		w.coveredIf(under, Retargeted)
		c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: old, By: c.spare()})
	}
	p.sleep(w.between(second, 3*second))
	c.trap = nil
}

// A trap loses a replacement when a leader shows it in a certain role.
type trap struct {
	node uint64
	role cover
}

func (c *cluster) springTrap(m shard.Members) {
	t := c.trap
	if t == nil {
		return
	}
	isVoter, isJoint := slices.Contains(m.Voters, t.node), len(m.Outgoing) > 0
	if t.role == LostAsLearner && slices.Contains(m.Learners, t.node) || isVoter && t.role == LostInJoint && isJoint ||
		isVoter && t.role == LostAsVoter && !isJoint {
		c.trap = nil
		c.w.after(0, func() { c.w.coveredIf(c.lose(t.node), t.role) })
	}
}

// lose stops a server for good, unless a replica's view of its group would then have no majority.
func (c *cluster) lose(id uint64) bool {
	isLost := func(other uint64) bool { return other == id || c.server(other).gone }
	keepsMajority := func(all []uint64) bool {
		return len(all) == 0 || 2*len(slices.DeleteFunc(slices.Clone(all), isLost)) > len(all)
	}
	for _, s := range c.servers {
		for _, name := range c.ledger.groups() {
			if r := s.all[name]; r != nil && r.svc != nil && !isLost(s.raft()) {
				m := r.shard.Status().Members
				if slices.Contains(slices.Concat(m.Voters, m.Outgoing), s.raft()) && !(keepsMajority(m.Voters) && keepsMajority(m.Outgoing)) {
					return false
				}
			}
		}
	}
	if !c.losesServers || c.w.calm {
		return false
	}
	c.w.covered(ServersLost)
	c.server(id).stopForGood()
	return true
}

// requestMembers asks one broker group's leader for another replica, as add-member and replace-member do.
func (c *cluster) requestMembers(p *process, old uint64) {
	all := c.ledger.groups()
	group, request := all[c.w.rng.IntN(len(all))], shard.MemberRequest{Add: c.spare(), Since: c.w.unixMicros() / 1000}
	if c.w.chance(60) {
		request.Remove = old
	}
	p.sleep(c.w.between(0, second))
	if l := c.leader(group); l != nil {
		c.w.logf("%s gets the request %+v", l, request)
		c.w.covered(MembersRequested)
		c.ledger.allowMove(request.Remove, request.Add)
		l.shard.RequestMembers(request)
		l.turn()
	}
}

// followAdvice follows some server's advice on stuck changes, and replaces the servers that are lost.
func (c *cluster) followAdvice(p *process) {
	s := c.someServer()
	if s == nil {
		return
	}
	state := s.executor.Observe()
	for _, change := range plan.Progress(state) {
		for _, o := range change.Obstacles {
			id := func(field string) uint64 {
				n, _ := strconv.ParseUint(o.Values[field], 10, 64)
				return n
			}
			switch {
			case o.Code == "replacement-unusable" && c.server(id("replacement")).gone && c.ledger.topology.Version == state.Topology.Version:
				c.w.covered(AdviceFollowed)
				c.replaceLost(p, id("drain"))
				return
			case o.Code == "founder-down" && c.server(id("node")).gone:
				c.insist(p, inspect.ClusterChange{Kind: inspect.RetireGroup, Group: o.Values["group"], Force: true})
				_, ok := c.insist(p, inspect.ClusterChange{Kind: inspect.RemoveGroup, Group: o.Values["group"], Force: true})
				c.w.coveredIf(ok, FoundersLost)
			case o.Code == "no-successor" && c.w.calm:
				c.insist(p, inspect.ClusterChange{Kind: inspect.Undrain, Node: id("node")})
			}
		}
	}
	for _, g := range state.Groups {
		for _, m := range g.Members {
			if c.server(m.ID).gone && m.State != "learner" && g.Leader != 0 && c.ledger.topology.Replacement(m.ID) == 0 {
				c.replaceLost(p, m.ID)
				return
			}
		}
	}
}

// replaceLost moves a server's replicas to one that runs and has none.
func (c *cluster) replaceLost(p *process, node uint64) {
	by := c.idleServer()
	result, _ := c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: node, By: by})
	if len(result.Obstacles) > 0 && result.Obstacles[0].Code == "replacement-has-replicas" {
		node, _ = strconv.ParseUint(result.Obstacles[0].Values["replacement"], 10, 64)
		c.insist(p, inspect.ClusterChange{Kind: inspect.DrainOf, Node: node, By: by})
	}
}

// idleServer returns a server for which the topology has no use, and which has never had a replica.
func (c *cluster) idleServer() uint64 {
	for _, s := range c.servers[voters:c.used] {
		if _, named := c.ledger.named[s.raft()]; !named && !s.gone {
			return s.raft()
		}
	}
	id := c.spare()
	if id == 0 {
		c.w.violate("no spare server is left")
	}
	return id
}

// changeGroups is one episode in which the operator adds, retires and removes broker groups.
func (c *cluster) changeGroups(p *process) {
	w, removable := c.w, c.ledger.groups()[1:]
	if len(removable) == 0 || len(removable) < 3 && w.chance(35) {
		c.addGroup(p)
		return
	}
	group := removable[w.rng.IntN(len(removable))]
	if _, ok := c.insist(p, inspect.ClusterChange{Kind: inspect.RetireGroup, Group: group, Force: w.chance(20)}); !ok {
		return
	}
	w.covered(Retirements)
	force := w.chance(40)
	for range w.between(1, 4) {
		p.sleep(w.between(500*milli, 3*second))
		if w.chance(50) {
			c.clients.sendLate(group)
		}
		if w.chance(10) { // a second operator
			w.spawn(always, never, func(p *process) { c.remove(p, group, false) })
		}
		if c.remove(p, group, force) {
			return
		}
	}
	if w.chance(50) {
		c.insist(p, inspect.ClusterChange{Kind: inspect.UnretireGroup, Group: group})
	}
}

func (c *cluster) remove(p *process, group string, force bool) bool {
	era := c.ledger.era
	result, ok := c.command(p, inspect.ClusterChange{Kind: inspect.RemoveGroup, Group: group, Force: force})
	c.w.coveredIf(len(result.Obstacles) > 0, RemovalsRefused)
	if ok && era == c.ledger.era {
		c.ledger.noteResult(group, result.Discards)
	}
	return ok
}

// addGroup adds a broker group on the servers of the meta group. One of them may be lost before the group has started.
func (c *cluster) addGroup(p *process) {
	l := c.leader(metaGroup)
	if l == nil || c.losesServers && !c.replicasSettled() {
		return
	}
	c.added++
	nodes := slices.Clone(l.shard.Status().Members.Voters)
	_, ok := c.insist(p, inspect.ClusterChange{Kind: inspect.AddGroup, Group: fmt.Sprint("c", c.added), Nodes: nodes})
	c.w.coveredIf(ok, GroupsAdded)
	if ok && c.w.chance(20) && c.used <= membersMax-3 && c.trap == nil && c.ledger.noneReplaced(nodes) {
		c.lose(nodes[c.w.rng.IntN(len(nodes))])
	}
}
