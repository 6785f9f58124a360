package grpcapi

import (
	"context"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// UpdateOffset commits a group's offset in a queue, and responds once it is stored. The status is
// ILLEGAL_OFFSET if the offset is out of range. RocketMQ's proxy does not implement this call.
func (s *Server) UpdateOffset(ctx context.Context, r *pb.UpdateOffsetRequest) (*pb.UpdateOffsetResponse, error) {
	fail := func(st *pb.Status) *pb.UpdateOffsetResponse { return &pb.UpdateOffsetResponse{Status: st} }
	c, q, group, st := s.checkGroupQueue(ctx, r.GetGroup(), r.GetMessageQueue())
	if st != nil {
		return fail(st), nil
	}
	return route(ctx, s, c, q.m,
		func() (*pb.UpdateOffsetResponse, bool) {
			if err := s.ensureGroup(ctx, group); err != nil {
				return fail(statusOf(err)), true
			}
			done := make(chan *service.Error, 1)
			o := entry.Offset{Group: group, Topic: q.topic, QueueID: q.id, Offset: r.GetOffset(), Client: c.id,
				AtMicros: time.Now().UnixMicro()}
			q.m.Service.Offsets.CommitFrom(c.puller(), o, func(err *service.Error) { done <- err })
			err := <-done
			switch {
			case err.NotLeader():
				return nil, false
			case err != nil && err.Code == service.CodeInvalidParameter:
				return fail(statusf(pb.Code_ILLEGAL_OFFSET, "%s", err.Text)), true
			}
			return fail(statusOf(err)), true
		},
		func(ctx context.Context, p pb.MessagingServiceClient) (*pb.UpdateOffsetResponse, error) {
			return p.UpdateOffset(ctx, r)
		}, fail), nil
}
