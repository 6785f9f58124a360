package replay

import "github.com/contrailmq/contrail/tracing/trail"

// The JSON form of these types is stored in the registry, so a field must keep its name and meaning.

// Values of Selection.By.
const (
	SelectAcknowledged = "acknowledged"
	SelectStored       = "stored"
	SelectEffect       = "effect"
	SelectIDs          = "ids"
	SelectUnfollowed   = "unfollowed"
)

// Selection selects the messages of a replay.
type Selection struct {
	// How messages are selected: acknowledged (messages that the group acknowledged; the default), stored (the matches
	// of a search), effect (an impact list of a review), ids (the listed messages) or unfollowed (those stored in the range
	// that the group acknowledged, and of which no key has reached the next step of a flow).
	By         string `json:"by,omitempty"`
	FromMicros int64  `json:"fromMicros,omitempty"` // start of the range, in Unix microseconds; not needed with ids
	ToMicros   int64  `json:"toMicros,omitempty"`   // end of the range, in Unix microseconds; the default and the maximum is now
	Topic      string `json:"topic,omitempty"`      // only this topic; the default is all topics that the group consumes
	// With acknowledged, the client IDs of the consumers, in which * matches any text. The default is all consumers.
	Consumers []string `json:"consumers,omitempty"`
	// With effect, what happened to the messages: dead-lettered, retried, redelivered, sent-twice, same-id or late.
	Effect     string   `json:"effect,omitempty"`
	LateMicros int64    `json:"lateMicros,omitempty"` // with the effect late, the minimum wait; the default is 30 s
	IDs        []string `json:"ids,omitempty"`        // with ids, up to 500 message IDs
	// With unfollowed, the steps in any of which a key must appear, each as a topic or as topic/tag.
	Next      []string `json:"next,omitempty"`
	KeyPrefix string   `json:"keyPrefix,omitempty"` // with unfollowed, only the keys that start with this text are expected
	ByTrace   bool     `json:"byTrace,omitempty"`   // with unfollowed, whether the trace ID is expected instead of the keys
	// With unfollowed, the business ID that is expected instead of the keys, such as orderSn. Several are separated by commas, and
	// (key) stands for the keys of a message that has none of them.
	IDField string `json:"idField,omitempty"`
	// With unfollowed, the business ID in which it must appear in the next step. With idField, the default is any field.
	NextIDField string `json:"nextIdField,omitempty"`
	// With unfollowed, the other prefixes with which a key counts as arrived, as in a funnel's row: ORD=PAY- turns ORD123 into PAY-123.
	PrefixChanges string `json:"prefixChanges,omitempty"`

	ID  string `json:"id,omitempty"`  // only the message with this ID or offset message ID
	Key string `json:"key,omitempty"` // only messages with this key or, if none has it, with this business ID
	// With key, the field of the business ID, or (key) for only the keys. A selection by business ID becomes one of the messages' IDs,
	// which keeps the field but not the value.
	KeyField      string `json:"keyField,omitempty"`
	Tag           string `json:"tag,omitempty"`           // only messages with this tag
	ProducerGroup string `json:"producerGroup,omitempty"` // only messages from this producer group
	Client        string `json:"client,omitempty"`        // only messages from this producer, by client ID or address
	DeliveredTo   string `json:"deliveredTo,omitempty"`   // only messages that were delivered to this consumer group
	Trace         string `json:"trace,omitempty"`         // only messages with this trace ID
	State         string `json:"state,omitempty"`         // only copies in this state: fired, retried, dead or acked-with-error
	Error         string `json:"error,omitempty"`         // only messages for which the group's handler reported the error with this ID
}

// Request asks to deliver messages to a consumer group again.
type Request struct {
	Selection Selection `json:"selection"`           // which messages to deliver
	Rate      int       `json:"rate,omitempty"`      // messages per second, from 1 to 10,000; the default is 100
	SkipTrial bool      `json:"skipTrial,omitempty"` // whether to start without waiting for one message to be consumed
	Again     bool      `json:"again,omitempty"`     // whether to include messages that an earlier replay delivered
	Reason    string    `json:"reason,omitempty"`    // why the messages are replayed
}

