package messages

import (
	"slices"
	"sync"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const maxRefIDBytes = 512

func checkRefs(in *api.MessageRefs) error {
	for _, ref := range in.Messages {
		if ref.ID == "" || len(ref.ID) > maxRefIDBytes {
			return problem.BadParam("id", ref.ID, "a message ID of 1 to "+call.Itoa(maxRefIDBytes)+" bytes")
		}
		if ref.Position < 0 {
			return problem.BadParam("position", call.Itoa(int(ref.Position)), "0 or greater")
		}
	}
	return call.CheckCount("messages", len(in.Messages), trail.MaxLifecycles)
}

// Outcomes returns the worst outcome of each of a list's rows. It judges them as Message does, so that the two agree.
func Outcomes(c *call.Call, _ *call.None, in *api.MessageRefs) (*api.MessageOutcomes, error) {
	if err := checkRefs(in); err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	ctx = trail.ForLookup(ctx)
	ids := make([]string, len(in.Messages))
	for i, ref := range in.Messages {
		ids[i] = ref.ID
	}
	out := api.MessageOutcomes{Outcomes: make([]api.MessageOutcome, len(ids))}
	slots := make(chan struct{}, journeyConcurrency) // a verdict may have to ask another node
	var running sync.WaitGroup
	for i, recorded := range c.Trail.Lifecycles(ctx, ids) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			life := judge(c, ctx, ids[i], recorded)
			out.Outcomes[i] = outcomeOf(&life)
			out.Outcomes[i].Partial = len(life.Verdicts) > 0 && !life.Life.Coverage.CurrentState(life.Life.Messages[0].Broker).Holds()
		})
	}
	running.Wait()
	return &out, nil
}

// outcomeOf chooses the verdict in the same order as the sentence on a message's page (answerOf in the console).
func outcomeOf(life *api.MessageLife) api.MessageOutcome {
	groupsWhere := func(match func(*verdict.Verdict) bool) (groups []string) {
		for i := range life.Verdicts {
			if v := &life.Verdicts[i]; match(v) && v.Group != "" && !slices.Contains(groups, v.Group) {
				groups = append(groups, v.Group)
			}
		}
		return groups
	}
	inState := func(state verdict.State) api.MessageOutcome {
		return api.MessageOutcome{State: string(state), Groups: groupsWhere(func(v *verdict.Verdict) bool { return v.State == state })}
	}
	consumed := inState(verdict.Consumed)
	if u := life.Urgent; u != nil && (!u.Unused || len(consumed.Groups) == 0) {
		return api.MessageOutcome{State: string(u.State),
			Groups: groupsWhere(func(v *verdict.Verdict) bool { return v.State == u.State && v.Unused == u.Unused })}
	}
	if groups := groupsWhere(ackedWithError); len(groups) > 0 {
		return api.MessageOutcome{State: string(verdict.Consumed), Groups: groups, AckedWithError: true}
	}
	if len(consumed.Groups) > 0 {
		return consumed
	}
	for i := range life.Verdicts {
		if state := life.Verdicts[i].State; state != verdict.FilteredOut && state != verdict.NotSubscribed {
			return inState(state)
		}
	}
	if filtered := inState(verdict.FilteredOut); len(filtered.Groups) > 0 {
		return filtered
	}
	return api.MessageOutcome{State: stateWithoutVerdicts(&life.Life)}
}

func ackedWithError(v *verdict.Verdict) bool {
	return slices.ContainsFunc(v.Reports, func(e verdict.Evidence) bool { return e.Code == trail.StateSwallowed })
}

func stateWithoutVerdicts(life *trail.Lifecycle) string {
	has := func(code string) bool {
		return slices.ContainsFunc(life.Coverage.Gaps, func(g trail.Gap) bool { return string(g.Code) == code })
	}
	switch {
	case len(life.Messages) == 0 || has(trail.GapOmitted):
		return string(verdict.Unknown)
	case slices.ContainsFunc(life.Coverage.Removals, func(r trail.Removal) bool { return r.Forced && r.Broker == life.Messages[0].Broker }):
		return string(verdict.Discarded)
	case has(trail.GapHiddenGroups):
		return api.OutcomeHiddenGroups
	}
	return api.OutcomeNoGroups
}
