package reconciliation

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/tracing/trail"
)

const second = int64(time.Second / time.Microsecond)

// ruleRows builds the trail for a rule that gives the messages of one minute 30 s. All times are in seconds after its start.
type ruleRows struct{ *fixture }

func (w ruleRows) message(id, topic string, offset, stored int64, change ...func(*trail.Message)) {
	w.next[topic] = max(w.next[topic], offset+1)
	m := trail.Message{ID: id, Topic: topic, Broker: "a", QueueOffset: offset, Tag: "paid", AppendedMicros: w.start + stored*second,
		Position: (stored+2)*1000 + int64(len(w.Messages))}
	for _, f := range change {
		f(&m)
	}
	w.Messages = append(w.Messages, trail.StoredMessage{Message: m})
}

func (w ruleRows) settle(outcome, topic string, from, to, when int64, change ...func(*trail.Settlement)) {
	s := trail.Settlement{Broker: "a", Topic: topic, Group: "billing", Client: "c1", Outcome: outcome, From: from, To: to,
		AtMicros: w.start + when*second, Position: when}
	for _, f := range change {
		f(&s)
	}
	w.Settlements = append(w.Settlements, trail.StoredSettlement{Settlement: s})
}

func (w ruleRows) deliver(topic string, from, to, when int64, change ...func(*trail.Delivery)) {
	d := trail.Delivery{Broker: "a", Topic: topic, Group: "billing", Client: "c1", Protocol: "remoting", Subscription: "*", From: from, To: to,
		SentMicros: w.start + when*second}
	for _, f := range change {
		f(&d)
	}
	w.Deliveries = append(w.Deliveries, trail.StoredDelivery{Delivery: d})
}

// check applies the rule, and describes its result.
func (w ruleRows) check(t *testing.T, group inspect.Group, tag string) string {
	w.now = w.start + 200*second
	store, _ := w.open(t)
	group.Name = "billing"
	q := deadline.Query{FlowStep: trail.FlowStep{Topic: "orders", Tag: tag}, FromMicros: w.start + 30*second, ToMicros: w.start + 90*second,
		WithinMicros: 30 * second, Examples: 20}
	r, err := deadline.Consumed(trail.Pin(t.Context()), store, q, group)
	must(t, err)
	var ids []string
	for _, m := range r.Examples {
		ids = append(ids, m.ID)
	}
	total, missed := r.Sum()
	if missed != uint64(len(ids)) {
		t.Errorf("%d messages are late, and the examples are %q", missed, ids)
	}
	return cmp.Or(r.Unknown, describeLate(total, ids...))
}

func describeLate(total uint64, late ...string) string {
	return fmt.Sprint(slices.Sorted(slices.Values(late)), " of ", total)
}

