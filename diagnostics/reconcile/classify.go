package reconcile

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"sync"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A run is a range of adjacent messages with the same outcome.
type run struct {
	Position    // position of the first message
	messages    int64
	first, last int64 // bounds of their store times; 0 if the trail lacks them
	Outcome
}

const (
	runsAtOnce     = 4096
	messagesAtOnce = 1 << 18 // maximum number of individual messages read at a time
)

// classify determines the outcome of every message in spans, which must be ordered, and passes the results to visit as
// runs, in no particular order. Calls to visit and clip are serialized. If stepMicros is not 0, no run crosses a
// multiple of it. With counts, a run may stand for messages that are not adjacent, and then has no position or times.
func (r *Reconciliation) classify(ctx context.Context, spans []trail.Span, stepMicros int64, counts bool, clip func(trail.Span) trail.Span,
	visit func([]run)) error {
	var mu sync.Mutex
	done, total := int64(0), sizeOf(spans)
	flush := func(runs []run) {
		mu.Lock()
		defer mu.Unlock()
		visit(runs)
		for i := range runs {
			done += runs[i].messages
		}
		r.progress(done, total)
	}
	lockedClip := func(s trail.Span) trail.Span {
		mu.Lock()
		defer mu.Unlock()
		return clip(s)
	}
	using := func(method func(*classifier, context.Context) error) func(context.Context, *slice) error {
		return func(ctx context.Context, s *slice) error {
			c := &classifier{Reconciliation: r, slice: s, step: stepMicros, flush: flush}
			defer func() { flush(c.runs) }()
			return method(c, ctx)
		}
	}
	count, read := using((*classifier).count), using((*classifier).run)
	if !counts {
		return r.eachSlice(ctx, spans, stepMicros, 1, lockedClip, read)
	}
	return r.eachSlice(ctx, spans, 0, countedScale, lockedClip, func(ctx context.Context, s *slice) error {
		if err := count(ctx, s); !errors.Is(err, errIrregular) {
			return err
		}
		parts, err := r.subdivide(ctx, s)
		if err == nil && parts == nil {
			return read(ctx, s)
		}
		for i := 0; err == nil && i < len(parts); i++ {
			if err = count(ctx, parts[i]); errors.Is(err, errIrregular) {
				err = read(ctx, parts[i])
			}
		}
		return err
	})
}

func (r *Reconciliation) progress(done, total int64) {
	if r.query.Progress != nil {
		r.query.Progress(done, total)
	}
}

// A classifier classifies one slice.
type classifier struct {
	*Reconciliation
	slice  *slice
	step   int64
	chains map[int32][]*chain // ordered by offset
	mark   mark
	runs   []run
	flush  func([]run)
}

func (c *classifier) run(ctx context.Context) (err error) {
	s := c.slice
	since := s.window.FromMicros
	if slices.ContainsFunc(s.spans, func(span trail.Span) bool { return !tiled(span.Range, s.tallies[span.QueueID]) }) {
		// Store times can step back, so messages that no tally covers may be outside the window.
		s.window = c.widen(s.window)
		tallies, err := c.source.Stored(ctx, s.window, trail.CellMicros)
		if err != nil {
			return err
		}
		tallies = slices.DeleteFunc(tallies, func(t trail.Tally) bool {
			return !slices.ContainsFunc(s.spans, func(span trail.Span) bool {
				return span.Broker == t.Broker && span.QueueID == t.QueueID && span.From < t.To && t.From < span.To
			})
		})
		for _, t := range tallies {
			since = min(since, t.FirstMicros)
		}
		s.origins.Positions = positionsOf(tallies)[s.origins.Broker]
	}
	if c.chains, err = c.chainsOf(ctx, s.window, s.origins, nil); err != nil {
		return err
	}
	return c.eachChunk(ctx, c.untilNow(c.period.Topic, since-clockSlack), s.spans, c.chains,
		func(k *chunk) error { return c.chunk(ctx, k) })
}

// tiled reports whether the tallies cover r without gaps or overlaps, and are all Whole.
func tiled(r trail.Range, tallies []trail.Tally) bool {
	for i, t := range tallies {
		if !t.Whole || t.From > r.From || i > 0 && t.From < tallies[i-1].To {
			return false
		}
		r.From = max(r.From, t.To)
	}
	return r.From >= r.To
}

// A cursor is the next offset to classify in a span.
type cursor struct {
	trail.Span
	queue   *queue
	records *records
	chains  []*chain
	tallies []trail.Tally
}

// chunk classifies the messages of k from their tallies. Only the range of each span that exceptions returns is read
// message by message.
func (c *classifier) chunk(ctx context.Context, k *chunk) error {
	cursors := map[int32]*cursor{}
	var detailed []trail.Span
	for _, span := range k.spans {
		at := &cursor{span, c.queue(span.Broker, c.period.Topic, span.QueueID), k.records[span.QueueID], c.chains[span.QueueID],
			c.slice.tallies[span.QueueID]}
		cursors[span.QueueID] = at
		span.Range = at.exceptions()
		if span.From < span.To {
			c.byTallies(at, span.From)
			detailed = append(detailed, span)
		}
	}
	for _, spans := range chunksOf(detailed, messagesAtOnce) {
		if err := c.byMessages(ctx, spans, cursors); err != nil {
			return err
		}
	}
	for _, at := range cursors {
		c.byTallies(at, at.To)
	}
	return ctx.Err()
}

