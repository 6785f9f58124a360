package simulation

import (
	"slices"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

// In some runs, replicas are replaced under load. A new replica with an empty disk and a new ID
// joins as a learner. Once it has nearly caught up, it is promoted and an old replica is removed,
// either together (joint consensus) or in two steps. Package plan derives each step from the leader's
// current status, so any step can fail or be lost.

// replacement is a replica replacement in progress.
type replacement struct {
	old, fresh *member
	joint      bool
}

const reorganizeEvery = 300 * milli

// reorganize periodically starts or advances a replacement.
func (w *world) reorganize() {
	w.after(w.between(reorganizeEvery/2, reorganizeEvery), func() {
		often := 6.0
		if w.conf.Focus == FocusMembers {
			often = 50
		}
		if w.replacing == nil && !w.calm && len(w.members) < membersMax && (w.chance(often) || w.wiped() != nil) {
			w.beginReplacement()
		}
		if w.replacing != nil {
			w.replacement()
		}
		w.reorganize()
	})
}

// wiped returns a wiped replica that is still in the group, or nil.
func (w *world) wiped() *member {
	for _, m := range w.members {
		if m.wiped && !m.gone {
			return m
		}
	}
	return nil
}

func (w *world) beginReplacement() {
	old := w.wiped()
	if old == nil {
		old = w.someMember()
	}
	if l := w.leader(); l == nil || !slices.Contains(l.shard.Status().Members.Voters, old.raft()) {
		return
	}
	fresh := newMember(w, len(w.members))
	w.members = append(w.members, fresh)
	w.replacing = &replacement{old, fresh, w.chance(60)}
	w.logf("%s will replace %s, joint %t", fresh, old, w.replacing.joint)
	fresh.start()
}

// replacement takes the planner's next step of the current replacement.
func (w *world) replacement() {
	l, r := w.leader(), w.replacing
	if l == nil || l.shard.QueueSizes().Commands > 0 {
		return
	}
	s := r.state(l)
	if all := s.Groups[0].Raft.Members; len(all.Outgoing) == 0 && !slices.Contains(all.Voters, r.old.raft()) {
		w.replaced()
		return
	}
	step := plan.Next(s, plan.Replicas{Group: brokerGroup}).Step
	if step.Action == "" {
		step = plan.Next(s, plan.Led{Group: brokerGroup}).Step
	}
	switch c := step.Members; {
	case step.Action == plan.ChangeMembers:
		w.logf("%s is asked to add learner %d, promote %d and remove %d", l, c.Learner, c.Promote, c.Remove)
		w.coveredChange(c)
		l.shard.ChangeMembership(c)
	case step.Action == plan.Transfer && l == r.old:
		w.logf("%s is asked to transfer leadership to member %d", l, step.To)
		l.shard.Transfer(step.To)
	}
	l.turn()
}

func (w *world) coveredChange(c shard.MemberChange) {
	if c.Learner != 0 {
		w.covered(Joined)
	}
	if c.Promote != 0 {
		w.covered(Promoted)
	}
}

// state returns the planner's input at the leader l. These runs have no topology, so the replacement is a request of the group itself.
func (r *replacement) state(l *member) *plan.State {
	g := plan.Group{BrokerGroup: inspect.BrokerGroup{Name: brokerGroup, Leader: l.raft()}, Raft: l.shard.Status()}
	switch {
	case r.joint:
		g.Request = shard.MemberRequest{Add: r.fresh.raft(), Remove: r.old.raft()}
	case slices.Contains(g.Raft.Members.Voters, r.fresh.raft()):
		g.Request.Remove = r.old.raft()
	default:
		g.Request.Add = r.fresh.raft()
	}
	s := &plan.State{Self: l.raft(), Groups: []plan.Group{g}}
	for _, m := range l.w.members {
		s.Nodes = append(s.Nodes, inspect.NodeHealth{ID: m.raft(), Reachable: m.up && !m.wiped, Status: &inspect.NodeStatus{}})
	}
	return s
}

// replaced finishes the replacement. The old replica keeps running for a while, and may not know
// that it was removed.
func (w *world) replaced() {
	r := w.replacing
	w.replacing = nil
	w.covered(Removed)
	r.old.leaving = true
	w.stopLater(r.old)
}

// stopLater stops the old replica once all remaining replicas know that it was removed, as the
// manual tells operators to.
func (w *world) stopLater(old *member) {
	w.after(w.between(second, 3*second), func() {
		for _, m := range w.members {
			if !m.gone && m != old && !m.wiped &&
				(!m.up || slices.Contains(m.shard.Status().Members.Voters, old.raft()) ||
					len(m.shard.Status().Members.Outgoing) > 0) {
				w.stopLater(old)
				return
			}
		}
		old.stopForGood()
	})
}

func (m *member) stopForGood() {
	if m.gone {
		return
	}
	m.w.logf("%s is shut down permanently", m)
	m.crash(false)
	m.gone = true
}

// wipe erases a replica's disk and restarts it under its old ID. Its peers must reject it, because
// it has forgotten its votes.
func (w *world) wipe(m *member) {
	if !w.reorganizes || !m.up || w.disksBad(m) || len(w.members) == membersMax || w.replacing != nil ||
		w.anyLeaves() || !w.net.met(m) || !w.bootstrapped() {
		return
	}
	w.logf("%s loses its disk", m)
	w.covered(Wiped)
	m.crash(true)
	m.forget()
	w.restart(m, w.between(10*milli, second))
}

// wipeInNeed and flipInNeed damage one follower's disk while the other is behind, and then cut the
// leader's power. The followers must not elect a leader until the old one returns.
func (w *world) wipeInNeed(*member) {
	if w.reorganizes {
		w.inNeed(w.wipe)
	}
}

func (w *world) flipInNeed(*member) { w.inNeed(w.flip) }

func (w *world) inNeed(harm func(*member)) {
	l := w.leader()
	var others []*member
	for _, m := range w.members {
		if m != l && m.up && !m.paused && !m.gone && !m.leaving {
			others = append(others, m)
		}
	}
	if l == nil || len(others) != 2 {
		return
	}
	behind, harmed := others[0], others[1]
	w.net.isolate(behind.id, true, true)
	w.after(w.between(200*milli, 800*milli), func() {
		if w.calm {
			return
		}
		harm(harmed)
		w.powerOff(l, w.between(3*second, 6*second))
		w.net.heal()
	})
}

// bootstrapped reports whether all initial members have finished the bootstrap. Wiping one before
// then would block the group forever.
func (w *world) bootstrapped() bool {
	return !slices.ContainsFunc(w.members[:voters], func(m *member) bool { return !m.bootstrapped })
}

func (w *world) anyLeaves() bool {
	return slices.ContainsFunc(w.members, func(m *member) bool { return m.leaving && !m.gone })
}

// disksBad reports whether another replica's disk is corrupt or wiped. A group of three tolerates only one.
func (w *world) disksBad(besides *member) bool {
	return slices.ContainsFunc(w.members,
		func(m *member) bool { return m != besides && !m.gone && (m.damaged || m.wiped) })
}

// someMember returns a random replica that has not been removed.
func (w *world) someMember() *member {
	var all []*member
	for _, m := range w.members {
		if !m.gone && !m.leaving {
			all = append(all, m)
		}
	}
	return all[w.rng.IntN(len(all))]
}
