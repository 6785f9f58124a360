package api

import (
	"github.com/contrailmq/contrail/diagnostics/catalog"
	changed "github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
)

// WhatChanged lists the events that may have affected message flow, and the times at which the flow changed.
type WhatChanged struct {
	Now      int64            `json:"now"`      // the node's current time, Unix ms
	Answer   trail.Answer     `json:"answer"`   // result of the trail query: found, nothing, failed or not-recorded
	Reason   string           `json:"reason"`   // why the result is missing or incomplete
	Changes  []changed.Change `json:"changes"`  // the events, newest first
	Omitted  int              `json:"omitted"`  // number of older events beyond the limit
	Series   []SeriesOnset    `json:"series"`   // when each time series changed its level
	Coverage trail.Coverage   `json:"coverage"` // how completely the trail covers the requested range
}

// SeriesOnset is the time at which a series changed its level, with nearby events. A nearby event is not necessarily
// the cause.
type SeriesOnset struct {
	// store, deliver or ack (messages per second), backlog (growth per second), storeP99 or processP99 (µs)
	Series    string           `json:"series"`
	Onset     changed.Onset    `json:"onset"`     // the time of the change and the levels before and after it
	Beside    []changed.Change `json:"beside"`    // up to 3 nearby events, nearest first
	Text      string           `json:"text"`      // description of the change
	Distances []string         `json:"distances"` // for each event in beside, how long before the change it happened
}

// Localize implements catalog.Localizer.
func (s *SeriesOnset) Localize(l catalog.Locale) {
	s.Text, s.Distances = s.Onset.Text(l, s.Series, s.Beside, l.Time), make([]string, len(s.Beside))
	for i := range s.Beside {
		s.Distances[i] = s.Onset.Distance(l, &s.Beside[i])
	}
}

// PostChange is a request to record an external event, such as a deployment.
type PostChange struct {
	Text  string `json:"text"`            // description of the event
	Topic string `json:"topic,omitempty"` // affected topic; by default all
	Group string `json:"group,omitempty"` // affected consumer group; by default all
	Time  int64  `json:"time,omitempty"`  // time of the event, Unix ms; by default now
}
