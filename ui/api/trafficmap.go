package api

import (
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
)

// TrafficMap shows which producers, topics and consumer groups messages go through.
type TrafficMap struct {
	Answer trail.Answer `json:"answer"`
	Reason string       `json:"reason"`
	// Messages were counted from FromMicros to ToMicros: of a busy time only the end is. AskedMicros is its begin.
	AskedMicros int64       `json:"askedMicros"`
	FromMicros  int64       `json:"fromMicros"`
	ToMicros    int64       `json:"toMicros"`
	Map         traffic.Map `json:"map"`
	// Looked says of which messages durations and traces are.
	Looked trail.Looked `json:"looked"`

	Coverage trail.Coverage `json:"coverage"` // of the requested range
}
