package grpcapi

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/service"
)

// EndTransaction commits or rolls back the half message with the given transaction ID. The first
// decision wins, and repeating it succeeds. An UNSPECIFIED resolution decides nothing, and the
// producer is checked again later. The status is NOT_FOUND if no broker group has an open
// transaction with that ID.
func (s *Server) EndTransaction(ctx context.Context, r *pb.EndTransactionRequest) (*pb.EndTransactionResponse, error) {
	fail := func(st *pb.Status) *pb.EndTransactionResponse { return &pb.EndTransactionResponse{Status: st} }
	c, st := s.caller(ctx, s.ofTopic(r.GetTopic(), access.Pub))
	if st != nil {
		return fail(st), nil
	}
	topic, st := s.checkTopic(r.GetTopic())
	switch {
	case st != nil:
	case len(r.GetMessageId()) > maxIDBytes:
		st = statusf(pb.Code_ILLEGAL_MESSAGE_ID, "message id of %d bytes exceeds the limit of %d",
			len(r.GetMessageId()), maxIDBytes)
	case blank(r.GetMessageId()):
		st = statusf(pb.Code_ILLEGAL_MESSAGE_ID, "message id cannot be empty")
	case len(r.GetTransactionId()) > maxIDBytes:
		st = statusf(pb.Code_INVALID_TRANSACTION_ID, "transaction id of %d bytes exceeds the limit of %d",
			len(r.GetTransactionId()), maxIDBytes)
	case blank(r.GetTransactionId()):
		st = statusf(pb.Code_INVALID_TRANSACTION_ID, "transaction id cannot be empty")
	}
	if st != nil {
		return fail(st), nil
	}
	if r.GetResolution() == pb.TransactionResolution_TRANSACTION_RESOLUTION_UNSPECIFIED {
		return fail(statusOK), nil
	}
	last := statusf(pb.Code_NOT_FOUND, "no open transaction for message %.100s in topic %s", r.GetMessageId(), topic)
	for _, m := range leaderlessLast(s.o.Members()) {
		if _, ok := m.topic(topic); !ok {
			continue
		}
		if only := s.relayedFor(ctx); only != "" && only != m.Name {
			continue
		}
		a := route(ctx, s, c, m,
			func() (*pb.EndTransactionResponse, bool) { return s.endLocal(ctx, c, m, topic, r) },
			func(ctx context.Context, p pb.MessagingServiceClient) (*pb.EndTransactionResponse, error) {
				return p.EndTransaction(ctx, r)
			}, fail)
		switch a.GetStatus().GetCode() {
		case pb.Code_OK:
			return a, nil
		case pb.Code_NOT_FOUND:
		default:
			last = a.GetStatus()
		}
	}
	return fail(last), nil
}

// leaderlessLast reorders the broker groups, so that a call waits for an election only after it has tried the others.
func leaderlessLast(members []*Member) []*Member {
	var led, leaderless []*Member
	for _, m := range members {
		if _, hasLeader := m.Leader(); hasLeader || m.Service.Leads() {
			led = append(led, m)
		} else {
			leaderless = append(leaderless, m)
		}
	}
	return append(led, leaderless...)
}

// endLocal ends the transaction if m's broker group has it, and otherwise returns the status NOT_FOUND. It returns
// false, having done nothing, if this node is not the leader.
func (s *Server) endLocal(ctx context.Context, c *client, m *Member, topic string,
	r *pb.EndTransactionRequest) (*pb.EndTransactionResponse, bool) {
	offset, position, found, rejection := m.Service.Transactions.FindHalf(ctx, topic, r.GetTransactionId())
	if rejection.NotLeader() {
		return nil, false
	}
	if rejection != nil {
		return &pb.EndTransactionResponse{Status: statusOf(rejection)}, true
	}
	if !found {
		return &pb.EndTransactionResponse{Status: &pb.Status{Code: pb.Code_NOT_FOUND}}, true
	}
	m.Clients.MarkTransactional(c, topic)
	h := c.acquire(m)
	defer c.release(m, h)
	e := &service.EndTxn{
		Client: h, Group: topic, Offset: offset, Position: position, Decision: service.TxnCommit,
		FromCheck: r.GetSource() == pb.TransactionSource_SOURCE_SERVER_CHECK,
	}
	if r.GetResolution() == pb.TransactionResolution_ROLLBACK {
		e.Decision = service.TxnRollback
	}
	ended := make(chan *service.Error, 1)
	m.Service.Transactions.End(e, func(err *service.Error) { ended <- err })
	err := <-ended
	switch {
	case err.NotLeader():
		return nil, false
	case err != nil:
		s.recordRejection(c, m, callInfo("EndTransaction", topic, topic), err)
		return &pb.EndTransactionResponse{Status: statusOf(err)}, true
	}
	return &pb.EndTransactionResponse{Status: statusOK}, true
}
