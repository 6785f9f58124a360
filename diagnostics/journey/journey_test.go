package journey

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

const second = 1_000_000

func sent(id, topic string, at int64) trail.Message {
	return trail.Message{ID: id, Topic: topic, Tag: "paid", ProducerGroup: "shop", BodyBytes: 90,
		BodySum: trail.BodySumOf(7), Position: at,
		AppendedMicros: at, ReceivedMicros: at, AckedMicros: at + 500}
}

func TestAKeysWay(t *testing.T) {
	retry := sent("A", "%RETRY%billing", 20*second)
	retry.OriginTopic, retry.ReconsumeTimes = "orders", 1
	refused := trail.Event{AtMicros: 4 * second, Topic: "invoices", Client: "billing-1", Text: "too long"}
	j := Of([]trail.Message{retry, sent("B", "shipments", 9*second), sent("A", "orders", 3*second)},
		[]trail.Event{refused})
	var got []string
	for _, s := range j.Stops {
		got = append(got, s.Kind+" "+s.Topic)
	}
	if want := "sent orders, refused invoices, sent shipments"; strings.Join(got, ", ") != want {
		t.Fatalf("%v, want %s", got, want)
	}
	if j.Stops[0].Copies != 2 || j.Stops[2].GapMicros != 5*second || j.Stops[1].Text != "too long" {
		t.Errorf("%+v", j.Stops)
	}
}

func TestWhatStandsOut(t *testing.T) {
	read := func(name string, groups ...string) inspect.Topic { return inspect.Topic{Name: name, Groups: groups} }
	slow := sent("A", "orders", 3*second)
	slow.AckedMicros = slow.ReceivedMicros + 3_100_000
	other := sent("B", "orders", 6*second)
	other.BodySum++
	old := sent("B", "orders", 6*second)
	old.BodySum = 0
	topics := []inspect.Topic{read("orders", "billing"), read("stock_levels"),
		read("stock-levels", "a", "b", "c", "d", "e")}
	for name, c := range map[string]struct {
		found []trail.Message
		want  []string
	}{
		"nothing": {[]trail.Message{sent("A", "orders", 3*second)}, nil},
		"sent again, and nobody knows why": {
			[]trail.Message{sent("A", "orders", 3*second), sent("B", "orders", 6*second)},
			[]string{"The same body was sent twice to orders within 3 s."}},
		"a producer's retries keep the ID": {
			[]trail.Message{sent("A", "orders", 3*second), sent("A", "orders", 6*second), sent("A", "orders",
				9*second)},
			[]string{"The same body was sent 3 times to orders within 6 s."}},
		"a row without a checksum": {[]trail.Message{sent("A", "orders", 3*second), old},
			[]string{"Whether they are duplicates is unknown."}},
		"sent again after a time-out": {[]trail.Message{slow, sent("B", "orders", 6*second)},
			[]string{"took 3.1 s to respond to the first, so the producer may have timed out"}},
		"two bodies of the same size": {[]trail.Message{sent("A", "orders", 3*second), other}, nil},
		"much later": {
			[]trail.Message{sent("A", "orders", 3*second), sent("B", "orders", 900*second)}, nil},
		"sent to a topic that is nearly the right one": {
			[]trail.Message{sent("A", "stock_levels", 3*second)}, []string{"No group reads stock_levels. stock-levels has almost the same name, " +
				"and is read by a, b, c and 2 more"}},
		"sent to a topic that nobody reads": {[]trail.Message{sent("A", "lonely", 3*second)},
			[]string{"No group reads lonely."}},
	} {
		j := Of(c.found, nil)
		j.Annotate(topics, &trail.Coverage{ToMicros: 1}, 0)
		if len(j.Notes) != len(c.want) {
			t.Errorf("%s: %+v", name, j.Notes)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(j.Notes[i].Text, want) {
				t.Errorf("%s: %q, want %q", name, j.Notes[i].Text, want)
			}
		}
	}
}

func TestNamesThatAreNearlyTheSame(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"stock_levels", "stock-levels", true}, {"StockLevels", "stock.levels", true}, {"orders", "order", true},
		{"ordres", "orders", true}, {"orderz", "orders", true}, {"orders", "orders", false},
		{"orders-v1", "orders-v2", false}, {"orders", "orders2", false}, {"a", "b", false}, {"cart", "card", false},
		{"orders", "invoices", false}, {"--", "__", false},
	} {
		if SimilarNames(c.a, c.b) != c.want || SimilarNames(c.b, c.a) != c.want {
			t.Errorf("%s and %s: %v expected", c.a, c.b, c.want)
		}
	}
}

