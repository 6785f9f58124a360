package messages

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
)

// advise sets a list's replay, and the notes about it.
func advise(c *call.Call, found *Stopped, isGroupNamed bool, list *api.StoppedKeys) {
	r, h, repair := &found.Row, found.History, found.History.Repair(found.All)
	note := func(code string, pairs ...any) {
		list.Notes = append(list.Notes, api.NewFlowNote(code, append(pairs, "step", r.Step.String())...))
	}
	if h.LateFromMicros > 0 && slices.ContainsFunc(found.All, func(s flows.Stop) bool { return s.Reason == flows.Underway }) {
		note("advice-late", "delay", h.DelayMicros)
	}
	if i := slices.IndexFunc(found.All, func(s flows.Stop) bool { return s.Reason == flows.Blocked }); i >= 0 {
		note("advice-blocked", "awaits", found.All[i].Awaits, "from", r.From.String())
	}
	switch {
	case repair.Usual == 0:
	case h.Habit == flows.PassesSome && h.StillSinceMicros > 0:
		note("advice-still", "share", h.Share, "since", h.StillSinceMicros)
	case h.Habit == flows.PassesSome:
		note("advice-usual", "share", h.Share, "since", h.FromMicros)
	default:
		note("advice-outside", "keys", repair.Usual)
	}
	if repair.Keys == repair.Usual {
		return
	}
	settled := len(list.Notes)
	if repair.Held > 0 {
		note("doubt-held", "keys", repair.Held)
	}
	if repair.MayBeFiltered {
		note("doubt-filtered")
	}
	if repair.Blocked > 0 {
		note("doubt-blocked", "keys", repair.Blocked, "awaits", repair.Awaits)
	}
	hasDoubts := len(list.Notes) > settled
	if !isGroupNamed {
		if question, isNeeded := groupNote(c, found); isNeeded {
			list.Notes = append(list.Notes, question)
			return
		}
	}
	list.Replay, list.ReplayNeedsCheck = replayOf(r, repair.Period), hasDoubts
}

// replayOf returns the selection of the messages of a period that were consumed without a follow-up.
func replayOf(r *flows.Row, p flows.Period) *replay.Selection {
	sel := &replay.Selection{By: replay.SelectUnfollowed, Topic: r.From.Topic, Tag: r.From.Tag, KeyPrefix: r.KeyPrefix, ByTrace: r.ByTrace,
		IDField: r.IDField, NextIDField: r.NextIDField, PrefixChanges: r.PrefixChanges,
		FromMicros: p.FromMicros, ToMicros: p.ToMicros}
	for _, step := range append([]trail.FlowStep{r.Step}, r.Alternatives...) {
		sel.Next = append(sel.Next, step.String())
	}
	return sel
}

// maxReadersNamed limits the consumer groups that a note suggests.
const maxReadersNamed = 5

// groupNote returns a note if the user must name the step's consumer group before messages can be replayed.
func groupNote(c *call.Call, found *Stopped) (note api.FlowNote, isNeeded bool) {
	r := &found.Row
	groups := c.Broker.InspectGroups()
	if r.Group != "" {
		mayHideSteps := c.Team != nil || len(c.TrailScope.HiddenKeys) > 0
		return api.NewFlowNote("group-unproven", "group", r.Group, "step", r.Step.String()), found.Survey.MayBlameWrongGroup(r, groups, mayHideSteps)
	}
	var readers []string
	for _, g := range groups {
		if !g.System && slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == r.From.Topic }) {
			readers = append(readers, g.Name)
		}
	}
	slices.Sort(readers)
	if len(readers) == 0 || len(readers) > maxReadersNamed {
		return api.NewFlowNote("group-unknown", "step", r.Step.String()), true
	}
	return api.NewFlowNote("group-readers", "step", r.Step.String(), "topic", r.From.Topic, "groups", strings.Join(readers, ", ")), true
}
