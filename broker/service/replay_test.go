package service

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func copyOf(v message.View) inspect.StoredCopy {
	return inspect.StoredCopy{Topic: string(v.Topic()), QueueID: v.QueueID(), Offset: v.QueueOffset(), Position: v.Position()}
}

func TestReplay(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log", shortDelays)
	defer func() { s.Close() }()
	c := core.NewClient(addr, "remoting")
	for _, group := range []string{"g", "other"} {
		if _, err := s.Admin.EnsureGroup(t.Context(), group); err != nil {
			t.Fatal(err)
		}
	}
	var copies []inspect.StoredCopy
	for i, tag := range []string{"paid", "noise", "paid", "paid", "paid"} {
		h := headerWith("orders", string(rune('a'+i)), "TAGS", tag)
		h.QueueID = 0
		ok(t, send(t, s, c, h, strings.Repeat("x", 300<<10))) // two of them do not fit in one entry
		copies = append(copies, copyOf(awaitMessage(t, s, c, "orders", int64(i))))
	}
	copies[3].Position++ // as if the topic had been created again
	s.store.Offsets.Stage(&entry.Offset{Group: "g", Topic: "orders", Offset: 4})
	check := func(b inspect.ReplayBatch, want string) {
		t.Helper()
		b.By, b.Subscriptions = "li", []inspect.Subscription{{Topic: "orders", Type: "TAG", Expression: "paid"}}
		if b.Copies == nil {
			b.Copies = copies
		}
		if got, err := s.Replays.Deliver(&b); err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("replay %s: got %v, %v; want %s", b.Replay, got, err, want)
		}
	}
	stored := func(want int64) {
		t.Helper()
		if _, end, _ := s.store.Index.Lookup("%RETRY%g").Queue(0).Bounds(); end != want {
			t.Fatalf("the retry topic has %d messages, want %d", end, want)
		}
	}
	check(inspect.ReplayBatch{Group: "g", DryRun: true}, "ready filtered ready missing pending")
	var wg sync.WaitGroup
	for range 4 { // as when the response is lost and the batch is repeated
		wg.Go(func() {
			check(inspect.ReplayBatch{Replay: "one", Group: "g"}, "replayed filtered replayed missing pending")
		})
	}
	wg.Wait()
	stored(2)
	original, v := awaitMessage(t, s, c, "orders", 0), awaitMessage(t, s, c, "%RETRY%g", 0)
	if prop(v, "UNIQ_KEY") != "IDa" || prop(v, "RETRY_TOPIC") != "orders" || prop(v, "CONTRAIL_RESENT_BY") != "li" ||
		prop(v, "CONTRAIL_RESENT_FROM") != letterID(original) || prop(v, "CONTRAIL_RESENT_CHANGE") != "replay:one" ||
		v.ReconsumeTimes() != 0 || !slices.Equal(v.Body(), original.Body()) {
		t.Errorf("replayed with the properties %q", v.Properties())
	}
	replayedCopy := []inspect.StoredCopy{copyOf(v)}

	s.Close()
	s = open(t, fs, "log", shortDelays)
	copies = copies[:3]
	check(inspect.ReplayBatch{Replay: "two", Group: "g"}, "already filtered already")
	check(inspect.ReplayBatch{Replay: "two", Group: "g", Copies: replayedCopy}, "already")
	stored(2)
	for range 2 {
		check(inspect.ReplayBatch{Replay: "two", Group: "g", Again: true}, "replayed filtered replayed")
	}
	stored(4)
	check(inspect.ReplayBatch{Replay: "three", Group: "other"}, "replayed filtered replayed")
	stored(4)

	c = core.NewClient(addr, "remoting")
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: copies[1].Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	letter := []inspect.StoredCopy{copyOf(awaitMessage(t, s, c, "%DLQ%g", 0))}
	check(inspect.ReplayBatch{Replay: "four", Group: "g", Copies: letter}, "replayed")
	check(inspect.ReplayBatch{Replay: "five", Group: "g", Copies: letter}, "already")
	resent := []inspect.StoredCopy{copyOf(awaitMessage(t, s, c, "%RETRY%g", 4))}
	check(inspect.ReplayBatch{Group: "g", DryRun: true, Copies: resent}, "already")
	check(inspect.ReplayBatch{Group: "g", DryRun: true, Copies: resent, Acknowledged: true}, "ready")
	if list, err := s.DeadLetters.List("g", 0, 1); err != nil || list.Letters[0].ResentBy != "li" || list.Letters[0].Change != "" {
		t.Errorf("the replayed dead letter is listed as %+v, %v", list, err)
	}
	if _, err := s.Replays.Deliver(&inspect.ReplayBatch{Group: "unknown"}); err == nil || err.Code != core.CodeSubscriptionGroupMissing {
		t.Errorf("replay to an unknown group: %v", err)
	}
}
