package api

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/review"
)

// Findings lists the problems of the cluster, of one consumer group or of one topic.
type Findings struct {
	Active []findings.Finding `json:"active"` // the most important first
	// Ended holds the findings that ended in the requested range and since this node started, the newest first.
	Ended        []findings.Finding `json:"ended"`
	Omitted      int                `json:"omitted"`      // active findings beyond the limit
	EndedOmitted int                `json:"endedOmitted"` // ended findings beyond the limit
	// Coverage states whether an empty list means that there is no problem.
	Coverage findings.Coverage `json:"coverage"`
	// Group describes the last half minute of the requested group. It is null if there are no signals for it.
	Group *findings.Summary `json:"group"`
	// Snapshot is present if the request has snapshot=1.
	Snapshot *Snapshot `json:"snapshot,omitempty"`
}

// A Snapshot is the state from which the findings of the same response take their backlog. A page that shows both uses
// it, so that it gives one figure for each backlog.
type Snapshot struct {
	Lag int64 `json:"lagMessages"` // of the requested group, or of all groups other than system groups
	// Groups holds the requested group, or otherwise the same groups as Overview.Worst.
	Groups []inspect.Group `json:"groups"`
}

// ReviewMessages is the most messages of each effect that a Review lists.
const ReviewMessages = 250

// Review describes what went wrong in a past time range.
type Review struct {
	Review review.Review `json:"review"`
	// Messages holds the first affected messages of each effect. The export lists the rest.
	Messages []review.Message `json:"messages"`
}
