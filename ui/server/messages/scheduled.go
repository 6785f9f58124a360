package messages

import (
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// MaxHandleBytes limits a recall handle, which encodes a topic, a broker group and a key in base64.
const MaxHandleBytes = 2 << 10

type scheduledNextQuery struct {
	call.Limited
	WithoutRetries call.Flag `query:"withoutRetries" late:"true" doc:"Set to 1 to leave out the retries that wait for their delay."`
}

// ScheduledNext lists the messages that are due next. It reads the broker's state, so it includes
// messages that the trail lacks.
func ScheduledNext(c *call.Call, in *scheduledNextQuery) (*inspect.ScheduledList, error) {
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return nil, err
	}
	list, err := o.Scheduled(inspect.ScheduledQuery{Limit: in.MaxResults(), WithoutRetries: bool(in.WithoutRetries)})
	if err != nil {
		return nil, problem.BrokerFailed("cannot read the scheduled messages", err)
	}
	return &list, nil
}

// CancelScheduled cancels a scheduled message. Being too late is a normal outcome, not an HTTP error.
func CancelScheduled(c *call.Call, _ *call.None, b *api.CancelScheduled) (*api.Cancelled, error) {
	if err := call.Required("topic", b.Topic); err != nil {
		return nil, err
	}
	if b.Handle == "" || len(b.Handle) > MaxHandleBytes {
		return nil, problem.BadParam("recallHandle", b.Handle,
			fmt.Sprintf("1 to %d bytes, got %d", MaxHandleBytes, len(b.Handle)))
	}
	if err := c.MayChange(call.ChangeMessages, b.Topic); err != nil {
		return nil, err
	}
	out, err := c.Operator.As(c.Actor()).Cancel(b.Topic, b.Handle)
	c.LogAction("cancel scheduled message", err, "topic", b.Topic, "handle", b.Handle, "outcome", out.Outcome)
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	if out.Outcome != "cancelled" {
		audited.AuditFailure(audited.AuditRecord(c.Request), false, "the message was not canceled: "+out.Outcome)
	}
	return &out, nil
}

type transactionQuery struct {
	call.ByProducerGroup
	call.ByTopic
	call.ByKey
	call.ByID
	call.Limited
	Discarded call.Flag `query:"discarded" late:"true" doc:"Set to 1 to list the discarded transactions that still need a decision, instead of the open ones."`
}

// Transactions lists the oldest open or discarded transactions that match. If none has the key, it searches it as a business ID.
func Transactions(c *call.Call, in *transactionQuery) (*inspect.TransactionList, error) {
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return nil, err
	}
	unwrapKey(c, &in.ByKey)
	q := inspect.TransactionQuery{Group: in.ProducerGroup, Discarded: bool(in.Discarded), Limit: in.MaxResults(), Topic: in.Topic, Key: in.Key}
	if in.ID != "" {
		q.IDs = []string{string(in.ID)}
	}
	withIDs, err := c.SearchesIDs(in.Key, in.Field)
	if err != nil {
		return nil, err
	}
	list := in.list(c, o, q)
	if !withIDs || len(list.Halves) > 0 && in.Field == "" {
		return &list, nil
	}
	return in.listByBusinessID(c, o, q, list)
}

// list returns the transactions that q selects, as far as the user may search them by key.
func (in *transactionQuery) list(c *call.Call, o sources.Operator, q inspect.TransactionQuery) inspect.TransactionList {
	if q.Key != "" {
		q.Limit = api.MaxLimit // matches that the user may not see must not displace others
	}
	list := o.Transactions(q)
	list.Halves = slices.DeleteFunc(list.Halves, func(h inspect.Transaction) bool { // its keys may be masked now
		return in.Key != "" && !masked.CanRead(c.Ctx, h.Topic) || !q.Matches(&h)
	})
	list.Halves = list.Halves[:min(in.MaxResults(), len(list.Halves))]
	list.Incomplete = list.Incomplete || in.Key != "" && in.Topic == "" && in.hidesKeys(c, o, q)
	return list
}

