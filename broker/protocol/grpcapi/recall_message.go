package grpcapi

import (
	"context"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/service"
)

const recallTimeout = 5 * time.Second

// RecallMessage cancels a scheduled message by the recall handle from its send response, and
// returns the message ID. If the handle is invalid or it is too late, the status is
// INTERNAL_SERVER_ERROR with RocketMQ's error text.
func (s *Server) RecallMessage(ctx context.Context, r *pb.RecallMessageRequest) (*pb.RecallMessageResponse, error) {
	fail := func(st *pb.Status) *pb.RecallMessageResponse { return &pb.RecallMessageResponse{Status: st} }
	c, st := s.caller(ctx, s.ofTopic(r.GetTopic(), access.Pub))
	if st != nil {
		return fail(st), nil
	}
	topic, st := s.checkTopic(r.GetTopic())
	if st != nil {
		return fail(st), nil
	}
	broker, err := service.RecallBroker(r.GetRecallHandle())
	m := s.member(broker)
	if err != nil || m == nil {
		return fail(statusf(pb.Code_INTERNAL_SERVER_ERROR, "recall handle is invalid")), nil
	}
	return route(ctx, s, c, m,
		func() (*pb.RecallMessageResponse, bool) {
			h := c.acquire(m)
			defer c.release(m, h)
			ctx, cancel := context.WithTimeout(ctx, recallTimeout)
			defer cancel()
			id, err := m.Service.Schedule.Recall(ctx, h, topic, r.GetRecallHandle())
			switch {
			case err.NotLeader():
				return nil, false
			case err != nil:
				s.recordRejection(c, m, callInfo("RecallMessage", topic, ""), err)
				return fail(statusOf(err)), true
			}
			return &pb.RecallMessageResponse{Status: statusOK, MessageId: id}, true
		},
		func(ctx context.Context, p pb.MessagingServiceClient) (*pb.RecallMessageResponse, error) {
			return p.RecallMessage(ctx, r)
		}, fail), nil
}
