package verdict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A claim is a verdict before its proof has been checked.
type claim struct {
	state State
	// code selects the sentence. It defaults to the state.
	code string
	// because is the deciding evidence. It is shown only if the proof holds or unacknowledged is set. Evidence that
	// needs no proof is passed to facts.add instead.
	because Evidence
	since   int64
	client  string
	proof   trail.Proof
	// outlook is the key of the phrase that says whether the copy will be delivered again, if the sentence has one.
	outlook string
	// unacknowledged is set if the group's current offsets show that the message is not acknowledged, regardless of
	// gaps in the trail.
	unacknowledged bool
}

// unknown returns a claim that the state cannot be determined even if the evidence is complete. If proof does not
// hold, the verdict names the gap instead of because.
func unknown(because Evidence, proof trail.Proof) claim {
	return claim{state: Unknown, because: because, proof: proof}
}

// conclude turns a claim into a verdict. If the claim's proof does not hold, the state is Unknown and the gap is added
// to the evidence. This is the only function that sets a verdict's state.
func (f *facts) conclude(c claim) Verdict {
	v := f.verdict
	v.Code = cmp.Or(c.code, string(c.state))
	v.Values = catalog.Values("group", v.Group, "client", c.client, "since", c.since, "due", v.DueMicros,
		"waited", f.now*1000-c.since, "ahead", v.Ahead, "attempts", v.Attempts, "retry", v.Retry,
		"had", v.HadMicros, "actor", actor(c.client))
	if firstHad := max(0, v.FirstMicros-f.copies.base.AppendedMicros); v.FirstMicros > 0 && firstHad < v.HadMicros && !f.reader.Broadcasts {
		maps.Copy(v.Values, catalog.Values("again", 1, "firstHad", firstHad))
	}
	maps.Copy(v.Values, c.because.Values)
	if c.because.Code != "" && (c.proof.Holds() || c.unacknowledged) {
		v.Evidence = append(v.Evidence, c.because)
		v.Values["reason"] = factPrefix + c.because.Code
	}
	if c.proof.Holds() {
		v.State, v.Because, v.SinceMicros, v.Client = c.state, c.because.Code, c.since, c.client
		if c.outlook != "" {
			v.Values["outlook"] = c.outlook
		}
		if v.Because == "" && len(v.Evidence) > 0 {
			v.Because = v.Evidence[len(v.Evidence)-1].Code
		}
	} else {
		gap := GapEvidence(c.proof.Gap())
		v.State, v.Because, v.TookMicros, v.HadMicros = Unknown, gap.Code, 0, 0
		v.Evidence = append(v.Evidence, gap)
		maps.Copy(v.Values, GapValues(c.proof.Gap()))
		v.Code = "incomplete"
		if c.unacknowledged {
			v.Code = "unacknowledged"
			v.Values["reason"] = cmp.Or(v.Values["reason"], "phrase.ahead")
		}
	}
	v.Values["step"] = stepPrefix + v.Because
	if c.unacknowledged && c.because.Code != "" {
		v.Values["step"] = stepPrefix + c.because.Code
	}
	if v.Because == trail.BrokerGroupRemoved { // the advice depends on the copy's state at the removal
		v.Values["step"] = stepPrefix + v.Code
	}
	if !Section.Has(v.Values["step"]) {
		v.Values["step"] = stepPrefix + string(v.State)
	}
	slices.SortStableFunc(v.Evidence, compareByTime)
	v.Localize(catalog.Locale{})
	return v
}

// compareByTime orders evidence by time. Statements about the present, whose time is 0, come last.
func compareByTime(a, b Evidence) int {
	if (a.AtMicros == 0) != (b.AtMicros == 0) {
		return cmp.Compare(b.AtMicros, a.AtMicros)
	}
	return cmp.Compare(a.AtMicros, b.AtMicros)
}

// covered returns the proof that a source has no gaps from when the deciding copy was stored until the given time. If
// until is 0, it means now.
func (f *facts) covered(source string, until int64, lag time.Duration) trail.Proof {
	return f.life.Coverage.Prove(trail.Need{Broker: f.m.Broker, Source: source, FromMicros: f.m.AppendedMicros,
		ToMicros: until, Lag: lag})
}

// allSettlements returns the proof that no later copy, acknowledgment, reset or transaction result is missing.
func (f *facts) allSettlements() trail.Proof { return f.covered(trail.SourceLog, 0, trail.UsualLag) }

// currentState returns the proof that the group's offsets and consumers are up to date.
func (f *facts) currentState() trail.Proof {
	c := f.life.Coverage
	if f.queue != nil && f.queue.FromFollower {
		c.Add(trail.Gap{Code: trail.GapNoLeader, Broker: f.m.Broker, Source: trail.SourceState})
	}
	return c.CurrentState(f.m.Broker)
}
