package grpcapi

import (
	"context"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// QueryAssignment returns the queues that a push consumer should receive from. An ordered group
// gets every readable queue. Other groups get one assignment per broker group, with queue ID -1.
func (s *Server) QueryAssignment(ctx context.Context, r *pb.QueryAssignmentRequest) (*pb.QueryAssignmentResponse,
	error) {
	_, st := s.caller(ctx, s.ofGroup(r.GetGroup()), s.ofTopic(r.GetTopic(), access.Sub))
	if st != nil {
		return &pb.QueryAssignmentResponse{Status: st}, nil
	}
	topic, st := s.checkTopic(r.GetTopic())
	if st != nil {
		return &pb.QueryAssignmentResponse{Status: st}, nil
	}
	groupName, st := s.checkGroup(r.GetGroup())
	if st != nil {
		return &pb.QueryAssignmentResponse{Status: st}, nil
	}
	g := s.groupSettings(groupName, topic)
	inOrder := g.ConsumeMessageOrderly && lite.GroupOf(&g).Parent == ""
	resp := &pb.QueryAssignmentResponse{Status: topicMissing(topic)}
	for _, m := range s.o.Members() {
		t, ok := m.topic(topic)
		if !ok {
			continue
		}
		at, hasLeader := m.Leader()
		switch {
		case t.Perm&catalog.PermRead == 0:
			if len(resp.Assignments) == 0 {
				resp.Status = statusf(pb.Code_FORBIDDEN, "topic %s has no readable queue", topic)
			}
		case !hasLeader:
			if len(resp.Assignments) == 0 {
				resp.Status = statusOK
			}
		default:
			resp.Status = statusOK
			resp.Assignments = append(resp.Assignments,
				assigned(r.GetTopic(), &t, s.brokerFor(ctx, r.GetEndpoints(), m.Name, at), inOrder)...)
		}
	}
	return resp, nil
}

func assigned(topic *pb.Resource, t *catalog.Topic, b *pb.Broker, inOrder bool) (all []*pb.Assignment) {
	if !inOrder {
		return []*pb.Assignment{{MessageQueue: &pb.MessageQueue{Topic: topic, Id: -1,
			Permission: pb.Permission_READ_WRITE, Broker: b}}}
	}
	for id := range t.ReadQueues {
		all = append(all, &pb.Assignment{MessageQueue: &pb.MessageQueue{Topic: topic, Id: id,
			Permission: pb.Permission_READ_WRITE, Broker: b}})
	}
	return all
}
