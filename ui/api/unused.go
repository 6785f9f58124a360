package api

// UnusedGroups lists the consumer groups that are not in use. They have no findings and no alerts.
type UnusedGroups struct {
	Groups  []UnusedGroup `json:"groups"`      // largest backlog first
	Omitted int           `json:"omitted"`     // number of groups beyond the limit
	Lag     int64         `json:"lagMessages"` // total backlog, including that of the omitted groups
}

// UnusedGroup is a consumer group that is not in use.
type UnusedGroup struct {
	Name string `json:"name"` // consumer group name
	// never-seen if nothing shows that it has had a consumer, or marked if an operator has marked it as unused.
	Reason   string `json:"reason"`
	MarkedAt int64  `json:"markedAt,omitempty"` // when it was marked, Unix ms
	MarkedBy string `json:"markedBy,omitempty"` // who marked it
	Lag      int64  `json:"lagMessages"`        // number of unacknowledged messages
	// Store time of the oldest of them, Unix ms; 0 if there is none.
	OldestWaiting int64    `json:"oldestWaitingAt"`
	Topics        []string `json:"topics"` // the topics in which it has offsets
}

// UnusedTotal counts the unused consumer groups that have a backlog.
type UnusedTotal struct {
	Groups int   `json:"groups"`      // number of groups
	Lag    int64 `json:"lagMessages"` // their total backlog
}

// MarkUnused is a request to put a consumer group with the unused ones, or to take it out of them.
type MarkUnused struct {
	// Whether the group is unused. If it is true, the mark lasts until a consumer connects. If it is false, the group is
	// expected to have consumers, even if it has had none yet.
	Unused bool `json:"unused"`
	DryRun bool `json:"dryRun,omitempty"` // only report the effect
}

// UnusedChanged is the effect of a MarkUnused request.
type UnusedChanged struct {
	Name   string `json:"name"`        // consumer group name
	Before bool   `json:"before"`      // whether it was unused before the change
	After  bool   `json:"after"`       // whether it is unused after the change
	Lag    int64  `json:"lagMessages"` // number of its unacknowledged messages, which are kept
	ControlOutcome
}
