package grpcapi

import (
	"context"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/protocol/h2"
)

// A receipt cannot be forged, used for another group or topic, or used to change a lease that has
// since been changed.
func TestReceiptScope(t *testing.T) {
	b := start(t)
	b.send(normal("orders", "1", "x"))
	awaitSettings(t, b.consumer("c", "billing"))
	got, _ := b.receive("c", "billing", "orders", nil)
	if len(got) != 1 {
		t.Fatalf("%v", got)
	}
	receipt := got[0].GetSystemProperties().GetReceiptHandle()
	ack := func(group, topic, receipt string) pb.Code {
		t.Helper()
		r, err := b.AckMessage(as("c"),
			&pb.AckMessageRequest{Group: resource(group), Topic: resource(topic),
				Entries: []*pb.AckMessageEntry{{MessageId: "1", ReceiptHandle: receipt}}})
		if err != nil || len(r.GetEntries()) != 1 ||
			r.GetEntries()[0].GetStatus().GetCode() != r.GetStatus().GetCode() {
			t.Fatal(r, err)
		}
		return r.GetStatus().GetCode()
	}
	change := func(receipt string, d time.Duration) (string, pb.Code) {
		t.Helper()
		r, err := b.ChangeInvisibleDuration(as("c"),
			&pb.ChangeInvisibleDurationRequest{Group: resource("billing"), Topic: resource("orders"),
				ReceiptHandle: receipt, InvisibleDuration: durationpb.New(d)})
		if err != nil {
			t.Fatal(err)
		}
		return r.GetReceiptHandle(), r.GetStatus().GetCode()
	}
	forged := []byte(receipt)
	forged[len(forged)-1] ^= 1
	for what, bad := range map[string]string{"none": "", "garbage": "%%%", "short": "AAAA", "forged": string(forged),
		"endless": strings.Repeat("A", 1<<16), "remoting's": "0 1700000000000 60000 0 0 broker-a 0 0"} {
		if code := ack("billing", "orders", bad); code != pb.Code_INVALID_RECEIPT_HANDLE {
			t.Errorf("%s: %s", what, code)
		}
		if _, code := change(bad, 10*time.Second); code != pb.Code_INVALID_RECEIPT_HANDLE {
			t.Errorf("change of %s: %s", what, code)
		}
	}
	for _, other := range [][2]string{{"audit", "orders"}, {"billing", "all"}} {
		if code := ack(other[0], other[1], receipt); code == pb.Code_OK {
			t.Errorf("%v acknowledged by the receipt of billing in orders", other)
		}
	}
	if _, code := change(receipt, 13*time.Hour); code != pb.Code_ILLEGAL_INVISIBLE_TIME {
		t.Errorf("13 hours: %s", code)
	}
	newest, code := change(receipt, 20*time.Second)
	if code != pb.Code_OK || newest == receipt {
		t.Fatalf("change: %s", code)
	}
	if _, code := change(receipt, 20*time.Second); code != pb.Code_INVALID_RECEIPT_HANDLE {
		t.Errorf("change by the old receipt: %s", code)
	}
	if code := ack("billing", "orders", newest); code != pb.Code_OK {
		t.Errorf("by the new one: %s", code)
	}
	r, err := b.AckMessage(as("c"),
		&pb.AckMessageRequest{Group: resource("billing"), Topic: resource("orders"),
			Entries: []*pb.AckMessageEntry{{ReceiptHandle: newest}, {ReceiptHandle: "x"}}})
	if err != nil || r.GetStatus().GetCode() != pb.Code_MULTIPLE_RESULTS {
		t.Errorf("one good and one bad: %v %v", r, err)
	}
	h, st := b.server.readReceipt(newest)
	if st != nil || !expired(&h, time.UnixMilli(h.PopMillis+h.InvisibleMillis)) ||
		expired(&h, time.UnixMilli(h.PopMillis+h.InvisibleMillis-1)) {
		t.Errorf("%+v %v", h, st)
	}
}

func TestReceivesAreChecked(t *testing.T) {
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	for _, c := range []struct {
		what   string
		code   pb.Code
		change func(*pb.ReceiveMessageRequest)
	}{
		{"1 s", pb.Code_ILLEGAL_INVISIBLE_TIME,
			func(r *pb.ReceiveMessageRequest) { r.InvisibleDuration = durationpb.New(time.Second) }},
		{"13 h", pb.Code_ILLEGAL_INVISIBLE_TIME,
			func(r *pb.ReceiveMessageRequest) { r.InvisibleDuration = durationpb.New(13 * time.Hour) }},
		{"no time", pb.Code_ILLEGAL_INVISIBLE_TIME, func(r *pb.ReceiveMessageRequest) { r.InvisibleDuration = nil }},
		{"an unknown topic", pb.Code_TOPIC_NOT_FOUND,
			func(r *pb.ReceiveMessageRequest) { r.MessageQueue.Topic = resource("unknown") }},
		{"no topic", pb.Code_ILLEGAL_TOPIC, func(r *pb.ReceiveMessageRequest) { r.MessageQueue = nil }},
		{"a system group", pb.Code_ILLEGAL_CONSUMER_GROUP,
			func(r *pb.ReceiveMessageRequest) { r.Group = resource("CID_RMQ_SYS_TRANS") }},
		{"a long attempt id", pb.Code_BAD_REQUEST,
			func(r *pb.ReceiveMessageRequest) { a := strings.Repeat("x", 256); r.AttemptId = &a }},
		{"SQL that is none", pb.Code_ILLEGAL_FILTER_EXPRESSION, func(r *pb.ReceiveMessageRequest) {
			r.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_SQL, Expression: "a >"}
		}},
		{"SQL that is deep", pb.Code_ILLEGAL_FILTER_EXPRESSION, func(r *pb.ReceiveMessageRequest) {
			r.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_SQL, Expression: strings.Repeat("(", 10_000) +
				"a=1" + strings.Repeat(")", 10_000)}
		}},
	} {
		if got, st := b.receive("c", "billing", "orders", c.change); st.GetCode() != c.code || len(got) != 0 {
			t.Errorf("%s: %v", c.what, st)
		}
	}
	b.send(normal("orders", "1", "x"))
	if got, st := b.receive("stranger", "strangers", "orders", nil); len(got) != 1 {
		t.Errorf("a client that sent no settings: %v", st)
	}
	if sub, found, online := b.member.Clients.Subscription("strangers", "orders", ""); !found || !online ||
		sub.Expression != "*" {
		t.Errorf("what it subscribes to: %+v %v %v", sub, found, online)
	}
}

