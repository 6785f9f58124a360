package review

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/signals"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	// maxRows limits the rows of one replay, and with them the memory of the ledgers.
	maxRows = 5_000_000
	// The first query reads a period of length firstPeriod, which matches the tables' sort order. Each later query
	// reads twice as long a period, up to an hour, as long as the previous one had fewer than quietPeriod messages and
	// was not truncated.
	firstPeriod = 10 * time.Minute
	quietPeriod = 1_000_000
)

// A replayer passes rows to the recorder, the analyzer and the ledgers.
type replayer struct {
	*Review
	recorder *signals.Recorder
	analyzer *findings.Analyzer
	active   map[string]*findings.Finding // by ID, each in its most severe state with the largest backlog
	found    []findings.Finding
	// leaderless holds the broker groups in which a replica has reported that it has no leader.
	leaderless map[string]bool
	blindSince int64 // the start of the current run of buckets without complete analysis, or 0
	blindCode  string
}

// replay reads the rows from start to end. It shortens the review if it reaches a limit.
func (r *Review) replay(ctx context.Context, start, end int64) error {
	p := &replayer{Review: r, recorder: signals.NewRecorder(), analyzer: findings.NewAnalyzer(),
		active: map[string]*findings.Finding{}, leaderless: map[string]bool{}}
	deadline := time.Now().Add(r.query.ReplayFor)
	at, length, rows := start, firstPeriod.Microseconds(), 0
	for at < end && rows < maxRows && (at == start || time.Now().Before(deadline)) {
		q := trail.HistoryQuery{FromMicros: at, ToMicros: min(at+length, end), Group: r.query.Group}
		period, err := r.history.Period(ctx, q, step)
		if err != nil {
			return err
		}
		whole := completeUntil(&period, q.ToMicros)
		if whole == at {
			break
		}
		var messages int64
		for i := range period.Tallies {
			messages += period.Tallies[i].Messages
		}
		switch {
		case whole < q.ToMicros:
			length = whole - at
		case messages < quietPeriod:
			length = min(2*length, time.Hour.Microseconds())
		}
		for ; at < whole; at += step {
			rows += p.bucket(&period, at)
		}
	}
	r.ReadToMicros = at
	if at < end {
		r.ToMicros = max(min(r.ToMicros, at), r.FromMicros)
		r.note("too-many-rows", "to", at)
	}
	p.endBlindness(r.ToMicros)
	p.finish()
	return nil
}

// completeUntil returns the end of the last bucket for which the period has all rows. A list that hit the row limit
// ends early.
func completeUntil(p *trail.Period, end int64) int64 {
	const last = trail.HistoryRows - 1
	if len(p.Tallies) > last {
		end = min(end, floor(p.Tallies[last].AppendedMicros))
	}
	if len(p.Deliveries) > last {
		end = min(end, floor(p.Deliveries[last].SentMicros))
	}
	if len(p.Settlements) > last {
		end = min(end, floor(p.Settlements[last].AtMicros))
	}
	if len(p.Steps) > last {
		end = min(end, floor(p.Steps[last].AtMicros))
	}
	if len(p.Events) > last {
		end = min(end, floor(p.Events[last].AtMicros))
	}
	return end
}

// drain removes the rows before a time from the front of a list, passes them to use, and returns their number.
func drain[T any](list *[]T, before int64, at func(*T) int64, use func(*T)) (n int) {
	for ; n < len(*list) && at(&(*list)[n]) < before; n++ {
		use(&(*list)[n])
	}
	*list = (*list)[n:]
	return n
}

// bucket analyzes the bucket that begins at start, and returns the number of its rows. Like a live node, it passes
// each second's deliveries to the recorder before that second's acknowledgments.
func (p *replayer) bucket(rows *trail.Period, start int64) (n int) {
	const second = int64(time.Second / time.Microsecond)
	end := start + step
	n = drain(&rows.Tallies, end, func(t *trail.Tally) int64 { return t.AppendedMicros }, p.tally)
	for until := start + second; until <= end; until += second {
		n += drain(&rows.Events, until, func(h *trail.Event) int64 { return h.AtMicros }, p.event)
		n += drain(&rows.Deliveries, until, func(d *trail.StoredDelivery) int64 { return d.SentMicros }, p.delivery)
		n += drain(&rows.Settlements, until, func(s *trail.Settlement) int64 { return s.AtMicros }, p.settlement)
		n += drain(&rows.Steps, until, func(s *trail.Step) int64 { return s.AtMicros },
			func(s *trail.Step) { p.recorder.Step(&trail.StoredStep{Step: *s}) })
	}
	var brokers, complete []string
	for _, name := range slices.Sorted(maps.Keys(p.past.Leaders)) {
		exists, led := p.led(name, start, end)
		if exists {
			brokers = append(brokers, name)
		}
		if led && p.past.Coverage.Prove(trail.Need{Broker: name, FromMicros: start, ToMicros: end}).Holds() {
			complete = append(complete, name)
		} else if exists {
			p.recorder.Forget(name)
		}
	}
	p.analyzer.Step(end, brokers, []signals.Frame{p.recorder.Close(end, complete)})
	p.observe(start, len(brokers) > 0 || len(p.past.Leaders) == 0)
	return n
}

