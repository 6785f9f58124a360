package grpcapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

func (b *broker) receiveRequest(group string) *pb.ReceiveMessageRequest {
	return &pb.ReceiveMessageRequest{
		Group:        resource(group),
		MessageQueue: &pb.MessageQueue{Topic: resource("orders"), Broker: &pb.Broker{Name: "broker-a"}}, BatchSize: 32,
		InvisibleDuration:  durationpb.New(StandardConsuming().InvisibleMax),
		FilterExpression:   &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
		LongPollingTimeout: durationpb.New(5 * time.Second), AttemptId: proto.String("an attempt"),
	}
}

// responses returns the encoded responses of a receive, with receipts and timestamps normalized.
func (b *broker) responses(ctx context.Context, r *pb.ReceiveMessageRequest) (all []string, err error) {
	stream, err := b.ReceiveMessage(ctx, r)
	if err != nil {
		return nil, err
	}
	for {
		a, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
		if sp := a.GetMessage().GetSystemProperties(); sp != nil {
			sp.ReceiptHandle = proto.String(fmt.Sprint(sp.GetReceiptHandle() != ""))
		}
		if at := a.GetDeliveryTimestamp(); at != nil {
			if time.Since(at.AsTime()).Abs() > time.Minute {
				b.t.Errorf("delivered at %v", at.AsTime())
			}
			at.Seconds, at.Nanos = 0, 0
		}
		all = append(all, encoded(b.t, a))
	}
}

func encoded(t *testing.T, a *pb.ReceiveMessageResponse) string {
	t.Helper()
	text, err := proto.MarshalOptions{Deterministic: true}.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The fast path and the regular handler return the same responses for small messages, large
// messages and no messages.
func TestDirectReceiveMatchesHandler(t *testing.T) {
	t.Parallel()
	b := start(t, shortPolls)
	awaitSettings(t, b.consumer("c", "one"))
	awaitSettings(t, b.consumer("d", "two"))
	ok, delivered := encoded(t,
		&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Status{Status: statusOK}}),
		encoded(t, &pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_DeliveryTimestamp{
			DeliveryTimestamp: &timestamppb.Timestamp{}}})
	for _, size := range []int{1, 100, sendThreshold / 8} {
		const messages = 20
		for i := range messages {
			m := normal("orders", fmt.Sprint(size, "-", i), strings.Repeat("x", size))
			m.SystemProperties.Keys, m.UserProperties = []string{"k1", "k2"}, map[string]string{"color": "röd"}
			b.send(m)
		}
		var got [2][]string
		for i, of := range []struct {
			ctx   context.Context
			group string
		}{{as("c"), "one"}, {byHandler(as("d")), "two"}} {
			for len(got[i]) < messages {
				all, err := b.responses(of.ctx, b.receiveRequest(of.group))
				if err != nil || len(all) < 3 || all[0] != ok || all[len(all)-1] != delivered {
					t.Fatalf("%d bytes: %v: %.500q", size, err, all)
				}
				got[i] = append(got[i], all[1:len(all)-1]...)
			}
			slices.Sort(got[i]) // pops start at a random queue
		}
		if !slices.Equal(got[0], got[1]) {
			t.Errorf("%d bytes: fast path\n%.5000q, regular handler\n%.5000q", size, got[0], got[1])
		}
	}
	direct, err := b.responses(as("c"), b.receiveRequest("one"))
	regular, err2 := b.responses(byHandler(as("d")), b.receiveRequest("two"))
	if err != nil || err2 != nil || len(direct) != 1 || len(regular) != 1 || direct[0] != regular[0] {
		t.Errorf("nothing new: %q %v, by the handler %q %v", direct, err, regular, err2)
	}
}

// waits returns the number of fast-path receives that are waiting.
func (b *broker) waits() int {
	b.server.receiving.mu.Lock()
	defer b.server.receiving.mu.Unlock()
	return len(b.server.receiving.all)
}

