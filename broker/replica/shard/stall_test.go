package shard

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// The format of the event's duration matters, because trail.StallOf parses it.
func TestStallEventHasItsDuration(t *testing.T) {
	var got journal.Event
	s := &Shard{}
	s.opts = Options{Log: slog.New(slog.DiscardHandler), Event: func(e journal.Event) { got = e }}
	for replaying, code := range map[bool]string{false: journal.BrokerStalled, true: journal.LogReplayed} {
		s.reportStall(607*time.Millisecond, replaying)
		if got.Kind != "held-up" || got.Detail["code"] != code || got.Detail["duration"] != "607ms" {
			t.Errorf("replaying=%v: got %+v", replaying, got)
		}
	}
}

func TestReplayProgress(t *testing.T) {
	p := replayProgress{applied: 10, last: 20}
	for _, step := range []struct {
		name    string
		applied uint64
		want    bool
	}{
		{"committed entries", 15, true},
		{"waiting for a leader", 15, false},
		{"the remaining entries and a new one", 21, true},
		{"only new entries", 30, false},
	} {
		if got := p.advance(step.applied); got != step.want {
			t.Errorf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}

func TestSlowReplayIsNotBlamedOnTheDisk(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s := open(t, fs)
	putTopic(t, s, "orders")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	stalls := make(chan string, 100)
	slow := sync.OnceFunc(func() { time.Sleep(stallThreshold + 2*TickInterval) })
	o := s.opts
	o.OnLeaderChange = func(Status) { slow() } // a single replica is elected in the same turn that replays its log
	o.Event = func(e journal.Event) {
		if e.Kind == "held-up" {
			stalls <- e.Detail[journal.DetailCode]
		}
	}
	s, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	select {
	case code := <-stalls:
		if code != journal.LogReplayed {
			t.Errorf("got event %q, want %q", code, journal.LogReplayed)
		}
	case <-time.After(time.Minute):
		t.Fatal("the replay was not reported")
	}
}
