package grpcapi

import (
	"fmt"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/service"
)

var statusOK = &pb.Status{Code: pb.Code_OK, Message: "OK"}

func statusf(code pb.Code, format string, args ...any) *pb.Status {
	return &pb.Status{Code: code, Message: fmt.Sprintf(format, args...)}
}

// statusCodes maps service error codes to gRPC status codes, following RocketMQ's ResponseBuilder.
// All other errors become INTERNAL_SERVER_ERROR.
var statusCodes = map[int]pb.Code{
	service.CodeSuccess: pb.Code_OK, service.CodeSystemBusy: pb.Code_TOO_MANY_REQUESTS,
	service.CodeFlowControl: pb.Code_TOO_MANY_REQUESTS, service.CodePollingFull: pb.Code_TOO_MANY_REQUESTS,
	service.CodeNotSupported: pb.Code_NOT_IMPLEMENTED, service.CodeTopicNotExist: pb.Code_TOPIC_NOT_FOUND,
	service.CodeSubscriptionGroupMissing: pb.Code_CONSUMER_GROUP_NOT_FOUND,
	service.CodeNoPermission:             pb.Code_FORBIDDEN, service.CodeServiceNotAvailable: pb.Code_HA_NOT_AVAILABLE,
}

// statusOf converts a service error to a status, and nil to OK.
func statusOf(err *service.Error) *pb.Status {
	if err == nil {
		return statusOK
	}
	code, ok := statusCodes[err.Code]
	if !ok {
		code = pb.Code_INTERNAL_SERVER_ERROR
	}
	return &pb.Status{Code: code, Message: err.Text}
}

// topicMissing returns the status for an unknown topic. SDKs match on its text.
func topicMissing(topic string) *pb.Status {
	return statusf(pb.Code_TOPIC_NOT_FOUND, "CODE: 17  DESC: No topic route info in name server for the topic: %s",
		topic)
}
