package review

import (
	"context"
	"maps"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

const (
	// maxRanges limits the memory of the ledgers, to about 100 MB.
	maxRanges = 5_000_000
	// The first query reads a period of length firstPeriod, which matches the tables' sort order. Each later period is
	// sized to fill two thirds of the row limit of its longest list, but grows by at most a factor of maxGrowth.
	firstPeriod = 10 * time.Minute
	maxGrowth   = 6
)

// A replayer passes rows to the ledgers.
type replayer struct{ *Review }

// replay reads the rows from start to end. It shortens the review if it reaches a limit.
func (r *Review) replay(ctx context.Context, start, end int64) error {
	p := replayer{r}
	deadline := time.Now().Add(r.query.ReplayFor)
	q := trail.HistoryQuery{Group: r.query.Group}
	for name := range r.groups {
		if r.broadcasts(name) {
			q.Broadcasting = append(q.Broadcasting, name)
		}
	}
	at, length := start, firstPeriod.Microseconds()
	for at < end && r.size() < maxRanges && (at == start || time.Now().Before(deadline)) {
		r.progress(0, replayTo, at-start, end-start)
		q.FromMicros, q.ToMicros = at, min(at+length, end)
		period, err := r.history.Period(ctx, q)
		if err != nil {
			return err
		}
		whole := completeUntil(&period, q.ToMicros)
		if whole == at {
			break
		}
		rows := max(len(period.Tallies), len(period.Deliveries), len(period.Settlements), len(period.Events), 1)
		length = max(step, floor(min((whole-at)*(trail.HistoryRows*2/3)/int64(rows), maxGrowth*(whole-at))))
		for ; at < whole; at += step {
			p.bucket(&period, at)
		}
	}
	r.ReadToMicros = at
	if at < end {
		r.ToMicros = max(min(r.ToMicros, at), r.FromMicros)
		r.note("too-many-rows", "to", at)
	}
	return nil
}

// size returns the number of ranges in memory.
func (r *Review) size() (n int) {
	for _, q := range r.queues {
		n += 2 * len(q.buckets)
		for _, l := range q.ledgers {
			n += l.size()
		}
	}
	return n
}

// completeUntil returns the end of the last bucket for which the period has all rows. A list that hit the row limit
// ends early.
func completeUntil(p *trail.Period, end int64) int64 {
	const last = trail.HistoryRows - 1
	if len(p.Tallies) > last {
		end = min(end, floor(p.Tallies[last].FirstMicros))
	}
	if len(p.Deliveries) > last {
		end = min(end, floor(p.Deliveries[last].SentMicros))
	}
	if len(p.Settlements) > last {
		end = min(end, floor(p.Settlements[last].AtMicros))
	}
	if len(p.Events) > last {
		end = min(end, floor(p.Events[last].AtMicros))
	}
	return end
}

// drain removes the rows before a time from the front of a list, and passes them to use.
func drain[T any](list *[]T, before int64, at func(*T) int64, use func(*T)) {
	for ; len(*list) > 0 && at(&(*list)[0]) < before; *list = (*list)[1:] {
		use(&(*list)[0])
	}
}

// bucket reads the bucket whose start time is start. It applies each second's deliveries before that second's
// acknowledgments.
func (p *replayer) bucket(rows *trail.Period, start int64) {
	const second = int64(time.Second / time.Microsecond)
	end := start + step
	drain(&rows.Tallies, end, func(t *trail.Tally) int64 { return t.FirstMicros }, p.tally)
	for until := start + second; until <= end; until += second {
		drain(&rows.Events, until, func(h *trail.Event) int64 { return h.AtMicros }, p.event)
		drain(&rows.Deliveries, until, func(d *trail.StoredDelivery) int64 { return d.SentMicros }, p.delivery)
		drain(&rows.Settlements, until, func(s *trail.MergedSettlement) int64 { return s.AtMicros }, p.settlement)
	}
}

func (p *replayer) inRange(micros int64) bool { return micros >= p.FromMicros && micros < p.ToMicros }

func (p *replayer) event(h *trail.Event) {
	if h.Code() == trail.TopicDeleted && h.AtMicros >= p.FromMicros && !p.skips("", h.Topic) {
		p.note("topic-deleted", "topic", h.Topic, "at", h.AtMicros)
	}
	if h.Code() == trail.TopicDeleted { // if it is created again, its offsets start at 0
		maps.DeleteFunc(p.queues, func(ref trail.QueueRef, _ *queue) bool { return ref.Topic == h.Topic })
		p.recreated[h.Topic] = h.AtMicros
	}
	if h.Code() == trail.GroupDeleted {
		p.deleted[h.Group] = h.AtMicros
	}
}

func (p *replayer) queue(broker, topic string, id int32) *queue {
	ref := trail.QueueRef{Broker: broker, Topic: topic, QueueID: id}
	q := p.queues[ref]
	if q == nil {
		q = &queue{createdMicros: p.recreated[topic], ledgers: map[string]*ledger{}}
		p.queues[ref] = q
	}
	return q
}

func (p *replayer) tally(t *trail.Tally) {
	inRange := p.inRange(t.FirstMicros)
	if inRange && !p.skips("", t.Topic) {
		p.sent += t.Messages
	}
	switch {
	case message.IsTraceTopic(t.Topic) || t.FirstMicros < p.FromMicros:
	case message.IsLite(t.QueueID):
		if inRange && !p.skips("", t.Topic) {
			p.note("lite-topic", "topic", t.Topic)
		}
	default:
		q, b := p.queue(t.Broker, t.Topic, t.QueueID), bucket{t.Range, t.FirstMicros, t.LastMicros, t.Whole}
		if n := len(q.buckets); n > 0 && b.From < q.buckets[n-1].To {
			b.whole, q.buckets[n-1].whole = false, false
		}
		if q.buckets = append(q.buckets, b); inRange {
			q.stored = trail.Range{From: q.buckets[0].From, To: max(q.stored.To, t.To)}
		}
	}
}

// ledger returns a queue, the group's ledger of that queue and the group's reading of its topic, creating them if
// necessary. All three are nil for a lite topic.
func (p *replayer) ledger(ref trail.QueueRef, group string, at int64) (*queue, *ledger, *reading) {
	if message.IsLite(ref.QueueID) {
		return nil, nil, nil
	}
	q, key := p.queue(ref.Broker, ref.Topic, ref.QueueID), reader{group, ref.Topic}
	if q.ledgers[group] == nil {
		q.ledgers[group] = &ledger{}
	}
	if p.readers[key] == nil {
		p.readers[key] = &reading{since: at}
	}
	return q, q.ledgers[group], p.readers[key]
}

func (p *replayer) delivery(d *trail.StoredDelivery) {
	_, l, reading := p.ledger(trail.QueueRef{Broker: d.Broker, Topic: d.Topic, QueueID: d.QueueID}, d.Group,
		d.SentMicros)
	if l == nil || l.repeatsRow(&d.Delivery) {
		return
	}
	delete(p.deleted, d.Group)
	reading.subscription, reading.delivered = d.Subscription, true
	l.deliver(d, p.inRange(d.SentMicros) && !p.broadcasts(d.Group))
}

func (p *replayer) settlement(s *trail.MergedSettlement) {
	q, l, _ := p.ledger(trail.QueueRef{Broker: s.Broker, Topic: s.Topic, QueueID: s.QueueID}, s.Group, s.AtMicros)
	if l == nil {
		return
	}
	p.settles[s.Group] = p.settles[s.Group] || fate.KindOf(s.Outcome) != fate.Began
	l.settle(q, s, s.AtMicros-p.LateMicros)
}
