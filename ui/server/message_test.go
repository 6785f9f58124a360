package server

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func compress(t *testing.T, kind string, plain []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser
	switch kind {
	case "zlib":
		w = zlib.NewWriter(&b)
	case "lz4":
		w = lz4.NewWriter(&b)
	case "zstd":
		z, err := zstd.NewWriter(&b)
		if err != nil {
			t.Fatal(err)
		}
		w = z
	}
	if _, err := w.Write(plain); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

var flags = map[string]int32{"zlib": message.FlagCompressed | 0x300, "lz4": message.FlagCompressed | 0x100,
	"zstd": message.FlagCompressed | 0x200}

func TestMessageBody(t *testing.T) {
	c := newConsole(t, nil)
	body := func(flag int32, stored []byte) api.Body {
		c.broker.store(1000, 0, flag, stored, "UNIQ_KEY", "ID1", "TAGS", "T\xff")
		return decode[api.Body](t, c.get(t, "/api/v1/messages/ID1/body"))
	}
	for name, want := range map[string]struct{ kind, text string }{
		`{"a": [1, 2]}`: {"json", `{"a": [1, 2]}`}, "plain, é\n": {"text", "plain, é\n"}, "": {"text", ""},
		"a\x00b": {"binary", ""}, "\xff\xfe": {"binary", ""},
	} {
		b := body(0, []byte(name))
		if b.Kind != want.kind || b.Text != want.text || b.Bytes != len(name) || b.Hex != fmt.Sprintf("%x", name) ||
			b.Compression != "" || b.Properties["TAGS"] != "T?" {
			t.Errorf("%q: %+v", name, b)
		}
	}
	for kind, flag := range flags {
		stored := compress(t, kind, []byte(`{"a":"é"}`))
		if b := body(flag, stored); b.Kind != "json" || b.Compression != kind || b.StoredBytes != len(stored) ||
			b.Text != `{"a":"é"}` || b.Error != "" {
			t.Errorf("%s: %+v", kind, b)
		}
		if b := body(flag, []byte("no such thing")); b.Error == "" || b.Compression != kind || b.Truncated {
			t.Errorf("broken %s: %+v", kind, b)
		}
		if b := body(flag, stored[:len(stored)-2]); b.Error == "" {
			t.Errorf("cut %s: %+v", kind, b)
		}
	}
	if b := body(message.FlagCompressed, compress(t, "zlib", []byte("old"))); b.Text != "old" ||
		b.Compression != "zlib" {
		t.Errorf("%+v", b)
	}
}

func lifeWith(messages ...trail.Message) trail.Lifecycle {
	return trail.Lifecycle{Answer: trail.Found, Messages: messages}
}

// A lifecycle has the trail's records, a verdict for each group, and the numbers of expected and
// recorded steps.
func TestLifecycle(t *testing.T) {
	c := newConsole(t, nil)
	v := c.broker.store(1000, 0, 0, []byte("x"), "UNIQ_KEY", "ID1")
	m := fromlog.FromLog(v, c.broker.node)
	m.AckedMicros, m.ReceivedMicros = m.AppendedMicros+200, m.AppendedMicros-100
	c.trail.life = lifeWith(m)
	l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if l.Rebuilt || l.Stored == nil || l.Stored.Position != 1000 || len(l.Verdicts) != 1 ||
		l.Verdicts[0].State != verdict.Unknown {
		t.Fatalf("%+v", l)
	}
	c.trail.life.Deliveries = []trail.Delivery{{Topic: "orders", QueueID: 0, From: 0, To: 3,
		Group: "billing", Client: "c1", Messages: 3}}
	l = decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if l.Verdicts[0].State != verdict.Unknown || l.Verdicts[0].Because != "passed-unsettled" {
		t.Errorf("the offset passed a delivery that has no recorded ack: %+v", l)
	}
	c.trail.life.Settlements = []trail.Settlement{{Topic: "orders", QueueID: 0, From: 0, To: 1,
		Group: "billing", Outcome: "acknowledged", Client: "c1"}}
	l = decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if l.Verdicts[0].State != verdict.Consumed || l.Expected != 4 || l.Recorded != 4 || len(l.Records) < 3 {
		t.Errorf("%+v", l)
	}
}

// A message that the trail lacks is rebuilt from the log and marked. One that the log has deleted
// comes from the trail.
func TestLifecycleFromLog(t *testing.T) {
	c := newConsole(t, nil)
	v := c.broker.store(1000, 2, message.FlagTxCommit, []byte("x"), "UNIQ_KEY", "ID1", "KEYS", "a b", "TAGS", "t",
		"PGROUP", "p", "traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	for _, id := range []string{"ID1", fromlog.OffsetID(v)} {
		for _, c.trail.err = range []error{nil, errors.New("away")} {
			l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/"+id))
			m := l.Life.Messages[0]
			if !l.Rebuilt || m.ID != "ID1" || m.Type != "transaction" || len(m.Keys) != 2 || m.Tag != "t" ||
				m.ProducerGroup != "p" || m.QueueOffset != 2 || l.Life.TraceID != "4bf92f3577b34da6a3ce929d0e0e4736" ||
				m.ParentIn != "00f067aa0ba902b7" {
				t.Errorf("%+v", l)
			}
			if want := map[bool]trail.Answer{true: trail.NotRecorded,
				false: trail.Failed}[c.trail.err == nil]; l.Life.Answer != want || l.Life.Reason == "" {
				t.Errorf("answer %s %q, want %s", l.Life.Answer, l.Life.Reason, want)
			}
			if len(l.Verdicts) != 1 || l.Verdicts[0].State != verdict.Unknown || l.Verdicts[0].Ahead != 1 ||
				!strings.HasPrefix(l.Verdicts[0].Text, "not acknowledged: 1 message ahead; whether") ||
				len(l.Gaps) == 0 ||
				l.Recorded >= l.Expected {
				t.Errorf("%+v", l.Verdicts)
			}
		}
	}
	c.trail.err = nil
	c.trail.life = lifeWith(fromlog.FromLog(v, c.broker.node))
	delete(c.broker.stored, 1000)
	l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if l.Stored != nil || l.Rebuilt || len(l.Life.Messages) != 1 {
		t.Errorf("%+v", l)
	}
	wantProblem(t, c.get(t, "/api/v1/messages/ID1/body"), 410, "retention")
	c.trail.life = trail.Lifecycle{Answer: trail.Nothing}
	l = decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if l.Life.Answer != trail.Nothing || len(l.Life.Messages) != 0 || l.Verdicts == nil {
		t.Errorf("%+v", l)
	}
}

// A log position that holds a different message does not match.
func TestPositionMustMatchID(t *testing.T) {
	c := newConsole(t, nil)
	c.broker.store(1000, 0, 0, []byte("x"), "UNIQ_KEY", "OTHER")
	wantProblem(t, c.get(t, "/api/v1/messages/ID1/body?position=1000"), 404)
	c.trail.life = lifeWith(trail.Message{ID: "ID1", Topic: "orders", Position: 1000})
	if l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1")); l.Stored != nil {
		t.Errorf("%+v", l.Stored)
	}
	if b := decode[api.Body](t, c.get(t, "/api/v1/messages/OTHER/body?position=1000")); b.Text != "x" {
		t.Errorf("%+v", b)
	}
	id := "a/b %RETRY%é"
	c.broker.store(2000, 0, 0, []byte("y"), "UNIQ_KEY", id)
	if b := decode[api.Body](t, c.get(t, "/api/v1/messages/"+url.PathEscape(id)+"/body")); b.Text != "y" {
		t.Errorf("%+v", b)
	}
}

