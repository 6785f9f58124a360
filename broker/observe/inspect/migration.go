package inspect

// Migration is the state of a migration from Apache RocketMQ.
type Migration struct {
	Joined      bool             `json:"joined"`          // whether this cluster registers with Apache's name servers
	Finished    bool             `json:"finished"`        // whether all Apache brokers have been found empty
	NameServers string           `json:"nameServers"`     // Apache's name servers
	Cluster     string           `json:"cluster"`         // name of the Apache cluster
	Summary     MigrationNote    `json:"summary"`         // the state and the next step
	Notes       []MigrationNote  `json:"notes,omitempty"` // what has changed on Apache, or could not be read there
	Topics      []MigrationTopic `json:"topics"`          // the topics of the Apache cluster
	Carry       *MigrationCarry  `json:"carry,omitempty"` // the latest carry
	Undo        []string         `json:"undo"`            // mqadmin commands that undo the changes to the Apache cluster
}

// MigrationTopic is the state of one topic in a migration.
type MigrationTopic struct {
	Name    string        `json:"name"`    // topic name
	Type    string        `json:"type"`    // message type, such as NORMAL or FIFO
	Ordered bool          `json:"ordered"` // whether it is known to need its order
	Share   int           `json:"share"`   // percentage of its writable queues that are in Contrail
	Target  int           `json:"target"`  // the percentage at the end of the current shift
	Phase   string        `json:"phase"`   // preparing, announcing, pausing, opening or closing; empty if no shift is running
	Note    MigrationNote `json:"note"`    // what the shift is waiting for, or how it ended
}

// MigrationCarry is the progress of copying scheduled messages and dead letters.
type MigrationCarry struct {
	Running bool          `json:"running"` // whether it is still copying
	Note    MigrationNote `json:"note"`    // the progress or the result
}

// MigrationStep requests one step of a migration.
type MigrationStep struct {
	Step           string   `json:"step"`                     // check, join, shift, back, carry, finish or leave
	NameServers    string   `json:"nameServers,omitempty"`    // for check and join: Apache's name servers, separated by semicolons
	Cluster        string   `json:"cluster,omitempty"`        // for check and join: the Apache cluster, if there are several
	AccessKey      string   `json:"accessKey,omitempty"`      // for check and join: an administrator of the Apache cluster
	Secret         string   `json:"secret,omitempty"`         // that user's secret; it is stored encrypted
	PollMillis     int64    `json:"pollMillis,omitempty"`     // for join: the clients' longest route polling interval; 30,000 by default
	Topics         []string `json:"topics,omitempty"`         // for shift and back
	Share          int      `json:"share,omitempty"`          // for shift: percentage of sends, from 1 to 100; 100 by default
	Ordered        *bool    `json:"ordered,omitempty"`        // for shift: whether to keep the order per key; detected by default
	MaxPauseMillis int64    `json:"maxPauseMillis,omitempty"` // for shift and back: when an ordered topic gives up; 120,000 by default
	IgnoreGroups   []string `json:"ignoreGroups,omitempty"`   // consumer groups not to wait for
	Stopped        []string `json:"stopped,omitempty"`        // Apache brokers that have been stopped for good
	DueAfterMillis int64    `json:"dueAfterMillis,omitempty"` // for carry: leave messages that are due sooner, and keep this much time to stop Apache; 600,000 by default
	Accept         []string `json:"accept,omitempty"`         // risks to accept, as named by the value accept of the notes that block the step
}

// MigrationPlan describes what a step would do or has started.
type MigrationPlan struct {
	Blocked bool              `json:"blocked"` // whether a note has the level blocker
	Notes   []MigrationNote   `json:"notes"`   // blockers first
	Brokers []MigrationBroker `json:"brokers"` // for carry and finish: what each Apache broker still holds
	Clients []MigrationClient `json:"clients"` // for check
	Topics  []MigrationTopic  `json:"topics"`  // for check
}

// MigrationBroker counts what keeps an Apache broker in use. The counts are incomplete if the state is unknown.
type MigrationBroker struct {
	Name         string `json:"name"`         // broker name
	State        string `json:"state"`        // empty, in-use or unknown
	Writable     int64  `json:"writable"`     // topics that producers can still send to
	Backlog      int64  `json:"backlog"`      // unconsumed messages, summed over the consumer groups
	Transactions int64  `json:"transactions"` // transactions that the broker has not yet confirmed as decided
	Scheduled    int64  `json:"scheduled"`    // scheduled messages and retries that have not been carried
	DeadLetters  int64  `json:"deadLetters"`  // dead letters that have not been carried
}

// MigrationClient is a client that is connected to an Apache broker.
type MigrationClient struct {
	Role     string `json:"role"`     // producer or consumer
	Group    string `json:"group"`    // its group
	ID       string `json:"id"`       // client ID
	Language string `json:"language"` // language of its SDK
	Version  string `json:"version"`  // protocol version that it reports
}

// MigrationNote is one statement about a migration.
type MigrationNote struct {
	Level  string            `json:"level"`  // blocker, warning or info
	Code   string            `json:"code"`   // identifies the statement
	Values map[string]string `json:"values"` // the values in the text
	Text   string            `json:"text"`   // the statement
}

// Values of MigrationNote.Level.
const (
	NoteBlocker = "blocker"
	NoteWarning = "warning"
	NoteInfo    = "info"
)
