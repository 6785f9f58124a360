package review

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A queue holds what was stored in one queue, and what each consumer group did with it.
type queue struct {
	stored        trail.Range // offsets stored in the reviewed range
	buckets       []bucket    // non-empty buckets, oldest first
	createdMicros int64       // when an earlier topic of the same name was deleted, or 0
	ledgers       map[string]*ledger
}

// A bucket holds the offsets that a queue stored in one time step.
type bucket struct {
	trail.Range
	first, last int64 // store times
	whole       bool  // the trail has each offset exactly once, and no other bucket overlaps this one
}

// storedSince returns the lowest offset known to have been stored at or after the given time, or end if there is none
// below end.
func (q *queue) storedSince(micros, end int64) int64 {
	i := sort.Search(len(q.buckets), func(i int) bool { return q.buckets[i].first >= micros })
	if i == len(q.buckets) {
		return end
	}
	return min(q.buckets[i].From, end)
}

// bucketOf returns the bucket that contains offset, or nil, and the next offset for which the result differs.
func (q *queue) bucketOf(offset int64) (*bucket, int64) {
	switch i := sort.Search(len(q.buckets), func(i int) bool { return q.buckets[i].To > offset }); {
	case i == len(q.buckets):
		return nil, math.MaxInt64
	case q.buckets[i].From <= offset:
		return &q.buckets[i], q.buckets[i].To
	default:
		return nil, q.buckets[i].From
	}
}

// storedAround narrows a time range to the buckets that overlap the wanted offsets.
func (q *queue) storedAround(wanted trail.Offsets, from, to int64) (period trail.HistoryQuery) {
	period.FromMicros = to
	for _, b := range q.buckets {
		if i := wanted.After(b.From); i < len(wanted) && wanted[i].From < b.To {
			period.FromMicros, period.ToMicros = min(period.FromMicros, max(b.first, from)), max(period.ToMicros, min(b.last+1, to))
		}
	}
	return period
}

// A ledger records one consumer group's deliveries and completions in one queue.
type ledger struct {
	last       timed // the newest delivery
	lastClient string
	// resetBelow is the end of the delivered offsets when the group's position was last moved.
	resetBelow int64
	// start is the group's starting offset, inferred at its first commit whose range has an unknown start.
	start int64
	// partial reports that an ordered pop redelivered several messages, and that only the first one's offset is known.
	partial   bool
	delivered trail.Offsets
	// filters holds the subscription of each delivered range, sorted by offset. Adjacent ranges with the same filter
	// are merged.
	filters []trail.Delivery
	settled trail.Offsets
	prompt  trail.Offsets // offsets known to have been acknowledged in time
	// completions holds the merged settlements that may cover offsets outside prompt, each with its earliest time.
	completions []completion
	again       []timed // delivered again in the reviewed range
	// behind holds deliveries in the reviewed range that went back to offsets from before the replay. The group may or
	// may not have received those before.
	behind []timed
}

type timed struct {
	trail.Range
	at    int64
	retry bool // the redelivery was caused by a failure or an expired lease
}

func byOffset(a, b timed) int { return cmp.Compare(a.From, b.From) }

// repeatsRow reports whether a delivery row duplicates the previous one, which can happen when a trail replica is
// refilled.
func (l *ledger) repeatsRow(d *trail.Delivery) bool {
	row := timed{Range: trail.Range{From: d.From, To: d.To}, at: d.SentMicros}
	same := row == l.last && d.Client == l.lastClient
	l.last, l.lastClient = row, d.Client
	return same
}

// deliver records a delivery. inRange reports whether it happened in the reviewed range.
func (l *ledger) deliver(d *trail.StoredDelivery, inRange bool) {
	repeated, fresh := l.delivered.Split(d.From, d.To)
	if inRange && d.Messages > 0 {
		end := d.To
		if int64(d.Messages)+int64(d.Filtered) < d.To-d.From {
			// The range of an ordered pop includes messages in flight that it did not return.
			end, l.partial = d.From+1, l.partial || d.Messages > 1 && len(repeated) > 0
		}
		// Unless the group was reset, a gRPC consumer receives an unsettled offset again only when an ordered message
		// is retried.
		retry := d.Protocol == "grpc" && !l.settled.Has(d.From) && d.From >= l.resetBelow
		l.again = appendTimed(l.again, repeated, end, timed{at: d.SentMicros, retry: retry})
		l.behind = appendTimed(l.behind, fresh, min(end, d.AgainTo), timed{at: d.SentMicros})
	}
	for _, r := range fresh {
		l.addFilter(&d.Delivery, r)
	}
	l.delivered.Add(d.From, d.To)
}

