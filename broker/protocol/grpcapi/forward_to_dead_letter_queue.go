package grpcapi

import (
	"context"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/pop"
)

// ForwardMessageToDeadLetterQueue moves a message to its group's dead-letter queue and acknowledges
// it. Ordered push consumers call it when a message has used up its attempts. Repeating the call
// does not create a second dead letter.
func (s *Server) ForwardMessageToDeadLetterQueue(ctx context.Context,
	r *pb.ForwardMessageToDeadLetterQueueRequest) (*pb.ForwardMessageToDeadLetterQueueResponse, error) {
	fail := func(st *pb.Status) *pb.ForwardMessageToDeadLetterQueueResponse {
		return &pb.ForwardMessageToDeadLetterQueueResponse{Status: st}
	}
	c, topic, group, st := s.checkConsumer(ctx, r.GetTopic(), r.GetGroup())
	if st != nil {
		return fail(st), nil
	}
	var k pendingAck
	m, st := s.resolveReceipt(ctx, topic, group, r.GetReceiptHandle(), time.Now(), &k)
	if st != nil {
		return fail(st), nil
	}
	a := route(ctx, s, c, m,
		func() (*pb.ForwardMessageToDeadLetterQueueResponse, bool) {
			return s.deadLetterLocal(c, m, &k.req, r.GetDeliveryAttempt())
		},
		func(ctx context.Context, p pb.MessagingServiceClient) (*pb.ForwardMessageToDeadLetterQueueResponse, error) {
			return p.ForwardMessageToDeadLetterQueue(ctx, r)
		}, fail)
	k.release(a.GetStatus().GetCode() == pb.Code_OK)
	return a, nil
}

func (s *Server) deadLetterLocal(c *client, m *Member, req *pop.AckRequest,
	attempts int32) (*pb.ForwardMessageToDeadLetterQueueResponse, bool) {
	resp := func(st *pb.Status) (*pb.ForwardMessageToDeadLetterQueueResponse, bool) {
		return &pb.ForwardMessageToDeadLetterQueueResponse{Status: st}, true
	}
	h := c.acquire(m)
	defer c.release(m, h)
	req.Client = h
	done := make(chan *service.Error, 1)
	m.Service.Pop.DeadLetter(req, attempts, func(err *service.Error) { done <- err })
	err := <-done
	switch {
	case err.NotLeader():
		return nil, false
	case err != nil:
		s.recordRejection(c, m, callInfo("ForwardMessageToDeadLetterQueue", req.Topic, req.Group), err)
		return resp(ackStatus(err))
	}
	return resp(statusOK)
}
