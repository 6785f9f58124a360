package flows

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A later step's message without the followed field is either another kind of event, or a follow-up whose field has been renamed or
// is no longer indexed. This file tells them apart by when and how often such messages occur.

// A series has a running total for each minute in which a link has messages. It starts with 0.
type series []float64

func (s series) in(w window) float64 { return s[w.end] - s[w.start] }

func (s series) total() float64 { return s[len(s)-1] }

func (s series) accumulate() {
	for i := 1; i < len(s); i++ {
		s[i] += s[i-1]
	}
}

// A window is a run of minutes, as indexes of a series.
type window struct{ start, end int }

// A kind is the messages that have the same step and ID fields.
type kind struct {
	counts                  series
	firstMicros, lastMicros int64
}

func newKind(minutes int) *kind {
	return &kind{counts: make(series, minutes+1), firstMicros: math.MaxInt64}
}

// isNew reports whether a kind first appeared much later than its own pace can explain.
func (k *kind) isNew(since *kind) bool {
	n := int64(k.counts.total())
	return n >= minOfKind && k.firstMicros-since.firstMicros > newAfterIntervals*((k.lastMicros-k.firstMicros)/(n-1))
}

// A timeline counts a link's messages by minute.
type timeline struct {
	expected, carried *kind            // the messages of the earlier and the later steps that have the field
	earlier, later    map[string]*kind // those that were indexed without it
	micros            series           // the time that each minute's messages cover
	ends              []int64          // the time of each minute's last message
	windows           []window
}

// timelineOf returns the timeline of the link between from and the steps of f. history may also have messages of other steps.
func timelineOf(history shapes, from trail.FlowStep, f *followup.Expectation) *timeline {
	own := maps.Clone(history)
	maps.DeleteFunc(own, func(_ shapeKey, shape *trail.StepShape) bool {
		return !from.Has(&shape.Message) && !f.IsNext(&shape.Message)
	})
	spans := spansOf(own)
	minutes := slices.Sorted(maps.Keys(spans))
	t := &timeline{
		expected: newKind(len(minutes)), carried: newKind(len(minutes)), earlier: map[string]*kind{}, later: map[string]*kind{},
		micros: series{0}, ends: []int64{0}, windows: doublingWindows(len(minutes)),
	}
	for _, minute := range minutes {
		t.micros = append(t.micros, spans[minute].coveredMicros())
		t.ends = append(t.ends, spans[minute].lastMicros)
	}
	for key, shape := range own {
		if k := t.kindOf(&shape.Message, key.kind, f); k != nil {
			i, _ := slices.BinarySearch(minutes, key.minute)
			k.counts[i+1] += float64(shape.Count)
			k.firstMicros = min(k.firstMicros, shape.FirstMicros)
			k.lastMicros = max(k.lastMicros, shape.AppendedMicros)
		}
	}
	t.micros.accumulate()
	for _, k := range slices.Concat([]*kind{t.expected, t.carried}, slices.Collect(maps.Values(t.earlier)), slices.Collect(maps.Values(t.later))) {
		k.counts.accumulate()
	}
	return t
}

// kindOf returns the kind in which a message counts, or nil. A kind without the field is created under name when it first occurs.
func (t *timeline) kindOf(m *trail.Message, name string, f *followup.Expectation) *kind {
	var fieldless map[string]*kind
	switch {
	case f.IsNext(m) && !f.CarriesField(m) && !f.MayCarryMore(m): // even a scheduled one may be a follow-up, and so casts doubt
		fieldless = t.later
	case m.Hidden(): // it is counted when it is delivered
		return nil
	case f.IsNext(m): // one that is not indexed may have the field too
		return t.carried
	case f.ExpectsField(m) || f.MayExpectMore(m):
		return t.expected
	default:
		fieldless = t.earlier
	}
	if fieldless[name] == nil {
		fieldless[name] = newKind(len(t.ends) - 1)
	}
	return fieldless[name]
}

// A minuteSpan describes all of a link's messages in one minute.
type minuteSpan struct {
	count                   uint64
	firstMicros, lastMicros int64
}

func spansOf(all shapes) map[int64]minuteSpan {
	spans := map[int64]minuteSpan{}
	for key, shape := range all {
		span, known := spans[key.minute]
		if !known || shape.FirstMicros < span.firstMicros {
			span.firstMicros = shape.FirstMicros
		}
		span.lastMicros = max(span.lastMicros, shape.AppendedMicros)
		span.count += shape.Count
		spans[key.minute] = span
	}
	return spans
}

