package groups

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

const ms = int64(1000)

func TestWhoIsSlow(t *testing.T) {
	three := func(change func(*worker)) []worker {
		all := []worker{
			{id: "invoicing-1", queue: 0, micros: 20 * ms, threads: 20, every: 250 * ms},
			{id: "invoicing-2", queue: 1, micros: 25 * ms, threads: 20, every: 330 * ms},
			{id: "invoicing-3", queue: 2, micros: 20 * ms, threads: 20, every: 270 * ms},
		}
		change(&all[2])
		return all
	}
	none := func(*worker) {}
	for _, c := range []struct {
		name  string
		look  *Look
		code  string
		text  string // "": not compared
		marks string // of the first member
	}{
		{"pulling members that are alike", run(300, three(none)...), "members-same-holds", "", ""},
		{"one takes 3 s, and keeps up", run(300, three(func(w *worker) { w.micros = 3 * second })...),
			"member-slow-holds", "", Slow},
		{"one takes 3 s with one thread, and is far behind", run(300,
			three(func(w *worker) { w.micros, w.threads = 3*second, 1 })...), "member-slow-piles", "", Slow},
		{"one hangs", run(300, three(func(w *worker) { w.stuckAt = 100 * second })...), "member-hung",
			"invoicing-3 has had messages for 3 min 19 s and acknowledges none.", Hung},
		{"popping members that are alike", run(60, worker{id: "a", micros: 20 * ms, every: 100 * ms, pops: true},
			worker{id: "b", queue: 1, micros: 22 * ms, every: 100 * ms, pops: true}), "members-alike-holds",
			"The members are alike: they need 20 ms to 22 ms from taking a message to acknowledging it.", ""},
		{"one of them takes 3 s", run(60, worker{id: "a", micros: 20 * ms, every: 100 * ms, pops: true},
			worker{id: "b", queue: 1, micros: 3 * second, threads: 99, every: 100 * ms, pops: true}),
			"member-slow-holds", "b needs 3 s from taking a message to acknowledging it, the others 20 ms.", Slow},
		{"one member", run(60, worker{id: "a", micros: 20 * ms, every: 100 * ms, pops: true}), "member-alone-holds",
			"There is one member; it needs 20 ms from taking a message to acknowledging it.", ""},
		{"nothing came", run(60, worker{id: "a", every: 100 * second, pops: true}), "members-few", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := WhoIsSlow(c.look)
			t.Log(got.Answer.Text)
			for _, m := range got.List {
				t.Logf("%s %+v", m.ClientID, m.Held)
			}
			if got.Answer.Code != c.code || c.text != "" && got.Answer.Text != c.text || got.List[0].Mark != c.marks {
				t.Errorf("got %s %q, marked %q", got.Answer.Code, got.Answer.Text, got.List[0].Mark)
			}
		})
	}
}

// Clients whose threads all hang ask for nothing. After two minutes they drop what they have, and fetch it anew: they
// hang all the same. After a new start they do not.
func TestAHungMemberFetchesAnew(t *testing.T) {
	for connected, mark := range map[int64]string{start - 3600*second: Hung, start + 250*second: ""} {
		l := run(300, worker{id: "a", micros: 20 * ms, threads: 20, every: 250 * ms},
			worker{id: "b", queue: 1, micros: 20 * ms, threads: 20, every: 250 * ms, stuckAt: 100 * second})
		b := &l.Group.Queues[1]
		again := trail.Delivery{Broker: b.Broker, Topic: b.Topic, QueueID: b.QueueID, From: b.Committed, To: b.Max,
			Client: "b", SentMicros: l.ToMicros - 10*second, Messages: uint32(b.Lag)}
		l.Work.Deliveries = append(slices.DeleteFunc(l.Work.Deliveries, func(d trail.Delivery) bool {
			return d.SentMicros >= again.SentMicros
		}), again)
		l.Group.Members[1].ConnectedAt = connected / 1000
		got := WhoIsSlow(l)
		i := slices.IndexFunc(got.List, func(m Member) bool { return m.ClientID == "b" })
		if got.List[i].Mark != mark || mark != "" && got.Answer.Text !=
			"b has had messages for 3 min 20 s and acknowledges none." {
			t.Errorf("%q, marked %q", got.Answer.Text, got.List[i].Mark)
		}
	}
}

