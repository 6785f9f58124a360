package reconciliation

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

func describe(o *reconcile.Outcome) string {
	text := fmt.Sprintf("%s %s %d", o.Row, o.Reason, o.Times)
	if o.Replayed {
		text += " replayed"
	}
	if o.Gap != nil {
		text += " " + o.Gap.Code
	}
	return text
}

// TestOutcomes covers what the simulator does not produce. Each name is also the ID and the key of its message.
func TestOutcomes(t *testing.T) {
	f := newFixture()
	filtered := func(subscription string, listed bool) func(*trail.Delivery) {
		return func(d *trail.Delivery) {
			d.Subscription, d.Filtered = subscription, 1
			if listed {
				d.Skipped = []int64{d.From}
			} else {
				d.To++ // the next message, which is dead-lettered whatever happens here
			}
		}
	}
	cases := []struct {
		name, want string
		do         func(m trail.Message)
	}{
		{"replayed", "repeated replayed 2 replayed", func(m trail.Message) { f.consume(f.again(f.consume(m), "replay:1")) }},
		{"replay-waits", "pending replayed 1 replayed", func(m trail.Message) { f.again(f.consume(m), "replay:1") }},
		{"replay-retried", "repeated replayed 2 replayed", func(m trail.Message) {
			f.consume(f.fail(f.again(f.consume(m), "replay:1"), retryTopic))
		}},
		{"replay-dies", "dead dead 1 replayed", func(m trail.Message) { f.fail(f.again(f.consume(m), "replay:1"), deadTopic) }},
		{"replayed-twice", "repeated replayed 3 replayed", func(m trail.Message) {
			f.consume(f.again(f.consume(m), "replay:1"))
			f.consume(f.fail(f.again(m, "replay:2"), retryTopic))
		}},
		{"duplicate-and-replayed", "repeated replayed 2 replayed", func(m trail.Message) {
			f.deliver(m)
			f.consume(f.again(f.consume(m), "replay:1"))
		}},
		{"skipped-then-replayed", "once replayed 1 replayed", func(m trail.Message) {
			f.settle(m, "reset")
			f.consume(f.again(m, "replay:1"))
		}},
		{"resent", "once resent 1", func(m trail.Message) { f.consume(f.again(f.fail(m, deadTopic), "")) }},
		{"resend-waits", "pending resent 0", func(m trail.Message) { f.again(f.fail(m, deadTopic), "body") }},
		{"client-sent-the-retry", "once retried 1", func(m trail.Message) { f.consume(f.retry(f.consume(m), retryTopic)) }},
		{"reset-back", "repeated reset 2", func(m trail.Message) { f.consume(f.consume(m)) }},
		{"ordered-pop", "unknown lease-ended 1", func(m trail.Message) {
			f.deliver(m, byGRPC)
			f.deliver(m, byGRPC)
			f.settle(m, "acknowledged")
		}},
		{"rows-stored-twice", "once first-attempt 1", func(m trail.Message) {
			f.consume(m)
			f.Messages = append(f.Messages, f.Messages[len(f.Messages)-1])
			f.Deliveries = append(f.Deliveries, f.Deliveries[len(f.Deliveries)-1])
			f.Settlements = append(f.Settlements, f.Settlements[len(f.Settlements)-1])
		}},
		{"dropped-by-the-client", "filtered filtered 0", func(m trail.Message) {
			f.deliver(m, func(d *trail.Delivery) { d.Subscription = "by the client: shipped" })
			f.settle(m, "acknowledged")
		}},
		{"sql", "filtered filtered 0", func(m trail.Message) { f.deliver(m, filtered("a > 1", true)) }},
		{"sql-unlisted", "unknown unlisted 0", func(m trail.Message) { f.deliver(m, filtered("a > 1", false)) }},
		{"dead", "dead dead 0", func(m trail.Message) { f.fail(f.fail(m, retryTopic), deadTopic) }},
		{"moved", "skipped moved 0", func(m trail.Message) { f.settle(m, "acknowledged") }},
		{"in-flight", "pending delivered 0", func(m trail.Message) { f.deliver(m) }},
		{"rebalanced", "unknown redelivered 1", func(m trail.Message) {
			f.deliver(m, to("a"))
			f.deliver(m, to("b"))
			f.commit(m, "b")
		}},
		{"committed-by-another", "unknown delivered-then-skipped 0", func(m trail.Message) {
			f.deliver(m, to("a"))
			f.commit(m, "b")
		}},
		{"tag-mistyped", "unknown delivered-then-filtered 0", func(m trail.Message) {
			f.deliver(m, to("a"))
			f.deliver(m, to("b"), filtered("payed", true))
			f.commit(m, "b")
		}},
		{"reset-after-delivery", "unknown delivered-then-skipped 0", func(m trail.Message) {
			f.deliver(m)
			f.settle(m, "reset")
		}},
		{"retry-skipped", "skipped reset 0", func(m trail.Message) { f.settle(f.fail(m, retryTopic), "reset") }},
		{"lease-expired-and-skipped", "unknown delivered-then-skipped 0", func(m trail.Message) {
			f.deliver(m, byGRPC)
			f.settle(m, "lease-expired")
			f.settle(f.retry(m, retryTopic), "reset")
		}},
		{"slow-send-back", "unknown sent-back-late 1", func(m trail.Message) {
			f.deliver(m)
			f.settle(m, "sent-back")
			retry := f.retry(m, retryTopic)
			f.settle(m, "acknowledged")
			f.consume(retry)
		}},
		{"two-retries", "repeated redelivered 2", func(m trail.Message) {
			f.consume(f.fail(m, retryTopic))
			f.consume(f.retry(m, retryTopic))
		}},
		{"other-broker-group", "pending waiting 0", func(trail.Message) {}}, // at the offset of the first case
	}
	var keys []string
	for _, c := range cases {
		if c.name == "other-broker-group" {
			f.broker = "b"
		}
		c.do(f.send(c.name))
		keys = append(keys, c.name)
	}
	store, q := f.open(t)
	r, statement, all := run(t, store, q)
	fates, err := r.Fates(t.Context(), keys)
	must(t, err)
	for i, c := range cases {
		m := &all[i]
		if got := describe(&m.Outcome); m.ID != c.name || got != c.want || describe(&fates[i].Outcome) != c.want {
			t.Errorf("%s: got %q for the message %s and %q for the key, want %q", c.name, got, m.ID,
				describe(&fates[i].Outcome), c.want)
		}
		life, err := store.Lifecycle(t.Context(), c.name)
		must(t, err)
		life.Messages = slices.CompactFunc(life.Messages, func(a, b trail.Message) bool { return a.Position == b.Position })
		if problem := disagreement(&q.Group, m, life.Messages[0].Position, life); problem != "" {
			t.Errorf("%s: %s", c.name, problem)
		}
	}
	compareDeadlines(t, store, q, &f.Rows, new(deadlineCounts))
	repeated := statement.Rows[slices.Index(reconcile.Rows, reconcile.Repeated)]
	if repeated.Messages != 6 || repeated.Replayed != 4 || statement.InLog != int64(len(cases)) || statement.Balanced ||
		!strings.HasPrefix(statement.Text, "4 of 28 messages were dead-lettered") {
		t.Errorf("got %+v", statement)
	}
	var paged []reconcile.Message
	for s := (reconcile.Selection{Limit: 10}); len(paged) < len(all); s.After = &paged[len(paged)-1].Position {
		paged = append(paged, list(t, r, s)...)
	}
	if !reflect.DeepEqual(paged, all) {
		t.Errorf("the pages have %+v", paged)
	}
}

