package api

// Topics is a list of topics.
type Topics struct {
	Topics []DescribedTopic `json:"topics"`         // all topics, or those that the parameters select
	Page   *ListPage        `json:"page,omitempty"` // present if the request has a parameter
}

// Groups is a list of consumer groups.
type Groups struct {
	Groups []DescribedGroup `json:"groups"`         // all consumer groups, or those that the parameters select
	Page   *ListPage        `json:"page,omitempty"` // present if the request has a parameter
}

// ListPage has the position of a page in a list of topics or consumer groups, and the list's totals.
type ListPage struct {
	Offset   int `json:"offset"`   // number of matching entries before the page
	Matching int `json:"matching"` // number of entries that pass all filters
	// Number of those that users can edit and delete, which excludes system, retry and dead-letter topics and system groups.
	Editable int            `json:"editable"`
	Total    int            `json:"total"`    // number of entries that pass the filters other than q, like and state
	States   map[string]int `json:"states"`   // number of those in each state
	Messages int64          `json:"messages"` // their retained messages or, for consumer groups, their backlog
}

// Values of GroupStatus.Health.
const (
	HealthOK       = "ok"
	HealthUnknown  = "unknown"
	HealthNotice   = "notice"
	HealthWarning  = "warning"
	HealthMajor    = "major"
	HealthCritical = "critical"
)

// GroupStatus summarizes a consumer group's problems.
type GroupStatus struct {
	// The severity of its worst finding or firing alert: critical, major, warning (an alert) or notice (a finding without harm).
	// Without any, it is ok, or unknown if the findings or the alerts are incomplete.
	Health string `json:"health"`
	// Why the group is unused: never-seen or marked; absent if it is in use.
	Unused string `json:"unused,omitempty"`
	// Number of deliveries that failed or timed out in the last 30 seconds; absent if that time was not measured completely.
	// It is also absent instead of 0 for ordered and broadcasting consumers that handle failures without telling the broker.
	Failures    *int64 `json:"failures,omitempty"`
	DeadLetters *int64 `json:"deadLetters,omitempty"` // number of retained dead letters; absent if the user may not see them
}
