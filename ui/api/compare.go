package api

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Comparison says what chosen messages have in common that others have not.
type Comparison struct {
	Answer trail.Answer `json:"answer"`
	Reason string       `json:"reason"`
	// Text is the answer in a sentence.
	Text     string          `json:"text"`
	Set      string          `json:"set"`
	Outcome  compare.Outcome `json:"outcome"`  // different, alike or too-few
	Findings []CompareFound  `json:"findings"` // what tells the most first
	// Compared are the messages of each side that were compared, and Found how many there were in what was looked at.
	ChosenCompared int    `json:"chosenCompared"`
	OthersCompared int    `json:"othersCompared"`
	ChosenFound    uint64 `json:"chosenFound"`
	OthersFound    uint64 `json:"othersFound"`

	Looked trail.Looked `json:"looked"`
	// Earlier is what the chosen ones were compared with, when that was an earlier time.
	Earlier *trail.Looked `json:"earlier"`
	// LeastMicros is the duration from which on messages are late, slow or in the box.
	LeastMicros int64           `json:"leastMicros"`
	Properties  CompareReadFrom `json:"properties"`

	Coverage trail.Coverage `json:"coverage"` // of the requested range
}

// CompareFound is one value that is more frequent among the chosen messages.
type CompareFound struct {
	Finding compare.Finding `json:"finding"`
	Text    string          `json:"text"`
	// Search are the parameters of GET /messages that find messages with this value; empty: a search cannot.
	Search map[string]string `json:"search"`
}

// CompareReadFrom says of how many messages the log was read for properties of the users' own.
type CompareReadFrom struct {
	Read int    `json:"messagesRead"`
	Of   int    `json:"messagesCompared"`
	Why  string `json:"why"` // why not of all
}

// LetterClusters are a group's dead letters, parted by what they have in common.
type LetterClusters struct {
	Total    int64           `json:"total"`   // kept of this group
	Matching int64           `json:"letters"` // that match the filter, of those that were read
	Read     int64           `json:"scanned"`
	Clusters []LetterCluster `json:"clusters"` // that with the most letters first
	// Compared are the other messages that were consumed; 0: letters were parted by topic and tag alone, and Reason
	// says why.
	Compared int    `json:"othersCompared"`
	Reason   string `json:"reason"`
}

// LetterCluster is a part of them.
type LetterCluster struct {
	Shares   []CompareFound       `json:"shares"` // what made the cluster first; empty: nothing was found
	Text     string               `json:"text"`
	Letters  int                  `json:"letters"`
	Resent   int                  `json:"resent"`
	First    int64                `json:"firstDiedAt"` // ms
	Last     int64                `json:"lastDiedAt"`
	Examples []inspect.DeadLetter `json:"examples"` // newest first, at most 3
	// Open are the offsets of those that nobody resent, by broker group, newest first.
	Open map[string][]int64 `json:"openOffsets"`
}

// Localize implements catalog.Localizer.
func (c *Comparison) Localize(l catalog.Locale) {
	if c.Answer != trail.Found {
		return
	}
	a := compare.Answer{Outcome: c.Outcome, Chosen: c.ChosenCompared, Others: c.OthersCompared}
	for i := range c.Findings {
		a.Findings = append(a.Findings, c.Findings[i].Finding)
	}
	c.Text = a.Text(l, compare.Scope{Set: c.Set, Sampled: c.Looked.Share < 1, Earlier: c.Earlier != nil})
}

// Localize implements catalog.Localizer.
func (f *CompareFound) Localize(l catalog.Locale) { f.Text = f.Finding.Text(l) }

// Localize implements catalog.Localizer.
func (c *LetterClusters) Localize(l catalog.Locale) {
	for i := range c.Clusters {
		var shared *compare.Finding
		if shares := c.Clusters[i].Shares; len(shares) > 0 {
			shared = &shares[0].Finding
		}
		c.Clusters[i].Text = compare.ClusterText(l, shared, c.Compared > 0 && c.Reason == "")
	}
}