// appendTimed appends a copy of like for each part of ranges that is below end.
func appendTimed(list []timed, ranges []trail.Range, end int64, like timed) []timed {
	for _, r := range ranges {
		if r.From < end {
			like.Range = trail.Range{From: r.From, To: min(r.To, end)}
			list = append(list, like)
		}
	}
	return list
}

// first returns the lowest delivered offset, or limit if that is lower.
func (l *ledger) first(limit int64) int64 {
	if len(l.delivered) == 0 {
		return limit
	}
	return min(l.delivered[0].From, limit)
}

func (l *ledger) addFilter(d *trail.Delivery, r trail.Range) {
	f := trail.Delivery{From: r.From, To: r.To, Subscription: d.Subscription}
	if _, byTag := fate.Accepts(d.Subscription, ""); !byTag {
		f.Filtered, f.Skipped = d.Filtered, d.Skipped
	}
	i := l.filterAfter(r.From)
	if i > 0 && f.Filtered == 0 {
		if last := &l.filters[i-1]; last.To == r.From && last.Filtered == 0 && last.Subscription == f.Subscription {
			last.To = r.To
			return
		}
	}
	l.filters = slices.Insert(l.filters, i, f)
}

func (l *ledger) filterAfter(offset int64) int {
	return sort.Search(len(l.filters), func(i int) bool { return l.filters[i].To > offset })
}

// wants reports whether a message was meant for the group, and whether that is known. subscription applies if no
// delivery covers the message.
func (l *ledger) wants(m *trail.Message, subscription string) (wanted, known bool) {
	i := l.filterAfter(m.QueueOffset)
	if i == len(l.filters) || l.filters[i].From > m.QueueOffset {
		return fate.Accepts(subscription, m.Tag)
	}
	if m.OriginTopic != "" { // a retry topic has no filter
		return true, true
	}
	f := &l.filters[i]
	if wanted, byTag := fate.Accepts(f.Subscription, m.Tag); byTag { // addFilter kept no skipped offsets
		return wanted, true
	}
	k := fate.Passage(f, m)
	return k == fate.Received, k != fate.Unlisted
}

// unfiltered reports whether the group's filter at offset accepts every message. It also returns the next offset at
// which this result, or that of passed, can change. subscription applies if no delivery covers the offset.
func (l *ledger) unfiltered(offset int64, subscription string) (all bool, next int64) {
	d, next := &trail.Delivery{Subscription: subscription}, int64(math.MaxInt64)
	if i := l.filterAfter(offset); i < len(l.filters) && l.filters[i].From <= offset {
		d, next = &l.filters[i], l.filters[i].To
	} else if i < len(l.filters) {
		next = l.filters[i].From
	}
	return fate.Unfiltered(d), next
}

// settle records a settlement. It counts as prompt for the messages that were stored at or after promptMicros.
func (l *ledger) settle(q *queue, s *trail.MergedSettlement, promptMicros int64) {
	from, kind := max(s.From, 0), fate.KindOf(s.Outcome)
	if n := len(l.delivered); n > 0 && (kind == fate.Reset || kind == fate.Rewound) {
		l.resetBelow = l.delivered[n-1].To
	}
	if !kind.Advances() && !kind.Returns() {
		return
	}
	if s.From < 0 && kind == fate.Acknowledged && !l.settled.Has(0) {
		l.start = l.first(s.To)
	}
	prompt := s.To
	if kind == fate.Acknowledged || kind == fate.LeaseExpired {
		prompt = max(q.storedSince(promptMicros, s.To), from)
		l.prompt.Add(prompt, s.To)
	}
	if from < prompt && len(q.buckets) > 0 && prompt > q.buckets[0].From {
		l.completions = append(l.completions, completion{timed{Range: trail.Range{From: from, To: s.To}, at: s.FirstMicros}, kind, s.From < 0})
	}
	if kind != fate.SentBack { // a merged range of send-backs has holes
		l.settled.Add(from, s.To)
	}
}

// size returns the number of ranges that l holds.
func (l *ledger) size() int {
	return len(l.delivered) + len(l.settled) + len(l.prompt) + 2*(len(l.again)+len(l.behind)+len(l.completions)) + 16*len(l.filters)
}

// passed reports whether the group went past an offset without a delivery that covers it.
func (l *ledger) passed(offset int64) bool {
	return !l.delivered.Has(offset) && l.delivered.After(offset) < len(l.delivered)
}