// led reports whether a broker group existed during a bucket, and whether it had one leader throughout.
func (p *replayer) led(broker string, from, to int64) (exists, led bool) {
	leaders := p.past.Leaders[broker]
	if len(leaders) == 0 {
		return true, true
	}
	last := leaders[len(leaders)-1]
	removed := last.Stopped && last.ToMicros < p.past.Coverage.FromMicros
	led = !p.leaderless[broker] && slices.ContainsFunc(leaders, func(l trail.Leadership) bool {
		return l.FromMicros <= from && (l.ToMicros == 0 || l.ToMicros >= to)
	})
	return leaders[0].FromMicros < to && !removed, led
}

func (p *replayer) inRange(micros int64) bool { return micros >= p.FromMicros && micros < p.ToMicros }

func (p *replayer) event(h *trail.Event) {
	if h.Kind == trail.KindLeaderChange {
		state := h.Detail[trail.DetailState]
		if state != trail.StateStops {
			p.leaderless[h.Detail[trail.DetailBroker]] = state == trail.StateNoLeader
		}
	}
	if h.Code() == trail.TopicDeleted && h.AtMicros >= p.FromMicros && !p.skips("", h.Topic) {
		p.note("topic-deleted", "topic", h.Topic, "at", h.AtMicros)
	}
	if h.Code() == trail.TopicDeleted { // if it is created again, its offsets start at 0
		maps.DeleteFunc(p.queues, func(ref trail.QueueRef, _ *queue) bool { return ref.Topic == h.Topic })
	}
	if h.Code() == trail.GroupDeleted {
		p.deleted[h.Group] = h.AtMicros
	}
	p.recorder.Event(h)
}

func (p *replayer) queue(broker, topic string, id int32) *queue {
	ref := trail.QueueRef{Broker: broker, Topic: topic, QueueID: id}
	q := p.queues[ref]
	if q == nil {
		q = &queue{ledgers: map[string]*ledger{}}
		p.queues[ref] = q
	}
	return q
}

