package grpcapi

import (
	"context"
	"strings"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Operators' requests for stack dumps and message verification go over the telemetry stream, and
// fail if the client does not support them or is gone.
func TestOperatorsAskClients(t *testing.T) {
	b := start(t)
	b.send(normal("orders", "1", "x"))
	stream := b.consumer("c", "billing")
	awaitSettings(t, stream)
	m, ok := b.member.Clients.Member("billing", "c")
	if !ok {
		t.Fatal("not a member")
	}
	stored, _, _, rejection := b.svc.Query(context.Background(),
		service.QueryRequest{Topic: "orders", Key: "1", Unique: true, MaxMessages: 1})
	if rejection != nil {
		t.Fatal(rejection)
	}
	type outcome struct {
		code   int32
		remark string
		body   string
	}
	for _, c := range []struct {
		code   int32
		answer func(*pb.TelemetryCommand) *pb.TelemetryCommand
		want   outcome
	}{
		{wire.ConsumerRunningInfo, func(q *pb.TelemetryCommand) *pb.TelemetryCommand {
			stack := "goroutine 1"
			return &pb.TelemetryCommand{Status: statusOK,
				Command: &pb.TelemetryCommand_ThreadStackTrace{ThreadStackTrace: &pb.ThreadStackTrace{
					Nonce: q.GetPrintThreadStackTraceCommand().GetNonce(), ThreadStackTrace: &stack}}}
		}, outcome{0, "", "goroutine 1"}},
		{wire.ConsumeDirectly, func(q *pb.TelemetryCommand) *pb.TelemetryCommand {
			if string(q.GetVerifyMessageCommand().GetMessage().GetBody()) != "x" {
				t.Errorf("asked %v", q)
			}
			return &pb.TelemetryCommand{Status: statusf(pb.Code_FAILED_TO_CONSUME_MESSAGE, "no"),
				Command: &pb.TelemetryCommand_VerifyMessageResult{VerifyMessageResult: &pb.VerifyMessageResult{
					Nonce: q.GetVerifyMessageCommand().GetNonce()}}}
		}, outcome{0, "", "CR_LATER"}},
		{wire.ConsumeDirectly, func(q *pb.TelemetryCommand) *pb.TelemetryCommand {
			return &pb.TelemetryCommand{Status: statusf(pb.Code_NOT_IMPLEMENTED, "cannot"),
				Command: &pb.TelemetryCommand_VerifyMessageResult{VerifyMessageResult: &pb.VerifyMessageResult{
					Nonce: q.GetVerifyMessageCommand().GetNonce()}}}
		}, outcome{1, "NOT_IMPLEMENTED: cannot", ""}},
	} {
		got := make(chan outcome, 1)
		m.Conn.(*client).Ask(c.code, nil, stored,
			func(code int32, remark string, body []byte) { got <- outcome{code, remark, string(body)} })
		q, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		if err := stream.Send(c.answer(q)); err != nil {
			t.Fatal(err)
		}
		if s := <-got; s.code != c.want.code || !strings.Contains(s.remark, c.want.remark) ||
			!strings.Contains(s.body, c.want.body) {
			t.Errorf("%d: %+v, want %+v", c.code, s, c.want)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "it is gone", func() bool { return !m.Conn.(*client).hasStream() })
	got := make(chan outcome, 1)
	m.Conn.(*client).Ask(wire.ConsumerRunningInfo, nil, nil,
		func(code int32, remark string, _ []byte) { got <- outcome{code, remark, ""} })
	if s := <-got; s.code != service.CodeConsumeTimeout {
		t.Errorf("%+v", s)
	}
}
