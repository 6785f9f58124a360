package api

import (
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/tracing/trail"
)

// GroupWork holds the measurements of a consumer group over a time range. The causes and advice in it are taken from
// findings.
type GroupWork struct {
	Group string `json:"group"` // consumer group name
	// Result of the trail query: found, nothing (no consumer received a message), failed or not-recorded.
	Answer     trail.Answer `json:"answer"`
	Reason     string       `json:"reason,omitempty"` // why the result is missing or incomplete
	FromMicros int64        `json:"fromMicros"`       // start of the range, Unix µs
	ToMicros   int64        `json:"toMicros"`         // end of the range, Unix µs
	// Whether the range extends to the present; if not, a finding that this response refers to may have ended since.
	Current    bool  `json:"current"`
	StepMicros int64 `json:"stepMicros"` // length of one step of the time series in µs
	// Length in µs of the sample that was read at the end of each step; 0 if whole steps were read.
	Slice   int64           `json:"sliceMicros"`
	Counted int64           `json:"countedMicros"` // start of the period that consumer rates cover, Unix µs
	Members groups.Members  `json:"members"`       // throughput and latency of each consumer
	Owners  groups.Owners   `json:"owners"`        // assignment of queues to consumers over time
	Backlog groups.Backlog  `json:"backlog"`       // the backlog over time
	Help    groups.Help     `json:"help"`          // advice on reducing the backlog
	Holes   []trail.Shipped `json:"holes"`         // parts of the trail that are known to be missing
}

// OddMember names a consumer group that has a hung, slow or failing consumer.
type OddMember struct {
	Group string          `json:"group"` // consumer group name
	At    int64           `json:"at"`    // time of the analysis, Unix ms
	Says  groups.Sentence `json:"says"`  // description of the problem
}

// GroupChecks lists the check reports that this node stores for a consumer group.
type GroupChecks struct {
	Reports []groups.Report `json:"reports"` // the reports without their details, newest first
}

// GroupCheck is a check report and its differences from another one.
type GroupCheck struct {
	Report  groups.Report   `json:"report"`  // the requested report
	With    string          `json:"with"`    // ID of the other report; empty if there is none
	WithAt  int64           `json:"withAt"`  // time of the other report, Unix ms
	Changes []groups.Change `json:"changes"` // the differences between the two
}
