package api

import (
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
}

// ReviewMessages is the most messages of each effect that a Review lists.
const ReviewMessages = 250

// Review describes what went wrong in a past time range.
type Review struct {
	Review review.Review `json:"review"`
	// Messages holds the first affected messages of each effect. The export lists the rest.
	Messages []review.Message `json:"messages"`
}
