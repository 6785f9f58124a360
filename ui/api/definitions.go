package api

import "github.com/contrailmq/contrail/broker/observe/inspect"

// ResourceInfo is what operators have recorded about a topic or consumer group.
type ResourceInfo struct {
	Description string `json:"description,omitempty"` // what it is for
	Team        string `json:"team,omitempty"`        // the team that owns it
	Runbook     string `json:"runbook,omitempty"`     // http or https URL of its runbook
}

// DescribedTopic is the state of a topic. Only /topics and /topics/{topic} return its description, team and runbook.
type DescribedTopic struct {
	inspect.Topic
	ResourceInfo
	Rights *ResourceRights `json:"rights,omitempty"` // the user's rights on it; only for a team user
	// Messages stored per second since an earlier request. Only a list with a page has it, from its second request on.
	PerSecond *float64 `json:"perSecond,omitempty"`
}

// DescribedGroup is the state of a consumer group. Only /groups and /groups/{group} return its description, team and
// runbook.
type DescribedGroup struct {
	inspect.Group
	ResourceInfo
	Rights *ResourceRights `json:"rights,omitempty"` // the user's rights on it; only for a team user
	// Messages delivered per second since an earlier request. Only a list with a page has it, from its second request on.
	PerSecond *float64     `json:"perSecond,omitempty"`
	Consumers int          `json:"consumers,omitempty"` // with brief=1, the number of connected client IDs
	Status    *GroupStatus `json:"status,omitempty"`    // only in a list with status=1
}

// StoredSettings holds the settings of a topic or consumer group as each broker group stores them.
type StoredSettings struct {
	// RocketMQ's TopicConfig or SubscriptionGroupConfig as JSON text, by broker group; empty if the name does not exist.
	ByBrokerGroup map[string]string `json:"byBrokerGroup"`
}

// ResourceRights lists what a team user may do with a topic or consumer group.
type ResourceRights struct {
	Read   bool `json:"read"`   // whether the user may read its messages or dead letters
	Send   bool `json:"send"`   // whether the user may send messages to it
	Update bool `json:"update"` // whether the user may change its settings and offsets
	Alerts bool `json:"alerts"` // whether the user may manage its alerts, rules and silences
	Delete bool `json:"delete"` // whether the user may delete it
}

// ResourceChanges is the preview or the result of a batch of changes.
type ResourceChanges struct {
	DryRun  bool             `json:"dryRun"`  // whether this is only a preview
	Changes []ResourceChange `json:"changes"` // one entry for each topic and consumer group, in the order of execution
	// Why the batch is invalid or stopped early; empty if it is valid and, unless this is a preview, complete.
	Error string `json:"error"`
}

// ParseDefinitions asks for the topics or consumer groups in a file.
type ParseDefinitions struct {
	// topic or group: what a CSV or XLSX file lists. RocketMQ's exportMetadata file may have both.
	Kind string `json:"kind"`
	File string `json:"file"` // the file in Base64, up to 8 MiB before encoding
	// Name of the workbook's sheet to read; needed only if it is ambiguous.
	Sheet string `json:"sheet,omitempty"`
	// Encoding of a text file, such as gbk or windows-1252; by default UTF-8. A byte order mark overrides it.
	Encoding string `json:"encoding,omitempty"`
}
