package service

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// rocketLevels are RocketMQ's default delay levels, as written in its documentation.
const rocketLevels = "1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h"

// peekAt waits until the synctest bubble is idle, and returns the message at offset in queue 0, or nil if there is
// none.
func peekAt(t *testing.T, s *Service, topic string, offset int64) message.View {
	t.Helper()
	synctest.Wait()
	r := pullOnce(s, &PullRequest{Client: core.NewClient(addr, "remoting"), Group: "reader", Topic: topic,
		Offset:      offset,
		MaxMessages: 2})
	if r.Code == core.CodePullNotFound || r.Code == core.CodeTopicNotExist {
		return nil
	}
	if r.Code != core.CodeSuccess || r.Messages != 1 {
		t.Fatalf("%s/0 at %d: code %d %s, %d messages", topic, offset, r.Code, r.Remark, r.Messages)
	}
	v, err := message.Parse(slices.Clone(r.Body))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// wantDeliveredAt advances the clock to due, checks that the message appears in exactly that millisecond, and returns
// it.
func wantDeliveredAt(t *testing.T, s *Service, topic string, offset, due int64) message.View {
	t.Helper()
	time.Sleep(time.Duration(due-1-time.Now().UnixMilli()) * time.Millisecond)
	if v := peekAt(t, s, topic, offset); v != nil {
		t.Fatalf("%s/0 %d was delivered %d ms early", topic, offset, due-v.StoreTime())
	}
	time.Sleep(time.Millisecond)
	v := peekAt(t, s, topic, offset)
	if v == nil {
		t.Fatalf("%s/0 %d was not delivered when it was due", topic, offset)
	}
	if v.StoreTime() != due {
		t.Fatalf("%s/0 %d was delivered %d ms late", topic, offset, v.StoreTime()-due)
	}
	return v
}

func durations(t *testing.T, words string) (out []time.Duration) {
	t.Helper()
	for word := range strings.FieldsSeq(words) {
		d, err := time.ParseDuration(word)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, d)
	}
	return out
}

// Each of the 18 delay levels is accurate to the millisecond, and a higher level is treated as level 18.
func TestDelayLevelsAreExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log")
		defer s.Close()
		c, levels := core.NewClient(addr, "remoting"), durations(t, rocketLevels)
		levels = append(levels, levels[17]) // level 19
		due := map[int]int64{}
		for i := len(levels) - 1; i >= 0; i-- { // longest first, to show that long delays do not block short ones
			h := headerWith(fmt.Sprint("level", i+1), strconv.Itoa(i+1), "DELAY", strconv.Itoa(i+1))
			before := time.Now().UnixMilli()
			if r := ok(t, send(t, s, c, h, "body")); r.Due != before+levels[i].Milliseconds() {
				t.Fatalf("level %d is due after %d ms, want %v", i+1, r.Due-before, levels[i])
			}
			due[i] = before + levels[i].Milliseconds()
			time.Sleep(3 * time.Millisecond)
		}
		order := []int{}
		for i := range levels {
			order = append(order, i)
		}
		slices.SortFunc(order, func(a, b int) int { return int(due[a] - due[b]) })
		for _, i := range order {
			v := wantDeliveredAt(t, s, fmt.Sprint("level", i+1), 0, due[i])
			if string(v.Body()) != "body" || prop(v, "UNIQ_KEY") != "ID"+strconv.Itoa(i+1) ||
				prop(v, "DELAY") != strconv.Itoa(i+1) {
				t.Errorf("level %d was delivered as %q with %q", i+1, v.Body(), v.Properties())
			}
		}
		if n := s.Shard().Timers().Counts(); n.Scheduled != 19 || n.Fired != 19 || n.Pending() != 0 {
			t.Errorf("counts %+v", n)
		}
	})
}

// A message that is sent back 16 times is redelivered after exactly the 16 retry intervals, even if the broker
// restarts during each of them. The 17th send-back dead-letters it immediately. Duplicate send-backs create no extra
// copies.
func TestRetryIntervalsAreExact(t *testing.T) {
	for name, restarts := range map[string]bool{"without restarts": false, "with a restart in each wait": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testRetryIntervals(t, restarts) })
		})
	}
}

