package inspect

// RetentionLimits are the limits beyond which a replica deletes messages.
type RetentionLimits struct {
	KeepFor   int64 `json:"keepForMillis"` // retention time of messages in ms
	KeepBytes int64 `json:"keepBytes"`     // size limit of each broker group's log in bytes; 0 if there is none
	// Retention time of dead letters in ms; it applies only if it is longer than that of other messages.
	KeepLetters int64 `json:"keepDeadLettersForMillis"`
}

// RetentionOverride holds the limits that replace those in the configuration files.
type RetentionOverride struct {
	KeepFor     *int64 `json:"keepForMillis,omitempty"`            // replaces log.keepFor; absent if the file applies
	KeepBytes   *int64 `json:"keepBytes,omitempty"`                // replaces log.keepBytes; absent if the file applies
	KeepLetters *int64 `json:"keepDeadLettersForMillis,omitempty"` // replaces log.keepDeadLettersFor, likewise
}

// Over returns the limits that apply on a node whose configuration file has the given ones.
func (o RetentionOverride) Over(file RetentionLimits) RetentionLimits {
	pick := func(override *int64, configured int64) int64 {
		if override != nil {
			return *override
		}
		return configured
	}
	return RetentionLimits{pick(o.KeepFor, file.KeepFor), pick(o.KeepBytes, file.KeepBytes),
		pick(o.KeepLetters, file.KeepLetters)}
}

// StoredRetention is the retention setting in the cluster's replicated log.
type StoredRetention struct {
	Override  RetentionOverride `json:"override"`            // the limits that are set
	Version   uint64            `json:"version"`             // changes with each edit; 0 if there has been none
	ChangedBy string            `json:"changedBy,omitempty"` // user or address that made the last edit
	ChangedAt int64             `json:"changedAt,omitempty"` // time of the last edit, Unix ms
}

// NodeRetention describes retention on one node.
type NodeRetention struct {
	Effective  RetentionLimits `json:"effective"`  // the limits that apply
	Configured RetentionLimits `json:"configured"` // the limits in the node's configuration file
	// Whether the node deletes nothing, because it has not learned the stored limits since it started.
	Paused bool `json:"paused,omitempty"`
	// Whether the node ignores the stored limits (log.ignoreStoredRetention).
	IgnoresStored bool `json:"ignoresStored,omitempty"`
	// Whether the node has tiered storage, where the size limit offloads segments instead of deleting them.
	Tiered bool `json:"tiered,omitempty"`
}

// FromFile is the value in a RetentionChange that returns a limit to the configuration file's value.
const FromFile = "file"

// RetentionChange is a request to change the retention limits of all broker groups. A limit that is absent stays
// unchanged, and the value "file" returns it to the value in each node's configuration file.
type RetentionChange struct {
	KeepFor     string `json:"keepFor,omitempty"`            // retention time of messages, such as 72h or 7d
	KeepBytes   string `json:"keepBytes,omitempty"`          // size limit of each log, such as 200GiB; 0 for none
	KeepLetters string `json:"keepDeadLettersFor,omitempty"` // retention time of dead letters, such as 30d
	DryRun      bool   `json:"dryRun,omitempty"`             // preview the deletions without applying the change
	// Apply the change even if it deletes stored messages, or if a broker group cannot report what it would delete.
	Force bool `json:"force,omitempty"`
	// If present, the change is rejected unless the stored setting has this version.
	IfVersion *uint64 `json:"ifVersion,omitempty"`
}

// RetentionPlan describes the effect of a RetentionChange.
type RetentionPlan struct {
	Before RetentionLimits `json:"before"` // the limits that a majority of the nodes has before the change
	After  RetentionLimits `json:"after"`  // the limits after the change, likewise
	// The version of the stored setting that the plan is based on.
	Version uint64 `json:"version"`
	// Whether the change deletes stored messages, or may do so, and therefore needs force.
	NeedsForce bool            `json:"needsForce"`
	Applied    bool            `json:"applied"`      // whether the change is stored
	Groups     []RetentionLoss `json:"brokerGroups"` // what each broker group would delete
	// Nodes that have not reported their limits. The plan assumes the strictest ones of the others, so less may be deleted.
	UnknownNodes []string `json:"unknownNodes,omitempty"`
}

// RetentionLoss is what one broker group would delete as soon as new retention limits apply.
type RetentionLoss struct {
	Group string `json:"brokerGroup"` // broker group name
	// Why the broker group could not report; if this is present, the counts are unknown.
	Error       string `json:"error,omitempty"`
	Bytes       int64  `json:"bytes"`       // size of the deleted data
	Before      int64  `json:"before"`      // messages stored before this time are deleted, Unix ms; 0 if none are
	Messages    int64  `json:"messages"`    // deleted messages, without dead letters and system topics
	DeadLetters int64  `json:"deadLetters"` // deleted dead letters
	// Deleted messages that a consumer group has not consumed, counted once for each such group.
	Unconsumed int64 `json:"unconsumed"`
	// The consumer groups and topics with the most unconsumed messages, up to 20.
	Backlogs        []LostBacklog `json:"backlogs"`
	BacklogsOmitted int           `json:"backlogsOmitted,omitempty"` // number of further ones
	// Whether messages of lite topics may be deleted too. The counts do not include them.
	LiteTopics bool `json:"liteTopics,omitempty"`
}

// MaxLostBacklogs limits RetentionLoss.Backlogs.
const MaxLostBacklogs = 20

// LostBacklog counts the messages of a topic that would be deleted before a consumer group has consumed them.
type LostBacklog struct {
	Group    string `json:"group"`    // consumer group name
	Topic    string `json:"topic"`    // topic name
	Messages int64  `json:"messages"` // number of messages
}

// FirstDeletion returns when retention deletes the first of the queues' unacknowledged messages, or 0 if that is unknown.
// Times are in Unix milliseconds.
func FirstDeletion(group string, queues []GroupQueue, deletesAt func(group, topic string, stored int64) int64) (first int64) {
	oldest := map[string]int64{}
	for i := range queues {
		if q := &queues[i]; q.OldestWaiting > 0 && (oldest[q.Topic] == 0 || q.OldestWaiting < oldest[q.Topic]) {
			oldest[q.Topic] = q.OldestWaiting
		}
	}
	for topic, stored := range oldest {
		if at := deletesAt(group, topic, stored); at > 0 && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}
