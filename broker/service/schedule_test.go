package service

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// shortDelays sets delay levels that are short enough for a test to wait for.
func shortDelays(o *core.Options) {
	o.DelayLevels = []time.Duration{20 * time.Millisecond, 40 * time.Millisecond, 60 * time.Millisecond,
		80 * time.Millisecond}
}

func headerWith(topic, id string, props ...string) *SendHeader {
	h := header(topic, id, 0)
	for i := 0; i < len(props); i += 2 {
		h.Properties = message.AppendProperty(h.Properties, props[i], props[i+1])
	}
	return h
}

// awaitMessage waits for the message at offset in the topic's queue 0 and returns it.
func awaitMessage(t testing.TB, s *Service, c *core.Client, topic string, offset int64) message.View {
	t.Helper()
	r := pullOnce(s, &PullRequest{Client: c, Group: "g", Topic: topic, Offset: offset, MaxMessages: 1,
		SysFlag: PullSuspend, SuspendMillis: 10_000})
	if r.Code != core.CodeSuccess {
		t.Fatalf("no message at %s/0 %d: code %d %s", topic, offset, r.Code, r.Remark)
	}
	v, err := message.Parse(append([]byte(nil), r.Body...))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func prop(v message.View, name string) string {
	return string(message.Property(v.Properties(), name))
}

// For each way of requesting a delay, the message is delivered unchanged and never before it is due.
func TestDelayedMessagesAreDeliveredWhenDue(t *testing.T) {
	synctest.Test(t, testDelayedMessagesAreDeliveredWhenDue)
}

func testDelayedMessagesAreDeliveredWhenDue(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	for i, props := range [][]string{
		{"DELAY", "2"}, {"TIMER_DELAY_MS", "50"}, {"TIMER_DELIVER_MS", "soon"}, {"TIMER_DELAY_SEC", "1"},
		{"DELAY", "1", "TIMER_DELAY_SEC", "3600"}, // the level takes precedence
		{"DELAY", "99"}, // capped at the last level
		{"TIMER_DELIVER_MS", "1"}, {"TIMER_DELAY_MS", "-5"}, {"DELAY", "0"},
	} {
		before := time.Now().UnixMilli()
		if props[1] == "soon" {
			props[1] = strconv.FormatInt(before+50, 10)
		}
		h := headerWith("orders", strconv.Itoa(i), append(props, "own", "kept", "REAL_TOPIC", "elsewhere")...)
		r := ok(t, send(t, s, c, h, "body"))
		v := awaitMessage(t, s, c, "orders", int64(i))
		if string(v.Body()) != "body" || prop(v, "UNIQ_KEY") != "ID"+strconv.Itoa(i) || prop(v, "own") != "kept" ||
			v.BornHost() != addr || v.QueueID() != 0 {
			t.Errorf("%v: delivered as %q with %q", props, v.Body(), v.Properties())
		}
		if r.Due == 0 != (i >= 6) || r.QueueID != 0 || r.RecallHandle == "" != (r.Due == 0 || props[0] == "DELAY") {
			t.Errorf("%v: result %+v", props, r)
		}
		if r.Due != 0 && (v.StoreTime() < r.Due || r.Due < before || prop(v, "REAL_TOPIC") != "orders") {
			t.Errorf("%v: due at %d, delivered at %d, with %q", props, r.Due, v.StoreTime(), v.Properties())
		}
	}
}

func TestDelayedMessagesSurviveRestart(t *testing.T) {
	synctest.Test(t, testDelayedMessagesSurviveRestart)
}

func testDelayedMessagesSurviveRestart(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs, "log", shortDelays)
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, headerWith("orders", "a", "TIMER_DELAY_MS", "400"), "late"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs, "log", shortDelays)
	defer s.Close()
	if v := awaitMessage(t, s, c, "orders", 0); string(v.Body()) != "late" {
		t.Errorf("delivered as %q", v.Body())
	}
}

// A canceled message is never delivered, and each way in which a cancellation can fail has its own error.
func TestCancelScheduledMessages(t *testing.T) {
	synctest.Test(t, testCancelScheduledMessages)
}

