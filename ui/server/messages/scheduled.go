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
	"github.com/contrailmq/contrail/ui/server/call"
)

// MaxHandleBytes limits a recall handle, which encodes a topic, a broker group and a key in base64.
const MaxHandleBytes = 2 << 10

// ScheduledNext lists the messages that are due next. It reads the broker's state, so it includes
// messages that the trail lacks.
func ScheduledNext(c *call.Call, in *call.Limited) (*inspect.ScheduledList, error) {
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return nil, err
	}
	list, err := o.Scheduled(in.MaxResults())
	if err != nil {
		return nil, call.BrokerFailed("cannot read the scheduled messages", err)
	}
	return &list, nil
}

// CancelScheduled cancels a scheduled message. Being too late is a normal outcome, not an HTTP error.
func CancelScheduled(c *call.Call, _ *call.None, b *api.CancelScheduled) (*api.Cancelled, error) {
	if err := call.Required("topic", b.Topic); err != nil {
		return nil, err
	}
	if b.Handle == "" || len(b.Handle) > MaxHandleBytes {
		return nil, call.BadParam("recallHandle", b.Handle,
			fmt.Sprintf("1 to %d bytes, got %d", MaxHandleBytes, len(b.Handle)))
	}
	if err := c.MayChange(call.ChangeMessages, b.Topic); err != nil {
		return nil, err
	}
	out, err := c.Operator.As(c.Actor()).Cancel(b.Topic, b.Handle)
	c.LogAction("cancel scheduled message", err, "topic", b.Topic, "handle", b.Handle, "outcome", out.Outcome)
	if err != nil {
		return nil, call.ChangeProblem(err)
	}
	if out.Outcome != "cancelled" {
		call.AuditFailure(call.AuditRecord(c), false, "the message was not canceled: "+out.Outcome)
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

// Transactions lists the oldest open or discarded transactions. The topic, key and ID filters see only the
// oldest MaxLimit of each broker group.
func Transactions(c *call.Call, in *transactionQuery) (*inspect.TransactionList, error) {
	topic, key, id, limit := in.Topic, in.Key, string(in.ID), in.MaxResults()
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return nil, err
	}
	fetch := limit
	if topic != "" || key != "" || id != "" {
		fetch = call.MaxLimit
	}
	list := o.Transactions(inspect.TransactionQuery{Group: in.ProducerGroup, Discarded: bool(in.Discarded), Limit: fetch})
	hasKey, err := in.keyFilter(c, &list)
	if err != nil {
		return nil, err
	}
	list.Halves = slices.DeleteFunc(list.Halves, func(h inspect.Transaction) bool {
		if key != "" && !call.CanRead(c.Ctx, h.Topic) {
			return true
		}
		if key != "" && topic == "" && call.MaskOf(c.Ctx).HidesKeys(h.Topic) {
			list.Incomplete = true
		}
		return topic != "" && h.Topic != topic || key != "" && !hasKey(&h) || id != "" &&
			!parse.SameID(id, h.UniqKey)
	})
	list.Halves = list.Halves[:min(limit, len(list.Halves))]
	return &list, nil
}

// keyFilter returns the test for the query's key. If no transaction in a list has that key, it tests their business IDs.
func (in *transactionQuery) keyFilter(c *call.Call, list *inspect.TransactionList) (func(*inspect.Transaction) bool, error) {
	hasKey := func(h *inspect.Transaction) bool { return message.HasKey(h.Keys, in.Key) }
	withIDs, err := c.SearchesIDs(in.Key, in.Field)
	isKey := slices.ContainsFunc(list.Halves, func(h inspect.Transaction) bool { return call.CanRead(c.Ctx, h.Topic) && hasKey(&h) })
	if !withIDs || isKey && in.Field == "" || len(list.Halves) == 0 {
		return hasKey, err
	}
	ctx, err := c.Acquire(call.RequestTimeout)
	if err != nil {
		return nil, err
	}
	q := trail.Query{Key: in.Key, Topic: in.Topic, State: trail.StateHalf}
	q.FromMicros, q.ToMicros, _ = new(KeyRange).Bounds(c)
	found, err := c.ResolveID(ctx, q, in.Field)
	if canFallBackToKeys(err, in.Field) {
		list.Incomplete = true
		return hasKey, nil
	}
	list.Incomplete = list.Incomplete || slices.ContainsFunc(c.Unindexed(ctx, list.Halves[0].Stored*1000, q.ToMicros, in.Topic), idmatch.Doubts)
	return func(h *inspect.Transaction) bool {
		return slices.ContainsFunc(found.Copies, func(m trail.Message) bool { return m.ID == h.UniqKey })
	}, err
}

// DecideTransaction commits or rolls back a transaction on behalf of its producer, or has a discarded one checked again.
func DecideTransaction(c *call.Call, _ *call.None, b *api.DecideTransaction) (*api.Changed, error) {
	switch brokers := call.BrokerGroups(c.Broker); {
	case !slices.Contains(brokers, b.Broker):
		return nil, call.BadParam("broker", b.Broker, call.OneOf(brokers...))
	case !slices.Contains(inspect.Decisions, b.Decision):
		return nil, call.BadParam("decision", b.Decision, call.OneOf(inspect.Decisions...))
	case b.Offset < 0 || b.Position < 0:
		return nil, call.BadParam("halfOffset, position", fmt.Sprintf("%d, %d", b.Offset, b.Position), "0 or greater")
	case len(b.Reason) > call.MaxTextBytes:
		return nil, call.BadParam("reason", b.Reason, fmt.Sprintf("at most %d bytes, got %d", call.MaxTextBytes, len(b.Reason)))
	}
	if t := c.Team; t != nil && !t.SeesPosition(c.Ctx, b.Broker, b.Position) {
		return nil, call.NotFound("no such transaction on this node", fmt.Sprintf("%s position %d", b.Broker, b.Position))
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
	return call.ChangedGroups([]string{b.Broker}, err)
}
