package api

import "github.com/contrailmq/contrail/diagnostics/findings"

// Findings lists the problems of the cluster, of one consumer group or of one topic.
type Findings struct {
	Active []findings.Finding `json:"active"` // the most important first
	// Ended holds the findings that ended in the requested range and since this node started, the newest first.
	Ended   []findings.Finding `json:"ended"`
	Omitted int                `json:"omitted"` // active findings beyond the limit
	// Coverage states whether an empty list means that there is no problem.
	Coverage findings.Coverage `json:"coverage"`
	// Group describes the last half minute of the requested group. It is null if there are no signals for it.
	Group *findings.Summary `json:"group"`
}