// A member may work for longer on what it has than the span is long: then no message is seen from taking to
// acknowledging it.
func TestAMemberWithOldMessages(t *testing.T) {
	all := append(workers(2, worker{micros: 20 * ms, threads: 20, every: 100 * ms}),
		worker{id: "late", queue: 2, micros: 3 * second, threads: 1, every: 100 * ms})
	l := run(900, all...)
	l.Work.SampleMicros, l.FromMicros = l.ToMicros-200*second, l.ToMicros-200*second
	l.Work.Deliveries = slices.DeleteFunc(l.Work.Deliveries,
		func(d trail.Delivery) bool { return d.SentMicros < l.Work.SampleMicros })
	l.Work.Settlements = slices.DeleteFunc(l.Work.Settlements,
		func(s trail.Settlement) bool { return s.AtMicros < l.Work.SampleMicros })
	if got := WhoIsSlow(l); got.Answer.Code != "member-slow-piles" || got.List[0].ClientID != "late" {
		t.Errorf("%+v", got)
	}
}

// A member that reconnects has not done all its work since then; one that left is told last.
func TestRatesOfMembersThatComeAndGo(t *testing.T) {
	l := run(300, worker{id: "a", micros: 20 * ms, every: 100 * ms, pops: true},
		worker{id: "b", queue: 1, micros: 20 * ms, every: 100 * ms, pops: true})
	for i := range l.Work.Members {
		l.Work.Members[i].FirstMicros, l.Work.Members[i].LastMicros = start, l.ToMicros
	}
	l.Group.Members = l.Group.Members[1:]
	l.Group.Members[0].ConnectedAt = l.ToMicros/1000 - 5000
	got := WhoIsSlow(l).List
	if len(got) != 2 || got[0].ClientID != "b" || got[1].Online || got[0].Taken > 11 || got[1].Taken > 11 {
		t.Errorf("%+v", got)
	}
}

// Members that pop share all queues; the broker knows who asked last, which is no owner. Those who pulled before them
// are timed in their own way.
func TestAGroupThatMovedToGRPC(t *testing.T) {
	l := run(300, worker{id: "old", micros: 3 * second, threads: 20, every: 250 * ms},
		worker{id: "a", queue: 1, micros: 20 * ms, every: 250 * ms, pops: true},
		worker{id: "b", queue: 2, micros: 3 * second, threads: 99, every: 250 * ms, pops: true})
	l.Group.Members = l.Group.Members[1:]
	for i := range l.Group.Queues {
		l.Group.Queues[i].Client, l.Group.Queues[i].LastPull = "b", l.ToMicros/1000
	}
	got := WhoIsSlow(l)
	if got.Answer.Text != "b needs 3 s from taking a message to acknowledging it, the others 20 ms." ||
		len(got.Notes) != 0 || got.List[0].Queues != -1 || got.List[0].Held.How != HowExact ||
		got.List[2].Held.How != HowCommits {
		t.Errorf("%+v", got)
	}
	if o := OwnersOf(l); o.Answer.Code != "owners-shared" {
		t.Errorf("%+v", o)
	}
}

// A quiet group of gRPC clients has members that asked last, and no idle ones.
func TestAQuietGroupOfGRPC(t *testing.T) {
	l := run(300, workers(3, worker{every: 1000 * second, pops: true})...)
	l.Work = trail.GroupWork{}
	for i := range l.Group.Members {
		l.Group.Members[i].Version = "5.1.4"
	}
	for i := range l.Group.Queues {
		l.Group.Queues[i].Client, l.Group.Queues[i].LastPull = "m0", l.ToMicros/1000
	}
	if got := WhoIsSlow(l); got.Answer.Code != "members-quiet" || len(got.Notes) != 0 || got.List[0].Mark != "" {
		t.Errorf("%+v", got)
	}
}

// After a restart of the broker clients pull and commit before they have said who they are.
func TestClientsThatReconnect(t *testing.T) {
	l := run(300, workers(3, worker{micros: 20 * ms, threads: 20, every: 250 * ms})...)
	for i := range l.Work.Deliveries {
		if d := &l.Work.Deliveries[i]; d.SentMicros > start+100*second && d.SentMicros < start+102*second {
			d.Client = ""
		}
	}
	for i := range l.Work.Settlements {
		if s := &l.Work.Settlements[i]; s.AtMicros > start+100*second && s.AtMicros < start+102*second {
			s.Client = ""
		}
	}
	l.Work.Members = append(l.Work.Members, trail.MemberWork{Protocol: "remoting", Taken: 8})
	got := WhoIsSlow(l)
	if got.Answer.Code != "members-same-holds" || len(got.List) != 3 || got.List[0].Held.How != HowCommits {
		t.Errorf("%+v", got)
	}
}

