package api

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/review"
)

// Findings lists the problems of the cluster, of one consumer group or of one topic.
type Findings struct {
	Active []findings.Finding `json:"active"` // current findings, most important first
	// Findings that ended in the requested range, newest first, each as it was at its worst.
	Ended        []findings.Finding `json:"ended"`
	Omitted      int                `json:"omitted"`      // number of active findings beyond the limit
	EndedOmitted int                `json:"endedOmitted"` // number of ended findings beyond the limit
	Coverage     findings.Coverage  `json:"coverage"`     // whether an empty list means that there is no problem
	// Summary of the requested consumer group's last 30 seconds; null if no measurements were recorded for it.
	Group *findings.Summary `json:"group"`
	// The same for the requested topic; absent if none was requested or it has had no sends.
	Topic    *findings.TopicSummary `json:"topic,omitempty"`
	Snapshot *Snapshot              `json:"snapshot,omitempty"` // present if the request has snapshot=1
	// The deadline and marks of the requested consumer group or, without one, of the requested topic.
	Expectation *Expectation `json:"expectation,omitempty"`
	// The team that owns each finding's consumer group or topic, by finding ID. Findings without an owner are absent.
	Teams map[string]string `json:"teams,omitempty"`
	// The unused consumer groups that have a backlog, for which no findings are reported; absent if there are none.
	Unused *UnusedTotal `json:"unused,omitempty"`
	// Number of firing major and critical alerts, including those that belong to a finding.
	SevereAlerts int `json:"severeAlerts,omitempty"`
	// Number of those that are not muted and go to no receiver, because there is none or no receiver's route matches.
	UnroutedAlerts int `json:"unroutedAlerts,omitempty"`
}

// Expectation describes what is expected of a consumer group or a topic.
type Expectation struct {
	Kind string `json:"kind"` // group or topic
	Name string `json:"name"` // name of the consumer group or topic
	// The group's deadline; absent for a topic, and for a group that has declared none and has no recent measurements.
	Deadline *findings.Deadline `json:"deadline,omitempty"`
	// The levels that are marked as normal, by kind of finding. A finding is reported only above 1.5 times that level.
	Normal map[string]float64 `json:"normal,omitempty"`
}

// SetDeadline is a request to set the longest that a consumer group's messages should wait.
type SetDeadline struct {
	// A duration from 15s to 365d, idle if messages may wait forever, or learned to follow the group's history.
	Deadline string `json:"deadline"`
	DryRun   bool   `json:"dryRun,omitempty"` // only report the effect
}

// MarkNormal is a request to accept a finding's level as normal for its consumer group or topic.
type MarkNormal struct {
	// Selects one of several episodes with the same ID. By default it is the active or the most recent one.
	DetectedMicros int64 `json:"detectedMicros,omitempty"`
}

// ForgetNormal is a request to report a kind of finding again that was marked as normal.
type ForgetNormal struct {
	Kind      string  `json:"kind"`                // the kind of finding
	KeepLevel float64 `json:"keepLevel,omitempty"` // a lower level that stays normal, to undo only the latest mark
}

// ExpectationChanged is the effect of setting a deadline, or of marking a finding as normal or forgetting that.
type ExpectationChanged struct {
	Before Expectation `json:"before"` // before the change
	After  Expectation `json:"after"`  // after the change
	ControlOutcome
}

// Snapshot holds the backlog figures that the findings in the same response are based on, so that a page that shows
// both is consistent.
type Snapshot struct {
	Lag int64 `json:"lagMessages"` // backlog of the requested group, or of all non-system groups
	// The requested consumer group or, if none was requested, the groups with the largest or oldest backlogs, as in
	// the overview.
	Groups []inspect.Group `json:"groups"`
}

// ReviewMessages is the maximum number of messages that a Review lists for each effect, such as dead-lettered or late.
const ReviewMessages = 250

// Review describes what went wrong in a past time range.
type Review struct {
	Review review.Review `json:"review"` // the problems of the range and their impact
	// the first affected messages for each effect, such as dead-lettered or late; the export lists all
	Messages []review.Message `json:"messages"`
}