// coveredMicros estimates for how long the link had traffic in the minute. A range can start or end within a minute, whose rate
// would seem too low if it counted as a whole one.
func (s minuteSpan) coveredMicros() float64 {
	whole := float64(time.Minute.Microseconds())
	if s.count <= 1 {
		return whole
	}
	n := float64(s.count)
	return min(whole, float64(s.lastMicros-s.firstMicros+1)*n/(n-1)) // n messages have only n-1 intervals between them
}

// doublingWindows returns the windows in which to look for a change. For each end, their lengths double. Any run of minutes then has a
// window that covers at least half of it, and the number of windows is not quadratic.
func doublingWindows(minutes int) (all []window) {
	for end := 1; end <= minutes; end++ {
		for length := 1; length < end; length *= 2 {
			all = append(all, window{end - length, end})
		}
		all = append(all, window{0, end})
	}
	return all
}

// hasLostField reports whether a kind of the earlier step's messages seems to have the ID under another name: it lacks the field, and
// has appeared after the kinds that have it, or has ended before them.
func (t *timeline) hasLostField(name string) bool {
	k := t.earlier[name]
	if k == nil || t.expected.counts.total() == 0 {
		return false
	}
	return k.isNew(t.expected) || t.expected.isNew(k) && k.lastMicros < t.expected.lastMicros
}

// suspects returns the kinds of later messages without the field that may have followed up the missing IDs, each with the time until
// which it may have. A few stray messages are no suspects if far more IDs are missing.
func (t *timeline) suspects(f *followup.Expectation, missing int) map[string]int64 {
	certain, possible, unexplained := map[string]int64{}, map[string]int64{}, 0.0
	if missing == 0 {
		return certain
	}
	// A field that the default rule ignores is missing from the messages that were sent before the topic named it.
	isNamed := t.carried.counts.total() > 0 &&
		slices.ContainsFunc(f.NextFields, func(field string) bool { return !businessid.IsIndexedByDefault(field) })
	for name, k := range t.later {
		surplus, until, hasDoubled := t.rise(k)
		switch {
		case k.isNew(t.carried):
			certain[name] = k.lastMicros
		case hasDoubled:
			certain[name] = until
		case isNamed && k.firstMicros < t.carried.firstMicros:
			certain[name] = t.carried.firstMicros
		}
		if !t.isUsual(k) {
			surplus, until = k.counts.total(), k.lastMicros
		}
		if surplus > 0 {
			possible[name], unexplained = until, unexplained+surplus
		}
	}
	if strayOneIn*unexplained >= float64(missing) {
		for name, until := range possible {
			certain[name] = max(certain[name], until)
		}
	}
	return certain
}

// isUsual reports whether a kind has occurred while the step worked, that is, while the messages with the field accounted for the earlier step's.
func (t *timeline) isUsual(k *kind) bool {
	return slices.ContainsFunc(t.windows, func(w window) bool {
		n, lacking := k.counts.in(w), t.expected.counts.in(w)-t.carried.counts.in(w)
		return n >= max(minOfKind, k.counts.total()/usualOneIn) && lackingOneIn*lacking <= n
	})
}

// rise returns the most messages that a kind has had beyond its earlier rate, and until when that rate was exceeded. It measures the
// rate both by time and by the earlier step's messages, because other events may depend on either.
func (t *timeline) rise(k *kind) (surplus float64, untilMicros int64, hasDoubled bool) {
	for _, clock := range []series{t.micros, t.expected.counts} {
		for _, w := range t.windows {
			n, before, share := k.counts.in(w), k.counts[w.start], clock.in(w)/clock[w.end]
			if t.carried.counts[w.start] < minKeys || !(0 < share && share < 1) || n <= share*(n+before) {
				continue
			}
			usual := before * share / (1 - share)
			surprise := 2 * (changes.Share{Part: n, Total: n + before}.LogLikelihood() - n*math.Log(share) - before*math.Log(1-share))
			if surprise >= minSurpriseOfRise {
				surplus, untilMicros = max(surplus, n-usual), max(untilMicros, t.ends[w.end])
				hasDoubled = hasDoubled || surprise >= minSurprise && n >= 2*usual
			}
		}
	}
	if untilMicros > 0 && untilMicros >= t.ends[max(len(t.ends)-3, 0)] { // the last minute may be too short to show the rise
		untilMicros = k.lastMicros
	}
	return surplus, untilMicros, hasDoubled
}
