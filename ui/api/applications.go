package api

import (
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Applications lists the applications, which are inferred from the clients unless an operator has declared them.
type Applications struct {
	Applications []ApplicationSummary `json:"applications"` // the least healthy first, then by name
	// False while clients may still be reconnecting after a node has started or failed. Instances may then be missing.
	Complete bool `json:"complete"`
	// What operators have declared; absent for a team user.
	Declarations []applications.Declaration `json:"declarations,omitempty"`
}

// ApplicationSummary is an application without the list of its instances.
type ApplicationSummary struct {
	Name string `json:"name"` // name of the application
	// Where the name comes from: declared, service, workload, producer-group, consumer-groups, topic or process.
	Source    string   `json:"source"`
	Inferred  bool     `json:"inferred"`       // false if an operator has declared it
	Instances int      `json:"instances"`      // number of connected instances
	SDKs      []string `json:"sdks"`           // language and version of their client libraries
	Groups    []string `json:"groups"`         // its consumer groups
	Producers []string `json:"producerGroups"` // its producer groups
	Teams     []string `json:"teams"`          // the teams that own these groups
	// The worst health of its consumer groups, or the severity of a finding about its sends. With neither, it is unknown.
	Health string `json:"health"`
	// Its most important finding; absent if it has none.
	Problem     *findings.Finding        `json:"problem,omitempty"`
	Lag         int64                    `json:"lagMessages"`    // total backlog of its consumer groups
	DeadLetters int64                    `json:"deadLetters"`    // number of their retained dead letters that the user may see
	DownSince   int64                    `json:"downSince"`      // when it lost its last instance, Unix ms; 0 if it has one or that is unknown
	Deployment  *applications.Deployment `json:"lastDeployment"` // when instances were last replaced; null if that has not been seen
}

// ApplicationDetail is the current state of an application.
type ApplicationDetail struct {
	Summary   ApplicationSummary      `json:"summary"`     // as in the list
	Complete  bool                    `json:"complete"`    // as in the list
	FirstSeen int64                   `json:"firstSeenAt"` // when the cluster first saw it, Unix ms; 0 if it never has
	Instances []applications.Instance `json:"instances"`   // the connected instances
	Departed  []applications.Instance `json:"departed"`    // up to 50 that have left in the last hour and since the node started
	Reads     []ApplicationGroup      `json:"reads"`       // its consumer groups, the least healthy first
	Findings  Findings                `json:"findings"`    // its current problems, and those that have ended in the last hour
}

// ApplicationGroup is one consumer group of an application.
type ApplicationGroup struct {
	Name          string      `json:"name"`            // consumer group name
	Topics        []string    `json:"topics"`          // the topics that it reads
	Consumers     int         `json:"consumers"`       // number of connected consumers
	Lag           int64       `json:"lagMessages"`     // number of unacknowledged messages
	OldestWaiting int64       `json:"oldestWaitingAt"` // store time of the oldest of them, Unix ms; 0 if there is none
	Status        GroupStatus `json:"status"`          // its health, failures and dead letters
	SharedWith    []string    `json:"sharedWith"`      // other applications that consume in this group
}

// ApplicationActivity is what the trail has recorded of an application in a time range.
type ApplicationActivity struct {
	Answer   trail.Answer      `json:"answer"`   // result of the trail query: found, nothing, failed or not-recorded
	Reason   string            `json:"reason"`   // why the result is missing or incomplete
	Coverage trail.Coverage    `json:"coverage"` // how completely the trail covers the range
	Sends    []ApplicationSend `json:"sends"`    // the topics that it has sent to, the busiest first
	// What its consumers have reported about themselves over OTLP, by client ID. It comes from a sample.
	Services map[string]applications.Service `json:"services"`
	// The errors that its handlers have reported, the most frequent first. They come from a sample of the newest reports.
	Errors []ApplicationError `json:"errors"`
	// Whether the trail has reports of any handler. If not, the errors are unknown.
	Reported bool `json:"reported"`
}

// ApplicationSend counts an application's messages to one topic.
type ApplicationSend struct {
	Topic     string   `json:"topic"`     // topic name
	Messages  uint64   `json:"messages"`  // number of stored messages
	PerSecond float64  `json:"perSecond"` // their average rate
	Rejected  uint64   `json:"rejected"`  // number of rejected messages
	Readers   []string `json:"readers"`   // the applications that have read from the topic
}

// ApplicationError is an error that an application's handler has reported.
type ApplicationError struct {
	Group      string `json:"group"`      // the consumer group
	Text       string `json:"text"`       // the error with its place and the reporting version
	Messages   int    `json:"messages"`   // number of messages in the sample that had it
	LastMicros int64  `json:"lastMicros"` // time of the newest attempt, Unix µs
	Example    string `json:"example"`    // ID of that attempt's message
}

// Values of ChangeApplications.Action.
const (
	RenameApplication   = "rename"
	MergeApplications   = "merge"
	SplitApplication    = "split"
	DeleteApplication   = "delete"
	DeclareApplications = "declare"
)

// ChangeApplications is a request to correct the inferred applications.
type ChangeApplications struct {
	// rename, merge, split, declare or delete. Deleting removes a declaration, or forgets an inferred application without instances.
	Action string `json:"action"`
	// The applications to merge, or the one to rename, split or delete.
	Names []string `json:"names,omitempty"`
	// The new name, or the application to merge into.
	To string `json:"to,omitempty"`
	// For declare, the declarations to create or replace. For split, one that describes the new application.
	Declarations []applications.Declaration `json:"declarations,omitempty"`
	DryRun       bool                       `json:"dryRun,omitempty"` // only report the effect
}

// ApplicationsChanged is the effect of a ChangeApplications.
type ApplicationsChanged struct {
	Changes []DeclarationChange `json:"changes"` // the declarations that differ
}

// DeclarationChange is the change of one application.
type DeclarationChange struct {
	Name   string                    `json:"name"`   // name of the application
	Before *applications.Declaration `json:"before"` // null if it was not declared
	After  *applications.Declaration `json:"after"`  // null if it is not declared afterward
}
