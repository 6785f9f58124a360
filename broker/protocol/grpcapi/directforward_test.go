package grpcapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A breakableFS fails all writes while fails is set.
type breakableFS struct {
	vfs.FS
	fails *atomic.Bool
}

type breakableFile struct {
	vfs.File
	fails *atomic.Bool
}

func (fs breakableFS) Create(name string) (vfs.File, error) {
	f, err := fs.FS.Create(name)
	return breakableFile{f, fs.fails}, err
}

func (fs breakableFS) Open(name string) (vfs.File, error) {
	f, err := fs.FS.Open(name)
	return breakableFile{f, fs.fails}, err
}

func (f breakableFile) WriteAt(p []byte, at int64) (int, error) {
	if f.fails.Load() {
		return 0, syscall.EIO
	}
	return f.File.WriteAt(p, at)
}

// follow starts a node that has the same topics as leader, and forwards its sends there.
func follow(t *testing.T, leader *broker) *broker {
	b := start(t)
	b.member.Leader = leader.member.Leader
	b.diskFails.Store(true)
	_ = b.svc.Admin.DeleteTopic(t.Context(), "later") // the failed write ends b's leadership
	testenv.Await(t, "the replica to stop", func() error {
		if b.svc.Leads() {
			return errors.New("it still leads")
		}
		return nil
	})
	b.send(normal("orders", "first", "x")) // later calls can take the fast path
	return b
}