// A lifecycle covers all copies. A scheduled copy gets verdicts for its destination's groups, and a
// dead letter for its own group.
func TestScheduledLifecycle(t *testing.T) {
	c := newConsole(t, nil)
	parked := trail.Message{ID: "ID1", Topic: trail.WheelTopic, Position: 10, AppendedMicros: 1000, AckedMicros: 1200,
		Timing: trail.TimingParked, RealTopic: "orders", DueMicros: 4_000_000_000_000_000}
	c.trail.life = lifeWith(parked)
	l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if len(l.Verdicts) != 1 || l.Verdicts[0].State != verdict.Scheduled ||
		l.Verdicts[0].DueMicros != parked.DueMicros || l.Expected != 2 || l.Recorded != 2 {
		t.Fatalf("%+v", l)
	}
	if len(l.Lineage) != 1 || l.Lineage[0].State != verdict.CopyWaits || l.Records[0].Topic != "orders" {
		t.Errorf("%+v %+v", l.Lineage, l.Records)
	}
	fired := trail.Message{ID: "ID1", Topic: "orders", Position: 20, QueueOffset: 1, AppendedMicros: 2000,
		Timing: trail.TimingFired, RealTopic: "orders", DueMicros: 1900, Type: "delay"}
	dead := trail.Message{ID: "ID1", Topic: "%DLQ%shipping", Position: 30, AppendedMicros: 5000, ReconsumeTimes: 1,
		OriginTopic: "orders"}
	c.trail.life = lifeWith(parked, fired, dead)
	l = decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1"))
	if len(l.Verdicts) != 2 || l.Verdicts[0].Group != "shipping" || l.Verdicts[0].State != verdict.Dead ||
		l.Verdicts[1].State != verdict.Unknown && l.Verdicts[1].State != verdict.Waiting {
		t.Errorf("%+v", l.Verdicts)
	}
	var types []string
	for _, r := range l.Records {
		types = append(types, r.TraceType+" "+r.GroupName)
	}
	if want := []string{"Pub ", "Receive ", "Receive ", "Receive shipping"}; !slices.Equal(types, want) {
		t.Errorf("%q, want %q", types, want)
	}
}

