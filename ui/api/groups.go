package api

import (
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/tracing/trail"
)

// GroupWork holds the measurements of a consumer group over a range. Its causes and advice quote findings.
type GroupWork struct {
	Group string `json:"group"`
	// Answer says how far the trail knows: found, nothing (no member took anything), failed, not-recorded.
	Answer     trail.Answer `json:"answer"`
	Reason     string       `json:"reason,omitempty"`
	FromMicros int64        `json:"fromMicros"`
	ToMicros   int64        `json:"toMicros"`
	// Current reports whether the range reaches the present. Otherwise a quoted finding may have ended.
	Current    bool            `json:"current"`
	StepMicros int64           `json:"stepMicros"`
	Slice      int64           `json:"sliceMicros"`   // of each step's end that was read; 0: all was
	Counted    int64           `json:"countedMicros"` // members' rates are from here on
	Members    groups.Members  `json:"members"`
	Owners     groups.Owners   `json:"owners"`
	Backlog    groups.Backlog  `json:"backlog"`
	Help       groups.Help     `json:"help"`
	Holes      []trail.Shipped `json:"holes"` // rows that are known to be missing
}

// OddMember is a group with a member that is not as the others.
type OddMember struct {
	Group string          `json:"group"`
	At    int64           `json:"at"` // ms: when it was looked at
	Says  groups.Sentence `json:"says"`
}

// GroupChecks are the reports that this node keeps of a group, newest first, without what they found.
type GroupChecks struct {
	Reports []groups.Report `json:"reports"`
}

// GroupCheck is a report beside another one.
type GroupCheck struct {
	Report  groups.Report   `json:"report"`
	With    string          `json:"with"`   // the other's ID; "": there is none
	WithAt  int64           `json:"withAt"` // ms
	Changes []groups.Change `json:"changes"`
}
