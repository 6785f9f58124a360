package api

import "github.com/contrailmq/contrail/diagnostics/reconcile"

// StatementSchedules lists the topics and consumer groups that have daily statements.
type StatementSchedules struct {
	Schedules []StatementSchedule `json:"schedules"` // ordered by group and topic
}

// A StatementSchedule holds the daily statements of a topic and a consumer group.
type StatementSchedule struct {
	Topic    string `json:"topic"`    // topic name
	Group    string `json:"group"`    // consumer group name
	Zone     string `json:"zone"`     // time zone in which days start
	KeepDays int    `json:"keepDays"` // how many days a statement is kept
	Since    string `json:"since"`    // first day that has or will have a statement, as YYYY-MM-DD
	Failure  string `json:"failure"`  // why the last attempt to make a statement failed; empty if it succeeded
	// the statements, newest first; only the newest unless the request names both the topic and the group
	Days []DailyStatement `json:"days"`
}

// A DailyStatement is the reconciliation of one day.
type DailyStatement struct {
	Day       string              `json:"day"`       // the day, as YYYY-MM-DD
	Statement reconcile.Statement `json:"statement"` // its gaps and coverage are empty, because they are not stored
}

// ChangeStatements starts, changes or ends the daily statements of a topic and a consumer group.
type ChangeStatements struct {
	Topic string `json:"topic"` // topic name
	Group string `json:"group"` // consumer group name
	// time zone in which days start, such as Asia/Shanghai; by default the current one, or else UTC
	Zone string `json:"zone,omitempty"`
	// how many days to keep a statement, up to 3660; by default the current number, or else 400
	KeepDays int  `json:"keepDays,omitempty"`
	Delete   bool `json:"delete,omitempty"` // stop making statements, and delete the existing ones
	DryRun   bool `json:"dryRun,omitempty"` // only report what would happen
}

// ChangedStatements is the result of ChangeStatements.
type ChangedStatements struct {
	Schedule StatementSchedule `json:"schedule"` // the settings, without the statements
	Deleted  int               `json:"deleted"`  // number of statements that the change deletes
}
