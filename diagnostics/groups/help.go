package groups

import (
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
)

// Help is what would help a group that is behind, with the numbers that it rests on.
type Help struct {
	Answer    Sentence   `json:"answer"`
	Notes     []Sentence `json:"notes"`
	Flow      Flow       `json:"flow"`
	Members   int        `json:"members"`
	More      int        `json:"moreMembers"`     // that would keep up; 0: none, or not known
	Pace      int64      `json:"paceMicros"`      // between two messages of one member now; 0: not known
	Needed    int64      `json:"neededMicros"`    // at which these members would keep up
	CaughtUp  int64      `json:"caughtUpMicros"`  // in how long the backlog is gone; 0: never like this, or not known
	DeletesIn int64      `json:"deletesInMicros"` // until retention takes unread messages; 0: not known, or none wait
}

// WhatHelps says what would help. odd is the answer of WhoIsSlow, which comes first where a single member is the cause.
func WhatHelps(l *Look, f Flow, m *Members) Help {
	h := Help{Flow: f, Members: len(l.online())}
	if l.DeletesAt > 0 && f.Lag > 0 {
		h.DeletesIn = max(1, l.DeletesAt*1000-l.NowMicros)
	}
	h.Answer = h.decide(l, m)
	h.overrule(l.current())
	h.retention(&f)
	h.Notes = append(h.Notes, l.silentNotes()...)
	return h
}

// behindSeconds is how much of its own work a group may have before it: offsets are committed every five seconds.
const behindSeconds = 15

// behind says that messages wait for members, not only for the next commit.
func (f *Flow) behind() bool {
	return float64(f.Lag) > max(fewMessages, f.Out*behindSeconds)
}

func (h *Help) decide(l *Look, m *Members) Sentence {
	f := &h.Flow
	pairs := []string{"in", rate(f.In), "out", rate(f.Out), "lag", number(f.Lag), "members", number(int64(h.Members)),
		"queues", number(int64(f.Queues))}
	if s, ok := stranded(&l.Group); ok {
		return s
	}
	switch {
	case l.Group.Model == broadcasting:
		return say("help-broadcast")
	case f.Lag == 0 && f.SpanMicros == 0:
		return say("help-none-waits", pairs...)
	case !l.Group.ConsumeEnable:
		return say("help-disabled", pairs...)
	case h.Members == 0 && l.Group.Awaited > 0:
		return say("members-awaited", "members", number(int64(l.Group.Awaited)))
	case h.Members == 0 && f.Lag > 0:
		return say("help-start", pairs...)
	case f.SpanMicros == 0:
		return say("help-untold", append(pairs, "reason", l.NoTrail)...)
	case !f.behind():
		return say("help-keeps-up", pairs...)
	}
	if s, ok := h.single(l, m, pairs); ok {
		return s
	}
	if n := l.restarts(flowSpan); !f.Busy && n >= flapping {
		return say("help-restless", append(pairs, "times", number(int64(n)), "span", verdict.Span(flowSpan))...)
	}
	if f.interrupted != "" {
		return say("help-after-"+f.interrupted, pairs...)
	}
	if !f.Busy {
		return say("help-early", pairs...)
	}
	return h.capacity(l, pairs)
}

// stranded reports a backlog in queues that no consumer reads. It never clears by itself, however small it is.
func stranded(g *inspect.Group) (Sentence, bool) {
	at := slices.IndexFunc(g.Queues, func(q inspect.GroupQueue) bool { return q.Stranded != "" && q.Lag > 0 })
	if at < 0 {
		return Sentence{}, false
	}
	first, n := &g.Queues[at], int64(0)
	for i := range g.Queues {
		if q := &g.Queues[i]; q.Topic == first.Topic && q.Stranded == first.Stranded {
			n += q.Lag
		}
	}
	return say("help-stranded-"+first.Stranded, "lag", number(n), "topic", first.Topic), true
}

// Shares of the backlog from which on one cause is the cause.
const mostOfLag = 0.6

// single finds a single member, message or queue that holds most of the backlog: more members do not help then.
func (h *Help) single(l *Look, m *Members, pairs []string) (Sentence, bool) {
	f := &h.Flow
	owners := l.owners()
	held, heads, maybe := map[string]int64{}, int64(0), int64(0)
	for i := range l.Group.Queues {
		q := &l.Group.Queues[i]
		held[owners[refOf(q)]] += q.Lag
		if blocked(q, l.NowMicros) {
			heads += q.Lag
		}
		if stands(q, l.NowMicros, maybeBlockedMicros) {
			maybe += q.Lag
		}
	}
	if float64(heads) >= mostOfLag*float64(f.Lag) {
		return say("help-head", append(pairs, "share", percent(float64(heads)/float64(f.Lag)))...), true
	}
	if float64(maybe) >= mostOfLag*float64(f.Lag) {
		return say("help-early", pairs...), true
	}
	for i := range m.List {
		one := &m.List[i]
		share := float64(held[one.ClientID]) / float64(f.Lag)
		if share >= mostOfLag && (one.Mark == Hung || one.Mark == Slow) && len(m.List) > 1 {
			return say("help-member-"+one.Mark, append(pairs, "member", one.ClientID, "share", percent(share))...), true
		}
	}
	if f.HasHotQueue() && f.HotLag >= mostOfLag && !l.shared() {
		code := "help-hot-queue"
		if l.HotKey.Share >= 0.5 {
			code = "help-hot-key"
		}
		return say(code, append(pairs, "topic", f.Hot.Topic, "queue", number(int64(f.Hot.QueueID)), "share",
			percent(f.HotShare), "key", l.HotKey.Key, "keyShare", percent(l.HotKey.Share))...), true
	}
	return Sentence{}, false
}

// capacity compares what comes in to what the members can do: they are behind, so that what they do is all they can.
func (h *Help) capacity(l *Look, pairs []string) Sentence {
	f := &h.Flow
	working := h.Members
	if !l.shared() {
		working = min(working, f.Queues)
	}
	if f.Out == 0 || working == 0 {
		return say("help-nothing", pairs...)
	}
	each := f.Out / float64(working)
	h.Pace = int64(float64(second) / each)
	if f.Out > 1.02*f.In {
		h.CaughtUp = int64(float64(f.Lag) / (f.Out - f.In) * float64(second))
		return say("help-catches-up", append(pairs, "time", verdict.Span(h.CaughtUp))...)
	}
	h.More = max(1, int(math.Ceil(f.In*1.05/each))-working)
	h.Needed = int64(float64(working) / f.In * float64(second))
	pairs = append(pairs, "more", number(int64(h.More)), "pace", verdict.Span(h.Pace), "needed",
		verdict.Span(h.Needed), "idle",
		number(int64(h.Members-working)), "room", number(int64(f.Queues-working)))
	switch {
	case l.shared() || working+h.More <= f.Queues && working == h.Members:
		return say("help-more", pairs...)
	case working < f.Queues:
		return say("help-more-queues", pairs...)
	case h.Members > working:
		return say("help-no-more", pairs...)
	}
	return say("help-all-queues", pairs...)
}

// retention warns when unread messages go before the group has them.
func (h *Help) retention(f *Flow) {
	if h.DeletesIn == 0 || !f.behind() {
		return
	}
	if h.CaughtUp > 0 && h.CaughtUp < h.DeletesIn {
		return
	}
	h.Notes = append(h.Notes, say("help-deletes", "time", verdict.Span(h.DeletesIn)))
}
