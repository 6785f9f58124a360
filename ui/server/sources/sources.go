package sources

import (
	"context"
	"errors"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
)

// Audit is the cluster's audit log.
type Audit interface {
	// Add records that something has just happened. It does not block.
	Add(audit.Record)
	// Search returns the newest records that match q.
	Search(ctx context.Context, q audit.Query) (audit.Result, error)
}

// Access manages users and their policies. An error with a ResponseCode method is a rejection with
// that RocketMQ code.
type Access interface {
	Access() api.Access
	// May reports whether a user may perform an action on a resource, such as Topic:orders, from an
	// address.
	May(user, resource, action, from string) (api.AccessRight, error)
	ChangeAccess(by, user string, c api.AccessChange) (api.AccessChanged, error)
	// ApplyUsers makes all of the changes or none.
	ApplyUsers(by string, b *api.ApplyUsers) (api.UsersApplied, error)
}

// Operator performs administrative actions on messages, consumer groups and clients. An error with
// a ResponseCode method means that the broker rejected the action with that RocketMQ code. After
// any other error, the outcome is unknown.
type Operator interface {
	Letters
	Resets
	Waiting
	Consumers
	Definer
	// As returns an Operator whose changes are recorded under a user's name.
	As(user string) Operator
	// Send sends a message to a topic.
	Send(topic string, m *api.SendMessage) (api.SentMessage, error)
}

// Letters lists and resends dead letters.
type Letters interface {
	// DeadLetters lists a consumer group's dead letters in one broker group, starting at an offset.
	// It reads the local replica.
	DeadLetters(broker, group string, from int64, limit int) (inspect.DeadLetterList, error)
	// Resend redelivers a dead letter to its group, applying change if it is not nil.
	Resend(group string, l api.LetterRef, change *inspect.LetterChange, again bool, by string) (inspect.Resent, error)
	// MarkLetters marks dead letters as handled.
	MarkLetters(group string, m *api.MarkLetters) error
}

// Resets changes the offsets of consumer groups.
type Resets interface {
	// PlanReset previews a reset of one topic in a broker group, or in all. A negative queue selects all
	// queues. The target is offset if it is not negative, else the store time millis if that is not
	// negative, else the end of each queue.
	PlanReset(broker, group, topic string, queue int32, millis, offset int64) ([]api.ResetPlace, error)
	// Reset moves one queue, and returns the effect if the broker reports it.
	Reset(group string, to api.ResetTo) (*api.ResetPlace, error)
	// CloneOffsets copies offsets between groups. It returns the broker groups that were changed,
	// even after an error.
	CloneOffsets(from, to, topic string) ([]string, error)
}

// Waiting manages scheduled messages and open transactions.
type Waiting interface {
	Scheduled(inspect.ScheduledQuery) (inspect.ScheduledList, error)
	Cancel(topic, handle string) (api.Cancelled, error)
	Transactions(q inspect.TransactionQuery) inspect.TransactionList
	Decide(d *api.DecideTransaction) error
}

// Consumers sends requests to consumers through the broker, and returns their raw responses.
type Consumers interface {
	ConsumeDirectly(id string, v *api.VerifyMessage) ([]byte, error)
	RunningInfo(a *api.AskRunning) ([]byte, error)
}

// Alerts provides the state of the built-in alert engine. engine.Runner implements it.
type Alerts interface {
	View() *engine.View
	Do(ctx context.Context, act *engine.Action) error
}

// Ranges opens the messages that q selects in each broker group. before holds the value of q.Before by broker group.
type Ranges func(ctx context.Context, q inspect.RangeQuery, before map[string]int64) []inspect.Range

// Reports stores a bounded number of consumer group check reports.
type Reports interface {
	// Keep stores a report, evicting the oldest if necessary, and returns its ID.
	Keep(r *groups.Report) (id string, err error)
	// OfGroup returns a group's reports, newest first.
	OfGroup(group string) ([]groups.Report, error)
	Delete(group, id string) error
}

// ErrNoReport is returned by Reports.Delete if the report does not exist.
var ErrNoReport = errors.New("no such report")

// Cluster reads and changes the cluster topology. An error with a ResponseCode method is a
// rejection with that RocketMQ code.
type Cluster interface {
	Cluster() inspect.Cluster
	// As returns a Cluster whose changes are recorded under a user's name.
	As(user string) Cluster
	Change(c inspect.ClusterChange) error
	MoveLeader(group string, member uint64) error
	ChangeMembers(group string, add, remove uint64) error
	ChangeRetention(c inspect.RetentionChange) (inspect.RetentionPlan, error)
	// ChangeQueues sets a topic's number of queues. It returns the broker groups that were changed,
	// even after an error.
	ChangeQueues(topic string, q api.QueuesChange) ([]string, error)
}

// Controls enforces the pauses, rate limits and quotas that are stored in the Registry, and unblocks ordered queues.
type Controls interface {
	manage.Nodes
	// RateLimit returns the state of a group's rate limit, or nil if it has none.
	RateLimit(group string) *inspect.RateLimitState
	// Quotas returns the state of all quotas.
	Quotas() []inspect.QuotaState
	// Unblock dead-letters the message that blocks an ordered queue, or only describes it. r.Broker must be set. Its
	// errors are like those of an Operator.
	Unblock(group, by string, r *api.UnblockQueue) (inspect.Unblock, error)
}

// Definer reads and changes the settings of topics and consumer groups in all broker groups. It ignores descriptions,
// teams and runbooks, which are in the Registry.
type Definer interface {
	// Definitions returns the settings of at least the named topics and groups, or of all if there are no names. It omits
	// those with their default value unless withDefaults is set.
	Definitions(withDefaults bool, only ...string) (api.Definitions, error)
	// StoredTopic and StoredGroup return the settings of a topic or consumer group, as JSON, in each broker group that has it.
	StoredTopic(name string) (map[string]string, error)
	StoredGroup(name string) (map[string]string, error)
	// PlanApply and PlanDelete return one step for each entry of a request, and change nothing. An entry that is not
	// valid gets a step with an Error.
	PlanApply(r *api.ApplyDefinitions) ([]Step, error)
	PlanDelete(r *api.DeleteDefinitions) ([]Step, error)
	// ParseMetadata reads the file that RocketMQ's "mqadmin exportMetadata" writes.
	ParseMetadata(file []byte) (api.ParsedDefinitions, error)
}

// A Step is the planned change to one topic or consumer group.
type Step = manage.Step

// Retention is optionally implemented by a Broker. DeletesAt returns when retention will delete a
// message that was stored at the given time, or 0 if that cannot be predicted. Both are in Unix ms.
type Retention interface {
	DeletesAt(group, topic string, storedMillis int64) int64
}
