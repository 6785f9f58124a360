package grpcapi

import (
	"context"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A dead letter records its reason. Changing the invisible duration means a failure for a push
// consumer, but only a need for more time for a simple consumer.
func TestDeadLetterReasons(t *testing.T) {
	b := start(t)
	b.send(normal("orders", "ID1", "x"))
	for group, w := range map[string]struct {
		kind   pb.ClientType
		giveUp bool
		want   string
	}{
		"push":   {pb.ClientType_PUSH_CONSUMER, false, message.DeadFailed},
		"simple": {pb.ClientType_SIMPLE_CONSUMER, false, message.DeadTimeout},
		"fifo":   {pb.ClientType_PUSH_CONSUMER, true, message.DeadRequested},
	} {
		t.Run(group, func(t *testing.T) {
			g := catalog.NewGroup(group)
			g.RetryMaxTimes = 0
			if err := b.svc.Admin.PutGroup(context.Background(), g); err != nil {
				t.Fatal(err)
			}
			awaitSettings(t, b.sendSettings(group, &pb.Settings{ClientType: &w.kind, RequestTimeout: durationpb.New(time.Second),
				PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{Group: resource(group)}}}))
			got, st := b.receive(group, group, "orders", func(r *pb.ReceiveMessageRequest) {
				r.AutoRenew = w.kind == pb.ClientType_PUSH_CONSUMER
			})
			if len(got) != 1 {
				t.Fatal(st)
			}
			receipt := got[0].GetSystemProperties().GetReceiptHandle()
			if w.giveUp {
				r, err := b.ForwardMessageToDeadLetterQueue(as(group), &pb.ForwardMessageToDeadLetterQueueRequest{
					Group: resource(group), Topic: resource("orders"), ReceiptHandle: receipt, MessageId: "ID1",
					DeliveryAttempt: 1, MaxDeliveryAttempts: 1})
				if err != nil || r.GetStatus().GetCode() != pb.Code_OK {
					t.Fatal(r, err)
				}
			} else {
				r, err := b.ChangeInvisibleDuration(as(group), &pb.ChangeInvisibleDurationRequest{
					Group: resource(group), Topic: resource("orders"), ReceiptHandle: receipt, MessageId: "ID1",
					InvisibleDuration: durationpb.New(50 * time.Millisecond)})
				if err != nil || r.GetStatus().GetCode() != pb.Code_OK {
					t.Fatal(r, err)
				}
			}
			var l inspect.DeadLetterList
			testenv.Eventually(t, "the dead letter exists", func() bool {
				l, _ = b.svc.DeadLetters.List(group, 0, 10)
				return len(l.Letters) > 0
			})
			if len(l.Letters) != 1 || l.Letters[0].Reason != w.want {
				t.Errorf("reason %q, want %q", l.Letters[0].Reason, w.want)
			}
		})
	}
}
