package service

import (
	"net/netip"

	"github.com/contrailmq/contrail/broker/service/core"
)

// Aliases of types in package core, so that the frontends need to import only this package.
type (
	Options    = core.Options
	Delivery   = core.Delivery
	Membership = core.Membership
	Client     = core.Client
	Identity   = core.Identity
	Error      = core.Error
)

// NewClient returns a Client with an empty identity.
func NewClient(addr netip.AddrPort, protocol string) *Client { return core.NewClient(addr, protocol) }

// Reject returns an Error with the given code and formatted text.
func Reject(code int, format string, args ...any) *Error { return core.Reject(code, format, args...) }

// RejectFor is like Reject but also sets Reason.
func RejectFor(reason string, code int, format string, args ...any) *Error {
	return core.RejectFor(reason, code, format, args...)
}

// Constants re-exported from package core.
const (
	DefaultTopic   = core.DefaultTopic
	ExpressionTag  = core.ExpressionTag
	ExpressionSQL  = core.ExpressionSQL
	OutcomeUnknown = core.OutcomeUnknown

	ReasonField     = core.ReasonField
	RecallCancelled = core.RecallCancelled
	RecallTooLate   = core.RecallTooLate
	RecallAlready   = core.RecallAlready
	RecallUnknown   = core.RecallUnknown

	CodeSuccess                  = core.CodeSuccess
	CodeLiteTopicQuota           = core.CodeLiteTopicQuota
	CodeLiteSubscriptionQuota    = core.CodeLiteSubscriptionQuota
	CodeSystemError              = core.CodeSystemError
	CodeSystemBusy               = core.CodeSystemBusy
	CodeNotSupported             = core.CodeNotSupported
	CodeFlushDiskTimeout         = core.CodeFlushDiskTimeout
	CodeMessageIllegal           = core.CodeMessageIllegal
	CodeServiceNotAvailable      = core.CodeServiceNotAvailable
	CodeNoPermission             = core.CodeNoPermission
	CodeTopicNotExist            = core.CodeTopicNotExist
	CodePullNotFound             = core.CodePullNotFound
	CodePullRetryImmediately     = core.CodePullRetryImmediately
	CodePullOffsetMoved          = core.CodePullOffsetMoved
	CodeQueryNotFound            = core.CodeQueryNotFound
	CodeSubscriptionParseFailed  = core.CodeSubscriptionParseFailed
	CodeSubscriptionNotExist     = core.CodeSubscriptionNotExist
	CodeSubscriptionNotLatest    = core.CodeSubscriptionNotLatest
	CodeSubscriptionGroupMissing = core.CodeSubscriptionGroupMissing
	CodeFilterDataNotExist       = core.CodeFilterDataNotExist
	CodeInvalidParameter         = core.CodeInvalidParameter
	CodeConsumerNotOnline        = core.CodeConsumerNotOnline
	CodeConsumeTimeout           = core.CodeConsumeTimeout
	CodeNoMessage                = core.CodeNoMessage
	CodePollingFull              = core.CodePollingFull
	CodePollingTimeout           = core.CodePollingTimeout
	CodeFlowControl              = core.CodeFlowControl
	CodeIllegalOperation         = core.CodeIllegalOperation
)
