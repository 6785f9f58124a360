package grpcapi

import (
	"slices"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

// typeOf derives a message's type from its properties, as Apache RocketMQ does
// (TopicMessageType.parseFromMessageProperty). The declared type matters only for transactions.
func typeOf(sp *pb.SystemProperties) pb.MessageType {
	switch {
	case sp.GetMessageType() == pb.MessageType_TRANSACTION:
		return pb.MessageType_TRANSACTION
	case sp.GetDeliveryTimestamp() != nil:
		return pb.MessageType_DELAY
	case sp.GetMessageGroup() != "":
		return pb.MessageType_FIFO
	case sp != nil && sp.Priority != nil:
		return pb.MessageType_PRIORITY
	case sp.GetLiteTopic() != "":
		return pb.MessageType_LITE
	}
	return pb.MessageType_NORMAL
}

// acceptsType reports whether a topic accepts messages of the given type. A MIXED topic also
// accepts priority messages, although its route does not list that type (RocketMQ's
// DefaultTopicMessageTypeValidator and RouteActivity).
func acceptsType(t *catalog.Topic, kind pb.MessageType) bool {
	accepted := acceptedTypes(t)
	return slices.Contains(accepted, kind) || kind == pb.MessageType_PRIORITY && len(accepted) > 1
}

// checkPriority rejects a negative priority as a bad request, where RocketMQ's proxy reports
// INTERNAL_SERVER_ERROR. There is no upper limit, because a priority beyond the topic's number of
// queues is treated as its highest.
func checkPriority(sp *pb.SystemProperties) *pb.Status {
	if sp.GetPriority() < 0 {
		return statusf(pb.Code_BAD_REQUEST, "The priority must be greater than or equal to 0, but is %d",
			sp.GetPriority())
	}
	return nil
}