// hidesKeys reports whether a masking rule hides the keys of one of the oldest transactions. It must not depend on the searched key.
func (in *transactionQuery) hidesKeys(c *call.Call, o sources.Operator, q inspect.TransactionQuery) bool {
	oldest := o.Transactions(inspect.TransactionQuery{Group: q.Group, Discarded: q.Discarded, Limit: api.MaxLimit}).Halves
	return slices.ContainsFunc(oldest, func(h inspect.Transaction) bool {
		return masked.CanRead(c.Ctx, h.Topic) && masked.MaskOf(c.Ctx).HidesKeys(h.Topic)
	})
}

// listByBusinessID lists the transactions whose bodies have the query's key. byKey is the result if the trail cannot be searched.
func (in *transactionQuery) listByBusinessID(c *call.Call, o sources.Operator, q inspect.TransactionQuery,
	byKey inspect.TransactionList) (*inspect.TransactionList, error) {
	oldest := o.Transactions(inspect.TransactionQuery{Group: q.Group, Discarded: q.Discarded, Limit: 1}).Halves
	if len(oldest) == 0 {
		return &byKey, nil
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	search := trail.Query{Key: in.Key, Topic: in.Topic, State: trail.StateHalf}
	search.FromMicros, search.ToMicros, _ = new(KeyRange).Bounds(c)
	found, err := c.ResolveID(ctx, search, in.Field)
	if canFallBackToKeys(err, in.Field) {
		byKey.Incomplete = true
		return &byKey, nil
	}
	if err != nil {
		return nil, err
	}
	list := byKey
	list.Halves, q.Key, q.IDs = []inspect.Transaction{}, "", nil
	for _, m := range found.Copies {
		if in.ID == "" || parse.SameID(string(in.ID), m.ID) {
			q.IDs = append(q.IDs, m.ID)
		}
	}
	if len(q.IDs) > 0 {
		list = in.list(c, o, q)
	}
	list.Incomplete = list.Incomplete || slices.ContainsFunc(c.Unindexed(ctx, oldest[0].Stored*1000, search.ToMicros, in.Topic), idmatch.Doubts)
	return &list, nil
}

// DecideTransaction commits or rolls back a transaction on behalf of its producer, or has a discarded one checked again.
func DecideTransaction(c *call.Call, _ *call.None, b *api.DecideTransaction) (*api.Changed, error) {
	switch brokers := call.BrokerGroups(c.Broker); {
	case !slices.Contains(brokers, b.Broker):
		return nil, problem.BadParam("broker", b.Broker, problem.OneOf(brokers...))
	case !slices.Contains(inspect.Decisions, b.Decision):
		return nil, problem.BadParam("decision", b.Decision, problem.OneOf(inspect.Decisions...))
	case b.Offset < 0 || b.Position < 0:
		return nil, problem.BadParam("halfOffset, position", fmt.Sprintf("%d, %d", b.Offset, b.Position), "0 or greater")
	case len(b.Reason) > call.MaxTextBytes:
		return nil, problem.BadParam("reason", b.Reason, fmt.Sprintf("at most %d bytes, got %d", call.MaxTextBytes, len(b.Reason)))
	}
	if t := c.Team; t != nil && !t.SeesPosition(c.Ctx, b.Broker, b.Position) {
		return nil, problem.NotFound("no such transaction on this node", fmt.Sprintf("%s position %d", b.Broker, b.Position))
	}
	for _, raw := range c.Broker.MessagesAt(c.Ctx, b.Position) {
		v, err := message.Parse(raw)
		if err != nil || c.Team == nil &&
			(!message.IsHoldingTopic(v.Topic()) || v.QueueOffset() != b.Offset) {
			continue
		}
		if err := c.MayChange(call.ChangeMessages, string(v.Destination())); err != nil {
			return nil, err
		}
	}
	err := c.Operator.As(c.Actor()).Decide(b)
	c.LogAction("decide transaction", err, "broker", b.Broker, "half", b.Offset, "decision", b.Decision,
		"reason", b.Reason)
	return problem.ChangedGroups([]string{b.Broker}, err)
}
