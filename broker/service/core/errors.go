package core

import (
	"context"
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// Response codes (org.apache.rocketmq.remoting.protocol.{RemotingSysResponseCode,ResponseCode}).
const (
	CodeSuccess                  = 0
	CodeSystemError              = 1
	CodeSystemBusy               = 2
	CodeNotSupported             = 3
	CodeFlushDiskTimeout         = 10
	CodeMessageIllegal           = 13
	CodeServiceNotAvailable      = 14
	CodeNoPermission             = 16
	CodeTopicNotExist            = 17
	CodePullNotFound             = 19
	CodePullRetryImmediately     = 20
	CodePullOffsetMoved          = 21
	CodeQueryNotFound            = 22
	CodeSubscriptionParseFailed  = 23
	CodeSubscriptionNotExist     = 24
	CodeSubscriptionNotLatest    = 25
	CodeSubscriptionGroupMissing = 26
	CodeFilterDataNotExist       = 27
	CodeInvalidParameter         = 29
	CodeConsumerNotOnline        = 206
	CodeConsumeTimeout           = 207
	CodeNoMessage                = 208
	CodePollingFull              = 209
	CodePollingTimeout           = 210
	CodeFlowControl              = 215
	CodeIllegalOperation         = 604
	CodeLiteTopicQuota           = 2017
	CodeLiteSubscriptionQuota    = 2018
)

// Error is an error that is sent to the client, with a RocketMQ response code.
type Error struct {
	Code   int
	Text   string
	Reason string // distinguishes errors with the same code; may be empty
	Cause  error  // for the broker's log; never sent to the client
}

// Values of Error.Reason, and ReasonField, the response field that carries them.
const (
	ReasonField = "reason"

	RecallTooLate = "too-late" // the message has already been delivered
	RecallAlready = "already"  // the message has already been canceled
	RecallUnknown = "unknown"  // no such message is scheduled or known to be delivered
)

// RecallCancelled is the outcome of a successful recall.
const RecallCancelled = "cancelled"

func (e *Error) Error() string {
	if e.Cause != nil {
		return fmt.Sprintf("code %d: %s: %v", e.Code, e.Text, e.Cause)
	}
	return fmt.Sprintf("code %d: %s", e.Code, e.Text)
}

func (e *Error) Unwrap() error { return e.Cause }

// NotLeader reports whether the request had no effect because this replica is not the leader. It is
// safe to retry on the leader.
func (e *Error) NotLeader() bool { return e != nil && errors.Is(e.Cause, shard.ErrNotLeader) }

// Uncertain reports whether the outcome is unknown: the request may or may not have taken effect.
func (e *Error) Uncertain() bool {
	return e != nil && (errors.Is(e.Cause, shard.ErrUncertain) || errors.Is(e.Cause, context.Canceled) ||
		errors.Is(e.Cause, context.DeadlineExceeded))
}

// Reject returns an Error with the given code and formatted text.
func Reject(code int, format string, args ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// RejectFor is like Reject but also sets Reason.
func RejectFor(reason string, code int, format string, args ...any) *Error {
	e := Reject(code, format, args...)
	e.Reason = reason
	return e
}

// TopicMissing returns the error for a topic that does not exist.
func TopicMissing(name string) *Error {
	return Reject(CodeTopicNotExist,
		"topic[%s] not exist, apply first please! See https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.",
		name)
}

// OutcomeUnknown is the prefix of the error text for a write that may or may not have been stored.
// The error has the code SYSTEM_ERROR, which makes RocketMQ producers retry, on another broker
// group if there is one (DefaultMQProducer.retryResponseCodes).
const OutcomeUnknown = "[OUTCOME NOT KNOWN]"

// Reject converts an error from the shard to an Error for the client. It returns nil if err is nil.
func (s *Store) Reject(err error) *Error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, shard.ErrUncertain): // checked first because it may wrap one of the errors below
		return &Error{Code: CodeSystemError, Text: OutcomeUnknown + " the leader of broker group " + s.Opts.Broker +
			" changed or stopped during the write; it may or may not be stored, and a retry may create a duplicate",
			Cause: err}
	case errors.Is(err, shard.ErrNoMemory):
		return &Error{Code: CodeSystemBusy, Cause: err,
			Text: fmt.Sprintf("[SHORT OF MEMORY] the broker's heap has reached its limit of %d bytes (memoryBytes); try again",
				s.Opts.Memory.Heap.Limit())}
	case errors.Is(err, shard.ErrBusy):
		return &Error{Code: CodeSystemBusy,
			Text: "[TOO MANY MESSAGES WAIT] the broker's buffer for pending writes is full; try again", Cause: err}
	case errors.Is(err, shard.ErrTooLarge):
		return &Error{Code: CodeMessageIllegal, Text: "the message is illegal: " + err.Error(), Cause: err}
	case errors.Is(err, shard.ErrGone):
		return &Error{Code: CodeTopicNotExist, Text: err.Error(), Cause: err}
	case errors.Is(err, shard.ErrNoSpace):
		return &Error{Code: CodeServiceNotAvailable,
			Text: "service not available now: no space left on the log's disk; reads still work", Cause: err}
	case errors.Is(err, shard.ErrNotLeader):
		return &Error{Code: CodeServiceNotAvailable,
			Text: "service not available now: this replica does not lead the broker group " + s.Opts.Broker +
				"; a leader is being elected; try again", Cause: err}
	case errors.Is(err, shard.ErrStopped), errors.Is(err, shard.ErrBehind), errors.Is(err, shard.ErrFrozen):
		return &Error{Code: CodeServiceNotAvailable, Text: "service not available now: " + err.Error(), Cause: err}
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return &Error{Code: CodeSystemError, Text: OutcomeUnknown + " the request timed out or was canceled, and may still take effect", Cause: err}
	}
	return &Error{Code: CodeServiceNotAvailable,
		Text: "service not available now: the message log has failed; see the broker's log output", Cause: err}
}

// Unreadable logs a failure to read the index and returns the Error for the client. It returns nil
// if err is nil.
func (s *Store) Unreadable(err error) *Error {
	if err == nil {
		return nil
	}
	s.Opts.Log.Error("cannot read the index", "err", err)
	return &Error{Code: CodeSystemError, Text: "the broker could not read its index; see its log", Cause: err}
}