func (p *replayer) tally(t *trail.Tally) {
	p.recorder.Tally(&t.Message, t.Messages, t.Bytes)
	delete(p.leaderless, t.Broker)
	inRange := p.inRange(t.AppendedMicros)
	switch {
	case t.Owner() != "" && inRange:
		p.failed += t.Messages
	case t.Owner() != "" || t.Hidden() || message.IsTraceTopic(t.Topic) || t.AppendedMicros < p.FromMicros:
	case message.IsLite(t.QueueID):
		if inRange && !p.skips("", t.Topic) {
			p.sent += t.Messages
			p.note("lite-topic", "topic", t.Topic)
		}
	default:
		q, bucket := p.queue(t.Broker, t.Topic, t.QueueID), floor(t.AppendedMicros)
		if n := len(q.marks); n > 0 && q.marks[n-1].bucket == bucket {
			q.marks[n-1].offset = min(q.marks[n-1].offset, t.FirstOffset)
		} else {
			q.marks = append(q.marks, mark{bucket, t.FirstOffset})
		}
		if inRange {
			p.sent += t.Messages
			q.stored = trail.Range{From: q.marks[0].offset, To: max(q.stored.To, t.QueueOffset+1)}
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
	p.recorder.Delivery(d)
	delete(p.leaderless, d.Broker)
	delete(p.deleted, d.Group)
	reading.subscription, reading.delivered = d.Subscription, true
	l.deliver(d, p.inRange(d.SentMicros) && !p.broadcasts(d.Group))
	l.overlaps = l.overlaps && d.Protocol != "grpc"
}

func (p *replayer) settlement(s *trail.Settlement) {
	row := trail.StoredSettlement{Settlement: *s}
	q, l, _ := p.ledger(trail.QueueRef{Broker: s.Broker, Topic: s.Topic, QueueID: s.QueueID}, s.Group, s.AtMicros)
	if l == nil {
		return
	}
	p.settles[s.Group] = p.settles[s.Group] || s.Outcome != began
	l.settle(q, s, s.AtMicros-p.LateMicros)
	if l.overlaps && s.Outcome == acknowledged {
		row.From, l.overlaps = -1, false // the commit also completes the offsets below the previous one
	}
	p.recorder.Settlement(&row)
}

// observe updates the tracked findings and the periods without complete analysis, after the analyzer has processed the
// bucket that begins at start. exists reports whether any broker group had been created by then.
func (p *replayer) observe(start int64, exists bool) {
	c := p.analyzer.Coverage()
	if !exists {
		c.Complete, c.Code = false, "coverage-missing"
	}
	if !p.inRange(start) || c.Complete {
		p.endBlindness(min(start, p.ToMicros))
	} else if p.blindSince == 0 {
		p.blindSince, p.blindCode = start, c.Code
	}
	if topic := p.query.Topic; p.inRange(start) && p.analyzer.Crowded(topic) {
		p.note("crowded", "topic", topic)
	}
	current := map[string]bool{}
	for _, f := range p.analyzer.Active() {
		if p.deletedAt(&f) > 0 {
			continue
		}
		current[f.ID] = true
		if old := p.active[f.ID]; old == nil || !f.Stale &&
			cmp.Or(rank(old)-rank(&f), cmp.Compare(f.Backlog, old.Backlog)) > 0 {
			p.active[f.ID] = &f
		}
	}
	for id, f := range p.active {
		if !current[id] {
			delete(p.active, id)
			// A finding that did not end was merged into another one.
			f.UntilMicros = cmp.Or(p.deletedAt(f), p.analyzer.EndOf(id, f.DetectedMicros))
			if f.UntilMicros > 0 {
				p.keep(f)
			}
		}
	}
}

// rank returns 0 for the most severe findings.
func rank(f *findings.Finding) int { return slices.Index(findings.Severities, f.Severity) }

// deletedAt returns the time at which a finding's only group was deleted, or 0.
func (p *replayer) deletedAt(f *findings.Finding) int64 {
	if len(f.Groups) != 1 {
		return 0
	}
	return p.deleted[f.Groups[0]]
}

func (p *replayer) endBlindness(at int64) {
	if p.blindSince != 0 {
		p.note("not-analyzed", "from", p.blindSince, "to", at, "reason", "phrase."+p.blindCode)
		p.blindSince = 0
	}
}

// keep adds a finding if it belongs to the query.
func (p *replayer) keep(f *findings.Finding) {
	q := &p.query
	aboutGroup := slices.Contains(f.Groups, q.Group) || len(f.Groups) == 0 &&
		slices.ContainsFunc(f.Topics, func(topic string) bool { return p.readers[reader{q.Group, topic}] != nil })
	switch {
	case cmp.Or(f.SinceMicros, f.DetectedMicros) >= p.ToMicros || f.UntilMicros != 0 && f.UntilMicros < p.FromMicros:
	case q.Group != "" && !aboutGroup || q.Topic != "" && !slices.Contains(f.Topics, q.Topic):
	case f.Code == findings.TrafficDropped && slices.ContainsFunc(p.found, func(other findings.Finding) bool {
		return other.Code == findings.TrafficStopped && other.SinceMicros == f.SinceMicros &&
			slices.Equal(other.Topics, f.Topics)
	}): // the drop is only the recovery from a stop that is already listed
	case len(p.found) == maxFindings:
		p.note("too-many-findings", "limit", maxFindings)
	default:
		p.found = append(p.found, *f)
	}
}

// finish sets the review's findings.
func (p *replayer) finish() {
	for _, id := range slices.Sorted(maps.Keys(p.active)) {
		p.keep(p.active[id])
	}
	groups := slices.Clone(p.query.Groups)
	for key := range p.readers {
		if p.groups[key.group] == nil { // it has been deleted since
			groups = append(groups, inspect.Group{Name: key.group})
		}
	}
	for i := range groups {
		if p.unacknowledged(groups[i].Name) {
			groups[i].Model = "BROADCASTING" // so that it is not reported as hung
		}
	}
	p.Findings = findings.ConfirmPast(p.found, groups)
	slices.SortFunc(p.Findings, func(a, b findings.Finding) int {
		return cmp.Or(cmp.Compare(a.SinceMicros, b.SinceMicros), rank(&a)-rank(&b), cmp.Compare(a.ID, b.ID))
	})
}
