package api

import (
	"github.com/contrailmq/contrail/diagnostics/catalog"
	changed "github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
)

// WhatChanged is what may have changed how messages flow, and since when they flow differently.
type WhatChanged struct {
	Now     int64            `json:"now"`
	Answer  trail.Answer     `json:"answer"`
	Reason  string           `json:"reason"`
	Changes []changed.Change `json:"changes"` // newest first
	Omitted int              `json:"omitted"` // older ones, beyond the limit
	Series  []SeriesOnset    `json:"series"`

	Coverage trail.Coverage `json:"coverage"` // of the requested range
}

// SeriesOnset is since when a series has another level, and what stands next to that moment. What is next to it need
// not be its cause.
type SeriesOnset struct {
	// store, deliver, ack: messages a second; backlog: by how many messages a second it grows; storeP99, processP99: µs
	Series string           `json:"series"`
	Onset  changed.Onset    `json:"onset"`
	Beside []changed.Change `json:"beside"` // at most 3, the nearest first

	Text      string   `json:"text"`      // describes the onset
	Distances []string `json:"distances"` // for each of Beside, how long before the onset it happened
}

// Localize implements catalog.Localizer.
func (s *SeriesOnset) Localize(l catalog.Locale) {
	s.Text, s.Distances = s.Onset.Text(l, s.Series, s.Beside, l.Time), make([]string, len(s.Beside))
	for i := range s.Beside {
		s.Distances[i] = s.Onset.Distance(l, &s.Beside[i])
	}
}

// PostChange tells of something that people or their tools did: a deploy, say.
type PostChange struct {
	Text  string `json:"text"`
	Topic string `json:"topic,omitempty"` // "": it is about all
	Group string `json:"group,omitempty"`
	Time  int64  `json:"time,omitempty"` // ms; absent: now
}