// A program that began a moment ago is slower for a while. Soon it is as quick as the others, or it is slow.
func TestANewMemberMayBeSlower(t *testing.T) {
	for _, c := range []struct {
		ago, micros int64
		mark        string
	}{{60 * second, 120 * ms, ""}, {180 * second, 120 * ms, Slow}, {60 * second, 600 * ms, Slow}} {
		l := run(300, worker{id: "a", micros: 20 * ms, every: 1000 * ms, pops: true},
			worker{id: "b", queue: 1, micros: c.micros, every: 1000 * ms, pops: true})
		for i := range l.Group.Members {
			l.Group.Members[i].ConnectedAt = (l.ToMicros - c.ago) / 1000
		}
		got := WhoIsSlow(l)
		i := slices.IndexFunc(got.List, func(m Member) bool { return m.ClientID == "b" })
		if got.List[i].Mark != c.mark {
			t.Errorf("%+v: marked %q: %s", c, got.List[i].Mark, got.Answer.Text)
		}
	}
}

// Members that worked on a burst had messages for long, as each waits for those before it. One that came after it had
// none so long, and the others are not slow for that: what counts is the time in which all are there.
func TestWhoWorkedOnABurstIsNotSlow(t *testing.T) {
	for joined, mark := range map[int64]string{start - 3600*second: Slow, start + 298*second: ""} {
		l := run(300, worker{id: "a", micros: 600 * ms, every: 1000 * ms, pops: true},
			worker{id: "b", queue: 1, micros: 10 * ms, every: 1000 * ms, pops: true})
		l.Group.Members[1].ConnectedAt = joined / 1000
		got := WhoIsSlow(l)
		i := slices.IndexFunc(got.List, func(m Member) bool { return m.ClientID == "a" })
		if got.List[i].Mark != mark {
			t.Errorf("joined at %d: marked %q, want %q: %s", joined, got.List[i].Mark, mark, got.Answer.Text)
		}
	}
}

// A member that had most of its messages in hand while the broker stalled is not slow for that. A slow one still is.
func TestAStallOfTheBrokerIsNoMembersFault(t *testing.T) {
	for _, c := range []struct {
		name   string
		micros int64 // that a needs for a message
		taken  int64 // by a; 14 are taken before the stall is over
		stall  int64 // µs
		noted  bool
		slow   string
	}{
		{"a long stall without its event", 150 * ms, 14, 1500 * ms, false, "a"},
		{"with it", 150 * ms, 14, 1500 * ms, true, ""},
		{"a stall that is too short for an event", 150 * ms, 14, 590 * ms, false, ""},
		{"a is slow", 5000 * ms, 14, 700 * ms, true, "a"},
		{"a is a little slow, again and again", 550 * ms, 200, 590 * ms, false, "a"},
	} {
		stall := trail.Stall{From: start + 20*ms, To: start + 20*ms + c.stall}
		l := run(30, worker{id: "a", micros: c.micros, every: 10 * ms, threads: 600, pops: true},
			worker{id: "b", queue: 1, micros: 150 * ms, every: 200 * ms, pops: true})
		l.Work.Deliveries = slices.DeleteFunc(l.Work.Deliveries,
			func(d trail.Delivery) bool { return d.Client == "a" && d.From >= c.taken })
		for i := range l.Work.Settlements {
			if s := &l.Work.Settlements[i]; s.AtMicros > stall.From {
				s.AtMicros = max(s.AtMicros, stall.To)
			}
		}
		if c.noted {
			l.Work.Stalls = []trail.Stall{stall}
		}
		got, slow := WhoIsSlow(l), ""
		for _, m := range got.List {
			if m.Mark == Slow {
				slow += m.ClientID
			}
		}
		if slow != c.slow {
			t.Errorf("%s: %q is slow, expected %q: %s", c.name, slow, c.slow, got.Answer.Text)
		}
	}
}

// Commits that waited for a stalled broker say nothing of a member's time, either.
func TestCommitsDuringAStallAreNotTimed(t *testing.T) {
	l := run(60, worker{id: "a", micros: 3000 * ms, every: 1000 * ms, threads: 8})
	if h := handsOf(l)["a"]; len(h.until) == 0 || len(h.looks) == 0 {
		t.Fatalf("without a stall: %+v", h)
	}
	for at := start; at < l.ToMicros; at += second {
		l.Work.Stalls = append(l.Work.Stalls, trail.Stall{From: at, To: at + second})
	}
	if h := handsOf(l)["a"]; len(h.until)+len(h.looks) > 0 || h.since == 0 {
		t.Errorf("with stalls all the time: %+v", h)
	}
}