func TestConsumingLimits(t *testing.T) {
	b := start(t, func(o *Options) { o.Consuming = Consuming{time.Second, time.Minute, 7 * time.Second, 4} })
	sub := awaitSettings(t, b.consumer("c", "billing")).GetSubscription()
	if sub.GetReceiveBatchSize() != 4 || sub.GetLongPollingTimeout().AsDuration() != 7*time.Second {
		t.Errorf("clients are told %v", sub)
	}
	for range 6 {
		b.send(normal("orders", "1", "x"))
	}
	invisible := func(d time.Duration) func(*pb.ReceiveMessageRequest) {
		return func(r *pb.ReceiveMessageRequest) { r.InvisibleDuration, r.BatchSize = durationpb.New(d), 32 }
	}
	if _, st := b.receive("c", "billing", "orders", invisible(2*time.Minute)); !strings.Contains(st.GetMessage(),
		"max is 60000") {
		t.Errorf("2 min: %v", st)
	}
	if got, st := b.receive("c", "billing", "orders", invisible(time.Second)); len(got) != 4 {
		t.Errorf("%d messages in one receive: %v", len(got), st)
	}
}

func TestPollTime(t *testing.T) {
	const never = time.Duration(-1)
	s := time.Second
	for _, c := range []struct {
		deadline, asked, want time.Duration
		version               string
		code                  pb.Code
	}{
		{never, never, 20 * s, "5.1.4", 0},
		{never, 7 * s, 7 * s, "5.1.4", 0},
		{never, s, 5 * s, "5.1.4", 0},
		{60 * s, 40 * s, 20 * s, "5.1.4", 0},
		{13 * s, 10 * s, 10 * s, "5.1.4", 0},
		{10 * s, never, 8500 * time.Millisecond, "5.1.4", 0}, // minus half of the 3 s request timeout
		{10 * s, 10 * s, 9850 * time.Millisecond, "5.0.0", 0},
		{8 * s, 10 * s, 7850 * time.Millisecond, "5.0.0", 0},
		{5100 * time.Millisecond, 5100 * time.Millisecond, 4950 * time.Millisecond, "5.0.0", 0},
		{4 * s, 4 * s, 0, "5.0.0", pb.Code_BAD_REQUEST},
		{4 * s, 4 * s, 0, "5.0.3", pb.Code_ILLEGAL_POLLING_TIME},
	} {
		left := h2.Forever
		if c.deadline != never {
			left = c.deadline
		}
		r := &pb.ReceiveMessageRequest{}
		if c.asked != never {
			r.LongPollingTimeout = durationpb.New(c.asked)
		}
		got, st := pollTime(left, r, 20*s, 3*s, c.version)
		if st.GetCode() != c.code || got != c.want {
			t.Errorf("%v of %v: %v %v, expected %v %v", c.asked, c.deadline, got, st, c.want, c.code)
		}
	}
	// A push consumer's deadline is the longest poll in its settings, plus its request timeout.
	if got, st := pollTime(4*s, &pb.ReceiveMessageRequest{}, s, 3*s, "5.1.4"); got != s || st != nil {
		t.Errorf("with a pollMax of 1s: %v %v", got, st)
	}
}

// A client whose poll is as long as its deadline gets MESSAGE_NOT_FOUND before that deadline.
func TestEmptyPollBeforeDeadline(t *testing.T) {
	t.Parallel()
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	const d = 5100 * time.Millisecond
	var st *pb.Status
	for try := 0; try < 3 && st == nil; try++ { // retry, because a busy machine can miss the margin
		ctx, cancel := context.WithTimeout(as("c"), d)
		stream, err := b.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{
			Group: resource("billing"), MessageQueue: &pb.MessageQueue{Topic: resource("orders")},
			InvisibleDuration: durationpb.New(10 * time.Second), LongPollingTimeout: durationpb.New(d),
		})
		if err != nil {
			t.Fatal(err)
		}
		a, err := stream.Recv()
		cancel()
		if err != nil {
			t.Log(err)
		}
		st = a.GetStatus()
	}
	if st.GetCode() != pb.Code_MESSAGE_NOT_FOUND {
		t.Errorf("answered %v", st)
	}
}