// Counts counts the messages of a replay by outcome.
type Counts struct {
	Replayed int64 `json:"replayed"`          // stored again for the group; in a preview, would be
	Already  int64 `json:"already"`           // skipped, because an earlier replay or resend delivered them
	Missing  int64 `json:"missing"`           // skipped, because they are no longer stored
	Filtered int64 `json:"filtered"`          // skipped, because the group's subscription excludes them
	Pending  int64 `json:"pending"`           // skipped, because the group has not consumed them yet and will receive them anyway
	Rejected int64 `json:"rejected"`          // skipped, because their properties leave no space for those of a replay
	Arrived  int64 `json:"arrived,omitempty"` // skipped, because their keys have reached the next step in the meantime, or may have
	// Only in a preview: their keys may still arrive. The replay waits for those, and delivers only the ones that then do not.
	Underway int64 `json:"underway,omitempty"`
}

// Sum returns the number of messages that c counts.
func (c *Counts) Sum() int64 {
	return c.Replayed + c.Already + c.Missing + c.Filtered + c.Pending + c.Rejected + c.Arrived + c.Underway
}

// Message is one selected message.
type Message struct {
	ID       string   `json:"id"`       // message ID
	Topic    string   `json:"topic"`    // topic that it was sent to
	Keys     []string `json:"keys"`     // message keys
	Tag      string   `json:"tag"`      // message tag
	AtMicros int64    `json:"atMicros"` // store time of the selected copy, in Unix microseconds
	Outcome  string   `json:"outcome"`  // ready, replayed, already, missing, filtered, pending, rejected, arrived or underway
	// For a message without keys, the business ID that suggests its order.
	BusinessID *trail.BusinessID `json:"businessId,omitempty"`
}

// Values of Plan.Warnings.
const (
	WarnOffline        = "offline"        // no consumer is online
	WarnPaused         = "paused"         // the group, or a part of it, is paused
	WarnStillOnline    = "still-online"   // one of the selected consumers is online
	WarnStillStopping  = "still-stopping" // keys of the flow have stopped until just now
	WarnMayBeHeld      = "may-be-held"    // keys of the flow may be waiting inside the application, and would then be handled twice
	WarnUsualShare     = "usual-share"    // the step has never passed on nearly all keys, so some have probably stopped on purpose
	WarnUnindexedStep  = "unindexed-step" // messages of the flow are left out, because their business IDs or those of the next step are not indexed
	WarnUnacknowledged = "unacknowledged" // selected consumers hold messages that they have not acknowledged yet
	WarnFiltersDiffer  = "filters-differ" // the group had several subscriptions to one topic
	WarnRemoved        = "removed"        // some selected messages were discarded with a broker group that was removed
	WarnIncomplete     = "incomplete"     // the trail has gaps, so the selection may miss messages
	WarnUnindexed      = "unindexed"      // the business IDs of some messages are not indexed, so the selection may miss them
)

// Values of Replay.State.
const (
	Trying  = "trying"  // the oldest message was delivered alone; the replay continues once it is consumed, and stops if it fails
	Running = "running" // messages are being stored for the group
	Stopped = "stopped" // a user or a failure stopped it, and it can be resumed
	Done    = "done"    // every message was stored or skipped; the group may still be consuming them
)

// Values of Replay.Cause.
const (
	CauseUser         = "user"          // a user stopped it
	CauseTrialFailed  = "trial-failed"  // the group failed to consume the first message
	CauseTrialStopped = "trial-stopped" // the group consumed the trial, but no key of it reached the next step
	CauseFailed       = "failed"        // it cannot continue
	CauseUnderway     = "underway"      // the keys of the next messages may still arrive
	CauseRetrying     = "retrying"      // a step has failed and is being repeated
)

// Replay is a replay with its progress.
type Replay struct {
	ID        string   `json:"id"`        // ID of the replay
	Group     string   `json:"group"`     // consumer group that receives the messages
	Topics    []string `json:"topics"`    // topics from which messages are selected
	Request   Request  `json:"request"`   // the original request
	By        string   `json:"by"`        // user who started it
	StartedAt int64    `json:"startedAt"` // when it was started, Unix ms
	UpdatedAt int64    `json:"updatedAt"` // when its state or progress last changed, Unix ms
	// trying (waiting for the group to consume the first message), running, stopped or done
	State string `json:"state"`
	// why it has stopped or makes no progress: user, trial-failed, trial-stopped, failed, underway or retrying
	Cause    string `json:"cause,omitempty"`
	Detail   string `json:"detail,omitempty"`  // the user who stopped it, or the error
	TrialID  string `json:"trialId,omitempty"` // ID of the message that was delivered first, as a trial
	Selected int64  `json:"selected"`          // number of selected messages
	Counts   Counts `json:"counts"`            // outcomes so far
	// whether the trail had gaps in the range, so that the selection or the counts may miss messages
	Incomplete bool `json:"incomplete"`
}
