package service

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// slowStore is an object store whose Get blocks on the channel in gate, if one is set.
type slowStore struct {
	objects.Store
	gate atomic.Pointer[chan struct{}]
}

func (s *slowStore) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	if gate := s.gate.Load(); gate != nil {
		<-*gate
	}
	return s.Store.Get(ctx, name, from, size)
}

const poppers = 4 // more than the service's number of pop workers

func longPop(topic, group string) *pop.Request {
	return &pop.Request{Client: core.NewClient(addr, "remoting"), Group: group, Topic: topic, QueueID: 0,
		MaxMessages:     4,
		InvisibleMillis: 60_000, PollMillis: 60_000}
}

// Pulls and pops can read offloaded messages. While they wait for the object store, other requests are not blocked,
// even on the same connection.
func TestOffloadedReadsDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, testOffloadedReadsDoNotBlockOthers)
}

func testOffloadedReadsDoNotBlockOthers(t *testing.T) {
	dir, store := t.TempDir(), &slowStore{Store: objects.NewDirStore(vfs.OS{}, t.TempDir())}
	fs := tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: dir, Store: store, Prefix: "c/a/1"})
	t.Cleanup(func() { _ = fs.Close() })
	s := open(t, fs, dir, func(o *core.Options) {
		o.SegmentBytes, o.RetentionBytes, o.Offloader, o.KeepLocal = 64<<10, 128<<10, fs, time.Hour
	})
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	n := 0
	body := func(i int) string { return fmt.Sprint(i, strings.Repeat("x", 4000)) }
	for ; len(s.store.Shard.Log().Segments()) < 6; n++ {
		ok(t, send(t, s, c, header("orders", fmt.Sprint("t", n), 0), body(n)))
	}
	for end := time.Now().Add(time.Minute); !s.store.Shard.Log().Segments()[2].Offloaded; time.Sleep(
		5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no segment was offloaded")
		}
	}
	if first, _ := s.Offsets.Min("orders", 0); first != 0 {
		t.Fatalf("min offset = %d, want 0", first)
	}
	gate := make(chan struct{})
	store.gate.Store(&gate)
	request := func(at int64) *PullRequest {
		return &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: at, Subscription: "*", MaxMessages: 4}
	}
	old := make(chan *PullResult, 1)
	s.Pull(request(0), func(r *PullResult) { old <- r }) // must not block
	popped := make(chan *pop.Result, poppers)
	for i := range poppers {
		s.Pop.Receive(longPop("orders", fmt.Sprint("old", i)), func(r *pop.Result) { popped <- r }) // must not block
	}
	if r := pullOnce(s, request(int64(n-1))); r.Code != core.CodeSuccess || !strings.Contains(string(r.Body),
		body(n-1)) {
		t.Fatalf("pull of a local message: code %d %s", r.Code, r.Remark)
	}
	ok(t, send(t, s, c, header("orders", "new", 0), "new"))
	select {
	case r := <-old:
		t.Fatalf("the pull completed while the store was blocked: code %d, %d messages", r.Code, r.Messages)
	default:
	}
	fresh := make(chan *pop.Result, 1)
	ok(t, send(t, s, c, header("others", "1", 0), "new"))
	s.Pop.Receive(longPop("others", "g"), func(r *pop.Result) { fresh <- r })
	if r := <-fresh; r.Messages != 1 || len(popped) > 0 {
		t.Errorf("pop of a local message: got %d messages and %d completed pops of offloaded ones, want 1 and 0",
			r.Messages, len(popped))
	}
	store.gate.Store(nil)
	close(gate)
	for range poppers {
		if r := <-popped; r.Messages != 4 || !strings.Contains(string(r.Body), body(0)) {
			t.Errorf("pop of offloaded messages: code %d %s, %d messages", r.Code, r.Remark, r.Messages)
		}
	}
	r := <-old
	if r.Code != core.CodeSuccess || r.Messages != 4 || !strings.Contains(string(r.Body), body(0)) ||
		!strings.Contains(string(r.Body), body(3)) {
		t.Errorf("pull of offloaded messages: code %d %s, %d messages", r.Code, r.Remark, r.Messages)
	}
}