// sendTogether makes a call for each message in a single write, and returns the responses.
func (b *broker) sendTogether(messages ...*pb.Message) []*pb.SendMessageResponse {
	r := b.raw()
	var out bytes.Buffer
	w := http2.NewFramer(&out, nil)
	for i, m := range messages {
		r.block.Reset()
		for _, f := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", sendPath}, {":authority", "x"},
			{"content-type", "application/grpc"}, {clientIDKey, "p"}} {
			_ = r.hpack.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
		}
		body, _ := proto.MarshalOptions{}.MarshalAppend(h2.BeginMessage(nil), &pb.SendMessageRequest{Messages: []*pb.Message{m}})
		h2.EndMessage(body, 0)
		_ = w.WriteHeaders(http2.HeadersFrameParam{StreamID: uint32(2*i + 1), BlockFragment: r.block.Bytes(), EndHeaders: true})
		_ = w.WriteData(uint32(2*i+1), true, body)
	}
	_ = r.conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.Copy(r.conn, &out); err != nil {
		b.t.Fatal(err)
	}
	all := make([]*pb.SendMessageResponse, len(messages))
	for left := len(all); left > 0; {
		f, err := r.framer.ReadFrame()
		if data, ok := f.(*http2.DataFrame); ok {
			a := &pb.SendMessageResponse{}
			all[data.StreamID/2], err = a, proto.Unmarshal(data.Data()[5:], a)
			left--
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
	return all
}

// Sends that arrive together share requests to the leader. Each gets its own response, and is stored once.
func TestForwardedSendsShareRequests(t *testing.T) {
	var counted atomic.Int32
	leader := start(t, func(o *Options) { o.Sent = func(int32, int64) { counted.Add(1) } })
	b := follow(t, leader)
	var messages []*pb.Message
	for i := range 200 {
		messages = append(messages, normal([]string{"orders", "all"}[i%2], fmt.Sprint("ID", i), "x"))
	}
	responses, adjacent := b.sendTogether(messages...), 0
	for i, a := range responses {
		if a.GetStatus().GetCode() != pb.Code_OK || len(a.Entries) != 1 || a.Entries[0].MessageId != fmt.Sprint("ID", i) {
			t.Fatalf("send %d: %v", i, a)
		}
		if i >= 2 && a.Entries[0].Offset == responses[i-2].Entries[0].Offset+1 {
			adjacent++
		}
	}
	if adjacent < 100 { // separate requests would go to random queues
		t.Errorf("only %d of 200 messages were stored right after the topic's previous one", adjacent)
	}
	testenv.Await(t, "the leader to count each send", func() error {
		if n := counted.Load(); n != 201 {
			return fmt.Errorf("it has counted %d of 201", n)
		}
		return nil
	})
	if orders, all := leader.storedIn("orders"), leader.storedIn("all"); orders != 101 || all != 100 {
		t.Errorf("the topics have %d and %d messages, want 101 and 100", orders, all)
	}
}

func TestForwardDropsCanceledCalls(t *testing.T) {
	a, b, c := new(h2.Stream), new(h2.Stream), new(h2.Stream)
	f := &forward{raw: []byte("abbccc"), calls: []forwardedCall{{a, 0, 1}, {b, 1, 3}, {c, 3, 6}}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var gone func()
	f.watch(func(st *h2.Stream, g func()) bool { gone = g; return st != b }, cancel)
	if string(f.raw) != "accc" || !slices.Equal(f.calls, []forwardedCall{{a, 0, 1}, {c, 1, 4}}) {
		t.Fatalf("the request is %q, with the calls %v", f.raw, f.calls)
	}
	for _, want := range []error{nil, context.Canceled} {
		if gone(); ctx.Err() != want {
			t.Errorf("got %v, want %v", ctx.Err(), want)
		}
	}
}

func TestForwardedSendsAreEachRejected(t *testing.T) {
	leader := start(t)
	b := follow(t, leader)
	if err := leader.svc.Admin.DeleteTopic(t.Context(), "all"); err != nil {
		t.Fatal(err)
	}
	for i, a := range b.sendTogether(normal("all", "A", "x"), normal("orders", "B", "x"), normal("all", "C", "x")) {
		if want := []pb.Code{pb.Code_TOPIC_NOT_FOUND, pb.Code_OK}[i%2]; a.GetStatus().GetCode() != want {
			t.Errorf("send %d: got %v, want %v", i, a, want)
		}
	}
}

// The fast path, the regular handler and a follower respond alike to requests with several messages.
func TestDirectBatchesMatchHandler(t *testing.T) {
	leader := start(t)
	follower := follow(t, leader)
	fifo := func(id, group string) *pb.Message {
		m := normal("all", id, "x")
		m.SystemProperties.MessageGroup = &group
		return m
	}
	first := normal("all", "A", "x")
	for name, list := range map[string][]*pb.Message{
		"normal":       {first, normal("all", "B", "y"), normal("all", "C", "z")},
		"ordered":      {fifo("A", "g"), fifo("B", "g")},
		"two groups":   {fifo("A", "g"), fifo("B", "h")},
		"two types":    {first, fifo("B", "g")},
		"two topics":   {first, normal("orders", "B", "x")},
		"empty body":   {first, normal("all", "B", "")},
		"a large body": {normal("all", "B", strings.Repeat("x", maxBody+1)), first},
	} {
		send := func(b *broker, ctx context.Context) *pb.SendMessageResponse {
			before := leader.storedIn("all")
			a, err := b.SendMessage(ctx, &pb.SendMessageRequest{Messages: list})
			if n := leader.storedIn("all") - before; err != nil || n != int64(len(a.Entries)) {
				t.Fatalf("%s: %d messages were stored, and the response is %v, %v", name, n, a, err)
			}
			for i := len(a.Entries) - 1; i >= 0; i-- {
				a.Entries[i].Offset -= a.Entries[0].Offset
			}
			return a
		}
		want := send(leader, byHandler(as("p")))
		for _, b := range []*broker{leader, follower} {
			if got := send(b, as("p")); !proto.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", name, got, want)
			}
		}
	}
}

func (b *broker) storedIn(topic string) (n int64) {
	for queue := range int32(4) {
		end, _ := b.svc.Offsets.Max(topic, queue)
		n += end
	}
	return n
}

// The SDKs' default timeout equals leaderWait.
func TestWaitForALeaderEndsBeforeTheClientsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for timeout, want := range map[time.Duration]time.Duration{3 * time.Second: 2700 * time.Millisecond, time.Minute: leaderWait} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			if got := time.Until(leaderDeadline(ctx)); got != want {
				t.Errorf("a call with a timeout of %v waits %v, want %v", timeout, got, want)
			}
			cancel()
		}
	})
}

func TestCommitWaitsForANewLeader(t *testing.T) {
	leader := start(t)
	m := normal("money", "TX1", "x")
	m.SystemProperties.MessageType = pb.MessageType_TRANSACTION
	leader.send(m)
	elected := leader.member.Leader
	var misses atomic.Int32
	leader.member.Leader = func() (string, bool) {
		if misses.Add(-1) >= 0 {
			return "", false
		}
		return elected()
	}
	b := follow(t, leader)
	misses.Store(3)
	a, err := b.EndTransaction(as("p"), &pb.EndTransactionRequest{Topic: resource("money"), MessageId: "TX1", TransactionId: "TX1",
		Resolution: pb.TransactionResolution_COMMIT})
	if a.GetStatus().GetCode() != pb.Code_OK {
		t.Errorf("%v %v", a, err)
	}
}
