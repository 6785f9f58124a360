package server

import (
	"fmt"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
)

// maxHandleBytes limits a recall handle, which encodes a topic, a broker group and a key in base64.
const maxHandleBytes = 2 << 10

// scheduledService serves scheduled messages and open transactions from the broker's state.
type scheduledService struct {
	broker   Broker
	operator Operator // may be nil
	gate     *actionGate
	perms    *permissions
}

// scheduledNext lists the messages that are due next. It reads the broker's state, so it includes
// messages that the trail lacks.
func (s *scheduledService) scheduledNext(c echo.Context) error {
	p := paramsOf(c)
	limit := p.limit()
	o, err := requireOperator(s.operator)
	if p.err != nil {
		return p.err
	}
	if err != nil {
		return err
	}
	list, err := o.Scheduled(limit)
	if err != nil {
		return brokerFailed("cannot read the scheduled messages", err)
	}
	return writeJSON(c, list)
}

// cancelScheduled cancels a scheduled message. Being too late is a normal outcome, not an HTTP error.
func (s *scheduledService) cancelScheduled(c echo.Context) error {
	var b api.CancelScheduled
	if err := s.gate.readAction(c, &b); err != nil {
		return err
	}
	if err := required("topic", b.Topic); err != nil {
		return err
	}
	if b.Handle == "" || len(b.Handle) > maxHandleBytes {
		return badParam("recallHandle", b.Handle,
			fmt.Sprintf("1 to %d bytes, got %d", maxHandleBytes, len(b.Handle)))
	}
	if err := s.perms.mayChange(c, changeMessages, b.Topic); err != nil {
		return err
	}
	out, err := s.operator.As(actor(c)).Cancel(b.Topic, b.Handle)
	s.gate.audit(c, "cancel scheduled message", err, "topic", b.Topic, "handle", b.Handle, "outcome", out.Outcome)
	if err != nil {
		return respondChanged(c, nil, err)
	}
	if out.Outcome != "cancelled" {
		auditFailure(auditRecord(c), false, "the message was not canceled: "+out.Outcome)
	}
	return writeJSON(c, out)
}

// transactions lists the oldest open transactions. The topic, key and ID filters see only the
// oldest maxLimit of each broker group.
func (s *scheduledService) transactions(c echo.Context) error {
	p := paramsOf(c)
	group, topic, key, id, limit := p.text("producerGroup"), p.text("topic"), p.text("key"), p.id(), p.limit()
	o, err := requireOperator(s.operator)
	if p.err != nil {
		return p.err
	}
	if err != nil {
		return err
	}
	fetch := limit
	if topic != "" || key != "" || id != "" {
		fetch = maxLimit
	}
	list := o.Transactions(group, fetch)
	list.Halves = slices.DeleteFunc(list.Halves, func(h inspect.Transaction) bool {
		if key != "" && !canRead(c.Request().Context(), h.Topic) {
			return true
		}
		if key != "" && topic == "" && maskOf(c.Request().Context()).HidesKeys(h.Topic) {
			list.Incomplete = true
		}
		return topic != "" && h.Topic != topic || key != "" && !message.HasKey(h.Keys, key) || id != "" &&
			!parse.SameID(id, h.UniqKey)
	})
	list.Halves = list.Halves[:min(limit, len(list.Halves))]
	return writeJSON(c, list)
}

// decideTransaction commits or rolls back a transaction on behalf of its producer.
func (s *scheduledService) decideTransaction(c echo.Context) error {
	var b api.DecideTransaction
	if err := s.gate.readAction(c, &b); err != nil {
		return err
	}
	switch brokers := brokerGroups(s.broker); {
	case !slices.Contains(brokers, b.Broker):
		return badParam("broker", b.Broker, oneOf(brokers...))
	case b.Decision != "commit" && b.Decision != "rollback":
		return badParam("decision", b.Decision, "one of commit, rollback")
	case b.Offset < 0 || b.Position < 0:
		return badParam("halfOffset, position", fmt.Sprintf("%d, %d", b.Offset, b.Position), "0 or greater")
	case len(b.Reason) > maxTextBytes:
		return badParam("reason", b.Reason, fmt.Sprintf("at most %d bytes, got %d", maxTextBytes, len(b.Reason)))
	}
	if t := teamOf(c.Request().Context()); t != nil && !t.seesPosition(c.Request().Context(), b.Broker, b.Position) {
		return notFound("no such transaction on this node", fmt.Sprintf("%s position %d", b.Broker, b.Position))
	}
	for _, raw := range s.broker.MessagesAt(c.Request().Context(), b.Position) {
		v, err := message.Parse(raw)
		if err != nil || teamOf(c.Request().Context()) == nil &&
			(!message.IsHoldingTopic(v.Topic()) || v.QueueOffset() != b.Offset) {
			continue
		}
		if err := s.perms.mayChange(c, changeMessages, string(v.Destination())); err != nil {
			return err
		}
	}
	err := s.operator.As(actor(c)).Decide(&b)
	s.gate.audit(c, "decide transaction", err, "broker", b.Broker, "half", b.Offset, "decision", b.Decision,
		"reason", b.Reason)
	return respondChanged(c, []string{b.Broker}, err)
}
