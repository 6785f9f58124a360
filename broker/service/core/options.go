package core

import (
	"log/slog"
	"net/netip"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/priority"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Options of a broker.
type Options struct {
	Cluster, Broker, NodeID, Version string
	Roles                            []string
	NameServer                       string // what the console shows
	StoreHost                        netip.AddrPort
	FS                               vfs.FS
	Dir                              string // of the log
	SegmentBytes                     int64
	Durable                          bool
	RetentionAge                     time.Duration
	RetentionBytes                   int64
	KeepLetters                      time.Duration // dead letters, when that is longer than RetentionAge
	// Away takes segments that are older than KeepLocal off the disk; nil: none
	Away         shard.Offloader
	KeepLocal    time.Duration
	MaxMessage   int             // longest body; default MaxMessageDefault
	PullMessages int             // that one pull gives at most; default PullMessagesDefault
	DelayLevels  []time.Duration // of DELAY; default DefaultDelayLevels
	// how far ahead messages may be scheduled; default MaxDelayDefault
	MaxDelay      time.Duration
	LiteTopicsMax int               // lite topics of all topics; default LiteTopicsMaxDefault
	Aliases       map[string]string // of property names, see Aliased; nil: DefaultAliases
	// when half messages are asked about; default txn.DefaultSettings
	Transactions    txn.Settings
	Priorities      priority.Settings // of topics of type PRIORITY
	AutoCreateTopic bool              // through TBW102
	AutoCreateGroup bool
	TraceTopic      bool // RMQ_SYS_TRACE_TOPIC is there
	Log             *slog.Logger

	// MemberID is this member of the broker group (default 1), and Voters are all members at the group's first start.
	// Send and PeerMessage hand over what the members tell each other, see shard.Options; Send is nil in a group of
	// one.
	MemberID    uint64
	Voters      []uint64
	Nodes       []uint64 // all of the cluster, of which members can be made; empty: not known
	Send        func([]*pb.Message)
	PeerMessage func(to uint64, kind shard.PeerMessageKind, body []byte)
	// Understood is as in shard.Options.
	Understood func(format int, nodes []uint64) bool
	// Led is told when leader or term changed, or this member began or ceased to serve as the leader; it must not
	// block, and may be called before Open returns.
	Led func(shard.Status)

	// Delivered is told of each answer with messages; it must not block.
	Delivered func(Delivery)
	// Times is told when an entry was formed, synced (0: not recorded), committed and answered, µs, and which member
	// was the slowest (0: there is one).
	Times func(index uint64, formed, synced, committed, answered int64, slowest uint64)
	// Happened receives the events that the console shows.
	Happened func(journal.Event)
	// Digest makes the leader keep a digest of its log; see shard.Shard.SwapDigest.
	Digest bool
	// Sealed is told of each try to write a segment's sidecar and the checkpoint.
	Sealed func(began time.Time, segment uint64, err error)
}

// Delivery is what one answer to a pull handed out.
type Delivery struct {
	Client          *Client
	Identity        Identity
	Group, Topic    string
	Subscription    string
	QueueID         int32
	From, To        int64 // queue offsets; To is one behind the last
	Messages        int
	Filtered        int
	Skipped         []int64 // offsets in the range that were filtered out, at most 64
	Bytes           int
	RequestedMicros int64
	SentMicros      int64
	WaitedMicros    int64
}
