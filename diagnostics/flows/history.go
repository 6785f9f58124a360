package flows

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Habit classifies the share of keys that a link has passed on.
type Habit int

// Habits.
const (
	PassesAll  Habit = iota // nearly every key has arrived, at least for a while
	PassesSome              // the same share has arrived throughout
	Unsettled               // the share has changed without ever being nearly all, or the sample is too small
)

// A History summarizes a sample of one link up to the present. It decides whether a replay is safe.
type History struct {
	followup.Pace
	Habit      Habit
	Share      float64 // that has arrived while the link did best
	FromMicros int64   // when the oldest sampled key was stored
	// StillSinceMicros is 0 unless more keys in a row are missing at the end than the link filters. It is then the last that arrived.
	StillSinceMicros int64
	// Broken spans the phases in which clearly fewer keys arrived than at best. It is empty if there are none.
	Broken Period

	missesWhenWorking bool    // some keys went missing outside Broken too
	keysPerMicro      float64 // how many keys entered the link
	nowMicros         int64
	newestMicros      int64 // when the newest key that has arrived was stored
	stuckMicros       int64 // if not 0, the same for an instance that seems to be stuck
	// catchUpMicros is how long keys have taken that newer keys had overtaken, as with a job that repeats failed sends.
	catchUpMicros int64
}

type queue struct {
	broker string
	id     int32
}

// LinkOf returns the link that a follow-up describes.
func LinkOf(from trail.FlowStep, f followup.Expectation, group string) *Link {
	l := &Link{From: from, To: f.In[0], Alternatives: f.In[1:], KeyPrefix: f.KeyPrefix, ByTrace: f.ByTrace, Fields: f.Fields,
		NextFields: f.NextFields, Changes: f.Changes, Group: group}
	if f.ByID() && len(l.Fields) == 0 {
		l.Fields = []string{trail.KeyField}
	}
	return l
}

// ReadHistory returns the history of a link whose keys in a period are in question.
func ReadHistory(ctx context.Context, source Source, l *Link, asked Period, nowMicros int64) (*History, error) {
	start := asked.FromMicros - followup.Lead.Microseconds()
	s, err := readLink(ctx, source, l, Period{start, nowMicros})
	if err != nil {
		return nil, err
	}
	m := s.measure(l)
	h := &History{Pace: m.Pace, nowMicros: nowMicros}
	h.noteOrder(m.passages, s.deliveredOnce(l, m.passages))
	// The keys that nothing has overtaken may be waiting, so they say nothing about the usual share.
	judged := s.judged(m)
	overtaken := untilLast(judged, func(p passage) bool { return p.AppendedMicros <= h.newestMicros })
	h.noteHabit(overtaken, asked, m.oneIn)
	if !isUsualRun(len(judged)-len(overtaken), overtaken) {
		h.StillSinceMicros = h.newestMicros
	}
	if m.oneIn > 1 && h.LateFromMicros == 0 && nowMicros-start > maxPaceRange.Microseconds() {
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

func (h *History) noteHabit(judged []passage, asked Period, oneIn uint64) {
	if len(judged) > 0 {
		h.FromMicros = judged[0].AppendedMicros
		h.keysPerMicro = float64(len(judged)) * float64(oneIn) / float64(judged[len(judged)-1].AppendedMicros-h.FromMicros+1)
	}
	phases := phasesOf(judged)
	if isSteady(judged) {
		if phases = declineIn(judged, asked); phases == nil {
			h.Habit, h.Share = PassesSome, shareArrived(judged)
			return
		}
	}
	for _, phase := range phases {
		if len(phase) >= minBaseline || len(phases) == 1 {
			h.Share = max(h.Share, shareArrived(phase))
		}
	}
	least := reliable // of a phase in which the link worked
	if h.Share < reliable || len(judged) == 0 {
		h.Habit, least = Unsettled, (1-minDecline)*h.Share
	}
	first, end, offset, misses := len(judged), 0, 0, 0
	for _, phase := range phases {
		if shareArrived(phase) >= least {
			misses += countOf(phase, passage.isMissing)
		} else {
			first, end = min(first, offset), offset+len(phase)
		}
		offset += len(phase)
	}
	h.missesWhenWorking = misses >= minRecurring
	if end == 0 {
		return
	}
	// A fault may extend to the nearest sampled key that was fine, and further if filtered keys blur its bounds.
	margin := 1
	if h.Habit == Unsettled {
		decline := h.Share - shareArrived(judged[first:end])
		margin = 1 + int(min(blurSigmas*blurSigmas*h.Share*(1-h.Share)/(decline*decline), float64(len(judged))))
	}
	h.Broken = Period{1, math.MaxInt64}
	if first >= margin {
		h.Broken.FromMicros = judged[first-margin].AppendedMicros + 1
	}
	if end+margin <= len(judged) {
		h.Broken.ToMicros = judged[end+margin-1].AppendedMicros
	}
}

// noteOrder records which keys have been overtaken. arrived has those of all that needed only one delivery.
func (h *History) noteOrder(all, arrived []passage) {
	for _, p := range all {
		if p.state == reached || p.state == elsewhere || p.state == scheduled {
			h.newestMicros = p.AppendedMicros
		}
	}
	h.stuckMicros = stuckSince(all, arrived)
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

// stuckSince returns when an instance sent its last key, if it has been silent since, nothing has replaced it, and keys are still going
// missing. Otherwise it returns 0. The other instances' keys do not overtake those of a stuck one.
func stuckSince(all, arrived []passage) int64 {
	settled := slices.DeleteFunc(slices.Clone(all), func(p passage) bool { return p.state != reached && p.state != missing })
	if !slices.ContainsFunc(settled[max(0, len(settled)-recentKeys):], passage.isMissing) {
		return 0
	}
	active := map[string]Period{}
	for _, p := range arrived {
		active[p.sender] = Period{cmp.Or(active[p.sender].FromMicros, p.AppendedMicros), p.AppendedMicros}
	}
	var silentSince []int64
	for _, period := range active {
		missedSince := countOf(settled, func(p passage) bool { return p.isMissing() && p.AppendedMicros > period.ToMicros })
		if missedSince >= minHeldRun {
			silentSince = append(silentSince, period.ToMicros)
		}
	}
	// An instance that has started after the others replaces the one that fell silent first.
	replacements := 0
	for _, period := range active {
		replacements += order(period.FromMicros > arrived[min(len(arrived)-1, startingKeys)].AppendedMicros)
	}
	slices.Sort(silentSince)
	if replacements >= len(silentSince) {
		return 0
	}
	return silentSince[replacements]
}

// MayBeHeld reports whether nothing shows that a key is lost, rather than waiting inside the application. A pool or an outbox that
// is stuck looks exactly like a handler that drops everything, until a newer key arrives.
func (h *History) MayBeHeld(storedMicros int64) bool {
	isBehindStuck := h.stuckMicros > 0 && storedMicros > h.stuckMicros
	return storedMicros > h.newestMicros || isBehindStuck || storedMicros+h.catchUpMicros > h.nowMicros
}

// Filters reports whether some keys may stop on purpose.
func (h *History) Filters() bool { return h.Habit != PassesAll || h.missesWhenWorking }
