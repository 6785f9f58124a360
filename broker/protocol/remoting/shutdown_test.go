package remoting

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A message that is being stored when the broker stops is answered: else its producer sends it again.
func TestShutdownAnswersWhatWasAsked(t *testing.T) {
	var slow atomic.Bool
	fs := &vfs.Fault{FS: vfs.NewMem(), Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpSync && slow.Load() {
			time.Sleep(500 * time.Millisecond)
		}
		return nil
	}}
	front := unclosed(t, fs)
	c, err := net.Dial("tcp", front.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	slow.Store(true)
	w := wire.Request(nil, wire.JSON, 5, wire.SendMessageV2)
	fields := sendFields("BenchmarkTest")
	for i := 0; i < len(fields); i += 2 {
		w.String(fields[i], fields[i+1])
	}
	if _, err := c.Write(append(w.End(1), 'x')); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); front.rpc.Stats().Frames.Load() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the request was not read")
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ch := make(chan error, 1)
	go func() { ch <- front.Shutdown(ctx) }()
	_ = c.SetReadDeadline(time.Now().Add(time.Minute))
	if n, err := c.Read(make([]byte, 1000)); n == 0 {
		t.Errorf("not answered: %v", err)
	}
	if err := <-ch; err != nil {
		t.Error(err)
	}
}

// unclosed is a broker's port that the test shuts down itself.
func unclosed(t *testing.T, fs vfs.FS) *Server {
	t.Helper()
	svc, err := service.Open(context.Background(), service.Options{
		Cluster: "DefaultCluster", Broker: "broker-a", NodeID: "n",
		StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"), FS: fs, Dir: "log",
		SegmentBytes: 1 << 20, Durable: true, AutoCreateTopic: true, AutoCreateGroup: true,
		Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { svc.Close() })
	front, err := Start(svc,
		Options{Cluster: "DefaultCluster", Broker: "broker-a", Listen: "127.0.0.1:0",
			Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return front
}

// A pull that is held when the broker stops is answered with an error: else Go's client waits for 30 s, and after
// another answer it asks again where nobody reads.
func TestShutdownAnswersWhatIsHeld(t *testing.T) {
	front := unclosed(t, vfs.NewMem())
	c := &client{t: t, c: rpc.Client{Addr: front.Addr().String(), Timeout: 20 * time.Second}}
	defer c.c.Close()
	c.ok(wire.SendMessageV2, "x", sendFields("orders")...)
	var fields []rpc.Field
	for f := range slices.Chunk(pullFields("g", "orders", 1, "sysFlag", "6", "suspendTimeoutMillis", "15000"), 2) {
		fields = append(fields, rpc.Field{Name: f[0], Value: f[1]})
	}
	answer := make(chan string, 1)
	go func() {
		f, err := c.c.Do(wire.PullMessage, fields, nil)
		if err != nil {
			answer <- err.Error()
			return
		}
		answer <- fmt.Sprint(f.Code)
	}()
	for end := time.Now().Add(10 * time.Second); front.svc.Held() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the pull is not held")
		}
	}
	if err := front.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
	if got := <-answer; got != fmt.Sprint(service.CodeServiceNotAvailable) {
		t.Errorf("answered with %s", got)
	}
}