func testRetryIntervals(t *testing.T, restarts bool) {
	fs, c := vfs.NewMem(), core.NewClient(addr, "remoting")
	// Advancing the fake clock by hours still costs CPU, because every tick runs. Only the exhaustive tier therefore
	// uses the real delays.
	speedup := time.Duration(testenv.Size(100, 10, 1))
	levels := durations(t, rocketLevels)
	for i := range levels {
		levels[i] /= speedup
	}
	scaled := func(o *core.Options) {
		if speedup > 1 {
			o.DelayLevels = levels
		}
	}
	s := open(t, fs, "log", scaled)
	defer func() { s.Close() }()
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	ok(t, send(t, s, c, header("orders", "a", 0), "poison"))
	v := peekAt(t, s, "orders", 0)
	for attempt, wait := range levels[2:] {
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), MaxReconsumeTimes: -1}))
		due := time.Now().Add(wait).UnixMilli()
		// Send it back again. The duplicate must have no effect.
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), MaxReconsumeTimes: -1}))
		if restarts {
			time.Sleep(wait / 2)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = open(t, fs, "log", scaled)
		}
		v = wantDeliveredAt(t, s, "%RETRY%g", int64(attempt), due)
		if v.ReconsumeTimes() != int32(attempt+1) || prop(v, "DELAY") != strconv.Itoa(attempt+3) ||
			prop(v, "RETRY_TOPIC") != "orders" || string(v.Body()) != "poison" {
			t.Fatalf("attempt %d: %d times, %q", attempt+1, v.ReconsumeTimes(), v.Properties())
		}
		if peekAt(t, s, "%DLQ%g", 0) != nil {
			t.Fatalf("a dead letter after attempt %d", attempt+1)
		}
		time.Sleep(7 * time.Millisecond) // the consumer's processing time
	}
	now := time.Now().UnixMilli()
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), MaxReconsumeTimes: -1}))
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), MaxReconsumeTimes: -1}))
	dead := peekAt(t, s, "%DLQ%g", 0)
	if dead == nil || dead.ReconsumeTimes() != 17 || dead.StoreTime() != now || prop(dead, "UNIQ_KEY") != "IDa" {
		t.Fatalf("the dead letter is %q", dead)
	}
	time.Sleep(3 * time.Hour / speedup)
	if peekAt(t, s, "%RETRY%g", 16) != nil || peekAt(t, s, "%DLQ%g", 1) != nil {
		t.Fatal("found an extra retry or dead letter")
	}
	if n := s.Shard().Timers().Counts(); n.Scheduled != 16 || n.Fired != 16 || n.Pending() != 0 {
		t.Errorf("counts %+v", n)
	}
}

// After the due time, recalling a message that was already canceled or never existed must not report it as delivered.
func TestLateRecallOfCanceledMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.NewMem(), "log")
		defer s.Close()
		c, ctx, handles := core.NewClient(addr, "remoting"), context.Background(), map[string]string{}
		for _, id := range []string{"first", "cancelled", "comes", "last"} {
			handles[id] = ok(t, send(t, s, c, headerWith("orders", id, "TIMER_DELAY_MS", "60000"), id)).RecallHandle
		}
		if _, err := s.Schedule.Recall(ctx, c, "orders", handles["cancelled"]); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		handles["never"] = RecallHandle("orders", "broker-a", time.Now().UnixMilli()-1000, "IDnever")
		for id, want := range map[string]string{"cancelled": RecallUnknown, "never": RecallUnknown,
			"comes": RecallTooLate, "last": RecallTooLate} {
			if _, err := s.Schedule.Recall(ctx, c, "orders", handles[id]); err == nil ||
				err.Code != core.CodeIllegalOperation ||
				err.Reason != want {
				t.Errorf("%s: got %v, want %s", id, err, want)
			}
		}
	})
}
