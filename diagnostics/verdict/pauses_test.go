package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestOnlyPausesThatHeldAMessageAreInItsTimeline(t *testing.T) {
	const now = 100_000
	m := trail.Message{Broker: "broker-a", Topic: "orders", QueueID: 1, QueueOffset: 7, AppendedMicros: 20_000_000}
	g := inspect.Group{Name: "billing", Online: true,
		Queues: []inspect.GroupQueue{{Broker: "broker-a", Topic: "orders", QueueID: 1, Max: 9, Blocked: inspect.Paused}},
		PastPauses: inspect.Pauses{
			{Reason: "before it was sent", Since: 1000, Until: 19_000},
			{Reason: "another topic", Topic: "mail", Since: 1000, Until: 50_000},
			{Reason: "another queue", Topic: "orders", Broker: "broker-a", Since: 1000, Until: 50_000},
			{Reason: "migration", By: "ann", Since: 19_500, Until: 30_000, ResumedBy: "bob"},
		},
		Pauses: inspect.Pauses{{Reason: "rollback", By: "cy", Topic: "orders", Since: 60_000, Until: 200_000}}}
	timeline := func(life trail.Lifecycle) (rows []string) {
		AddPauses(&life, []inspect.Group{g}, now)
		for _, e := range Timeline(catalog.Locale{}, nil, &life) {
			if e.Cells[0] != "delivered" {
				rows = append(rows, fmt.Sprint(e.AtMicros/1000, " ", strings.Fields(e.Cells[0])[:2]))
			}
		}
		return rows
	}
	life := trail.Lifecycle{Messages: []trail.Message{m}}
	if got := fmt.Sprint(timeline(life)); got != "[19500 [ann paused] 30000 [bob resumed] 60000 [cy paused]]" {
		t.Errorf("waiting: got %s", got)
	}
	f := gather(&Sends(&life)[0], &g, now)
	if e, _ := f.obstacle(); !strings.HasPrefix(e.Text, "billing is paused by cy until ") || !strings.HasSuffix(e.Text, "rollback") {
		t.Errorf("got the obstacle %q", e.Text)
	}
	life.Deliveries = []trail.Delivery{{Group: "billing", Broker: "broker-a", Topic: "orders", QueueID: 1, From: 7, To: 8,
		SentMicros: 31_000_000}}
	if got := fmt.Sprint(timeline(life)); got != "[19500 [ann paused] 30000 [bob resumed]]" {
		t.Errorf("delivered before the last pause: got %s", got)
	}
}