func TestLateMessages(t *testing.T) {
	const retry, popRetry = "%RETRY%billing", "%RETRY%billing+orders"
	w := ruleRows{newFixture()}
	retried := func(m *trail.Message) { m.OriginTopic, m.ReconsumeTimes = "orders", 1 }
	w.message("too-old", "orders", 0, -1)
	w.message("too-old", retry, 0, 5, retried)
	w.message("before-the-group", "orders", 1, 0)
	w.settle("began", "orders", -1, 2, 50)
	w.message("prompt", "orders", 2, 1)
	w.message("prompt", "orders", 2, 1) // a refill stored the row again
	w.message("just-in-time", "orders", 3, 1)
	w.settle("acknowledged", "orders", 2, 4, 31)
	w.message("slow", "orders", 4, 1)
	w.settle("acknowledged", "orders", 4, 5, 32)
	w.message("pending", "orders", 5, 2, func(m *trail.Message) { m.Tag = "it's \\ odd" })
	w.settle("acknowledged", "orders", 5, 6, 3, func(s *trail.Settlement) { s.Group = "audit" })
	w.settle("acknowledged", "orders", 5, 6, 3, func(s *trail.Settlement) { s.Broker = "b" })
	w.settle("invisible-changed", "orders", 5, 6, 3)

	// A commit also covers the messages that were sent back.
	w.message("failed", "orders", 6, 2)
	w.message("retried", "orders", 7, 2)
	w.settle("sent-back", "orders", 6, 8, 3)
	w.settle("acknowledged", "orders", 6, 8, 4)
	w.message("failed", retry, 1, 13, retried)
	w.message("retried", retry, 2, 13, retried)
	w.settle("sent-back", retry, 1, 2, 14)
	w.settle("acknowledged", retry, 0, 3, 15)
	w.message("revived", "orders", 8, 2)
	w.settle("lease-expired", "orders", 8, 9, 12)
	w.message("revived", popRetry, 0, 12, retried, func(m *trail.Message) { m.PopGroup = "billing" })
	w.settle("acknowledged", popRetry, 0, 1, 13)

	// An ordered remoting consumer sends the dead letter itself, so the commit is the only settlement.
	w.message("dead", "orders", 12, 2)
	w.message("dead", "%DLQ%billing", 0, 6, retried)
	w.message("dead-elsewhere", "orders", 13, 2)
	w.message("dead-elsewhere", "%DLQ%audit", 0, 6, retried)
	w.message("dead-and-resent", "orders", 14, 2)
	w.message("dead-and-resent", "%DLQ%billing", 1, 6, retried)
	w.message("dead-and-resent", retry, 3, 20, retried, func(m *trail.Message) { m.ResentFrom, m.ReconsumeTimes = "its dead letter", 0 })
	w.settle("acknowledged", retry, 3, 4, 21)
	w.message("dead-after-a-rewind", "orders", 15, 2)
	w.settle("acknowledged", "orders", 12, 16, 7)
	w.message("dead-after-a-rewind", "%DLQ%billing", 2, 25, retried)

	w.message("reset-late", "orders", 9, 2)
	w.message("reset-in-time", "orders", 10, 20)
	w.settle("reset", "orders", 9, 11, 40)
	w.message("long-commit", "orders", 1<<40, 59, func(m *trail.Message) { m.QueueID = 2 })
	w.settle("acknowledged", "orders", 0, 1<<41, 80, func(s *trail.Settlement) { s.QueueID = 2 })
	w.message("too-new", "orders", 11, 60)
	w.deliver("orders", 2, 16, 2)
	w.deliver(retry, 0, 3, 13)
	w.deliver(retry, 3, 4, 20)
	w.deliver(popRetry, 0, 1, 12)
	w.deliver("orders", 1<<40, 1<<40+1, 60, func(d *trail.Delivery) { d.QueueID = 2 })

	// A commit counts only if the same client had received the message, and had not stored a retry of it.
	for i, id := range []string{"never-delivered", "delivered-to-another", "delivered-too-late", "retried-by-its-client", "failed-after-a-rewind"} {
		w.message(id, "orders", int64(20+i), 2)
	}
	w.deliver("orders", 21, 22, 3, func(d *trail.Delivery) { d.Client = "c2" })
	w.deliver("orders", 22, 23, 9)
	w.deliver("orders", 23, 25, 3)
	w.message("retried-by-its-client", trail.WheelTopic, 0, 4, retried, func(m *trail.Message) { m.RealTopic = retry })
	w.settle("acknowledged", "orders", 20, 25, 5)
	w.settle("sent-back", "orders", 24, 25, 50)

	// After any number of deliveries, the commit must still come from one of their clients.
	w.message("committed-by-a-fourth", "orders", 25, 2)
	for i, client := range []string{"c2", "c3", "c4"} {
		w.deliver("orders", 25, 26, int64(2+i), to(client))
	}
	w.settle("acknowledged", "orders", 25, 26, 5)

	always := []string{"slow", "pending", "failed", "dead", "reset-late", "retried-by-its-client"}
	undelivered := []string{"never-delivered", "delivered-to-another", "delivered-too-late", "committed-by-a-fourth"}
	if got, want := w.check(t, inspect.Group{}, ""), describeLate(19, slices.Concat(always, undelivered)...); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := w.check(t, inspect.Group{}, "it's \\ odd"), describeLate(1, "pending"); got != want {
		t.Errorf("with a tag: got %s, want %s", got, want)
	}
	w.shipped = []trail.Shipped{{AtMicros: w.start, Node: "n2", Source: trail.SourceJournal, NotRecorded: 9,
		FromMicros: w.start + 3*second, ToMicros: w.start + 4*second}}
	if got, want := w.check(t, inspect.Group{}, ""), describeLate(19, always...); got != want {
		t.Errorf("with a gap in a journal: got %s, want %s", got, want)
	}
}

func TestResultsOfALateRule(t *testing.T) {
	subscribed := func(filter string) func(*trail.Delivery) { return func(d *trail.Delivery) { d.Subscription = filter } }
	allLate := describeLate(2, "paid", "new")
	for name, c := range map[string]struct {
		build func(w ruleRows)
		group inspect.Group
		want  string
	}{
		"the group is absent": {build: func(ruleRows) {}, want: allLate},
		"the group is stuck": {build: func(w ruleRows) {
			w.deliver("orders", 1, 3, 2)
			w.settle("acknowledged", "orders", 0, 1, -100)
		}, want: allLate},
		"it broadcasts": {build: func(w ruleRows) {
			w.deliver("orders", 1, 3, 2)
			w.settle("began", "orders", -1, 1, -100)
		}, want: deadline.NoAcks},
		"it has used SQL92":   {build: func(w ruleRows) { w.deliver("orders", 0, 1, -100, subscribed("a = 1")) }, want: deadline.Filter},
		"it has wanted a tag": {build: func(w ruleRows) { w.deliver("orders", 0, 1, -100, subscribed("paid")) }, want: describeLate(1, "paid")},
		"a lite topic": {build: func(w ruleRows) {
			w.message("lite", "orders", 0, 5, func(m *trail.Message) { m.QueueID = message.LiteQueues })
		}, want: deadline.LiteTopic},
		"a gap in the log": {build: func(w ruleRows) {
			w.shipped = []trail.Shipped{{AtMicros: w.start, Node: "n1", Broker: "a", Source: trail.SourceLog, NotRecorded: 9,
				FromMicros: w.start + 80*second, ToMicros: w.start + 81*second}}
		}, want: deadline.Gap},
		"any client acknowledges a remoting pop": {build: func(w ruleRows) {
			w.deliver("orders", 1, 3, 2, to("c2"))
			w.settle("acknowledged", "orders", 1, 2, 3)
		}, group: inspect.Group{ConsumeType: "CONSUME_POP"}, want: describeLate(2, "new")},
	} {
		t.Run(name, func(t *testing.T) {
			w := ruleRows{newFixture()}
			w.message("paid", "orders", 1, 1)
			w.message("new", "orders", 2, 1, func(m *trail.Message) { m.Tag = "new" })
			c.build(w)
			if got := w.check(t, c.group, ""); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
