package ledger

import (
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Step is the length of a bucket.
const Step = 5 * time.Second

// CommitInterval is the longest time that a remoting push consumer delays committing an offset.
const CommitInterval = 5 * time.Second

// These limits apply to one Recorder, and to the analysis of all frames of a cluster. A group without traffic and
// without a backlog does not count.
const (
	MaxConsumers = 20_000
	MaxQueues    = 200_000 // pairs of a group and a queue; a topic that the group does not read counts as one queue
	MaxTopics    = 20_000
	MaxParts     = 32 // tags of one topic, and also its producer groups
)

// A Frame is one node's ledger for one bucket. It omits the topics and groups that have nothing to report.
type Frame struct {
	EndMicros int64
	// Brokers lists the broker groups that were observed for the whole bucket. The frame may hold partial counts of
	// others.
	Brokers   []string
	Topics    []Topic  `json:",omitzero"`
	Groups    []Group  `json:",omitzero"`
	Changes   []Change `json:",omitzero"`
	Reports   []Report `json:",omitzero"`
	Untracked int      `json:",omitzero"` // rows that were ignored because a limit was reached
	// RetriesBehind reports that the node has not counted all scheduled retries yet.
	RetriesBehind bool `json:",omitzero"`
	// Watched lists the last periods in which the node had the whole cluster's ledger, the oldest first. It lets another
	// node tell its own absence from an outage of the brokers.
	Watched []Period `json:",omitzero"`
	// Totals holds the node's counts for the current problems. They let another node make up for the buckets that it missed.
	Totals []Total `json:",omitzero"`
}

// A Total counts what one episode of a problem has affected between two times.
type Total struct {
	Episode                 string // the same on every node
	SinceMicros, AsOfMicros int64
	Messages, Discarded     int64 // the second counts transactions
}

// A Period is a time range.
type Period struct{ FromMicros, ToMicros int64 }

// DelayBounds are the upper bounds of the delays that Sends.Scheduled distinguishes. The first is for messages whose
// delivery time had already passed, and a last class has the delays above all bounds.
var DelayBounds = [...]time.Duration{0, 15 * time.Second, 5 * time.Minute, 2 * time.Hour, 24 * time.Hour}

// Sends divides the attempted sends to a topic. The last four fields count steps of transactions that may have begun
// earlier.
type Sends struct {
	Stored   int64 `json:"stored,omitzero"`   // stored for immediate delivery
	Rejected int64 `json:"rejected,omitzero"` // send requests that the broker rejected
	// Messages with a delivery time, by delay: already due, up to 15 s, 5 min, 2 h and 24 h, and longer.
	Scheduled     [len(DelayBounds) + 1]int64 `json:"scheduled,omitzero"`
	Transactional int64                       `json:"transactional,omitzero"` // half messages
	Bytes         int64                       `json:"bytes,omitzero"`         // size of the accepted bodies

	Committed  int64 `json:"committed,omitzero"`  // transactions that were committed
	RolledBack int64 `json:"rolledBack,omitzero"` // transactions that were rolled back
	Discarded  int64 `json:"discarded,omitzero"`  // transactions discarded after the last check
	Checks     int64 `json:"checks,omitzero"`     // checks of undecided transactions

	trail.RepeatedSends
}

// Add adds each count of other to s.
func (s *Sends) Add(other Sends) {
	s.Stored += other.Stored
	s.Rejected += other.Rejected
	for i, n := range other.Scheduled {
		s.Scheduled[i] += n
	}
	s.Transactional += other.Transactional
	s.Bytes += other.Bytes
	s.Committed += other.Committed
	s.RolledBack += other.RolledBack
	s.Discarded += other.Discarded
	s.Checks += other.Checks
	s.Deduplicated += other.Deduplicated
	s.IdentityReused += other.IdentityReused
	s.PossiblyRepeated += other.PossiblyRepeated
}

// Timed returns the number of messages with a delivery time.
func (s *Sends) Timed() (n int64) {
	for _, count := range s.Scheduled {
		n += count
	}
	return n
}

// Accepted returns the number of messages that the broker took.
func (s *Sends) Accepted() int64 { return s.Stored + s.Timed() + s.Transactional }

// A Topic holds the sends to one topic.
type Topic struct {
	Name       string
	Sends      Sends
	Rejections []Rejection `json:",omitzero"` // one for each code
	// Tags and Producers count the accepted messages by tag and by producer group. Crowded reports that one of them
	// has reached MaxParts.
	Tags      map[string]int64 `json:",omitzero"`
	Producers map[string]int64 `json:",omitzero"`
	Crowded   bool             `json:",omitzero"`
	// Checked is the producer group of the last checked transaction, and Unanswered counts the checks for which none of
	// its producers was connected.
	Checked    string `json:",omitzero"`
	Unanswered int64  `json:",omitzero"`
	Reused     string `json:",omitzero"` // the ID of the last message that reused an identity
	// Misdated counts the messages whose delivery time is too small to be a recent Unix time in milliseconds.
	Misdated int64 `json:",omitzero"`
	// DeletedEarly reports that the size limit has deleted messages that their retention would have kept.
	DeletedEarly bool `json:",omitzero"`
}

// A Rejection counts the requests that the broker rejected with one code.
type Rejection struct {
	Code   int    `json:"code"`   // the remoting response code or gRPC status code
	Count  int64  `json:"count"`  // number of requests
	Reason string `json:"reason"` // the broker's explanation to the last of them
}

// Denied reports whether the requests lacked a permission. The reason may then name a user, a topic and a group.
func (x *Rejection) Denied() bool {
	const noPermission, unauthorized, forbidden = 16, 40100, 40300
	return x.Code == noPermission || x.Code == unauthorized || x.Code == forbidden
}

// ByServer reports whether the broker's own state was the reason, rather than the requests.
func (x *Rejection) ByServer() bool {
	const systemError, systemBusy, notAvailable, firstGRPCError = 1, 2, 14, 50000
	return x.Code == systemError || x.Code == systemBusy || x.Code == notAvailable || x.Code >= firstGRPCError
}

// A Flow counts what happened to a group's messages in a period.
type Flow struct {
	// Arrived and Settled are the growth of the queues and the advance of the group's position. They come from offsets,
	// so they include the messages that were filtered out.
	Arrived int64 `json:"arrived,omitzero"`
	Settled int64 `json:"settled,omitzero"` // messages that the group's position moved past

	Delivered    int64 `json:"delivered,omitzero"`    // messages that were sent to a consumer
	Filtered     int64 `json:"filtered,omitzero"`     // messages that the subscription did not match
	Acknowledged int64 `json:"acknowledged,omitzero"` // delivered messages that were acknowledged or committed
	Retried      int64 `json:"retried,omitzero"`      // delivered messages that a consumer returned for a retry
	Lapsed       int64 `json:"lapsed,omitzero"`       // delivered messages whose invisible time ran out
	DeadLettered int64 `json:"deadLettered,omitzero"` // messages that moved to the dead-letter queue
	Skipped      int64 `json:"skipped,omitzero"`      // unacknowledged messages that a reset moved past
	Expired      int64 `json:"expired,omitzero"`      // unacknowledged messages that retention deleted
}

// Add adds each count of other to f.
func (f *Flow) Add(other Flow) {
	f.Arrived += other.Arrived
	f.Settled += other.Settled
	f.Delivered += other.Delivered
	f.Filtered += other.Filtered
	f.Acknowledged += other.Acknowledged
	f.Retried += other.Retried
	f.Lapsed += other.Lapsed
	f.DeadLettered += other.DeadLettered
	f.Skipped += other.Skipped
	f.Expired += other.Expired
}

// A Group holds a consumer group's part of the ledger.
type Group struct {
	Name string
	// State is the group as one broker group knows it, without its queues and consumers. It is nil if there is none,
	// which is the case for a group whose consumers have always been refused.
	State     *inspect.Group `json:",omitzero"`
	Consumers []Consumer     `json:",omitzero"`
	Queues    []Queue        `json:",omitzero"`
	// Flow holds the counts that belong to no queue: DeadLettered, Skipped and Expired.
	Flow     Flow            `json:",omitzero"`
	Retries  inspect.Retries `json:",omitzero"`
	Failures []Failure       `json:",omitzero"`
	Deleted  []Deletion      `json:",omitzero"` // divides Flow.Expired by topic, for the first few topics
	Refusals []Rejection     `json:",omitzero"` // of requests that its consumers need
	Sessions []Session       `json:",omitzero"` // each replica that the consumer was connected to reports them
}

// A Deletion counts the messages of one topic that retention deleted before a group acknowledged them.
type Deletion struct {
	Topic    string
	Messages int64
}

// ShortSession is the stay below which a consumer may have crashed. A rollout replaces consumers that are older.
const ShortSession = 2 * time.Minute

// A Session is a stay of a consumer that was shorter than ShortSession.
type Session struct {
	Consumer                 string
	JoinedMicros, LeftMicros int64
}

// A Failure counts the retries and dead letters that were created for messages of one topic and tag.
type Failure struct {
	Topic, Tag string
	Messages   int64
}

// A Consumer holds what one client did for a group.
type Consumer struct {
	ID, Addr, Language, Version, Protocol string `json:",omitzero"`

	ConnectedMicros int64 `json:",omitzero"` // 0 for a client that is offline or sends no heartbeats
	Flow            Flow  `json:",omitzero"`
	Hold            Hold  `json:",omitzero"`
	// InFlight counts the deliveries that it has neither acknowledged nor returned, and OldestMicros is the time of the
	// first. Both leave out the deliveries of an earlier leader.
	InFlight, OldestMicros int64 `json:",omitzero"`
}

// Hold sums samples of the time from delivery to acknowledgement. AtLeast and AtMost are the sums of the samples' lower
// and upper bounds, in microseconds. An individual acknowledgement is an exact sample. An offset commit yields two
// bounds: the newest message below the offset took at most its age, and the message at the offset takes at least its
// age.
type Hold struct{ Samples, AtLeast, AtMost int64 }

// Add adds the samples of other to h.
func (h *Hold) Add(other Hold) {
	h.Samples += other.Samples
	h.AtLeast += other.AtLeast
	h.AtMost += other.AtMost
}

// AllQueues is the QueueID of a Queue that sums a topic's queues, either because they are lite topics or because no
// consumer reads them.
const AllQueues = inspect.AllLite

// A Queue holds a group's flow in one queue, and its position at the end of the bucket.
type Queue struct {
	trail.QueueRef
	Flow Flow `json:",omitzero"`

	End    int64 // the offset that the next message will get
	Offset int64 // the group's committed offset; -1 if it has none
	// Unacknowledged divides into Retrying, Delivered and the messages that wait at the broker. Retrying messages were
	// returned by a consumer that pops, and wait for their next attempt.
	Unacknowledged, Retrying, Delivered int64 `json:",omitzero"`
	// Unwanted counts the messages after the group's position that its tag filter rejects.
	Unwanted int64 `json:",omitzero"`
	// Unsubscribed counts the messages after the offset if the group no longer subscribes to the topic.
	Unsubscribed int64 `json:",omitzero"`
	// OldestMicros is the store time of the oldest unacknowledged message that is not retrying, or a later time. It is
	// 0 if there is none.
	OldestMicros int64 `json:",omitzero"`

	Consumer     string `json:",omitzero"` // the client that last pulled or committed
	PulledMicros int64  `json:",omitzero"` // the time of the last pull or pop
	Popped       bool   `json:",omitzero"` // consumers pop from the queue, so none of them owns it
	Ordered      bool   `json:",omitzero"` // later messages wait for the first
	ByKey        bool   `json:",omitzero"` // only those of its message group do
	Overtaken    int64  `json:",omitzero"` // waiting messages that those of other message groups have passed
	Attempts     int32  `json:",omitzero"` // how often the first message of an ordered queue was popped
	HeadID       string `json:",omitzero"` // the ID of that message, if it has waited for a while
	// Blocked is the reason why the broker delivers nothing: a value of inspect.GroupQueue.Blocked or Stranded.
	Blocked string `json:",omitzero"`
}

// Position returns the number of the queue's messages that the group no longer owes an acknowledgement for.
func (q *Queue) Position() int64 { return q.End - q.Unacknowledged - q.Unwanted }

// RetentionChanged is the Code of a Change to the cluster's retention.
const RetentionChanged = "retention-changed"

// A Change is a recorded event that may explain a shift in the ledger.
type Change struct {
	AtMicros     int64
	Code         string // the event's code
	Group, Topic string `json:",omitzero"`
	// From and To are the expressions of a changed subscription. By is the user who made another change, and Text
	// describes a posted one, or lists the changed settings of a topic or a group.
	From, To, By, Text string `json:",omitzero"`
	Rewound            bool   `json:",omitzero"` // a reset made consumed messages unacknowledged again
	Skipped            bool   `json:",omitzero"` // a reset moved past unacknowledged messages
	// KeptFor and KeepFor are the retention before and after the change, if it changed that of the topic or the cluster.
	KeptFor, KeepFor time.Duration `json:",omitzero"`
}

// A Report is a consumer's own account of its work for a group.
type Report struct {
	Group, Consumer string
	AtMicros        int64
	Queues          []Buffered
	// HandlerMicros is the handler's mean time, and FailedPerSecond its rate of failures, over about a minute.
	HandlerMicros   int64   `json:",omitzero"`
	FailedPerSecond float64 `json:",omitzero"`
	// Frame is the place in the application where the most consuming threads are, and Threads is their number.
	Frame   string `json:",omitzero"`
	Threads int    `json:",omitzero"`
}

// Buffered describes the messages of one queue in a consumer's buffer. A push consumer keeps a message there until its
// handler returns, and a pull consumer until the application polls it.
type Buffered struct {
	trail.QueueRef
	Messages, First int64 `json:",omitzero"` // their number and lowest offset
	// Removed is the time, by the consumer's clock, at which a message last left the buffer.
	Removed int64
}
