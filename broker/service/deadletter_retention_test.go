package service

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// After retention has deleted their segment, dead letters are still listed with their resend status, and each can be
// resent exactly once.
func TestDeadLettersOutliveTheirSegment(t *testing.T) {
	synctest.Test(t, testDeadLettersOutliveTheirSegment)
}

func testDeadLettersOutliveTheirSegment(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays, func(o *core.Options) {
		o.SegmentBytes, o.RetentionBytes, o.DeadLetterRetention = 64<<10, 1<<20, 30*24*time.Hour
	})
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	ok(t, send(t, s, c, headerWith("%RETRY%g", "x"), "creates the retry topic"))
	for _, tag := range []string{"resent", "left"} {
		r := ok(t, send(t, s, c, header("orders", tag, 0), "of "+tag))
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	}
	resend := func(offset int64) string {
		done := make(chan string, 1)
		s.DeadLetters.Resend("g", offset, false, "li", func(r inspect.Resent, err *core.Error) {
			done <- fmt.Sprint(r.Outcome, " ", err)
		})
		return <-done
	}
	first := resend(0)
	end := s.store.Shard.Log().EndPos()
	for s.store.Shard.Log().Bytes() < 2<<20 {
		ok(t, send(t, s, c, header("orders", "more", 0), strings.Repeat("x", 40_000)))
	}
	for deadline := time.Now().Add(time.Minute); s.store.Shard.Log().FirstPos() < end; { // retention runs every 10 s
		if time.Now().After(deadline) {
			t.Fatalf("the log starts at %d, want at least %d, past the dead letters", s.store.Shard.Log().FirstPos(), end)
		}
		time.Sleep(5 * time.Millisecond)
	}
	l, err := s.DeadLetters.List("g", 0, 10)
	if err != nil || len(l.Letters) != 2 || l.Letters[0].ResentBy != "li" || l.Letters[1].ResentBy != "" {
		t.Fatalf("%+v %v", l, err)
	}
	if left := time.Until(time.UnixMilli(l.DeletesAt)); left < 29*24*time.Hour || left > 31*24*time.Hour {
		t.Errorf("the oldest dead letter expires in %v, want about 30 days", left)
	}
	if again, other := resend(0), resend(1); first != "resent <nil>" || again != "already <nil>" || other != first {
		t.Errorf("first resend %q, repeated resend %q, resend of the other %q", first, again, other)
	}
	if v := awaitMessage(t, s, c, "%RETRY%g", s.endOf("%RETRY%g")-1); string(v.Body()) != "of left" {
		t.Errorf("resent with %q", v.Body())
	}
}

// endOf returns the end offset of the topic's queue 0.
func (s *Service) endOf(topic string) int64 {
	_, end, _ := s.store.Index.Lookup(topic).Queue(0).Bounds()
	return end
}
