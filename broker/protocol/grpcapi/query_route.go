package grpcapi

import (
	"context"
	"slices"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// routeActions are the actions of which any one allows a user to see a route.
const routeActions = access.Pub | access.Sub | access.Get

// QueryRoute returns the topic's queues in all broker groups that have a leader, or in all of them if it
// may have ordered messages. brokerFor selects their endpoints. An unknown topic gets TOPIC_NOT_FOUND, so its producers fail at
// startup, unless topics are created on lookup.
func (s *Server) QueryRoute(ctx context.Context, r *pb.QueryRouteRequest) (*pb.QueryRouteResponse, error) {
	c, st := s.caller(ctx, s.ofTopic(r.GetTopic(), routeActions))
	if st != nil {
		return &pb.QueryRouteResponse{Status: st}, nil
	}
	name, st := s.checkTopic(r.GetTopic())
	if st != nil {
		return &pb.QueryRouteResponse{Status: st}, nil
	}
	if st := s.awaitRoutes(ctx); st != nil {
		return &pb.QueryRouteResponse{Status: st}, nil
	}
	resp := &pb.QueryRouteResponse{Status: statusOK}
	known := false
	var groups [][]*pb.MessageQueue
	for _, m := range s.o.Members() {
		m.Service.Admin.CreateOnLookup(ctx, name)
		t, ok := m.topic(name)
		if !ok {
			continue
		}
		known = true
		at, ok := m.Leader()
		// A producer picks a message group's queue by its position in the route. If queues were missing during an election,
		// message groups would move to other queues and lose their order.
		if !ok && mayHaveKeys(&t) {
			at, ok = s.o.Own, true
		}
		if ok {
			groups = append(groups, queuesOf(r.GetTopic(), &t, routeTypes(c, m, &t), s.brokerFor(ctx, r.GetEndpoints(), m.Name, at)))
		}
	}
	resp.MessageQueues = interleaved(groups)
	switch {
	case !known:
		resp.Status = topicMissing(name + s.recordMissing(ctx, c, name))
	case len(resp.MessageQueues) == 0:
		resp.Status = statusf(pb.Code_HA_NOT_AVAILABLE, "no broker group of topic %s currently has a leader", name)
	default:
		s.recordRoute(ctx, resp.MessageQueues)
	}
	return resp, nil
}

// mayHaveKeys reports whether producers can choose the topic's queues by a message group or a lite topic.
func mayHaveKeys(t *catalog.Topic) bool {
	types := acceptedTypes(t)
	return slices.Contains(types, pb.MessageType_FIFO) || slices.Contains(types, pb.MessageType_LITE)
}

// recordMissing reports a failed lookup to Options.TopicMissing, and returns its hint.
func (s *Server) recordMissing(ctx context.Context, c *client, topic string) string {
	if s.o.TopicMissing == nil {
		return ""
	}
	c.mu.Lock()
	by := missing.Client{Host: sourceOf(ctx).Host, Protocol: "gRPC", Language: c.language}
	c.mu.Unlock()
	return s.o.TopicMissing(topic, by, func(similar string) bool {
		if !s.o.Guard.Enforces() {
			_, isExternal := externalPort(ctx)
			return !isExternal // an external client may be unable to list the topics
		}
		as, ok := s.o.Guard.Account(c.user)
		return ok && as.May(new(access.OfTopic([]byte(similar), routeActions)), by.Host) == nil
	})
}

// routesStatus returns nil once this node knows all broker groups. With only some of them, a message group would be hashed
// to another queue, and lose its order.
func (s *Server) routesStatus() *pb.Status {
	if s.o.MissingRoutes == nil {
		return nil
	}
	if why := s.o.MissingRoutes(); why != "" {
		return statusf(pb.Code_HA_NOT_AVAILABLE, "%s; the request had no effect", why)
	}
	return nil
}

// awaitRoutes is like routesStatus, but waits for as long as a call waits for a leader.
func (s *Server) awaitRoutes(ctx context.Context) *pb.Status {
	st := s.routesStatus()
	for end := leaderDeadline(ctx); st != nil && time.Now().Before(end) && pause(ctx, leaderRetryInterval); {
		st = s.routesStatus()
	}
	return st
}

// interleaved merges the broker groups' queue lists in round-robin order. A simple consumer
// long-polls one queue after another, and each receive covers all queues of a broker group. If a
// group's queues were adjacent, a message in the next group would wait for one long poll per queue.
func interleaved(groups [][]*pb.MessageQueue) (all []*pb.MessageQueue) {
	for i, more := 0, true; more; i++ {
		more = false
		for _, g := range groups {
			if i < len(g) {
				all, more = append(all, g[i]), true
			}
		}
	}
	return all
}

func queuesOf(topic *pb.Resource, t *catalog.Topic, types []pb.MessageType, b *pb.Broker) (queues []*pb.MessageQueue) {
	read, write := t.ReadQueues, t.WriteQueues
	if t.Perm&catalog.PermRead == 0 {
		read = 0
	}
	if t.Perm&catalog.PermWrite == 0 {
		write = 0
	}
	for id := range max(read, write) {
		permission := pb.Permission_READ_WRITE
		switch {
		case id >= write:
			permission = pb.Permission_READ
		case id >= read:
			permission = pb.Permission_WRITE
		}
		queues = append(queues,
			&pb.MessageQueue{Topic: topic, Id: id, Permission: permission, Broker: b, AcceptMessageTypes: types})
	}
	return queues
}

const messageTypeAttribute = "message.type"

// acceptedTypes returns the message types that the topic's message.type attribute allows. The
// default is NORMAL.
func acceptedTypes(t *catalog.Topic) []pb.MessageType {
	switch strings.ToUpper(t.Attributes[messageTypeAttribute]) {
	case "FIFO":
		return []pb.MessageType{pb.MessageType_FIFO}
	case "DELAY":
		return []pb.MessageType{pb.MessageType_DELAY}
	case "TRANSACTION":
		return []pb.MessageType{pb.MessageType_TRANSACTION}
	case catalog.TypeLite:
		return []pb.MessageType{pb.MessageType_LITE}
	case catalog.TypePriority:
		return []pb.MessageType{pb.MessageType_PRIORITY}
	case "MIXED":
		return []pb.MessageType{pb.MessageType_NORMAL, pb.MessageType_FIFO, pb.MessageType_DELAY,
			pb.MessageType_TRANSACTION}
	}
	return []pb.MessageType{pb.MessageType_NORMAL}
}