func testCancelScheduledMessages(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c, ctx := core.NewClient(addr, "remoting"), context.Background()
	due := strconv.FormatInt(time.Now().UnixMilli()+300, 10)
	handles := map[string]string{}
	for _, id := range []string{"a", "b", "c", "stays"} {
		handles[id] = ok(t, send(t, s, c, headerWith("orders", id, "TIMER_DELIVER_MS", due), id)).RecallHandle
	}
	if key, err := s.Schedule.Recall(ctx, c, "orders", handles["a"]); err != nil || key != "IDa" {
		t.Fatalf("recalled %q: %v", key, err)
	}
	ok(t, send(t, s, c, headerWith("orders", "x", "TIMER_DELIVER_MS", due, "TIMER_DEL_UNIQKEY", "orders+IDb"), ""))
	ok(t, send(t, s, c, headerWith("orders", "x", "TIMER_DELIVER_MS", due, "TIMER_DEL_UNIQKEY", "IDc"), ""))
	for name, w := range map[string]struct{ topic, handle, text string }{
		"again":        {"orders", handles["a"], "already cancelled"},
		"no handle":    {"orders", "nonsense", "recall handle is invalid"},
		"other topic":  {"TBW102", handles["b"], "topic not match"},
		"no topic":     {"none", handles["b"], "not exist"},
		"other broker": {"orders", RecallHandle("orders", "broker-z", 1, "k"), "broker service not available"},
		"unknown": {"orders", RecallHandle("orders", "broker-a", time.Now().UnixMilli()+60_000, "k"),
			"no message k"},
		"long past": {"orders", RecallHandle("orders", "broker-a", -1, "k"), "timestamp invalid"},
	} {
		if _, err := s.Schedule.Recall(ctx, c, w.topic, w.handle); err == nil || !strings.Contains(err.Text, w.text) {
			t.Errorf("%s: got %v, want %q", name, err, w.text)
		}
	}
	if v := awaitMessage(t, s, c, "orders", 0); string(v.Body()) != "stays" {
		t.Errorf("the canceled message %q was delivered", v.Body())
	}
	if _, err := s.Schedule.Recall(ctx, c, "orders", handles["stays"]); err == nil ||
		err.Reason != RecallTooLate {
		t.Errorf("recall of a delivered message: %v", err)
	}
	if n := s.Shard().Timers().Counts(); n.Scheduled != 4 || n.Cancelled != 3 || n.Fired != 1 || n.Pending() != 0 {
		t.Errorf("counts %+v", n)
	}
	if got := cancelers(t, s); !slices.Equal(got, []string{c.Name(), c.Name(), c.Name()}) {
		t.Errorf("the log records cancellations by %q", got)
	}
}

// cancelers returns the client named in each cancellation record of the log.
func cancelers(t *testing.T, s *Service) (all []string) {
	t.Helper()
	_, err := s.Shard().Read(s.Shard().First(), 1<<20, func(r entry.Record) error {
		if len(r.Data) == 0 {
			return nil
		}
		b, err := entry.Decode(r.Data)
		if err != nil {
			return err
		}
		return b.Commands(func(k entry.Kind, body []byte) error {
			if k != entry.KindTimerCancel {
				return nil
			}
			_, client, err := entry.DecodeTimerCancel(body)
			all = append(all, string(client))
			return err
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// sendBack sends a message back and waits until its copy is stored.
func sendBack(t testing.TB, s *Service, c *core.Client, b SendBackRequest) Result {
	t.Helper()
	ch := make(chan Result, 1)
	s.SendBack(c, &b, func(err *core.Error) {
		r := Result{}
		if err != nil {
			r.Code, r.Remark = err.Code, err.Text
		}
		ch <- r
	})
	return <-ch
}

// A message that is always sent back is retried with increasing delays up to the group's limit, and is then
// dead-lettered.
func TestSentBackMessageIsRetriedThenDeadLettered(t *testing.T) {
	synctest.Test(t, testSentBackMessageIsRetriedThenDeadLettered)
}

func testSentBackMessageIsRetriedThenDeadLettered(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c, ctx := core.NewClient(addr, "remoting"), context.Background()
	g, err := s.Admin.EnsureGroup(ctx, "g")
	if err != nil {
		t.Fatal(err)
	}
	g.RetryMaxTimes = 2
	if err := s.Admin.PutGroup(ctx, g); err != nil {
		t.Fatal(err)
	}
	first := ok(t, send(t, s, c, header("orders", "a", 0), "poison"))
	v := awaitMessage(t, s, c, "orders", 0)
	origin := string(message.AppendOffsetID(nil, v.StoreHost(), first.Position))
	for attempt := range 2 {
		ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), MaxReconsumeTimes: -1}))
		v = awaitMessage(t, s, c, "%RETRY%g", int64(attempt))
		if v.ReconsumeTimes() != int32(attempt+1) || prop(v, "RETRY_TOPIC") != "orders" ||
			prop(v, "ORIGIN_MESSAGE_ID") != origin ||
			prop(v, "DELAY") != strconv.Itoa(min(3+attempt, 4)) || prop(v, "UNIQ_KEY") != "IDa" ||
			string(v.Body()) != "poison" {
			t.Errorf("retry %d: %q", attempt, v.Properties())
		}
	}
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), MaxReconsumeTimes: -1}))
	dead := awaitMessage(t, s, c, "%DLQ%g", 0)
	if dead.ReconsumeTimes() != 3 || prop(dead, "RETRY_TOPIC") != "orders" ||
		prop(dead, "ORIGIN_MESSAGE_ID") != origin || prop(dead, "REAL_TOPIC") != "%RETRY%g" ||
		prop(dead, "DELAY") != "0" || prop(dead, "CONTRAIL_DEAD_REASON") != "failed" {
		t.Errorf("dead letter %d times: %q", dead.ReconsumeTimes(), dead.Properties())
	}
	for name, w := range map[string]struct {
		b    SendBackRequest
		code int
	}{
		"no group":   {SendBackRequest{Group: "none", Position: first.Position}, core.CodeSubscriptionGroupMissing},
		"no message": {SendBackRequest{Group: "g", Position: first.Position + 1}, core.CodeSystemError},
	} {
		if r := sendBack(t, s, c, w.b); r.Code != w.code {
			t.Errorf("%s: code %d %s", name, r.Code, r.Remark)
		}
	}
}

