package verdict

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// undecided is the rule for a half message that has no copy in its topic.
func (f *facts) undecided() (claim, bool) {
	m := &f.m
	if m.Timing != trail.TimingHalf && m.Timing != trail.TimingDiscarded || f.unrelated() {
		return claim{}, false
	}
	f.add(fact("half", m.AppendedMicros, "topic", m.RealTopic, "queue", m.RealQueueID))
	f.describeChecks()
	c := claim{state: Undecided, since: m.AppendedMicros, proof: f.allSettlements()}
	if m.Timing == trail.TimingDiscarded {
		c.state = Discarded
	}
	end := endOf(f.life)
	if end == nil && f.removal != nil && c.state == Undecided {
		return f.discarded(discardedHalf), true
	}
	if end == nil {
		return c, true
	}
	f.add(endEvidence(end))
	c.since, c.client = end.AtMicros, end.Client
	switch end.Name {
	case trail.StepRollback:
		c.state, c.proof = RolledBack, f.covered(trail.SourceLog, end.AtMicros, trail.AnyLag)
	case trail.StepDiscard:
		c.state = Discarded
	case trail.StepCommit:
		if e := f.life.DroppedCommit(m); e != nil {
			c.state, c.proof = Deduplicated, f.covered(trail.SourceLog, end.AtMicros, trail.AnyLag)
			c.because = fact("commit-deduplicated", e.AtMicros, "other", e.Detail["other"], "broker", e.Detail["otherBroker"])
			break
		}
		c = unknown(fact("commit-not-told", 0), c.proof)
	}
	return c, true
}

func (f *facts) describeChecks() {
	h := halfOf(f.life)
	checks, unanswered := 0, 0
	var last *trail.Step
	for i := range f.life.Steps {
		if s := &f.life.Steps[i]; h != nil && s.Name == trail.StepCheck && isOf(s, h) {
			checks, last = checks+1, s
			if s.Client == "" {
				unanswered++
			}
		}
	}
	if last != nil {
		f.add(fact("checked", last.AtMicros, "count", checks, "nobody", unanswered))
	}
}

func endEvidence(s *trail.Step) Evidence {
	by := s.Detail
	if s.Name != trail.StepDiscard {
		by = cmp.Or(s.Client, s.Detail, "somebody")
	}
	return fact("txn-"+s.Name, s.AtMicros, "by", by, "how", s.Detail,
		"user", choose(s.Client != "" || s.Detail != "" && s.Detail != "check", "by", "some-client"),
		"checked", choose(s.Detail == "check", "after-check", "none"))
}

// halfOf returns the half message among the copies, or nil. If a discarded transaction was reopened, that is the newest one.
func halfOf(life *trail.Lifecycle) *trail.Message {
	for i := range slices.Backward(life.Messages) {
		if m := &life.Messages[i]; m.Timing == trail.TimingHalf {
			return m
		}
	}
	return nil
}

func isOf(s *trail.Step, m *trail.Message) bool { return s.Place == m.Position && s.Broker == m.Broker }

// endOf returns the step that ended the transaction, or nil if it is open or there is none.
func endOf(life *trail.Lifecycle) *trail.Step { return endOfHalf(life, halfOf(life)) }

// endOfHalf is like endOf for one half message, which may be nil.
func endOfHalf(life *trail.Lifecycle, h *trail.Message) *trail.Step {
	for i := range life.Steps {
		s := &life.Steps[i]
		if h != nil && isOf(s, h) &&
			(s.Name == trail.StepCommit || s.Name == trail.StepRollback || s.Name == trail.StepDiscard) {
			return s
		}
	}
	return nil
}
