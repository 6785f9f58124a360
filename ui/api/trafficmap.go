package api

import (
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TrafficMap shows how messages flow between producers, topics and consumer groups.
type TrafficMap struct {
	Answer      trail.Answer `json:"answer"`      // result of the trail query: found, nothing, failed or not-recorded
	Reason      string       `json:"reason"`      // why the result is missing or incomplete
	AskedMicros int64        `json:"askedMicros"` // requested start of the range, Unix µs
	FromMicros  int64        `json:"fromMicros"`  // the same as askedMicros
	ToMicros    int64        `json:"toMicros"`    // end of the range, Unix µs
	Map         traffic.Map  `json:"map"`         // the nodes and edges of the map
	// The same traffic between applications; absent if the trail was not read.
	Applications *traffic.ApplicationMap `json:"applications,omitempty"`
	Looked       trail.SampleInfo        `json:"looked"`   // the sample from which latencies and traces were taken
	Coverage     trail.Coverage          `json:"coverage"` // how completely the trail covers the requested range
}
