package manage

import (
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// The HTTP API shows these types, so their comments are written for its users.

// TopicDefinition holds the settings of a topic. Only the name is required.
type TopicDefinition struct {
	Name string `json:"name"` // topic name
	// NORMAL (the default), FIFO, DELAY, TRANSACTION, PRIORITY, MIXED or LITE. A change that rejects producers requires force.
	Type *string `json:"type,omitempty"`
	// Number of write queues in each broker group, 1 to 1024. A new topic has 8 by default. A change requires force while an ordered
	// consumer could notice.
	Queues *int32 `json:"queues,omitempty"`
	// Number of read queues in each broker group. If it is omitted, it grows with queues and never shrinks.
	ReadQueues *int32 `json:"readQueues,omitempty"`
	// read-write (the default), read-only, write-only or none.
	Permission *string `json:"permission,omitempty"`
	// Idle time after which a lite topic is deleted, from 15m to 720h; empty for never. Requires type LITE.
	LiteExpires *string `json:"liteExpires,omitempty"`
	Order       *bool   `json:"order,omitempty"`       // RocketMQ's order flag of the topic
	Inherit     *bool   `json:"inherit,omitempty"`     // whether producers may use it as a template for new topics
	Description *string `json:"description,omitempty"` // what the topic is for, up to 1000 characters
	Team        *string `json:"team,omitempty"`        // the team that owns it, up to 64 characters
	Runbook     *string `json:"runbook,omitempty"`     // http or https URL of its runbook
	// Broker groups that must have the topic; all by default. It is never removed from the others.
	BrokerGroups []string `json:"brokerGroups,omitempty"`
	// Settings that are omitted because they differ between broker groups. Mode replace does not reset them.
	Varies []string `json:"varies,omitempty"`
	// Retention of its messages, such as 1d or 1y; empty for the cluster's. Deleting stored messages, or removing a longer
	// retention, requires force.
	KeepFor *string `json:"keepFor,omitempty"`
	// How long a repeated send is recognized and not stored again, from 1s to 1d; empty for no deduplication.
	DedupWindow *string `json:"dedupWindow,omitempty"`
	// The property that identifies a send within dedupWindow, or KEYS; empty for the message ID.
	DedupBy *string `json:"dedupBy,omitempty"`
	// Fields whose business IDs are indexed, separated by commas, such as "orderCode,buyer.id,property:batch". Empty or "auto"
	// for the fields that look like IDs, which a list can also include, or "off" for none. It applies to new messages.
	IDFields *string `json:"idFields,omitempty"`
}

// GroupDefinition holds the settings of a consumer group. Only the name is required.
type GroupDefinition struct {
	Name string `json:"name"` // consumer group name
	// Retries before a message is dead-lettered. The default is 16, and no limit in an ordered group, which then lacks this field.
	MaxRetries *int32 `json:"maxRetries,omitempty"`
	// Whether RocketMQ 5 consumers get the messages of each message group in order. Consuming a FIFO topic turns it on, unless
	// it was set to false. Turning it off in mode merge or replace requires force.
	Ordered *bool `json:"ordered,omitempty"`
	// Delays before retries, such as "1s,5s,1m", of which the last repeats, or the first delay, the multiplier and
	// the longest delay, such as "exponential(5s,2,2h)". Empty for RocketMQ's delays.
	Backoff   *string `json:"backoff,omitempty"`
	Consume   *bool   `json:"consume,omitempty"`   // whether the group may consume; true by default
	Broadcast *bool   `json:"broadcast,omitempty"` // whether it may consume in broadcasting mode; true by default
	// Queues with which its retry topic is created; 1 by default. With 0, messages that consumers send back are dropped.
	RetryQueues *int32 `json:"retryQueues,omitempty"`
	// Percentage of requests that follow the priorities of a PRIORITY topic; 100 by default.
	PriorityFactor *int32  `json:"priorityFactor,omitempty"`
	LiteTopic      *string `json:"liteTopic,omitempty"` // the topic of type LITE that the group is bound to
	// Whether each lite topic has only one subscriber at a time.
	LiteExclusive *bool `json:"liteExclusive,omitempty"`
	LiteWildcard  *bool `json:"liteWildcard,omitempty"` // whether the group receives all lite topics without subscribing
	// Number of lite topics that one client may subscribe to; 2000 by default.
	LiteQuota *int32 `json:"liteQuota,omitempty"`
	// Whether the offset is reset when another client takes over an exclusive lite topic.
	LiteResetOnTakeover *bool `json:"liteResetOnTakeover,omitempty"`
	// Whether the offset is reset when a client unsubscribes from a lite topic.
	LiteResetOnUnsubscribe *bool   `json:"liteResetOnUnsubscribe,omitempty"`
	Description            *string `json:"description,omitempty"` // what the group is for, up to 1000 characters
	Team                   *string `json:"team,omitempty"`        // the team that owns it, up to 64 characters
	Runbook                *string `json:"runbook,omitempty"`     // http or https URL of its runbook
	// Broker groups that must have the consumer group; all by default. It is never removed from the others.
	BrokerGroups []string `json:"brokerGroups,omitempty"`
	// Settings that are omitted because they differ between broker groups. Mode replace does not reset them.
	Varies []string `json:"varies,omitempty"`
	// Whether a message holds back only its own message group, instead of its queue. Requires ordered.
	OrderByKey *bool `json:"orderByKey,omitempty"`
}

// Definitions lists topics and consumer groups with their settings, sorted by name.
type Definitions struct {
	Topics []TopicDefinition `json:"topics"` // the topics, without system, retry and dead-letter topics
	Groups []GroupDefinition `json:"groups"` // the consumer groups, without system groups
}

// Values of ApplyDefinitions.Mode.
const (
	ModeCreate  = "create"
	ModeUpdate  = "update"
	ModeMerge   = "merge"
	ModeReplace = "replace"
)

// ApplyDefinitions creates or changes topics and consumer groups. If any of them is invalid, nothing is changed.
type ApplyDefinitions struct {
	// create rejects names that exist, and update names that do not. merge and replace accept both. An omitted setting
	// keeps its value, except that replace resets it to its default. It never resets queue counts, or a keepFor
	// that is longer than the cluster's retention.
	Mode   string            `json:"mode"`
	Topics []TopicDefinition `json:"topics,omitempty"` // the topics
	Groups []GroupDefinition `json:"groups,omitempty"` // the consumer groups
	DryRun bool              `json:"dryRun,omitempty"` // only report what would change
	Force  bool              `json:"force,omitempty"`  // allow the changes that have needsForce
}

// DeleteDefinitions deletes topics and consumer groups. If any of them cannot be deleted, nothing is changed.
type DeleteDefinitions struct {
	Topics []string `json:"topics,omitempty"` // names of the topics
	Groups []string `json:"groups,omitempty"` // names of the consumer groups
	DryRun bool     `json:"dryRun,omitempty"` // only report what would be lost
	Force  bool     `json:"force,omitempty"`  // allow deleting topics that have online consumers
}

// Values of ResourceChange.Kind.
const (
	KindTopic = "topic"
	KindGroup = "group"
)

// Values of ResourceChange.Action.
const (
	ActionCreate = "create"
	ActionUpdate = "update"
	ActionDelete = "delete"
	ActionNone   = "none"
)

// Values of ResourceChange.Status.
const (
	StatusPlanned    = "planned"
	StatusInvalid    = "invalid"
	StatusDone       = "done"
	StatusFailed     = "failed"
	StatusNotStarted = "not-started"
)

// ResourceChange is the change to one topic or consumer group.
type ResourceChange struct {
	Kind   string `json:"kind"`   // topic or group
	Name   string `json:"name"`   // its name
	Index  int    `json:"index"`  // its position in the request's topics or groups, from 0
	Action string `json:"action"` // create, update, delete or none
	// planned or invalid in a dry run; otherwise done, failed or not-started.
	Status   string             `json:"status"`
	Error    string             `json:"error,omitempty"`  // why it is invalid or has failed
	Fields   []parse.FieldError `json:"fields,omitempty"` // each invalid field of its definition, for a form
	Settings []SettingChange    `json:"settings"`         // the settings that change
	// Side effects: type-changes, keys-move, order-breaks, order-ends, index-starts, read-queues-stay, clients-rejected, consumers-online, messages-expire,
	// shorter-retention, retention-kept, minutes-not-months, no-dedup-window, dedup-ends, dedup-ordered-keys or
	// dedup-user-property.
	Warnings   []string      `json:"warnings"`
	NeedsForce bool          `json:"needsForce,omitempty"` // whether the change is made only with force
	Loss       *ResourceLoss `json:"loss,omitempty"`       // what a deletion destroys or interrupts
	Applied    []string      `json:"applied"`              // broker groups in which the change was made
	// Broker groups that still need the change. After a failure, the first of them may or may not have made it.
	Pending []string `json:"pending"`
	// Whether the description, team and runbook have yet to be saved or deleted.
	InfoPending bool `json:"infoPending,omitempty"`
	// The stored messages that a change of keepFor deletes at once.
	Expiry *inspect.TopicExpiry `json:"expiry,omitempty"`
	// With the warning order-breaks, the messages that ordered consumers have yet to finish; absent if producers are merely sending.
	OrderedBacklog int64 `json:"orderedBacklog,omitempty"`
}

// SettingChange is the change of one setting.
type SettingChange struct {
	Name string `json:"name"` // name of the setting
	From string `json:"from"` // the old value, or the old values separated by " / " if broker groups differ
	To   string `json:"to"`   // the new value
}

// ResourceLoss describes what deleting a topic or consumer group destroys or interrupts.
type ResourceLoss struct {
	Messages    int64    `json:"messages"`    // messages stored in the topic
	Backlog     int64    `json:"backlog"`     // unconsumed messages, summed over the topic's consumer groups
	DeadLetters int64    `json:"deadLetters"` // the consumer group's dead letters
	Groups      []string `json:"groups"`      // consumer groups that read the topic
	Consumers   int      `json:"consumers"`   // number of connected consumers
	Clients     []string `json:"clients"`     // client IDs of up to 10 of them
	// Whether a broadcasting group is affected. Its backlog is unknown, so backlog does not include it.
	BacklogUnknown bool `json:"backlogUnknown,omitempty"`
	// Whether consumer groups that the user may not see read the topic too. The other fields do not include them.
	HiddenGroups bool `json:"hiddenGroups,omitempty"`
	// Messages that the deletion does not cancel, and that would reach a new topic or consumer group of this name.
	Parked *inspect.ParkedMessages `json:"parked,omitempty"`
}

// ParsedDefinitions is the contents of a file. Nothing has been applied.
type ParsedDefinitions struct {
	Topics []TopicDefinition `json:"topics"` // the topics
	Groups []GroupDefinition `json:"groups"` // the consumer groups
	Rows   []int             `json:"rows"`   // for a CSV or XLSX file, the row number of each entry
	// Columns, sheets, total rows and attributes that were not imported.
	Ignored []string `json:"ignored"`
	Skipped []string `json:"skipped"` // system topics and groups that were left out
	// Whether queue counts are totals of all source brokers, as in the exportMetadata file of a whole cluster.
	QueuesAreTotals bool `json:"queuesAreTotals"`
}
