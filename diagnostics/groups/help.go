package groups

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// Help describes a group's backlog and what to do about it.
type Help struct {
	// Answer reports a backlog in queues that no consumer reads, if there is one. Otherwise it is the next step of the
	// group's most important finding or, without a finding, a description of the backlog.
	Answer Sentence `json:"answer"`
	// Notes lists further observations, such as a hot key or an empty topic.
	Notes []Sentence `json:"notes"`
	// Flow holds the group's recent rates.
	Flow Flow `json:"flow"`
	// Members is the number of online consumers.
	Members int `json:"members"`
	// More is the number of additional consumers that an overloaded group needs to keep up. It is 0 for other groups.
	More int `json:"moreMembers"`
	// Pace is the current average time that one consumer takes from one completed message to the next. It is 0 unless
	// the group is overloaded.
	Pace int64 `json:"paceMicros"`
	// Needed is the pace at which the current consumers would keep up with arrivals. It is 0 unless the group is
	// overloaded.
	Needed int64 `json:"neededMicros"`
	// CaughtUp forecasts how long the backlog will last. It is 0 if the backlog is not shrinking, or if that is
	// unknown.
	CaughtUp int64 `json:"caughtUpMicros"`
	// DeletesIn is the time until retention deletes unread messages. It is 0 if there are none, or if it is unknown.
	DeletesIn int64 `json:"deletesInMicros"`
}

// HelpOf describes the group's backlog.
func HelpOf(snap *Snapshot, f Flow) Help {
	h := Help{Flow: f, Members: len(snap.online())}
	if snap.DeletesAt > 0 && f.Lag > 0 {
		h.DeletesIn = max(1, snap.DeletesAt*1000-snap.NowMicros)
	}
	behind := f.Lag > 0 && cmp.Or(snap.pace(), snap.control()) != nil
	if s := snap.Diagnosis.Summary; s != nil && snap.signalsComplete() && behind && s.CatchesUp() {
		h.CaughtUp = int64(float64(f.Lag) / (s.Completions - s.Arrivals) * float64(second))
	}
	h.Answer = h.summarize(snap, behind)
	if hot, ok := snap.HotQueue(); ok && findings.BigChange*snap.HotKey.Share >= 1 { // the share that makes a queue hot
		h.Notes = append(h.Notes, newSentence("help-hot-key-share", "topic", hot.Topic, "queue", hot.QueueID,
			"key", snap.HotKey.Key, "share", snap.HotKey.Share))
	}
	if h.DeletesIn > 0 && behind && (h.CaughtUp == 0 || h.CaughtUp >= h.DeletesIn) {
		h.Notes = append(h.Notes, newSentence("help-deletes", "time", h.DeletesIn))
	}
	h.Notes = append(h.Notes, snap.silentNotes()...)
	if s := overtaken(snap); s.Code != "" {
		h.Notes = append(h.Notes, s)
	}
	return h
}

// summarize returns the sentence for Help.Answer. Except for a stranded backlog, its text leaves out the backlog's
// size, because the page shows a newer figure.
func (h *Help) summarize(snap *Snapshot, behind bool) Sentence {
	if s, ok := stranded(&snap.Group); ok {
		return s
	}
	if snap.Group.Model == broadcasting {
		return newSentence("help-broadcast")
	}
	if !snap.Current() {
		return newSentence("help-past")
	}
	for i := range snap.Diagnosis.Findings {
		f := &snap.Diagnosis.Findings[i]
		if !f.Stale && snap.isProblem(f) && f.Next.Code != "wait" {
			h.CaughtUp = 0 // current rates cannot be extrapolated while the group has a problem
			h.capacity(snap, f)
			return quote(findingNext, f)
		}
	}
	if f := snap.control(); f != nil && (f.Code != findings.RateLimited || h.CaughtUp == 0) {
		h.CaughtUp = 0
		return quote(findingNext, f)
	}
	s, lag := snap.Diagnosis.Summary, h.Flow.Lag
	if s != nil && snap.signalsComplete() && h.Members > 0 && s.Arrivals+s.Completions > 0 {
		pairs := []any{"in", s.Arrivals, "out", s.Completions, "lag", lag}
		switch {
		case h.CaughtUp > 0:
			return newSentence("help-will-catch-up", append(pairs, "time", max(second, h.CaughtUp/second*second))...)
		case !behind && s.Alike && s.KeepsUp():
			return newSentence("help-keeping-up", pairs...)
		}
		return newSentence("help-rates", pairs...)
	}
	switch {
	case lag == 0 && (s == nil || s.Unfinished == 0):
		return newSentence("help-none-waits")
	case h.Members == 0:
		return newSentence(helpNoConsumer, "lag", lag)
	case !snap.signalsComplete():
		return newSentence("help-no-signals", "lag", lag)
	}
	return newSentence("help-no-cause", "lag", lag)
}

// capacity fills in the figures of an overloaded group.
func (h *Help) capacity(snap *Snapshot, f *findings.Finding) {
	if f.Code != findings.Overloaded {
		return
	}
	h.More, _ = strconv.Atoi(f.Values["more"])
	in, _ := strconv.ParseFloat(f.Values["in"], 64)
	out, _ := strconv.ParseFloat(f.Values["out"], 64)
	working := h.Members
	if !snap.shared() {
		working = min(working, h.Flow.Queues)
	}
	if in > 0 && out > 0 {
		total := float64(int64(working) * second)
		h.Pace, h.Needed = int64(total/out), int64(total/in)
	}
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
	return newSentence("help-stranded-"+first.Stranded, "lag", n, "topic", first.Topic), true
}
