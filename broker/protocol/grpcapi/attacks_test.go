package grpcapi

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/h2"
)

// serves checks that the server still serves another client.
func (b *broker) serves() {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(as("other"), time.Minute)
	defer cancel()
	if r, err := b.QueryRoute(ctx, &pb.QueryRouteRequest{Topic: resource("orders")}); err != nil ||
		r.GetStatus().GetCode() != pb.Code_OK {
		b.t.Fatalf("another client got %v %v", r, err)
	}
}

// A 100 MB message and 1 MB of headers are rejected.
func TestTooLargeRequests(t *testing.T) {
	b := start(t)
	m := normal("orders", "ID1", "")
	m.Body = make([]byte, 100<<20)
	_, err := b.SendMessage(as("p"), &pb.SendMessageRequest{Messages: []*pb.Message{m}},
		grpc.MaxCallSendMsgSize(200<<20))
	if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "16777216") {
		t.Errorf("100 MB: %v", err)
	}
	_, err = b.QueryRoute(metadata.AppendToOutgoingContext(as("p"), "x-large", strings.Repeat("x", 1<<20)),
		&pb.QueryRouteRequest{Topic: resource("orders")})
	if err == nil {
		t.Error("1 MB of headers was accepted")
	}
	b.serves()
}

// raw is a connection on which the test writes HTTP/2 frames directly.
type raw struct {
	t      *testing.T
	conn   net.Conn
	framer *http2.Framer
	block  bytes.Buffer
	hpack  *hpack.Encoder
}

func (b *broker) raw() *raw {
	b.t.Helper()
	conn, err := net.Dial("tcp", b.server.Addr().String())
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = conn.Close() })
	r := &raw{t: b.t, conn: conn, framer: http2.NewFramer(conn, conn)}
	r.hpack = hpack.NewEncoder(&r.block)
	if _, err := conn.Write([]byte(preface)); err != nil {
		b.t.Fatal(err)
	}
	if err := r.framer.WriteSettings(); err != nil {
		b.t.Fatal(err)
	}
	return r
}

// request opens a stream with a call's headers.
func (r *raw) request(stream uint32) error {
	r.block.Reset()
	for _, f := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", pb.MessagingService_ReceiveMessage_FullMethodName},
		{":authority", "x"}, {"content-type", "application/grpc"}, {"te", "trailers"}, {clientIDKey, "rapid"},
	} {
		if err := r.hpack.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}); err != nil {
			return err
		}
	}
	return r.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: r.block.Bytes(),
		EndHeaders: true})
}

// watch reads frames until the server closes the connection.
func (r *raw) watch(settings func(streams uint32), reset func()) {
	for {
		f, err := r.framer.ReadFrame()
		if err != nil {
			return
		}
		switch f := f.(type) {
		case *http2.RSTStreamFrame:
			reset()
		case *http2.SettingsFrame:
			if n, ok := f.Value(http2.SettingMaxConcurrentStreams); ok {
				settings(n)
			}
		}
	}
}

// TestRapidReset (CVE-2023-44487): a flood of receives that are reset immediately leaks neither memory nor goroutines,
// and other clients are still served.
func TestRapidReset(t *testing.T) {
	b := start(t)
	stream := b.consumer("rapid", "billing")
	awaitSettings(t, stream)
	ask, err := proto.Marshal(&pb.ReceiveMessageRequest{
		Group:        resource("billing"),
		MessageQueue: &pb.MessageQueue{Topic: resource("orders"), Broker: &pb.Broker{Name: "broker-a"}}, BatchSize: 1,
		InvisibleDuration: durationpb.New(time.Minute), FilterExpression: &pb.FilterExpression{Expression: "*"},
		LongPollingTimeout: durationpb.New(5 * time.Second),
	})
	if err != nil {
		t.Fatal(err)
	}
	ask = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(ask))), ask...)
	bytes, goroutines := heapBytes(), runtime.NumGoroutine()
	r := b.raw()
	go r.watch(func(uint32) {}, func() {})
	_ = r.conn.SetWriteDeadline(time.Now().Add(20 * time.Second))
	resets := uint32(testenv.Size(10_000, 20_000, 100_000))
	for i := range resets {
		id := 2*i + 1
		if r.request(id) != nil || r.framer.WriteData(id, true, ask) != nil ||
			r.framer.WriteRSTStream(id, http2.ErrCodeCancel) != nil {
			break // the server may close the connection or stop reading
		}
		if i%(resets/5) == 0 {
			b.serves()
		}
	}
	b.serves()
	testenv.Eventually(t, "the goroutines of canceled calls have exited",
		func() bool { return runtime.NumGoroutine() < goroutines+500 })
	if after := heapBytes(); after > bytes+uint64(resets)*(64<<20)/100_000 {
		t.Errorf("memory grew by %d MiB", (after-bytes)>>20)
	}
}

// Each stream beyond the per-connection limit is refused.
func TestConcurrentStreamLimit(t *testing.T) {
	b := start(t)
	r := b.raw()
	var streams, rejection atomic.Uint32
	go r.watch(func(n uint32) { streams.Store(n) }, func() { rejection.Add(1) })
	for i := range uint32(h2.MaxStreams + 100) {
		if err := r.request(2*i + 1); err != nil {
			t.Fatal(err)
		}
	}
	b.serves()
	testenv.Eventually(t, "the limit is announced and 100 streams are refused",
		func() bool { return streams.Load() == h2.MaxStreams && rejection.Load() == 100 })
}

// Telemetry streams are limited per client, without affecting other clients.
func TestTelemetryStreamLimit(t *testing.T) {
	b := start(t)
	var rejection error
	for range maxStreams + 1 {
		stream, err := b.Telemetry(as("many"))
		if err == nil {
			publishes := &pb.Settings_Publishing{Publishing: &pb.Publishing{Topics: []*pb.Resource{resource("orders")}}}
			settings := &pb.TelemetryCommand_Settings{Settings: &pb.Settings{PubSub: publishes}}
			err = stream.Send(&pb.TelemetryCommand{Command: settings})
		}
		if err == nil || err == io.EOF { // Send returns EOF if the stream has ended; Recv has the status
			_, err = stream.Recv()
		}
		if err != nil {
			rejection = err
			break
		}
	}
	if status.Code(rejection) != codes.ResourceExhausted || !strings.Contains(rejection.Error(), "64 telemetry streams") {
		t.Errorf("%v", rejection)
	}
	awaitSettings(t, b.consumer("other", "billing"))
}

// Settings have a size limit, because they are kept for the life of the client.
func TestSettingsAreBounded(t *testing.T) {
	b := start(t)
	stream := b.sendSettings("large",
		&pb.Settings{PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{Group: resource("billing"),
			Subscriptions: []*pb.SubscriptionEntry{
				{Topic: resource("orders"),
					Expression: &pb.FilterExpression{Expression: strings.Repeat("x", maxSettingsBytes)}},
			}}}})
	if _, err := stream.Recv(); status.Code(err) != codes.InvalidArgument ||
		!strings.Contains(err.Error(), "exceed the limit of 262144") {
		t.Errorf("%v", err)
	}
}

func heapBytes() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
