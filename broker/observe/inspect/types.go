package inspect

import (
	"slices"
	"strings"
)

// Node is one process.
type Node struct {
	Cluster      string   `json:"cluster"`
	Broker       string   `json:"broker"` // broker group's name
	NodeID       string   `json:"nodeId"`
	Version      string   `json:"version"`
	Roles        []string `json:"roles"`
	StartedAt    int64    `json:"startedAt"`
	Now          int64    `json:"now"`
	StoreHost    string   `json:"storeHost"` // what clients dial
	NameServer   string   `json:"nameServer"`
	Term         uint64   `json:"term"`
	Leader       bool     `json:"leader"`
	LogFirstPos  int64    `json:"logFirstPosition"`
	LogEndPos    int64    `json:"logEndPosition"`
	CommitIndex  uint64   `json:"commitIndex"`
	AppliedIndex uint64   `json:"appliedIndex"`
	SyncMode     string   `json:"syncMode"` // fdatasync or page-cache
	DiskTotal    int64    `json:"diskTotalBytes"`
	DiskFree     int64    `json:"diskFreeBytes"`
	LogBytes     int64    `json:"logBytes"`
	LogSince     int64    `json:"logSince"` // ms, when the oldest part of the log that is kept was begun; 0: not known
	FsyncP50     float64  `json:"fsyncP50Micros"`
	FsyncP99     float64  `json:"fsyncP99Micros"`
	MessagesIn   int64    `json:"messagesInTotal"`
	MessagesOut  int64    `json:"messagesOutTotal"`
	BytesIn      int64    `json:"bytesInTotal"`
	BytesOut     int64    `json:"bytesOutTotal"`
	Connections  int      `json:"connections"`
	Stopped      string   `json:"stopped,omitempty"` // why the broker refuses writes; empty when it serves
	// StoreFailure is why old segments cannot be offloaded to log.store; empty if they can.
	StoreFailure string `json:"storeFailure,omitempty"`
	// ClockJump is the size of a recent jump of the clock, or how far the clock is behind the log, in milliseconds.
	ClockJump int64 `json:"clockJumpMillis,omitempty"`

	Groups []BrokerGroup `json:"brokerGroups"` // of which this process has a member
}

// BrokerGroup is a replicated log as this process's member sees it.
type BrokerGroup struct {
	Name         string         `json:"name"`
	Member       uint64         `json:"member"` // this process's
	Term         uint64         `json:"term"`
	Leader       uint64         `json:"leader"` // member; 0: nobody leads as far as is known here
	Leads        bool           `json:"leads"`  // this process's member does
	CommitIndex  uint64         `json:"commitIndex"`
	AppliedIndex uint64         `json:"appliedIndex"`
	LogEndPos    int64          `json:"logEndPosition"`
	Stopped      string         `json:"stopped,omitempty"`
	Members      []BrokerMember `json:"members"`
	// NoLeaderSince is when this process's member lost its leader, in ms; 0: it has one, or has known none since its
	// start.
	NoLeaderSince int64 `json:"noLeaderSince,omitempty"`
	// Elsewhere is set if this node holds no replica of the group. Leader and Members are then as the leader reports
	// them.
	Elsewhere bool `json:"elsewhere,omitempty"`
}

// HasReplicaOn reports whether a node holds a replica of the group.
func (g *BrokerGroup) HasReplicaOn(node uint64) bool {
	return slices.ContainsFunc(g.Members, func(m BrokerMember) bool { return m.ID == node })
}

// MemberUnled is the state of a member of a group that nobody leads: only whether it is reached is known.
const MemberUnled = "unled"

// BrokerMember is a member of a broker group as the group's leader told of it last.
type BrokerMember struct {
	ID   uint64 `json:"id"`
	Addr string `json:"addr"` // what clients dial
	// leader, replicating, probing, snapshot, learner; unled when nobody leads; unknown
	State      string `json:"state"`
	Active     bool   `json:"active"`
	MatchIndex uint64 `json:"matchIndex"` // newest entry that it is known to have; 0: not known
	// -1: not known, as of a member that was dead already when its leader began to lead
	LagEntries int64 `json:"lagEntries"`
}

// InStepEntries is how far a member may be behind its leader and still count as in step: what is under way at full
// load.
const InStepEntries = 1000

// InStep says that a member answers and has what its leader has.
func (m *BrokerMember) InStep() bool {
	return m.Active && m.LagEntries >= 0 && m.LagEntries <= InStepEntries
}