func TestOvertaking(t *testing.T) {
	consumed := func(delivered, acknowledged int64) verdict.Verdict {
		return verdict.Verdict{Group: "billing", State: verdict.Consumed, Attempts: 1, FirstMicros: delivered * second,
			SinceMicros: acknowledged * second}
	}
	retried := consumed(3, 50)
	retried.Attempts, retried.Retry = 2, 1
	for name, c := range map[string]struct {
		earlier verdict.Verdict
		queue   int32
		want    string
	}{
		"delivered later":        {consumed(20, 21), 1, "delivered"},
		"still waiting":          {verdict.Verdict{Group: "billing", State: verdict.Waiting}, 1, "delivered"},
		"prefetched, but slow":   {consumed(3, 50), 1, "acknowledged"},
		"in order":               {consumed(3, 4), 1, ""},
		"within a commit period": {consumed(3, 11), 1, ""},
		"in the same queue":      {consumed(20, 21), 0, ""},
		"delayed by a retry":     {retried, 1, ""},
		"unknown":                {verdict.Verdict{Group: "billing", State: verdict.Unknown}, 1, ""},
	} {
		b := sent("B", "orders", 6*second)
		b.BodySum, b.QueueID = b.BodySum+1, c.queue
		j := Of([]trail.Message{sent("A", "orders", 3*second), b}, nil)
		j.Stops[0].Verdicts, j.Stops[1].Verdicts = []verdict.Verdict{c.earlier}, []verdict.Verdict{consumed(6, 7)}
		j.findOvertaking(60 * second)
		want := "from queue 0 to queue 1 of orders, and message B was " + c.want + " before the earlier message A"
		if (len(j.Notes) == 1) != (c.want != "") || c.want != "" && !strings.Contains(j.Notes[0].Text, want) {
			t.Errorf("%s: %+v", name, j.Notes)
		}
	}
}

func TestADuplicateWithANewIDIsARepeat(t *testing.T) {
	j := Of([]trail.Message{sent("A", "orders", 3*second), sent("B", "orders", 6*second)}, nil)
	j.Stops[0].Verdicts = []verdict.Verdict{{Group: "billing", Attempts: 1}, {Group: "audit"}}
	j.Stops[1].Verdicts = []verdict.Verdict{{Group: "billing", Attempts: 1}, {Group: "audit", Attempts: 1}}
	j.findDuplicates()
	billing, audit := j.Stops[1].Verdicts[0].Repeats, j.Stops[1].Verdicts[1].Repeats
	if len(billing) != 1 || billing[0].Cause != verdict.ProducerRetry || len(audit) != 0 {
		t.Errorf("billing: %+v, audit: %+v", billing, audit)
	}
}

func TestSummaryNeedsCoverage(t *testing.T) {
	full, off := trail.Coverage{ToMicros: 1}, trail.Uncovered(trail.GapOff, "")
	none, one := Of(nil, nil), Of([]trail.Message{sent("A", "orders", second)}, []trail.Event{{}})
	for want, got := range map[string]Note{
		"0 messages sent":            none.Summary(full.Complete()),
		"1 message sent, 1 rejected": one.Summary(full.Complete()),
		"no stored messages found; whether any message was stored is unknown, because no trail is kept": none.Summary(off.Complete()),
		"at least 1 message sent, 1 rejected; there may be more":                                        one.Summary(trail.Proof{}),
	} {
		if !strings.HasPrefix(got.Text, want) {
			t.Errorf("got %q, want %q", got.Text, want)
		}
	}
}

func TestAnUndeliverableSendIsNoDuplicate(t *testing.T) {
	for _, v := range []verdict.Verdict{{State: verdict.Deduplicated}, {State: verdict.RolledBack}, {State: verdict.Cancelled}} {
		for i := range 2 {
			j := Of([]trail.Message{sent("A", "orders", 3*second), sent("B", "orders", 6*second)}, nil)
			j.Stops[i].Verdicts = []verdict.Verdict{v}
			if j.findDuplicates(); len(j.Notes) > 0 {
				t.Errorf("send %d is %s: %+v", i, v.State, j.Notes)
			}
		}
	}
}
