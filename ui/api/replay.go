package api

import (
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The API shows these types as package replay defines them.
type (
	Replay        = replay.Replay
	ReplayRequest = replay.Request
	ReplayCounts  = replay.Counts
	ReplayMessage = replay.Message
)

// ReplayPreview describes the expected result of a replay.
type ReplayPreview struct {
	// The request with its defaults, end time and consumers filled in. Start the replay with it to get the same messages.
	Request  ReplayRequest `json:"request"`
	Topics   []string      `json:"topics"`   // topics from which messages are selected
	Selected int64         `json:"selected"` // number of selected messages
	// Expected outcomes of the oldest messages. They add up to less than selected if checking all would take too long.
	Counts ReplayCounts `json:"counts"`
	// With acknowledged, all consumers that acknowledged messages in the range, whether selected or not.
	Consumers []trail.Acknowledger `json:"consumers"`
	Examples  []ReplayMessage      `json:"examples"` // up to 20 messages with each outcome
	// What to consider before starting: offline, paused, still-online, still-stopping, may-be-held, usual-share, unacknowledged, filters-differ, incomplete or unindexed.
	Warnings []string       `json:"warnings"`
	Coverage trail.Coverage `json:"coverage"` // how complete the evidence for the selection is
	// With the state acked-with-error, the errors of the selected messages. Select one with selection.error.
	Errors *RetriedErrors `json:"errors,omitempty"`
}

// Replays lists replays.
type Replays struct {
	Replays []Replay `json:"replays"` // the replays, newest first
}

// ResumeReplay continues a stopped replay, or ends the trial of one that is trying.
type ResumeReplay struct {
	Rate int `json:"rate,omitempty"` // a new rate in messages per second; the default is the previous one
}