// FromLog derives the same fields from a stored copy as the trail does.
func TestFromLog(t *testing.T) {
	c := newConsole(t, nil)
	for _, k := range []struct {
		topic, timing, origin, kind string
		properties                  []string
	}{
		{trail.ScheduleTopic, trail.TimingParked, "orders",
			"normal", []string{"REAL_TOPIC", "%RETRY%g", "REAL_QID", "0", "TIMER_OUT_MS", "1700000009999",
				"RETRY_TOPIC", "orders", "DELAY", "3"}},
		{trail.WheelTopic, trail.TimingParked, "",
			"delay", []string{"REAL_TOPIC", "orders", "REAL_QID", "4", "TIMER_OUT_MS", "1700000009999",
				"TIMER_DELIVER_MS", "1700000009999"}},
		{"orders", trail.TimingFired, "",
			"delay", []string{"REAL_TOPIC", "orders", "REAL_QID", "4", "TIMER_OUT_MS", "1700000000001",
				"TIMER_DELIVER_MS", "1700000000001"}},
		{"%DLQ%g", "", "orders",
			"normal", []string{"REAL_TOPIC", "%RETRY%g", "TIMER_OUT_MS", "1700000000001", "RETRY_TOPIC", "orders",
				"DELAY", "0"}},
		{"orders", "", "", "normal", []string{"RETRY_TOPIC", "before"}},
	} {
		m := fromlog.FromLog(storedIn(k.topic, k.properties...), c.broker.node)
		if m.Timing != k.timing || m.OriginTopic != k.origin || m.Type != k.kind ||
			(m.Timing == "") != (m.DueMicros == 0) {
			t.Errorf("%s: %+v", k.topic, m)
		}
	}
}

func TestSearchByTrace(t *testing.T) {
	const id = "4bf92f3577b34da6a3ce929d0e0e4736"
	c := newConsole(t, func(o *sources.Options) { o.TraceURL = "https://jaeger.example/trace/{traceId}?x={traceId}" })
	decode[trail.Matches](t, c.get(t, "/api/v1/messages?trace=Order-1"))
	if q := c.trail.queries; len(q) != 1 || q[0].Trace != "Order-1" {
		t.Errorf("%+v", q)
	}
	wantProblem(t, c.get(t, "/api/v1/messages?trace="+strings.Repeat("x", 2049)), 400, "trace", "2048")
	// A trace ID that Contrail derived itself does not exist in the tracing tool, so it gets no link.
	for traceIn, want := range map[string]string{id: "https://jaeger.example/trace/" + id + "?x=" + id, "": ""} {
		c.trail.life = lifeWith(trail.Message{ID: "ID1", Topic: "orders", TraceIn: traceIn})
		c.trail.life.TraceID = id
		if l := decode[api.MessageLife](t, c.get(t, "/api/v1/messages/ID1")); l.TraceURL != want {
			t.Errorf("%q, want %q", l.TraceURL, want)
		}
	}
}

func TestSearchByState(t *testing.T) {
	c := newConsole(t, nil)
	for _, state := range trail.States {
		decode[trail.Matches](t, c.get(t, "/api/v1/messages?group=billing&state="+state))
	}
	if q := c.trail.queries; len(q) != len(trail.States) || q[0].State != trail.StateScheduled {
		t.Errorf("%+v", q)
	}
	wantProblem(t, c.get(t, "/api/v1/messages?state=retried-after-error"), 400, "group")
	wantProblem(t, c.get(t, "/api/v1/messages?state=lost"), 400, "lost", "scheduled, fired, cancelled")
}

func TestSearchScheduled(t *testing.T) {
	c := newConsole(t, nil)
	c.trail.search = func(q trail.Query) (trail.Matches, error) {
		return trail.Matches{Answer: trail.Found, Messages: []trail.Message{{ID: "A"}}}, nil
	}
	if m := decode[trail.Matches](t, c.get(t, "/api/v1/scheduled?topic=orders&key=k&limit=5")); len(m.Messages) != 1 {
		t.Errorf("%+v", m)
	}
	if q := c.trail.queries[0]; q.Topic != "orders" || q.Key != "k" || q.Limit != 5 {
		t.Errorf("%+v", q)
	}
	c.trail.search, c.trail.err = nil, errors.New("away")
	if m := decode[trail.Matches](t, c.get(t, "/api/v1/scheduled")); m.Answer != trail.Failed || m.Reason != "away" {
		t.Errorf("%+v", m)
	}
	none := newConsole(t, func(o *sources.Options) { o.ReadTrail = nil })
	if m := decode[trail.Matches](t, none.get(t, "/api/v1/scheduled")); m.Answer != trail.NotRecorded {
		t.Errorf("%+v", m)
	}
}