func TestFatesOfKeys(t *testing.T) {
	const odd = `it's\{a:b}?$1.订单`
	f := newFixture()
	f.consume(f.send("early"))
	from := f.tick()
	f.consume(f.send(odd))
	f.consume(f.send("twice"))
	f.consume(f.send("twice"))
	f.consume(f.send("one-retried"))
	f.consume(f.fail(f.send("one-retried"), retryTopic))
	f.consume(f.store(trail.Message{ID: "1", Topic: "orders", Keys: []string{"both", "one-dead"}}))
	f.consume(f.store(trail.Message{ID: "2", Topic: "orders", Keys: []string{"both"}}))
	f.fail(f.store(trail.Message{ID: "3", Topic: "orders", Keys: []string{"one-dead"}}), deadTopic)
	f.store(trail.Message{ID: "4", Topic: trail.WheelTopic, RealTopic: "orders", Timing: trail.TimingParked, Keys: []string{"later"}})
	f.store(trail.Message{ID: "5", Topic: trail.HalfTopic, RealTopic: "orders", Timing: trail.TimingHalf, Keys: []string{"half"}})
	f.store(trail.Message{ID: "6", Topic: "payments", Keys: []string{"elsewhere"}})
	store, q := f.open(t)
	q.FromMicros = from
	r, _, _ := run(t, store, q)
	want := []string{"early", "not-sent other-period 0", odd, "once first-attempt 1", "twice", "repeated sent-twice 2",
		"one-retried", "repeated sent-twice 2", "both", "once first-attempt 2", "one-dead", "dead dead 1",
		"later", "not-sent scheduled 0", "half", "not-sent uncommitted 0", "elsewhere", "not-sent never 0"}
	var keys []string
	for pair := range slices.Chunk(want, 2) {
		keys = append(keys, pair[0])
	}
	fates, err := r.Fates(t.Context(), keys)
	must(t, err)
	for i := range fates {
		if got := describe(&fates[i].Outcome); got != want[2*i+1] {
			t.Errorf("%s: got %q, want %q", keys[i], got, want[2*i+1])
		}
	}
}

