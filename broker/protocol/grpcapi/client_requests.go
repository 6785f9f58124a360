package grpcapi

import (
	"encoding/json"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Ask implements remoting.Foreign by translating an operator's request to a telemetry command, as
// RocketMQ's ClientActivity does. GET_CONSUMER_RUNNING_INFO becomes a request for a stack dump, and
// CONSUME_MESSAGE_DIRECTLY becomes a request to verify a message. An SDK may respond that it does
// not support the command.
func (c *client) Ask(code int32, _ map[string]string, body []byte, done func(code int32, remark string, body []byte)) {
	switch code {
	case wire.ConsumerRunningInfo:
		c.request(func(nonce string) *pb.TelemetryCommand {
			return &pb.TelemetryCommand{Status: statusOK,
				Command: &pb.TelemetryCommand_PrintThreadStackTraceCommand{
					PrintThreadStackTraceCommand: &pb.PrintThreadStackTraceCommand{Nonce: nonce}}}
		}, func(m *pb.TelemetryCommand) {
			reply(m, done, map[string]any{"jstack": m.GetThreadStackTrace().GetThreadStackTrace(),
				"properties": map[string]string{}})
		})
	case wire.ConsumeDirectly:
		c.verify(body, done)
	default:
		done(service.CodeNotSupported, "gRPC clients do not support this request", nil)
	}
}

func (c *client) verify(body []byte, done func(code int32, remark string, body []byte)) {
	msg, err := messageOf(body)
	if err != nil {
		done(service.CodeSystemError, "cannot parse the stored message", nil)
		return
	}
	start := time.Now()
	c.request(func(nonce string) *pb.TelemetryCommand {
		return &pb.TelemetryCommand{Status: statusOK,
			Command: &pb.TelemetryCommand_VerifyMessageCommand{
				VerifyMessageCommand: &pb.VerifyMessageCommand{Nonce: nonce, Message: msg}}}
	}, func(m *pb.TelemetryCommand) {
		result := "CR_SUCCESS"
		if m.GetStatus().GetCode() == pb.Code_FAILED_TO_CONSUME_MESSAGE {
			result, m.Status = "CR_LATER", statusOK
		}
		reply(m, done, map[string]any{"order": false, "autoCommit": true, "consumeResult": result,
			"spentTimeMills": time.Since(start).Milliseconds()})
	})
}

// reply passes the outcome of a telemetry command to done, with body as the JSON response on
// success. m is the client's response, or nil if there was none.
func reply(m *pb.TelemetryCommand, done func(code int32, remark string, body []byte), body map[string]any) {
	switch code := m.GetStatus().GetCode(); {
	case m == nil:
		done(service.CodeConsumeTimeout, "the client did not respond", nil)
	case code != pb.Code_OK && code != pb.Code_CODE_UNSPECIFIED:
		done(service.CodeSystemError, "the client responded with "+code.String()+": "+m.GetStatus().GetMessage(), nil)
	default:
		b, _ := json.Marshal(body)
		done(service.CodeSuccess, "", b)
	}
}
