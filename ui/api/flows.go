package api

import (
	"maps"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Flows shows how keys travel from one topic to the next.
type Flows struct {
	FromMicros int64          `json:"fromMicros"` // start of the range, in Unix microseconds
	ToMicros   int64          `json:"toMicros"`   // end of the range, in Unix microseconds
	Funnels    []flows.Funnel `json:"funnels"`    // the flows, the largest first
	// if there is no funnel, why: no-messages, too-few, no-keys, constant-key, reused-keys, counters, unproven, unrelated, none, or incomplete if a gap in the trail may hide one
	Obstacle string         `json:"obstacle"`
	Notes    []FlowNote     `json:"notes"`    // that reason, and how the result is limited
	Periods  []flows.Period `json:"periods"`  // the times that were read, without the gaps in the trail
	Coverage trail.Coverage `json:"coverage"` // how complete the evidence is
}

// A FlowNote is a sentence about a flow.
type FlowNote struct {
	Code   string            `json:"code"`   // identifies the sentence
	Values map[string]string `json:"values"` // the fields that the text is rendered from
	Text   string            `json:"text"`   // the sentence
}

// NewFlowNote returns a note in English.
func NewFlowNote(code string, pairs ...any) FlowNote {
	n := FlowNote{Code: code, Values: catalog.Values(pairs...)}
	n.Localize(catalog.Locale{})
	return n
}

// NewFlowGapNote returns a note in English that names a gap in the trail.
func NewFlowGapNote(code string, gap trail.Gap, pairs ...any) FlowNote {
	n := FlowNote{Code: code, Values: catalog.Values(pairs...)}
	maps.Copy(n.Values, verdict.GapValues(gap))
	n.Localize(catalog.Locale{})
	return n
}

// Localize implements catalog.Localizer.
func (n *FlowNote) Localize(l catalog.Locale) {
	values := maps.Clone(n.Values)
	if gap := values["gap"]; gap != "" { // its phrase is in another section
		values["gap"] = verdict.Section.Text(l, gap, n.Values)
	}
	n.Text = flows.Section.Text(l, n.Code, values)
}

// StoppedKeys lists the keys that have not reached a step. Every key of the range was checked.
type StoppedKeys struct {
	FromMicros int64          `json:"fromMicros"` // start of the range, in Unix microseconds
	ToMicros   int64          `json:"toMicros"`   // end of the range, in Unix microseconds
	Summary    FlowNote       `json:"summary"`    // the result in one sentence
	Row        flows.Row      `json:"row"`        // the step, whose counts may come from a sample
	Reasons    []flows.Reason `json:"reasons"`    // the exact number of keys for each reason, the most frequent first
	Keys       []flows.Stop   `json:"keys"`       // the oldest keys with the requested reason
	Matching   int            `json:"matching"`   // number of keys with that reason, including those that are not listed
	// which business IDs cannot be shown, which messages could not be followed, and why no replay is offered or what to check before it
	Notes []FlowNote `json:"notes"`
	// the attributes that distinguish the stopped keys' messages from the others, the most significant first
	Differences []FlowDifference `json:"differences"`
	// the selection with which to replay the consumed messages to the row's group; null if there are none, their share is usual, or the group must be named first
	Replay *replay.Selection `json:"replay"`
	// whether that replay may handle messages twice, for a reason that the notes give
	ReplayNeedsCheck bool `json:"replayNeedsCheck"`
	// the alert rule that expects every key to reach the step; null if no rule can express that
	Rule *policy.Rule `json:"rule"`
	// the name of an existing rule with that expectation; empty if there is none
	ExistingRule string         `json:"existingRule"`
	Coverage     trail.Coverage `json:"coverage"` // how complete the evidence is
}

// A FlowDifference is an attribute that is more frequent among the messages of stopped keys.
type FlowDifference struct {
	compare.Finding
	Text string `json:"text"` // the difference as a sentence
}

// Localize implements catalog.Localizer.
func (d *FlowDifference) Localize(l catalog.Locale) { d.Text = d.Finding.Text(l) }