// A consumer whose send-back fails sends the message to its retry topic directly. The broker applies the same
// dead-letter rule to it.
func TestSendsToARetryTopic(t *testing.T) {
	synctest.Test(t, testSendsToARetryTopic)
}

func testSendsToARetryTopic(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if r := send(t, s, c, headerWith("%RETRY%none", "x"), ""); r.Code != core.CodeSubscriptionGroupMissing {
		t.Errorf("send to the retry topic of an unknown group: %+v", r)
	}
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	h := headerWith("%RETRY%g", "a", "DELAY", "1", "RETRY_TOPIC", "orders", "REAL_TOPIC", "%RETRY%g", "REAL_QID", "0",
		"TIMER_OUT_MS", "1")
	h.ReconsumeTimes, h.MaxReconsumeTimes = 3, 3
	ok(t, send(t, s, c, h, "retry"))
	if v := awaitMessage(t, s, c, "%RETRY%g", 0); v.ReconsumeTimes() != 3 || string(v.Body()) != "retry" {
		t.Errorf("reconsume times = %d, want 3", v.ReconsumeTimes())
	}
	h = headerWith("%RETRY%g", "b", "DELAY", "1", "RETRY_TOPIC", "orders")
	h.ReconsumeTimes, h.MaxReconsumeTimes = 4, 3
	ok(t, send(t, s, c, h, "dead"))
	if v := awaitMessage(t, s, c, "%DLQ%g", 0); string(v.Body()) != "dead" || prop(v, "RETRY_TOPIC") != "orders" ||
		prop(v, "CONTRAIL_DEAD_REASON") != "failed" {
		t.Errorf("dead letter %q", v.Properties())
	}
}

// A message's delay applies only once. Neither its dead letter nor a copy that a client resends with the same
// properties is delayed again.
func TestDelayAppliesOnlyOnce(t *testing.T) {
	synctest.Test(t, testDelayAppliesOnlyOnce)
}

func testDelayAppliesOnlyOnce(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	ok(t, send(t, s, c, headerWith("orders", "a", "TIMER_DELAY_MS", "300"), "slow"))
	v := awaitMessage(t, s, c, "orders", 0)
	before := time.Now().UnixMilli()
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: v.Position(), DelayLevel: -1, MaxReconsumeTimes: -1}))
	if d := awaitMessage(t, s, c, "%DLQ%g", 0); d.StoreTime()-before >= 300 {
		t.Errorf("the dead letter was delayed by %d ms", d.StoreTime()-before)
	}
	h := header("orders", "a", 0)
	h.Properties = append([]byte(nil), v.Properties()...)
	if r := ok(t, send(t, s, c, h, "again")); r.Due != 0 {
		t.Errorf("the resent message is delayed until %d", r.Due)
	}
}

// The vendor-specific property names also schedule and cancel messages. If a send's header has no retry limit, the
// retry count and limit come from the properties.
func TestPropertyAliases(t *testing.T) {
	synctest.Test(t, testPropertyAliases)
}

func testPropertyAliases(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	due := strconv.FormatInt(time.Now().UnixMilli()+60_000, 10)
	if r := ok(t, send(t, s, c, headerWith("orders", "a", "__STARTDELIVERTIME", due), "x")); strconv.FormatInt(r.Due,
		10) != due {
		t.Errorf("due at %d, asked for %s", r.Due, due)
	}
	ok(t, send(t, s, c, headerWith("orders", "x", "__STARTDELIVERTIME", due, "__CANCEL_SCHEDULED_MSG", "IDa"), ""))
	if n := s.Shard().Timers().Counts(); n.Cancelled != 1 || n.Pending() != 0 {
		t.Errorf("%+v", n)
	}
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	h := headerWith("%RETRY%g", "b", "RECONSUME_TIME", "4", "MAX_RECONSUME_TIMES", "3")
	h.MaxReconsumeTimes = -1
	ok(t, send(t, s, c, h, "dead"))
	if v := awaitMessage(t, s, c, "%DLQ%g", 0); v.ReconsumeTimes() != 4 {
		t.Errorf("dead-lettered after %d retries, want 4", v.ReconsumeTimes())
	}
}
