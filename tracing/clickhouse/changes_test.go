package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

const aSecond = 1_000_000 // µs

func testEvent(kind, topic, group, client, text string, seconds int64, detail ...string) trail.Event {
	h := trail.Event{AtMicros: at + seconds*aSecond, Kind: kind, Topic: topic, Group: group, Client: client,
		Node: "node-1", Text: text, Count: 1, Detail: map[string]string{}}
	for i := 0; i < len(detail); i += 2 {
		h.Detail[detail[i]] = detail[i+1]
	}
	return h
}

// A consumer that restarts constantly must not crowd out other events, and an event that several
// nodes recorded is returned once.
func TestChanges(t *testing.T) {
	s := openPooled(t)
	const restarts = 1000
	write(t, s, "t", func(b trail.Sink) {
		add := func(h trail.Event) { b.Event(&h) }
		add(testEvent("topic", "orders", "", "", "topic created", 0))
		add(testEvent("deploy", "", "", "", "prices 4.1", 1))
		add(testEvent(trail.KindRefusal, "orders", "billing", "x", "no", 2))
		add(testEvent("connect", "", "", "x", "GO 2", 3))
		add(testEvent(trail.KindLeaderChange, "", "", "", "node-2 follows", 4, trail.DetailState, trail.StateFollows))
		for i := range int64(restarts) {
			id := fmt.Sprintf("10.0.0.7@%d#%d", 40+i, 99*i)
			h := testEvent("rebalance", "", "billing", id, "a consumer joined", 100+20*i)
			add(h)
			h.AtMicros, h.Node = h.AtMicros+5000, "node-2"
			add(h)
		}
		add(testEvent("rebalance", "", "audit", "10.0.0.7@9#9", "a consumer joined", 7000))
	})
	read := func(q trail.ChangesQuery) (others []string, flaps []trail.Repeated) {
		t.Helper()
		q.FromMicros, q.ToMicros = at, at+100_000*aSecond
		all, err := s.Changes(context.Background(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range all {
			if r.Group == "billing" {
				flaps = append(flaps, r)
			} else {
				others = append(others, fmt.Sprint(r.Kind, " ", r.Topic, r.Group, " ", r.Times))
			}
		}
		return others, flaps
	}
	others, flaps := read(trail.ChangesQuery{})
	if want := []string{"rebalance audit 1", "deploy  1", "topic orders 1"}; !slices.Equal(others, want) {
		t.Errorf("found %q, want %q", others, want)
	}
	if len(flaps) != trail.MaxSimilarChanges || flaps[0].Times != restarts || flaps[0].SinceMicros != at+100*aSecond ||
		flaps[0].AtMicros != at+(100+20*(restarts-1))*aSecond || flaps[0].Node != "node-1" {
		t.Errorf("%d rows, %+v", len(flaps), flaps[0])
	}
	others, flaps = read(trail.ChangesQuery{Topics: []string{"other"}, Groups: []string{"audit"}})
	if want := []string{"rebalance audit 1", "deploy  1"}; !slices.Equal(others, want) || len(flaps) > 0 {
		t.Errorf("of another topic and group: %q, %d of billing", others, len(flaps))
	}
	made, err := s.TopicEvents(context.Background(), []string{"orders", "other"}, at-aSecond)
	if err != nil || len(made) != 1 || made[0].Text != "topic created" || made[0].AtMicros != at {
		t.Errorf("events of topics: %+v %v", made, err)
	}
}

// The console resets a group one queue at a time. Resets of two queues are separate events even if
// their counts are equal.
func TestResetsAreNotMerged(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		for i := range int32(3) {
			r := trail.Reset{By: "ann", Again: 40}
			r.AddQueue("broker-a", i, 50, 10)
			h := testEvent(trail.AboutReset, "orders", "billing", "", "back: 40 messages will be redelivered", int64(i))
			h.Detail = r.Detail()
			b.Event(&h)
		}
	})
	all, err := s.Changes(context.Background(), trail.ChangesQuery{FromMicros: at, ToMicros: at + 100*aSecond})
	if err != nil || len(all) != 3 || all[0].Times != 3 {
		t.Errorf("%+v %v", all, err)
	}
}

func TestFlow(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		for i := range 120 {
			m := testMessage(i)
			m.QueueID, m.QueueOffset, m.AppendedMicros = 0, int64(i), at+int64(i)*aSecond
			m.ReceivedMicros, m.AckedMicros = m.AppendedMicros, m.AppendedMicros+1000
			if i%2 == 1 {
				m.Topic = "other"
			}
			b.Message(&m)
		}
		d := someDelivery
		d.QueueID, d.From, d.To, d.Messages, d.SentMicros = 0, 0, 7, 7, at+3*aSecond
		b.Delivery(&d)
		a := someSettlement
		a.QueueID, a.To, a.AtMicros = 0, 5, at+4*aSecond
		b.Settlement(&a)
		a.Group = "audit"
		b.Settlement(&a)
	})
	for _, c := range []struct {
		name string
		q    trail.FlowQuery
		want string
	}{
		{"a group's, by ten seconds", trail.FlowQuery{Topics: []string{"orders"}, Group: someDelivery.Group,
			StepMicros: 10 * aSecond}, "store 60, deliver 7, ack 5"},
		{"all, by ten seconds", trail.FlowQuery{StepMicros: 10 * aSecond}, "store 120, deliver 7, ack 10"},
		{"a group's, by minutes", trail.FlowQuery{Topics: []string{"orders"}, Group: someDelivery.Group,
			StepMicros: 60 * aSecond}, "store 60, deliver 7, ack 5"},
		{"a topic's, by minutes", trail.FlowQuery{Topics: []string{"other"}, StepMicros: 60 * aSecond}, "store 60"},
	} {
		c.q.FromMicros, c.q.ToMicros = at-at%(60*aSecond), at+180*aSecond
		rates, err := s.Flow(context.Background(), c.q)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		sums := map[string]uint64{}
		for _, r := range rates {
			sums[r.Step] += r.Count
			if r.Step == "store" && (r.P99 < 900 || r.P99 > 1100) || r.AtMicros%c.q.StepMicros != 0 {
				t.Errorf("%s: %+v", c.name, r)
			}
		}
		var got []string
		for _, step := range []string{"store", "deliver", "ack"} {
			if sums[step] > 0 {
				got = append(got, fmt.Sprint(step, " ", sums[step]))
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %s", c.name, got, c.want)
		}
	}
}
