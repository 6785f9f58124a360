package grpcapi

import (
	"context"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
)

const groupTimeout = 5 * time.Second

// Heartbeat keeps the client registered in its groups. If the client has not sent its settings, the
// status is UNRECOGNIZED_CLIENT_TYPE, which makes SDKs send them again.
func (s *Server) Heartbeat(ctx context.Context, r *pb.HeartbeatRequest) (*pb.HeartbeatResponse, error) {
	c, st := s.caller(ctx)
	if st != nil {
		return &pb.HeartbeatResponse{Status: st}, nil
	}
	if !s.relayed(ctx) {
		s.forwardHeartbeat(c, r)
	}
	c.mu.Lock()
	settings := c.settings
	c.mu.Unlock()
	if settings == nil {
		c.beat() // register it with the inferred subscriptions
		return &pb.HeartbeatResponse{Status: statusf(pb.Code_UNRECOGNIZED_CLIENT_TYPE,
			"cannot find client settings for this client")}, nil
	}
	switch settings.GetClientType() {
	case pb.ClientType_PRODUCER, pb.ClientType_PUSH_CONSUMER, pb.ClientType_SIMPLE_CONSUMER,
		pb.ClientType_LITE_PUSH_CONSUMER, liteSimpleConsumer:
	default:
		return &pb.HeartbeatResponse{Status: statusf(pb.Code_UNRECOGNIZED_CLIENT_TYPE, "%s", settings.GetClientType())},
			nil
	}
	if settings.GetSubscription() != nil && r.GetGroup() != nil {
		if _, st := s.checkGroup(r.GetGroup()); st != nil {
			return &pb.HeartbeatResponse{Status: st}, nil
		}
	}
	c.beat()
	return &pb.HeartbeatResponse{Status: statusOK}, nil
}

// beat records a heartbeat for the client in the registries of all broker groups.
func (c *client) beat() {
	c.mu.Lock()
	now := time.Now().UnixMilli()
	hb := &group.Heartbeat{ClientID: c.id}
	c.lastBeat = now
	if c.settings != nil {
		hb = c.s.heartbeatOf(c.id, c.settings)
	} else if c.inferred.Group != "" {
		d := c.inferred
		d.Subscriptions = slices.Clone(d.Subscriptions)
		hb.Consumers = []group.ConsumerData{d}
	}
	id := c.identityLocked()
	c.mu.Unlock()
	for _, m := range c.s.o.Members() {
		c.join(now, m)
		_, notifyOthers := m.Clients.Heartbeat(now, c, id, hb)
		notifyOthers()
	}
}

// ensureGroup creates a consumer group and its retry topic, if they are missing, in the broker groups that this node
// leads. It returns the last error other than a loss of leadership. A caller may ignore the error, because the group's
// next receive or pull calls ensureGroup again and reports it.
func (s *Server) ensureGroup(ctx context.Context, name string) (rejection *service.Error) {
	for _, m := range s.o.Members() {
		if !m.Service.Leads() {
			continue
		}
		g, err := m.Service.Admin.EnsureGroup(ctx, name)
		if err == nil {
			err = m.Service.Admin.EnsureRetryTopic(ctx, g)
		}
		if err != nil && !err.NotLeader() {
			rejection = err
		}
	}
	return rejection
}

// NotifyClientTermination removes the client from its groups immediately. The status is
// UNRECOGNIZED_CLIENT_TYPE if the client has not sent its settings.
func (s *Server) NotifyClientTermination(ctx context.Context,
	_ *pb.NotifyClientTerminationRequest) (*pb.NotifyClientTerminationResponse, error) {
	c, st := s.caller(ctx)
	if st != nil {
		return &pb.NotifyClientTerminationResponse{Status: st}, nil
	}
	c.mu.Lock()
	known := c.settings != nil
	c.mu.Unlock()
	s.leaveLite(c)
	s.forget(c)
	if !known {
		return &pb.NotifyClientTerminationResponse{Status: statusf(pb.Code_UNRECOGNIZED_CLIENT_TYPE,
			"cannot find client settings for this client")}, nil
	}
	return &pb.NotifyClientTerminationResponse{Status: statusOK}, nil
}
