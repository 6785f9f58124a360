package findings

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// This file decides whether a consumer group is unused. The backlog of such a group is not a problem.
//
// The lasting evidence of consumers is in the group's offsets, which name the client that committed them. The Analyzer also
// remembers the consumers that it has seen. If the offsets do not show those, for example after a reset, it asks for a
// registry.GroupUse to be stored.

// Reasons why a consumer group is unused.
const (
	NeverSeen = "never-seen" // nothing shows that it has ever had a consumer
	Marked    = "marked"     // an operator has marked it, and no consumer has appeared since
)

// An UnusedGroup describes an unused consumer group that has had a backlog.
type UnusedGroup struct {
	Reason  string
	Backlog int64
}

// usage is the evidence about a group's consumers. Its exported fields are stored.
type usage struct {
	// Used is the last time at which a consumer is known to have been there, or 0.
	Used int64 `json:"used,omitzero"`
	// Unclaimed reports that none of the offsets is from a known consumer. It is false if the broker does not say.
	Unclaimed bool `json:"unclaimed,omitzero"`
	// Paused reports that an operator has paused the group, and so expects it to continue.
	Paused bool `json:"paused,omitzero"`
}

// addState adds what the broker knows about the group.
func (u *usage) addState(g *inspect.Group) {
	u.Used = max(u.Used, 1000*g.LastSeen, 1000*g.LastConsumed)
	u.Unclaimed, u.Paused = g.LastConsumed < 0, len(g.Pauses) > 0
}

// whyUnused returns NeverSeen or Marked, or "" if the group is in use or may be. Declaring a deadline says that it is.
func (u *usage) whyUnused(record registry.GroupUse, e *Expectation) string {
	switch {
	case record.UnusedAt > 0 && u.Used <= 1000*record.UnusedAt:
		return Marked
	case u.Used == 0 && u.Unclaimed && !u.Paused && !record.Seen && e.DeadlineMillis == 0:
		return NeverSeen
	}
	return ""
}

// WhyUnused returns NeverSeen or Marked for a consumer group that is unused, and otherwise "".
func WhyUnused(g *inspect.Group, objects *registry.State) string {
	if g.Online || g.System || objects.Err() != nil {
		return ""
	}
	var u usage
	var e Expectation
	u.addState(g)
	if o, ok := objects.Get(registry.KindGroupExpectation, g.Name); ok {
		_ = json.Unmarshal(o.Spec, &e) // an unreadable one counts as none
	}
	return u.whyUnused(objects.GroupUse(g.Name), &e)
}

// Unused reports whether a consumer group is unused.
func Unused(g *inspect.Group, objects *registry.State) bool { return WhyUnused(g, objects) != "" }

// noteConsumers records the signs of consumers in one node's part of the newest bucket. A client can pull without sending
// heartbeats, and one that is refused is trying to consume.
func (g *group) noteConsumers(in *ledger.Group, now int64) {
	if len(in.Consumers)+len(in.Sessions)+len(in.Refusals) > 0 {
		g.Used = max(g.Used, before(now, ledger.Step))
	}
	for i := range in.Queues {
		g.Used = max(g.Used, in.Queues[i].PulledMicros)
	}
	if in.State != nil && in.State.Online {
		g.Used = now
	}
}

// judgeUse decides whether the group is unused, and reports whether the registry must record that it has had consumers.
func (g *group) judgeUse(record registry.GroupUse) (unrecorded bool) {
	if g.Active == g.now && g.state != nil {
		g.addState(g.state)
	}
	g.unused = g.whyUnused(record, &g.expected)
	markIsOver := record.UnusedAt > 0 && g.unused == ""
	offsetsHideUse := g.Used > 0 && g.Unclaimed && record == registry.GroupUse{}
	return markIsOver || offsetsHideUse
}

// evaluateUnused takes the place of evaluate. If the group is used again, its waits start then. The one thing to report is that it
// is not allowed to consume, because that may be why no consumer has been seen.
func (g *group) evaluateUnused() []*Finding {
	g.Work, g.Suspects, g.Owes, g.Silent, g.outage, g.Excused = nil, nil, 0, false, false, g.now
	if g.unused == Marked || g.covered != g.now {
		return nil
	}
	return []*Finding{g.findDisabled()}
}

// upgradeUse derives Used from a history that has none, because an earlier release stored it.
func (g *group) upgradeUse() {
	if g.Used == 0 && (g.Acknowledged > 0 || g.ShortEnd > 0 || g.Locked > 0) {
		g.Used = 1 // the time is unknown
	}
}
