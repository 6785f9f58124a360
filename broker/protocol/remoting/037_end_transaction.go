package remoting

import (
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/message"
)

// endTransaction handles END_TRANSACTION, which clients send one-way. tranStateTableOffset is the
// half message's queue offset and commitLogOffset is its log position. commitOrRollback is 8 to
// commit, 12 to roll back, or 0 if the outcome is not known yet.
//
// Repeating a decision succeeds. The request fails with SYSTEM_ERROR if the half message does not
// exist or belongs to another group. It fails with ILLEGAL_OPERATION if it contradicts an earlier
// decision, or if it arrives after the check immunity time that the producer set.
func endTransaction(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	e := service.EndTxn{
		Client: c.origin, Group: f.String("producerGroup"), Offset: a.int("tranStateTableOffset", -1),
		Position:  a.int("commitLogOffset", -1),
		IDs:       []string{f.String("msgId"), f.String("transactionId")},
		Decision:  a.int32("commitOrRollback", -1),
		FromCheck: f.Bool("fromTransactionCheck", false), Authorize: c.topicChecker(access.Pub),
	}
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	c.markTransactional(&e)
	k, origin := *call, c.origin
	c.rpc.AddPending(1)
	c.s.svc.Transactions.End(&e, func(err *service.Error) {
		if err == nil {
			k.OK(nil)
		} else {
			fail(&k, err)
			c.recordRejection(origin, int(k.Code), "", e.Group, err)
		}
		c.rpc.AddPending(-1)
	})
}

// markTransactional records that the sender of e is a producer that responds to checks. The producer is registered under
// the connection that carries its heartbeats, which is not always c.
func (c *conn) markTransactional(e *service.EndTxn) {
	id := c.origin.Identity().ClientID
	switch {
	case id == "" && e.FromCheck:
		c.s.clients.MarkResponded(c.origin.Addr.Addr(), e.Group)
	case c.relayed:
		if own, ok := c.s.clients.ConnByID(id); ok {
			c.s.clients.MarkTransactional(own, e.Group)
		}
	default:
		c.s.clients.MarkTransactional(c, e.Group)
	}
}

// Producer implements service.CheckerFinder. If the original sender is connected to another replica, the check is routed
// through that replica.
func (s *Server) Producer(of group.Sender) service.CheckTarget {
	if _, here := s.clients.ConnByID(of.ClientID); !here && of.ClientID != "" {
		if to, there := s.findRemote(of.ClientID); there {
			return service.CheckTarget{ClientID: of.ClientID, IsSender: true, Send: func(k *service.Check) { s.checkRemote(to, k) }}
		}
	}
	m, _ := s.clients.PickChecker(time.Now().UnixMilli(), of)
	to, ok := m.Conn.(service.Checker) // a remoting or a gRPC client
	if !ok {
		return service.CheckTarget{}
	}
	return service.CheckTarget{ClientID: m.ID.ClientID, IsSender: m.IsSender, SilentSince: m.SilentSince, Send: func(k *service.Check) {
		s.clients.CheckSent(time.Now().UnixMilli(), m.Conn, of.Group)
		to.Check(k)
	}}
}

// Reconnecting implements service.CheckerFinder.
func (s *Server) Reconnecting(of group.Sender) bool { return s.clients.LacksStream(of.ClientID) }

// Check sends a one-way CHECK_TRANSACTION_STATE request to the producer, which replies with END_TRANSACTION. The body
// is the half message with its real topic restored. Nothing is sent if the producer lacks permission to publish to
// that topic.
func (c *conn) Check(k *service.Check) {
	if !c.mayReceiveCheck(message.View(k.Message).Topic()) {
		// The next check goes to another producer of the group.
		return
	}
	c.push(wire.CheckTransaction, c.s.checkFields(k), decodable(k.Message))
}

func (s *Server) checkFields(k *service.Check) []rpc.Field {
	v := message.View(k.Message)
	return []rpc.Field{
		{Name: brokerField, Value: s.opts.Broker}, // the Java client repeats it in its decision
		{Name: "tranStateTableOffset", Value: strconv.FormatInt(k.Half.Offset, 10)},
		{Name: "commitLogOffset", Value: strconv.FormatInt(k.Half.Position, 10)},
		{Name: "msgId", Value: k.UniqKey}, {Name: "transactionId", Value: k.UniqKey},
		{Name: "offsetMsgId", Value: string(message.AppendOffsetID(nil, v.StoreHost(), v.Position()))},
	}
}

// checkRemote sends a transaction check through the replica that the producer is connected to.
// Producers do not respond to checks directly, so a timeout is the normal outcome. Any other
// outcome means that the client is no longer reachable there; it is then forgotten, and the next
// check goes to another producer.
func (s *Server) checkRemote(to remoteClient, k *service.Check) {
	to.request(wire.CheckTransaction, s.checkFields(k), decodable(k.Message), clientTimeout, func(r *reply, err *service.Error) {
		timedOut := r != nil && r.code == service.CodeConsumeTimeout || err != nil && err.Code == service.CodeConsumeTimeout
		if !timedOut {
			s.remote.drop(to)
		}
	})
}
