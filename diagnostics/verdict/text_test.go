package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

func expectSentence(t *testing.T, v *Verdict, want string) {
	t.Helper()
	if !strings.Contains(v.Text, want) {
		t.Errorf("%q does not contain %q", v.Text, want)
	}
}

// A client that pulls without a heartbeat has no ID.
func TestDeliveryToAnUnnamedClient(t *testing.T) {
	for client, want := range map[string]string{"": "delivered to a client (", "host@1": "delivered to host@1 ("} {
		if got := fact("delivered", 0, "client", client).Text; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSpans(t *testing.T) {
	for micros, want := range map[int64]string{
		-5: "less than 1 ms", 999_000: "999 ms", 2_500_000: "2.5 s", 30_000_000: "30 s", 90_000_000: "1 min 30 s",
		7_260_000_000: "2 h 1 min", 200_000_000_000: "2 d 7 h",
	} {
		if got := Span(micros); got != want {
			t.Errorf("%d µs: %q, want %q", micros, got, want)
		}
	}
}

func TestTimesOfOtherDaysHaveTheirDate(t *testing.T) {
	formatter := TimeFormatter{NowMillis: 2 * 24 * 3600 * 1000, Zone: time.FixedZone("", 3600)}
	if got := formatter.At(1_000_000); got != "1970-01-01 01:00:01" {
		t.Error(got)
	}
}

func TestLocalize(t *testing.T) {
	g := group(150)
	life := trail.Lifecycle{Settlements: []trail.Settlement{{Topic: "orders", QueueID: 2, From: 40, To: 150,
		Group: "billing", Outcome: reset, AtMicros: 5_000_000}}}
	v := judge(paid, life, []inspect.Group{g}, 60_000)[0]
	chinese := catalog.Locale{Chinese: true, Zone: time.FixedZone("", 8*3600)}
	v.Localize(chinese)
	v.Evidence[0].Localize(chinese)
	expectSentence(t, &v, "某个客户端于 1970-01-01 08:00:05 重置消费位点")
	if e := v.Evidence[0]; !strings.Contains(v.Next, "重置") || e.Text != "某个客户端将消费位点从 40 重置为 150" ||
		e.Values["client"] != "a client" {
		t.Errorf("%+v", v)
	}
	g.Online, g.Queues[0].Committed = false, 40
	v = judge(paid, trail.Lifecycle{}, []inspect.Group{g}, 60_000)[0]
	expectSentence(t, &v, "not delivered: no consumer of billing is online")
}
