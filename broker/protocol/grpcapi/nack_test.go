package grpcapi

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
)

// broken is a response stream that fails after left writes.
type broken struct {
	grpc.ServerStream
	ctx  context.Context
	left int
}

func (b *broken) Context() context.Context { return b.ctx }

func (b *broken) Send(*pb.ReceiveMessageResponse) error { return nil }

func (b *broken) SendAll([]byte) error {
	b.left--
	if b.left < 0 {
		return errors.New("broken")
	}
	return nil
}

// received calls ReceiveMessage directly, with a 12-hour lease.
func (b *broker) received(g grpc.ServerStreamingServer[pb.ReceiveMessageResponse]) error {
	return b.server.ReceiveMessage(&pb.ReceiveMessageRequest{
		Group:        resource("billing"),
		MessageQueue: &pb.MessageQueue{Topic: resource("orders"), Broker: &pb.Broker{Name: "broker-a"}}, BatchSize: 32,
		InvisibleDuration:  durationpb.New(StandardConsuming().InvisibleMax),
		FilterExpression:   &pb.FilterExpression{Expression: "*"},
		LongPollingTimeout: durationpb.New(5 * time.Second),
	}, g)
}

// incoming returns the server-side context of a call from the given client.
func incoming(id string) context.Context {
	return metadata.NewIncomingContext(context.Background(), metadata.Pairs(clientIDKey, id))
}

// Messages that a broken stream could not send are redelivered within seconds rather than after the
// 12-hour lease.
func TestUnsentMessagesRedelivered(t *testing.T) {
	t.Parallel()
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	for i := range 16 {
		b.send(normal("orders", fmt.Sprint("ID", i), strings.Repeat("x", sendThreshold/8)))
	}
	if err := b.received(&broken{ctx: incoming("c"), left: 1}); err == nil { // each write holds eight messages

		t.Fatal("the stream did not fail")
	}
	seen := map[string]bool{}
	testenv.Eventually(t, "the eight unsent messages are redelivered", func() bool {
		got, _ := b.receive("c", "billing", "orders", nil)
		for _, m := range got {
			seen[m.GetSystemProperties().GetMessageId()] = true
		}
		return len(seen) == 8
	})
}

// Canceled receives leak neither goroutines nor leases.
func TestReceiveCanceled(t *testing.T) {
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	before := runtime.NumGoroutine()
	for range 300 {
		ctx, cancel := context.WithCancel(incoming("c"))
		time.AfterFunc(time.Millisecond, cancel)
		if err := b.received(&broken{ctx: ctx}); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	testenv.Eventually(t, "no goroutine is left", func() bool { return runtime.NumGoroutine() < before+20 })
	b.send(normal("orders", "ID1", "x"))
	ctx, cancel := context.WithCancel(incoming("c"))
	cancel()
	_ = b.received(&broken{ctx: ctx, left: 8}) // may lease the message, but cannot deliver it
	testenv.Eventually(t, "the message is delivered", func() bool {
		got, _ := b.receive("c", "billing", "orders", nil)
		return len(got) == 1
	})
}

// A server that is shutting down leases no messages.
func TestNodeThatStopsLeasesNothing(t *testing.T) {
	b := start(t)
	awaitSettings(t, b.consumer("c", "billing"))
	b.send(normal("orders", "ID1", "x"))
	stopping := &Server{o: b.server.o, stop: make(chan struct{})}
	stopping.clients.by = map[clientKey]*client{}
	stopping.renewals.init()
	close(stopping.stop)
	of := &broker{t: t, server: stopping}
	for range 20 {
		if err := of.received(&broken{ctx: incoming("c"), left: 8}); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := b.receive("c", "billing", "orders", nil); len(got) != 1 {
		t.Errorf("%d messages are left", len(got))
	}
}