// Canceled fast-path receives leak neither goroutines nor leases.
func TestDirectReceiveCanceled(t *testing.T) {
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	b.send(normal("orders", "ID0", "x"))
	if all, err := b.responses(as("c"), b.receiveRequest("billing")); err != nil || len(all) != 3 { // later calls take the fast path
		t.Fatal(len(all), err)
	}
	before := runtime.NumGoroutine()
	for range 100 {
		ctx, cancel := context.WithCancel(as("c"))
		went := make(chan error, 1)
		go func() {
			_, err := b.responses(ctx, b.receiveRequest("billing"))
			went <- err
		}()
		testenv.Eventually(t, "the receive waits", func() bool { return b.waits() == 1 })
		cancel()
		if err := <-went; status.Code(err) != codes.Canceled {
			t.Fatal(err)
		}
		testenv.Eventually(t, "nothing waits", func() bool { return b.waits() == 0 })
	}
	testenv.Eventually(t, "no goroutine is left", func() bool { return runtime.NumGoroutine() < before+20 })
	b.send(normal("orders", "ID1", "x"))
	if all, err := b.responses(as("c"), b.receiveRequest("billing")); err != nil || len(all) != 3 {
		t.Errorf("%d responses: %v", len(all), err)
	}
}

// If a client cancels after its messages were leased, they are redelivered within seconds rather
// than after the 12-hour lease.
func TestDirectReceiveCanceledAfterLease(t *testing.T) {
	t.Parallel()
	for _, messages := range []int{1, 12} { // 12 messages do not fit in one write
		b := start(t)
		awaitSettings(t, b.consumer("c", "billing"))
		b.send(normal("orders", "ID0", "x"))
		if all, err := b.responses(as("c"), b.receiveRequest("billing")); err != nil || len(all) != 3 {
			t.Fatal(len(all), err)
		}
		ctx, cancel := context.WithCancel(as("c"))
		returned := make(chan struct{})
		b.member.Flush = func() { // runs after the messages are leased and before they are written
			if ctx.Err() != nil {
				return
			}
			cancel()
			<-returned // the client has now queued its RST_STREAM, so the next call follows it
			_, err := b.QueryRoute(as("c"), &pb.QueryRouteRequest{Topic: resource("orders")})
			if err != nil {
				t.Error(err)
			}
		}
		for i := range messages {
			b.send(normal("orders", fmt.Sprint("ID", i), strings.Repeat("x", sendThreshold/8)))
		}
		_, err := b.responses(ctx, b.receiveRequest("billing"))
		close(returned)
		if status.Code(err) != codes.Canceled {
			t.Fatal(err)
		}
		seen := 0
		testenv.Eventually(t, "the messages are redelivered", func() bool {
			all, err := b.responses(as("c"), b.receiveRequest("billing"))
			seen += max(0, len(all)-2)
			return err == nil && seen == messages
		})
	}
}

// Waiting receives get a response at shutdown.
func TestShutdownEndsReceives(t *testing.T) {
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	b.send(normal("orders", "ID0", "x"))
	if all, err := b.responses(as("c"), b.receiveRequest("billing")); err != nil || len(all) != 3 {
		t.Fatal(len(all), err)
	}
	type resp struct {
		st  *pb.Status
		err error
	}
	got := make(chan resp, 1)
	go func() {
		r := b.receiveRequest("billing")
		r.LongPollingTimeout = durationpb.New(20 * time.Second)
		stream, err := b.ReceiveMessage(as("c"), r)
		if err != nil {
			got <- resp{nil, err}
			return
		}
		a, err := stream.Recv()
		got <- resp{a.GetStatus(), err}
	}()
	testenv.Eventually(t, "the receive waits", func() bool { return b.waits() == 1 })
	b.server.receiving.stop()
	if a := <-got; a.err != nil || !proto.Equal(a.st, statusShuttingDown) {
		t.Errorf("%v %v", a.st, a.err)
	}
}
