package grpcapi

import (
	"context"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// PullMessage reads messages from a queue, starting at an offset. It returns at most
// log.pullMessages messages, and long-polls unless long_polling_timeout is 0. It does not lease the
// messages or move the group's offset; UpdateOffset does the latter. RocketMQ's proxy does not
// implement this call.
//
// The response stream has a status, the messages, and the next offset to pull from. The status is
// MESSAGE_NOT_FOUND if no message arrived in time, and ILLEGAL_OFFSET if the offset is out of range.
// A pull from an expired offset continues at the start of the queue.
func (s *Server) PullMessage(r *pb.PullMessageRequest, g grpc.ServerStreamingServer[pb.PullMessageResponse]) error {
	ctx := g.Context()
	c, q, group, st := s.checkGroupQueue(ctx, r.GetGroup(), r.GetMessageQueue())
	if st != nil {
		return pullStatus(g, st)
	}
	giveUpAt := leaderDeadline(ctx)
	for {
		if q.m.Service.Leads() {
			return s.pull(g, c, q, group, r)
		} else if at, ok := q.m.Leader(); ok && !s.relayed(ctx) {
			if done, err := s.forwardPull(ctx, g, c, q.m, at, r); done {
				return err
			}
		}
		if s.relayed(ctx) {
			return pullStatus(g, statusNotLeader)
		}
		if time.Now().After(giveUpAt) || !pause(ctx, leaderRetryInterval) {
			return pullStatus(g,
				statusf(pb.Code_HA_NOT_AVAILABLE, "broker group %s currently has no reachable leader",
					q.m.Name))
		}
	}
}

func pullStatus(g grpc.ServerStreamingServer[pb.PullMessageResponse], st *pb.Status) error {
	return g.Send(&pb.PullMessageResponse{Content: &pb.PullMessageResponse_Status{Status: st}})
}

// puller returns a handle for one call about offsets. It is exclusive to the call, so that its long poll can be canceled.
func (c *client) puller() *service.Client {
	h := service.NewClient(c.addr, "grpc")
	h.SetIdentity(service.Identity{ClientID: c.id, Language: c.language, Version: c.version})
	h.Offsets = &c.offsets
	return h
}

func (s *Server) pull(g grpc.ServerStreamingServer[pb.PullMessageResponse], c *client, q *queueRef, group string,
	r *pb.PullMessageRequest) error {
	ctx := g.Context()
	if err := s.ensureGroup(ctx, group); err != nil {
		return pullStatus(g, statusOf(err))
	}
	h := c.puller()
	kind, expression := expressionOf(r.GetFilterExpression())
	req := &service.PullRequest{
		Client: h, Group: group, Topic: q.topic, QueueID: q.id, Offset: r.GetOffset(),
		MaxMessages: max(r.GetBatchSize(), 1), SysFlag: service.PullSubscription,
		Subscription: expression, ExpressionType: kind, Exact: true, ReceivedMicros: time.Now().UnixMicro(),
	}
	if d := min(r.GetLongPollingTimeout().AsDuration(), s.o.Consuming.PollMax); d > 0 {
		req.SysFlag, req.SuspendMillis = req.SysFlag|service.PullSuspend, d.Milliseconds()
	}
	got := make(chan *service.PullResult, 1)
	q.m.Service.Pull(req, func(r *service.PullResult) { got <- r })
	select {
	case res := <-got:
		defer res.Release()
		defer s.holdResponse(res.Body)()
		return s.respondPull(g, c, res)
	case <-ctx.Done():
		q.m.Service.CancelPulls(h)
		return ctx.Err()
	case <-s.stop:
		q.m.Service.CancelPulls(h)
		return pullStatus(g, statusShuttingDown)
	}
}

// respondPull streams the result of a pull to the client.
func (s *Server) respondPull(g grpc.ServerStreamingServer[pb.PullMessageResponse], c *client, r *service.PullResult) error {
	st := statusOK
	switch r.Code {
	case service.CodeSuccess:
	case service.CodePullNotFound, service.CodePullRetryImmediately:
		st = statusf(pb.Code_MESSAGE_NOT_FOUND, "no new message")
	case service.CodePullOffsetMoved:
		st = statusf(pb.Code_ILLEGAL_OFFSET, "offset out of range: the queue has offsets %d to %d", r.MinOffset, r.MaxOffset)
	default:
		return pullStatus(g, receiveStatus(&service.Error{Code: r.Code, Text: r.Remark}))
	}
	if err := pullStatus(g, st); err != nil {
		return err
	}
	to := writerOf[pb.PullMessageRequest](g)
	e := newEncoder()
	defer encoders.Put(e)
	for rest := r.Body; len(rest) > 0; {
		v, err := message.Parse(rest)
		if err != nil {
			return err
		}
		rest = rest[len(v):]
		e.add(v, nil)
		if len(e.out) < sendThreshold && len(rest) > 0 {
			continue
		}
		if err := e.send(to); err != nil {
			return err
		}
	}
	return g.Send(&pb.PullMessageResponse{Content: &pb.PullMessageResponse_NextOffset{NextOffset: r.NextBegin}})
}

// forwardPull forwards a pull to the leader at the given address and streams its response. It
// returns false if nothing was sent to the client. Pulls change nothing, so retrying is safe.
func (s *Server) forwardPull(ctx context.Context, g grpc.ServerStreamingServer[pb.PullMessageResponse], c *client,
	m *Member, at string, r *pb.PullMessageRequest) (bool, error) {
	p, err := s.peers.get(at, 0)
	if err != nil {
		return false, nil
	}
	defer p.release()
	from, err := p.PullMessage(s.asClient(ctx, c, m.Name), r)
	if err != nil {
		return false, nil
	}
	return proxyStream(ctx, writerOf[pb.PullMessageRequest](g), from, (*pb.PullMessageResponse).GetStatus)
}