// Topic is one topic with its queues' ends.
type Topic struct {
	Name        string            `json:"name"`
	System      bool              `json:"system"`
	Perm        int32             `json:"perm"`
	ReadQueues  int32             `json:"readQueues"`
	WriteQueues int32             `json:"writeQueues"`
	Order       bool              `json:"order"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	Messages    int64             `json:"messages"` // kept; of type LITE all that its lite topics got
	MessagesIn  int64             `json:"messagesInTotal"`
	BytesIn     int64             `json:"bytesInTotal"`
	LastStored  int64             `json:"lastStoredAt"` // 0: never
	Groups      []string          `json:"groups"`       // with offsets or members
	Queues      []Queue           `json:"queues,omitempty"`
	// Priorities says in which order a topic of type PRIORITY is delivered: highest-first or zero-first.
	Priorities string `json:"priorities,omitempty"`
	// LiteTopics is how many a topic of type LITE has; Lites are the newest of them, where one topic is asked for.
	LiteTopics int         `json:"liteTopics,omitempty"`
	Lites      []LiteTopic `json:"lites,omitempty"`
}

// LiteTopic is a small queue of a topic of type LITE.
type LiteTopic struct {
	Name        string `json:"name"`
	Broker      string `json:"broker"` // broker group's name
	QueueID     int32  `json:"queueId"`
	Messages    int64  `json:"messages"` // ever written to it
	LastStored  int64  `json:"lastStoredAt"`
	ExpiresAt   int64  `json:"expiresAt"`  // ms; 0: it stays
	Unconsumed  int64  `json:"unconsumed"` // by the group that is furthest behind
	Subscribers int    `json:"subscribers"`
}

// AllLite is the QueueID of a GroupQueue that stands for all lite topics of its topic.
const AllLite = -1

// Queue is one queue's range: [Min, Max) exists.
type Queue struct {
	Broker     string `json:"broker"` // broker group's name
	ID         int32  `json:"id"`
	Min        int64  `json:"min"`
	Max        int64  `json:"max"`
	LastStored int64  `json:"lastStoredAt"`
}

// Group is one consumer group.
type Group struct {
	Name        string   `json:"name"`
	System      bool     `json:"system"`
	Online      bool     `json:"online"`
	Model       string   `json:"model"`       // CLUSTERING or BROADCASTING; empty when never online
	ConsumeType string   `json:"consumeType"` // CONSUME_ACTIVELY, CONSUME_PASSIVELY, CONSUME_POP
	Members     []Member `json:"members"`
	// that were there before the broker started, and have not said yet that they still are
	Awaited       int            `json:"membersAwaited"`
	LastSeen      int64          `json:"lastSeenAt"` // when the last member was online; 0 unknown
	LagMessages   int64          `json:"lagMessages"`
	OldestWaiting int64          `json:"oldestWaitingAt"` // store time of the oldest message not acknowledged; 0 none
	OldestReady   int64          `json:"oldestReadyAt"`   // the same of those that no consumer was handed
	Subscriptions []Subscription `json:"subscriptions"`
	Consistent    bool           `json:"subscriptionsConsistent"`
	// client IDs that two processes use now: each of the two gets the same queues
	SharedIDs []string `json:"sharedClientIds,omitempty"`
	// FIFO topics that the group does not consume in order
	Unordered     []string     `json:"unorderedTopics,omitempty"`
	Queues        []GroupQueue `json:"queues,omitempty"`
	MessagesOut   int64        `json:"messagesOutTotal"`
	RetryMaxTimes int32        `json:"retryMaxTimes"`
	ConsumeEnable bool         `json:"consumeEnable"`
}

// Pulls reports whether the consumer is a remoting client that did not announce that it pops.
func (m *Member) Pulls() bool { return m.Protocol != "grpc" && m.ConsumeType != "CONSUME_POP" }

// ClientIDs are those of the members, sorted, each once: RocketMQ shares the queues out among client IDs, so two
// processes with one ID are one member.
func (g *Group) ClientIDs() []string {
	ids := make([]string, 0, len(g.Members))
	for i := range g.Members {
		ids = append(ids, g.Members[i].ClientID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// GroupQueue is a group's place in one queue.
type GroupQueue struct {
	Broker      string `json:"broker"` // broker group's name
	Topic       string `json:"topic"`
	QueueID     int32  `json:"queueId"`
	Min         int64  `json:"min"`
	Max         int64  `json:"max"`
	Committed   int64  `json:"committed"`        // next offset to consume; -1 when never committed
	Lag         int64  `json:"lagMessages"`      // not acknowledged
	InFlight    int64  `json:"inFlightMessages"` // of these, what was handed to consumers
	LastCommit  int64  `json:"lastCommitAt"`
	Client      string `json:"client"` // who pulled or committed last
	LastPull    int64  `json:"lastPullAt"`
	LastPullOff int64  `json:"lastPullOffset"`
	Head        *Head  `json:"head,omitempty"` // of a queue that is consumed in order
	// ReadySince is when the first message was stored that no consumer was handed, ms; only of topics with priorities,
	// and of the group's retries of them.
	ReadySince int64 `json:"readySinceAt,omitempty"`
	// Stranded is the reason why no consumer of the group reads this queue, or empty if one can.
	Stranded string `json:"stranded,omitempty"`
	// Unsubscribed reports that the group has an offset here but no longer subscribes to the topic. Lag is then 0.
	Unsubscribed bool `json:"unsubscribed,omitempty"`
	// Next is the offset after the last message that the latest pull or pop returned, or 0 if that is not known.
	Next int64 `json:"nextOffset,omitempty"`
	// Blocked is the reason why pulls or pops of this queue return nothing, or empty if none is known.
	Blocked string `json:"blocked,omitempty"`
	// FromFollower reports that a follower produced this row. Only the leader knows about pulls and pops.
	FromFollower bool `json:"fromFollower,omitempty"`
}

// Values of GroupQueue.Blocked.
const (
	GroupDisabled     = "group-disabled"     // consumeEnable is off
	TopicUnreadable   = "topic-unreadable"   // the topic has no read permission
	BroadcastDisabled = "broadcast-disabled" // the group broadcasts, and consumeBroadcastEnable is off
	InvalidFilter     = "invalid-filter"     // the subscription's expression does not compile
	LowerPriority     = "lower-priority"     // a queue with a higher priority has undelivered messages
	InFlightLimit     = "in-flight-limit"    // the queue has the maximum number of popped, unacknowledged messages
	LeaseLimit        = "lease-limit"        // the broker group has the maximum number of leases
	OffsetLimit       = "offset-limit"       // the broker group cannot store another consumer offset
	PopModeConflict   = "pop-mode-conflict"  // ordered and unordered pops compete for the queue
	OtherTopicsRetry  = "other-topics-retry" // the next retry is for a topic that the receive did not request
	ReadFailed        = "read-failed"        // the log or tiered storage returned an error
	LiteUnsubscribed  = "lite-unsubscribed"  // no consumer of the group subscribes to the lite topic
	LiteExpired       = "lite-expired"       // the lite topic no longer exists
)

// Values of GroupQueue.Stranded.
const (
	NotReadable = "not-readable" // the queue's ID is not below the topic's number of read queues
	PopRetries  = "pop-retries"  // the queue holds retries of consumers that popped, and all consumers now pull
)

// Head is the first message that a group has not consumed in a queue that it consumes in order: those behind it wait
// for it.
type Head struct {
	Offset  int64  `json:"offset"`
	UniqKey string `json:"uniqKey"`
	Keys    string `json:"keys,omitempty"`
	Since   int64  `json:"sinceAt"`           // ms: since then nothing was consumed here
	Client  string `json:"client"`            // that holds the queue; "": nobody does
	Until   int64  `json:"untilAt,omitempty"` // ms, of a message that was popped
	Times   int32  `json:"times,omitempty"`   // how often it was popped before
	Behind  int64  `json:"behind"`            // messages
}

// Subscription is one topic of a group as one or more of its members told it.
type Subscription struct {
	Topic      string `json:"topic"`
	Type       string `json:"type"` // TAG or SQL92
	Expression string `json:"expression"`
	Version    int64  `json:"version"`
}

// ByClient stands before the subscription in the note of a delivery that let everything through, because the client
// chooses by its tags itself.
const ByClient = "by the client: "

// ownMark stands in the note of a delivery between the expression by which the broker chose, which a member of the
// group told last, and the one that the client itself subscribes to, where they differ.
const ownMark = "; the client itself: "

// Chosen notes by what a delivery was chosen: by the broker, and by the client among what it got.
func Chosen(broker, client string) string {
	if client == "" || client == broker {
		return broker
	}
	return broker + ownMark + client
}

// Choosers reads what Chosen or ByClient noted. They are the same where members subscribe alike.
func Choosers(noted string) (broker, client string) {
	if own, ok := strings.CutPrefix(noted, ByClient); ok {
		return "*", own
	}
	if i := strings.LastIndex(noted, ownMark); i >= 0 {
		return noted[:i], noted[i+len(ownMark):]
	}
	return noted, noted
}

// Member is one online consumer of a group.
type Member struct {
	ClientID      string         `json:"clientId"`
	Addr          string         `json:"addr"`
	Protocol      string         `json:"protocol,omitempty"` // remoting or grpc
	Language      string         `json:"language"`
	Version       string         `json:"version"`
	ConnectedAt   int64          `json:"connectedAt"`
	LastHeartbeat int64          `json:"lastHeartbeatAt"`
	ConsumeType   string         `json:"consumeType,omitempty"` // as Consuming's
	Model         string         `json:"model,omitempty"`
	Subscriptions []Subscription `json:"subscriptions,omitempty"`
}

// Client is one connection.
type Client struct {
	ClientID      string   `json:"clientId"`
	Addr          string   `json:"addr"`
	Protocol      string   `json:"protocol"`
	Language      string   `json:"language"`
	Version       string   `json:"version"`
	ConnectedAt   int64    `json:"connectedAt"`
	LastHeartbeat int64    `json:"lastHeartbeatAt"`
	ProducerOf    []string `json:"producerOf"` // producer groups
	ConsumerOf    []string `json:"consumerOf"` // consumer groups
}
