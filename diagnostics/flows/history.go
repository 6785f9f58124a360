package flows

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A Habit says what a link has done with its keys so far.
type Habit int

// Habits.
const (
	PassesAll  Habit = iota // nearly every key has arrived, at least for a while
	PassesSome              // the same share has arrived throughout
	Unsettled               // the share has changed without ever being nearly all, or there are too few keys to tell
)

const (
	// minHeldRun is the number of missing keys at the end of one queue from which its consumer may be stuck.
	minHeldRun = 5
	// minRecurring is the number of keys from which something is no accident.
	minRecurring = 3
	// A sample of a longer time is too sparse to show a queue that has formed recently.
	maxPaceRange = 3 * time.Hour
)

// A History is what a sample shows about one link, from before a time until now. It decides whether a replay is safe.
type History struct {
	Pace
	Habit      Habit
	Share      float64 // that has arrived while the link did best
	FromMicros int64   // when the oldest sampled key was stored
	// BrokenFromMicros is 0 unless some keys went missing even while the link worked. It is then the time at which far more did.
	BrokenFromMicros int64

	nowMicros    int64
	newestMicros int64           // when the newest key that has arrived was stored
	stuckSince   map[queue]int64 // the same for each queue that ends with a run of missing keys
	// catchUpMicros is how long keys have taken that newer keys had overtaken, as with a job that repeats failed sends.
	catchUpMicros int64
}

type queue struct {
	broker string
	id     int32
}

// LinkOf returns the link that a follow-up describes.
func LinkOf(from trail.FlowStep, f trail.FollowUp, group string) *Link {
	l := &Link{From: from, To: f.In[0], Alternatives: f.In[1:], KeyPrefix: f.KeyPrefix, ByTrace: f.ByTrace, Fields: f.Fields,
		NextFields: f.NextFields, Changes: f.Changes, Group: group}
	if f.ByID() && len(l.Fields) == 0 {
		l.Fields = []string{trail.KeyField}
	}
	return l
}

// ReadHistory returns the history of a link whose keys are of interest from a time on.
func ReadHistory(ctx context.Context, source Source, l *Link, fromMicros, nowMicros int64) (*History, error) {
	start := fromMicros - trail.FollowUpLead.Microseconds()
	s, err := readLink(ctx, source, l, Period{start, nowMicros})
	if err != nil {
		return nil, err
	}
	m := s.measure(l)
	h := &History{Pace: m.Pace, nowMicros: nowMicros}
	h.noteOrder(m.passages, s.deliveredOnce(l, m.passages))
	// The keys that nothing has overtaken may be waiting, so they say nothing about the usual share.
	h.noteHabit(slices.DeleteFunc(s.judged(m), func(p passage) bool { return p.AppendedMicros > h.newestMicros }))
	if m.oneIn > 1 && !h.isQueued(nowMicros) && nowMicros-start > maxPaceRange.Microseconds() {
		if s, err = readLink(ctx, source, l, Period{nowMicros - WatchedTime.Microseconds(), nowMicros}); err != nil {
			return nil, err
		}
		recent := s.measure(l)
		h.LateFromMicros, h.DelayMicros = recent.LateFromMicros, recent.DelayMicros
	}
	return h, nil
}

// readLink takes a sample of one link's topics. It leaves out no time, because a late key may arrive long after it was stored.
func readLink(ctx context.Context, source Source, l *Link, p Period) (*Survey, error) {
	topics := topicsOf(l.From, new(l.FollowUp()))
	q := Query{FromMicros: p.FromMicros, ToMicros: p.ToMicros, NowMicros: p.ToMicros, Known: []*Link{l}, readsAll: true,
		Includes: func(topic string) bool { return slices.Contains(topics, topic) }}
	s, err := sample(ctx, source, q)
	if err != nil {
		return nil, err
	}
	s.followOnly(l)
	return s, s.readRedeliveries(ctx, q.Known)
}

func (h *History) noteHabit(judged []passage) {
	if len(judged) > 0 {
		h.FromMicros = judged[0].AppendedMicros
	}
	if isSteady(judged) {
		h.Habit, h.Share = PassesSome, shareArrived(judged)
		return
	}
	phases := phasesOf(judged)
	for _, phase := range phases {
		if len(phase) >= minBaseline || len(phases) == 1 {
			h.Share = max(h.Share, shareArrived(phase))
		}
	}
	if h.Share < reliable {
		h.Habit = Unsettled
		return
	}
	if first := phases[0]; len(phases) > 1 && shareArrived(first) >= reliable && countOf(first, passage.isMissing) >= minRecurring {
		// In a sample, the first lost key may lie anywhere after the last sampled key that was fine.
		h.BrokenFromMicros = first[len(first)-1].AppendedMicros + 1
	}
}

// noteOrder records which keys have been overtaken. arrived has those of all that needed only one delivery.
func (h *History) noteOrder(all, arrived []passage) {
	newest, runs := map[queue]int64{}, map[queue]int{}
	for _, p := range all {
		switch q := (queue{p.Broker, p.QueueID}); p.state {
		case missing:
			runs[q]++
		case reached, elsewhere, scheduled:
			h.newestMicros, newest[q], runs[q] = p.AppendedMicros, p.AppendedMicros, 0
		}
	}
	h.stuckSince = map[queue]int64{}
	for q, run := range runs {
		if run >= minHeldRun {
			h.stuckSince[q] = newest[q]
		}
	}
	var delays []int64
	firstNewer := map[queue]int64{} // the earliest arrival among the newer keys of each queue
	for _, p := range slices.Backward(arrived) {
		q := queue{p.Broker, p.QueueID}
		newer, exists := firstNewer[q]
		if exists && p.arrivalMicros()-newer > h.UsualMicros {
			delays = append(delays, p.took)
		}
		if !exists || p.arrivalMicros() < newer {
			firstNewer[q] = p.arrivalMicros()
		}
	}
	if len(delays) >= minRecurring {
		h.catchUpMicros = slices.Max(delays)
	}
}

// MayBeHeld reports whether nothing shows that the key of a message is lost, rather than waiting inside the application. A pool or an
// outbox that stands still looks exactly like a handler that drops everything, until a newer key arrives.
func (h *History) MayBeHeld(broker string, queueID int32, storedMicros int64) bool {
	since, isStuck := h.stuckSince[queue{broker, queueID}]
	return storedMicros > h.newestMicros || isStuck && storedMicros > since || storedMicros+h.catchUpMicros > h.nowMicros
}
