package clickhouse

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// The trail shows a failover's leaders, the gap between them, and the events in the lifecycle of a
// message that spans it.
func TestFailoverHistory(t *testing.T) {
	s := openPooled(t)
	const second = int64(1_000_000)
	m := testMessage(1)
	m.Term, m.AppendedMicros, m.AckedMicros = 4, at+10*second, at+10*second+300
	last := testMessage(2) // its ack time was lost with the leader's journal
	last.Term, last.AppendedMicros, last.AckedMicros = 4, at+11*second, 0
	write(t, s, "t", func(b trail.Sink) {
		for _, c := range []struct {
			at                  int64
			node, broker, state string
			term                uint64
		}{
			{at, "node-1", "broker-a", trail.StateLeads, 4},
			{at + 12*second, "node-2", "broker-a", trail.StateNoLeader, 4},
			{at + 13*second, "node-2", "broker-a", trail.StateLeads, 6},
			{at + 13*second, "node-3", "broker-b", trail.StateLeads, 9},
			{at + 30*second, "node-2", "broker-a", trail.StateStops, 6},
			{at + 30*second + 5, "node-3", "broker-a", trail.StateLeads, 7},
		} {
			b.Event(&trail.Event{AtMicros: c.at, Kind: trail.KindLeaderChange, Node: c.node, Count: 1,
				Detail: trail.LeaderChange(c.broker, c.state, "", c.term)})
		}
		b.Message(&m)
		b.Message(&last)
		after := someDelivery
		after.QueueID, after.From, after.To = m.QueueID, m.QueueOffset, m.QueueOffset+1
		after.RequestedMicros, after.SentMicros, after.Node = at+14*second, at+14*second, "node-2"
		b.Delivery(&after)
	})
	var leaders trail.Leaders = s
	got, err := leaders.Leaders(context.Background(), "broker-a", at+5*second, at+20*second)
	want := []trail.Leadership{
		{Broker: "broker-a", Term: 4, Node: "node-1", FromMicros: at, ToMicros: last.AppendedMicros,
			GapMicros: 2 * second},
		{Broker: "broker-a", Term: 6, Node: "node-2", FromMicros: at + 13*second},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v: got  %+v\nwant %+v", err, got, want)
	}
	l, err := s.Lifecycle(context.Background(), m.ID)
	if err != nil || len(l.Messages) != 1 || len(l.Deliveries) != 1 {
		t.Fatalf("%+v %v", l, err)
	}
	if n := len(l.Events); n != 5 { // only the events of its own broker group
		t.Errorf("%d happenings: %+v", n, l.Events)
	}
}

func TestFailedLeadersGapClosesWhenItsNodeReturns(t *testing.T) {
	s, m := openPooled(t), testMessage(1)
	const second = int64(1_000_000)
	m.Term, m.AppendedMicros, m.AckedMicros = 4, at+10*second, at+10*second+300
	change := func(seconds int64, node, state string, term uint64) *trail.Event {
		return &trail.Event{AtMicros: at + seconds*second, Kind: trail.KindLeaderChange, Node: node, Count: 1,
			Detail: trail.LeaderChange(m.Broker, state, "", term)}
	}
	wantGap := func(want bool) {
		t.Helper()
		l, err := s.Lifecycle(t.Context(), m.ID)
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(l.Coverage.Gaps, func(g trail.Gap) bool { return g.Code == trail.GapLeaderChange }) != want {
			t.Errorf("gaps %+v", l.Coverage.Gaps)
		}
	}
	write(t, s, "failover", func(b trail.Sink) {
		b.Message(&m)
		b.Event(change(0, "node-1", trail.StateLeads, 4))
		b.Event(change(13, "node-2", trail.StateLeads, 5))
	})
	wantGap(true)
	write(t, s, "return", func(b trail.Sink) {
		b.Event(&trail.Event{AtMicros: at + 20*second, Kind: "start", Node: "node-1", Count: 1,
			Detail: map[string]string{trail.DetailJournal: trail.JournalIntact}})
		b.Event(change(21, "node-1", trail.StateFollows, 5))
	})
	wantGap(false)
}