func TestMessageThatOnlyTheLogHas(t *testing.T) {
	f := newFixture()
	f.consume(f.send("before"))
	f.tick()
	lost := f.send("lost")
	f.shipped = []trail.Shipped{{AtMicros: f.now, Node: "n1", Broker: "a", Source: trail.SourceLog, NotRecorded: 1,
		FromMicros: lost.AppendedMicros, ToMicros: lost.AppendedMicros}}
	f.tick()
	f.consume(f.send("after"))
	store, q := f.open(t)
	r, _, all := run(t, store, q)
	fates, err := r.Fates(t.Context(), []string{"lost"})
	must(t, err)
	got := []string{describe(&all[0].Outcome), describe(&all[1].Outcome), describe(&all[2].Outcome), describe(&fates[0].Outcome)}
	want := []string{"once first-attempt 1", "unknown unrecorded 0 hole", "once first-attempt 1", "unknown not-found 0 hole"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A failed leader's journal may lack a delivery until its node has restarted on a machine that kept running.
func TestFailedLeader(t *testing.T) {
	for restart, want := range map[string]string{
		"none": "unknown uncounted 1 led-anew", "rebooted": "unknown uncounted 1 led-anew",
		trail.JournalIntact: "once first-attempt 1",
	} {
		t.Run(restart, func(t *testing.T) {
			f := newFixture()
			f.event("n1", trail.KindLeaderChange, trail.LeaderChange("a", trail.StateLeads, "n1", 1))
			from := f.tick()
			pulled, popped := f.send("pulled"), f.send("popped")
			f.event("n2", trail.KindLeaderChange, trail.LeaderChange("a", trail.StateLeads, "n2", 2))
			f.consume(pulled)
			f.deliver(popped, byGRPC)
			f.settle(popped, "acknowledged")
			if restart != "none" {
				f.event("n1", "start", map[string]string{trail.DetailJournal: restart})
				f.event("n1", trail.KindLeaderChange, trail.LeaderChange("a", trail.StateFollows, "n2", 2))
			}
			store, q := f.open(t)
			q.FromMicros = from
			_, _, all := run(t, store, q)
			if got := describe(&all[0].Outcome); got != want || all[1].Row != reconcile.Once {
				t.Errorf("got %q and %+v, want %q and once", got, all[1], want)
			}
			q.Ordered = true // only the journal records that an ordered pop returned a message again
			if _, _, all = run(t, store, q); describe(&all[1].Outcome) != want {
				t.Errorf("got %q for the pop of a FIFO topic, want %q", describe(&all[1].Outcome), want)
			}
		})
	}
}

func TestRecreatedTopic(t *testing.T) {
	f := newFixture()
	f.consume(f.send("old"))
	f.event("n1", trail.AboutTopic, map[string]string{trail.DetailCode: trail.TopicDeleted})
	f.Happenings[0].Topic = "orders"
	clear(f.next)
	f.send("new")
	store, q := f.open(t)
	f.Messages = f.Messages[1:] // the log's index has only the new topic
	_, s, all := run(t, store, q)
	if len(all) != 1 || all[0].ID != "new" || all[0].Row != reconcile.Pending || s.TopicDeletedMicros == 0 {
		t.Errorf("got %+v in %+v", all, s)
	}
}

// A leader that loses power soon after its election loses the records of both the election and its deliveries. After
// the reboot, it can record the next election before it records its start.
func TestLeaderKnownOnlyFromAFollower(t *testing.T) {
	f := newFixture()
	change := func(node, state, leader string, term uint64) {
		f.event(node, trail.KindLeaderChange, trail.LeaderChange("a", state, leader, term))
	}
	change("n1", trail.StateLeads, "n1", 1)
	from := f.tick()
	m := f.send("pulled")
	change("n1", trail.StateStops, "n1", 1)
	change("n1", trail.StateFollows, "n2", 2)
	f.settle(m, "acknowledged")
	change("n2", trail.StateNoLeader, "", 3)
	f.event("n2", "start", nil)
	change("n1", trail.StateLeads, "n1", 3)
	store, q := f.open(t)
	q.FromMicros = from
	if _, _, all := run(t, store, q); describe(&all[0].Outcome) != "unknown incomplete 0 led-anew" {
		t.Errorf("got %q, want unknown because of the leader change", describe(&all[0].Outcome))
	}
	life, err := store.Lifecycle(t.Context(), m.ID)
	must(t, err)
	past, err := store.Past(t.Context(), from, f.tick())
	must(t, err)
	for name, gaps := range map[string][]trail.Gap{"lifecycle": life.Coverage.Gaps, "review": past.Coverage.Gaps} {
		if !slices.ContainsFunc(gaps, func(g trail.Gap) bool { return g.Code == trail.GapLeaderChange }) {
			t.Errorf("the %s has no gap for the leader change: %+v", name, gaps)
		}
	}
}

func TestMessagesNameTheirConsumer(t *testing.T) {
	f := newFixture()
	for _, m := range []struct{ key, received, committed string }{{"1", "a", "a"}, {"2", "b", "b"}, {"3", "a", "b"}, {"4", "a", "a"}} {
		sent := f.send(m.key)
		f.deliver(sent, to(m.received))
		f.commit(sent, m.committed)
	}
	store, q := f.open(t)
	r, _, _ := run(t, store, q)
	for consumer, want := range map[string]string{"a": "1a 4a ", "b": "2b ", "": "1a 2b 3 4a "} {
		got := ""
		for _, m := range list(t, r, reconcile.Selection{Consumer: consumer, Limit: 10}) {
			got += m.ID + m.Consumer + " "
		}
		if got != want {
			t.Errorf("consumer %q: got %q, want %q", consumer, got, want)
		}
	}
}

// A second ack of a popped message, whose delivery is in a gap, leaves open how often it was consumed.
func TestSecondAckInAGap(t *testing.T) {
	f := newFixture()
	m := f.send("twice")
	f.deliver(m, byGRPC)
	f.settle(m, "acknowledged")
	f.shipped = append(f.shipped, trail.Shipped{AtMicros: f.now, Node: "n1", Broker: "a", Source: trail.SourceJournal, FromMicros: f.now,
		ToMicros: f.tick(), NotRecorded: 1})
	f.settle(m, "acknowledged")
	store, q := f.open(t)
	if _, _, all := run(t, store, q); describe(&all[0].Outcome) != "unknown uncounted 1 hole" {
		t.Errorf("got %s", describe(&all[0].Outcome))
	}
}

// A commit after retention has deleted a copy does not show that its consumer has stopped retrying it locally.
func TestEarlierCopyDeletedBeforeItsCommit(t *testing.T) {
	f := newFixture()
	deleted := func(m trail.Message) {
		f.Happenings = append(f.Happenings, trail.Event{AtMicros: f.tick(), Kind: trail.DeletedUnread, Topic: m.Topic, Group: "billing",
			Detail: map[string]string{trail.DetailCode: trail.UnreadDeleted, trail.DetailBroker: "a", "queue": "0", "firstOffset": "0", "lastOffset": "0"}})
	}
	f.step = 100_000
	m := f.send("gone")
	f.deliver(m)
	f.settle(m, "sent-back")
	retry := f.retry(m, retryTopic)
	deleted(m)
	f.settle(m, "acknowledged")
	deleted(retry)
	store, q := f.open(t)
	life, err := store.Lifecycle(t.Context(), "gone")
	must(t, err)
	if v := verdict.Of(m, life, []inspect.Group{q.Group}, f.now/1000+60_000)[0]; v.State != verdict.Unknown || v.Because != fate.ThenDeleted {
		t.Errorf("got %s (%s)", v.State, v.Because)
	}
}
