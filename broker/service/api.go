package service

import (
	"net/netip"
	"strconv"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// SendHeader is the header of a send request, for one message or a batch. Its slices alias the
// request frame and are not retained.
type SendHeader struct {
	ProducerGroup         []byte
	Topic                 []byte
	DefaultTopic          []byte
	DefaultTopicQueueNums int32
	QueueID               int32 // if negative, the broker chooses
	SysFlag               int32
	BornTime              int64 // Unix ms
	Flag                  int32
	Properties            []byte
	ReconsumeTimes        int32
	MaxReconsumeTimes     int32 // if negative, the group's setting applies
	Batch                 bool  // the body is in RocketMQ's batch encoding (code 320)
	ReceivedMicros        int64 // when the frame was read
	// BornHost is the address of the original sender if the message is a copy. Otherwise it is the
	// zero value.
	BornHost netip.AddrPort
	// User is the authenticated sender, for its quota. It is empty if access control is off.
	User string
	// Inner marks a send by the broker itself, which may write to any topic.
	Inner bool
	// AuthorizeSend authorizes access to another topic that the properties refer to. If it is nil, all
	// topics are allowed.
	AuthorizeSend func(topic []byte) *core.Error
}

// Token is the frontend's identifier for a request. It is returned unchanged in the Result.
type Token struct {
	Opaque  int32
	Flags   uint32
	Request int32 // request code
}

// Result is the outcome of one call to Batch.Add.
type Result struct {
	Token  Token
	Code   int
	Remark string // empty on success
	// Topic and Keys identify a message that was rejected before it was submitted.
	Topic, Keys string
	// NotLeader reports that nothing was stored because this replica is not the leader. It is safe to
	// retry on the leader.
	NotLeader   bool
	QueueID     int32
	QueueOffset int64   // queue offset of the first message
	Position    int64   // physical offset of the first message
	Positions   []int64 // positions of all messages in a batch; nil for a single message
	StoreHost   netip.AddrPort
	Hosts       []netip.AddrPort // replaces StoreHost for each of Positions, if the batch had duplicates
	Due         int64            // delivery time in Unix ms; 0 for immediate delivery
	// RecallHandle can be used to cancel a scheduled message. It is empty for other messages and
	// for delay levels.
	RecallHandle string
	// TransactionID is the UNIQ_KEY of the message or of the batch. It aliases the batch's memory and is invalid after Release.
	TransactionID []byte
}

// PullRequest is a request for messages from one queue (codes 11 and 361).
type PullRequest struct {
	Client         *core.Client
	Group          string
	Topic          string
	QueueID        int32
	Offset         int64
	MaxMessages    int32
	MaxBytes       int32 // 0 means the broker's limit
	SysFlag        int32 // PullCommitOffset, PullSuspend and PullSubscription bits
	CommitOffset   int64
	SuspendMillis  int64
	Subscription   string
	SubVersion     int64
	ExpressionType string
	ReceivedMicros int64
	// ByClient disables filtering on the broker, because the client filters by tag itself.
	// Subscription then holds the client's last known expression, for reporting only.
	ByClient bool
	// Exact makes the broker compare the tags themselves and not only their hashes. It is for clients that do not
	// check the tags of the messages they receive.
	Exact bool
	// Peek reads without consuming, as the console does. No group is involved and nothing is
	// recorded in the delivery journal.
	Peek bool
	// Follower lets a follower serve the pull while there is no leader. It reads its applied state,
	// commits no offset, creates no group, and ends the long poll as soon as there is a leader. After a fork it may
	// deliver nothing; see leavesToLeader.
	Follower bool
	// LeaderUnreachable, with Follower, means that a leader exists but is unreachable. The long poll then
	// runs for its full duration.
	LeaderUnreachable bool
}

// Bits of PullRequest.SysFlag (org.apache.rocketmq.common.sysflag.PullSysFlag).
const (
	PullCommitOffset = 1
	PullSuspend      = 2
	PullSubscription = 4
)

// PullResult is the response to a pull.
type PullResult struct {
	Code                       int
	Remark                     string
	NextBegin                  int64
	MinOffset                  int64
	MaxOffset                  int64
	SuggestBroker              int64
	TopicSysFlag, GroupSysFlag int32
	Forbidden                  Forbidden  // with CodeNoPermission
	WaitedMicros               int64      // time spent in long polling
	core.Run                              // the messages
	Tail                       vfs.Extent // file extent that holds the end of Body; may be empty
}

// HasOffsets reports whether the pull has reached its queue, so that the offsets and flags are set.
func (r *PullResult) HasOffsets() bool {
	switch r.Code {
	case core.CodeSuccess, core.CodePullNotFound, core.CodePullRetryImmediately, core.CodePullOffsetMoved:
		return true
	}
	return false
}

// The remarks of the pulls that have reached their queue (org.apache.rocketmq.store.GetMessageStatus). Some clients read them.
const (
	pullFound    = "FOUND"
	pullNoMatch  = "NO_MATCHED_MESSAGE"
	pullEmpty    = "NO_MESSAGE_IN_QUEUE"
	pullAtEnd    = "OFFSET_OVERFLOW_ONE"
	pullWithheld = "OFFSET_FOUND_NULL"
	pullTooLarge = "OFFSET_OVERFLOW_BADLY"
	pullTooSmall = "OFFSET_TOO_SMALL"
	pullReset    = "OFFSET_RESET"
)

// Forbidden says which setting forbids a pull (org.apache.rocketmq.remoting.protocol.ForbiddenType).
type Forbidden int32

const (
	groupForbidden Forbidden = iota + 2
	topicForbidden
	broadcastForbidden
)

func (f Forbidden) Error() string { return "forbidden type " + strconv.Itoa(int(f)) }

// reject returns an error that has f as its cause.
func (f Forbidden) reject(format string, args ...any) *core.Error {
	err := core.Reject(core.CodeNoPermission, format, args...)
	err.Cause = f
	return err
}

// QueueKey identifies a queue in the cluster.
type QueueKey struct {
	Topic   string `json:"topic"`
	Broker  string `json:"brokerName"`
	QueueID int32  `json:"queueId"`
}

// QueryRequest is a request to find messages by key (code 12).
type QueryRequest struct {
	Topic       string
	Key         string
	Unique      bool // match only UNIQ_KEY, not KEYS
	MaxMessages int
	BeginMillis int64
	EndMillis   int64
}