// exceptions returns a range that includes all messages whose outcomes can depend on their own tags or store times.
func (at *cursor) exceptions() trail.Range {
	if filters(at.queue.Survey.Filter) || at.queue.LastTags != "" {
		return at.Range
	}
	all := trail.Range{From: at.To, To: at.From}
	add := func(from, to int64) {
		if from, to = max(from, at.From), min(to, at.To); from < to {
			all = trail.Range{From: min(all.From, from), To: max(all.To, to)}
		}
	}
	covered := at.From
	for i, t := range at.tallies {
		add(covered, t.From)
		if i > 0 && t.From < covered {
			add(t.From, covered)
		}
		covered = max(covered, t.To)
		if !t.Whole || at.queue.changesBetween(t.FirstMicros-clockSlack, t.LastMicros) {
			add(t.From, t.To)
		}
	}
	add(covered, at.To)
	deliveries := at.records.deliveries.all
	for i := range deliveries {
		if d := &deliveries[i]; d.filtered != nil {
			add(d.From, d.To)
		}
	}
	// A group's offset can be moved past messages that do not exist yet. A delivery proves that they already existed.
	for i := range at.records.settlements.all {
		s := &at.records.settlements.all[i]
		if !s.event.Kind.Advances() {
			continue
		}
		end := min(s.To, at.To)
		t := sort.Search(len(at.tallies), func(t int) bool { return at.tallies[t].From >= end }) - 1
		if t < 0 || s.event.At >= at.tallies[t].LastMicros-clockSlack {
			continue
		}
		d := sort.Search(len(deliveries), func(d int) bool { return deliveries[d].From >= end }) - 1
		if d < 0 || deliveries[d].To < end || deliveries[d].event.At > s.event.At+clockSlack {
			for t > 0 && at.tallies[t-1].LastMicros-clockSlack > s.event.At {
				t--
			}
			add(max(s.From, at.tallies[t].From), end)
		}
	}
	return all
}

// byTallies classifies the messages from the cursor up to offset to, using only their tallies.
func (c *classifier) byTallies(at *cursor, to int64) {
	for _, t := range at.tallies {
		if at.From >= t.From && at.From < min(t.To, to) {
			c.alike(at, min(t.To, to), t.FirstMicros, t.LastMicros, "")
		}
	}
}

// byMessages reads and classifies the messages of spans.
func (c *classifier) byMessages(ctx context.Context, spans []trail.Span, cursors map[int32]*cursor) error {
	found, err := c.readMessages(ctx, c.slice.window, spans)
	for id, list := range found {
		at := cursors[id]
		for _, m := range list {
			if m.stored > 0 {
				c.alike(at, at.From+1, m.stored, m.stored, m.tag)
			} else {
				c.add(at, at.From+1, 0, 0, c.unrecorded(at.queue, c.slice.after[id]))
			}
		}
	}
	return err
}

// A listed is the trail's message at one offset. It is zero if the trail lacks the message.
type listed struct {
	stored int64
	tag    string
}

// readMessages returns the messages of spans, which must be in different queues, by queue and in the order of their offsets.
func (r *Reconciliation) readMessages(ctx context.Context, window trail.LedgerQuery, spans []trail.Span) (map[int32][]listed, error) {
	found, starts := map[int32][]listed{}, map[int32]int64{}
	for _, s := range spans {
		found[s.QueueID], starts[s.QueueID] = make([]listed, s.To-s.From), s.From
	}
	err := r.source.Messages(ctx, window, spans, func(m *trail.Message) {
		list := found[m.QueueID]
		if i := m.QueueOffset - starts[m.QueueID]; i >= 0 && i < int64(len(list)) {
			list[i] = listed{m.AppendedMicros, m.Tag}
		}
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// alike classifies the messages from the cursor up to offset to. They must differ only in their records and copies.
func (c *classifier) alike(at *cursor, to, first, last int64, tag string) {
	m := &c.mark
	m.stored, m.tag, c.slice.after[at.QueueID] = first, tag, last
	for at.From < to {
		for len(at.chains) > 0 && at.chains[0].original.QueueOffset < at.From {
			at.chains = at.chains[1:]
		}
		next := min(to, at.records.fill(m, at.From), at.queue.nextLimit(at.From))
		if len(at.chains) > 0 {
			if k := at.chains[0]; k.original.QueueOffset == at.From {
				c.add(at, at.From+1, first, last, c.chainOutcome(at.queue, m, k))
				continue
			}
			next = min(next, at.chains[0].original.QueueOffset)
		}
		c.add(at, next, first, last, c.single(at.queue, at.From, m))
	}
}

// add assigns outcome o to the messages from the cursor up to offset to, and advances the cursor.
func (c *classifier) add(at *cursor, to, first, last int64, o Outcome) {
	p := Position{at.Broker, at.QueueID, at.From}
	at.From = to
	if n := len(c.runs); n > 0 {
		r := &c.runs[n-1]
		if r.Offset+r.messages == p.Offset && r.QueueID == p.QueueID && r.Outcome == o && (c.step == 0 || r.first/c.step == first/c.step) {
			r.messages, r.first, r.last = r.messages+to-p.Offset, min(r.first, first), max(r.last, last)
			return
		}
		if n == runsAtOnce {
			c.flush(c.runs)
			c.runs = c.runs[:0]
		}
	}
	c.runs = append(c.runs, run{p, to - p.Offset, first, last, o})
}

func comparePositions(a, b Position) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.QueueID, b.QueueID), cmp.Compare(a.Offset, b.Offset))
}
