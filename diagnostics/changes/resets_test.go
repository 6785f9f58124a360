package changes

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

func resetOf(seconds int, by string, queue int32, before, to int64) trail.Repeated {
	r := trail.Reset{By: by, Again: max(0, before-to), Skipped: max(0, to-before)}
	r.AddQueue("broker-a", queue, before, to)
	e := event(seconds, trail.AboutReset, "billing", "", "")
	e.Topic, e.Detail = "orders", r.Detail()
	e.Text = EventText(catalog.Locale{}, &e.Event)
	return e
}

// The console resets one queue at a time, but users want the totals for the topic.
func TestResetsOfQueuesAreOneReset(t *testing.T) {
	four := []trail.Repeated{resetOf(100, "ann", 0, 50, 10), resetOf(100, "ann", 1, 40, 10), resetOf(101, "ann", 2, 10,
		12),
		resetOf(101, "ann", 3, 30, 10), resetOf(101, "bob", 0, 10, 50)}
	many := []trail.Repeated{resetOf(100, "ann", 7, 3, 1), resetOf(100, "ann", 8, 3, 1)}
	for i := range many {
		many[i].Times = 300
	}
	old := event(100, trail.AboutReset, "billing", "", "4 queues, by ann")
	for _, c := range []struct {
		events []trail.Repeated
		want   string
	}{
		{four,
			"[90 messages will be redelivered and 2 skipped (4 queues, by ann) forward: 40 messages are skipped (1 queue, by bob)]"},
		{many, "[back: at least 4 messages will be redelivered (2 queues, by ann)]"},
		{[]trail.Repeated{old}, "[4 queues, by ann]"},
	} {
		var got []string
		for _, x := range Fold(c.events) {
			got = append(got, x.Text)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
