package grpcapi

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Every sequence of operations works on every position of a batch, and settles only that message.
func TestOperationsOnEveryPosition(t *testing.T) {
	for _, kind := range []string{"unordered", "retried", "ordered", "by-key"} {
		for _, steps := range []string{"ack ack", "dead", "renew ack ack", "renew renew ack", "renew dead", "rejected ack",
			"auto ack", "auto auto ack", "auto renew ack", "auto dead"} {
			for first := range 3 {
				t.Run(fmt.Sprint(kind, "/", steps, "/", first), func(t *testing.T) {
					b := start(t)
					receipts := b.leaseThree(kind)
					for i := range 3 {
						receipt := receipts[(first+i)%3]
						for step := range strings.FieldsSeq(steps) {
							receipt = b.operate(step, receipt)
						}
						if n := b.inFlight(); n != 2-i {
							t.Fatalf("%d messages are in flight after %d were settled", n, i+1)
						}
					}
					if l, _ := b.svc.DeadLetters.List("g", 0, 10); len(l.Letters) != 3*strings.Count(steps, "dead") {
						t.Errorf("got %d dead letters", len(l.Letters))
					}
				})
			}
		}
	}
}

func (b *broker) inFlight() (n int) {
	g, _ := b.svc.Inspect.Group("g")
	for _, q := range g.Queues {
		n += int(q.InFlight)
	}
	return n
}

// leaseThree returns the receipts of three messages that the group g has received from one queue in one batch.
func (b *broker) leaseThree(kind string) (receipts []string) {
	t, topic, g := b.t, catalog.NewTopic("jobs", 1), catalog.NewGroup("g")
	topic.Attributes = map[string]string{"message.type": "FIFO"}
	g.ConsumeMessageOrderly = kind == "ordered" || kind == "by-key"
	g.Attributes = map[string]string{catalog.OrderByKey: fmt.Sprint(kind == "by-key")}
	if !g.ConsumeMessageOrderly {
		g.Attributes[catalog.StaysUnordered] = "true"
	}
	if err := cmp.Or(b.svc.Admin.PutTopic(t.Context(), topic), b.svc.Admin.PutGroup(t.Context(), g)); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b", "c"} {
		m := normal("jobs", key, key)
		m.SystemProperties.MessageType, m.SystemProperties.MessageGroup = pb.MessageType_FIFO, proto.String(key)
		b.send(m)
	}
	awaitSettings(t, b.consumer("c", "g"))
	hour := func(r *pb.ReceiveMessageRequest) { r.InvisibleDuration = durationpb.New(time.Hour) }
	got, st := b.receive("c", "g", "jobs", hour)
	if kind == "retried" {
		for _, m := range got {
			b.operate("fail", b.operate("renew", m.GetSystemProperties().GetReceiptHandle()))
		}
		testenv.Eventually(t, "the retries are stored", func() bool {
			n, _ := b.svc.Offsets.Max("%RETRY%g+jobs", 0)
			return n == 3
		})
		got, st = b.receive("c", "g", "jobs", hour)
	}
	if len(got) != 3 {
		t.Fatal(got, st)
	}
	for _, m := range got {
		receipts = append(receipts, m.GetSystemProperties().GetReceiptHandle())
	}
	return receipts
}

// operate performs one step on a message, and returns the receipt that an SDK would use next.
func (b *broker) operate(step, receipt string) string {
	group, topic, want := resource("g"), resource("jobs"), pb.Code_OK
	var r interface{ GetStatus() *pb.Status }
	var err error
	switch step {
	case "auto":
		b.renewNow(receipt)
		return receipt
	case "ack":
		r, err = b.AckMessage(as("c"), &pb.AckMessageRequest{Group: group, Topic: topic,
			Entries: []*pb.AckMessageEntry{{MessageId: "id", ReceiptHandle: receipt}}})
	case "dead":
		r, err = b.ForwardMessageToDeadLetterQueue(as("c"), &pb.ForwardMessageToDeadLetterQueueRequest{Group: group,
			Topic: topic, ReceiptHandle: receipt, DeliveryAttempt: 1})
	case "rejected":
		want = pb.Code_ILLEGAL_INVISIBLE_TIME
		fallthrough
	default:
		d := map[string]time.Duration{"renew": time.Hour, "fail": 0, "rejected": 1000 * time.Hour}[step]
		var changed *pb.ChangeInvisibleDurationResponse
		changed, err = b.ChangeInvisibleDuration(as("c"), &pb.ChangeInvisibleDurationRequest{Group: group, Topic: topic,
			ReceiptHandle: receipt, InvisibleDuration: durationpb.New(d)})
		r, receipt = changed, changed.GetReceiptHandle()
	}
	if err != nil || r.GetStatus().GetCode() != want {
		b.t.Fatalf("%s: got %v, %v; want %v", step, r, err, want)
	}
	return receipt
}

// renewNow renews a lease as the server does for a push consumer, and waits for the result.
func (b *broker) renewNow(receipt string) {
	s := b.server
	if !s.renewals.any() {
		c, _ := s.caller(incoming("c"))
		h, _ := s.readReceipt(receipt)
		s.renewals.add(c, b.member, origin{}, "g", "jobs", receipt, h)
	}
	for _, r := range s.renewals.due(time.Now().Add(2 * time.Hour)) {
		s.renewOne(r)
	}
	_, release, ok := s.renewals.hold(b.t.Context(), receipt, "g", "jobs")
	if !ok {
		b.t.Fatal("the renewal lost the lease")
	}
	release(false)
}
