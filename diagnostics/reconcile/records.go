package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// MaxRecords limits the deliveries and settlements that are in memory together. They take about 30 MB.
const MaxRecords = 400_000

// A mark holds the records of one stored copy.
type mark struct {
	stored int64 // in microseconds
	tag    string
	events []fate.Event
}

// predates reports whether a record's time is too early for the record to apply to the message. Such a record may
// belong to an earlier topic of the same name.
func (m *mark) predates(at int64) bool { return at < m.stored-clockSlack }

// A record is a delivery or a settlement, as it applies to a range of offsets.
type record struct {
	trail.Range
	event    fate.Event
	filtered *trail.Delivery // set if the event depends on the message
}

// A sweep iterates over ascending offsets, and tracks the records that cover the current one.
type sweep struct {
	all  []record // ordered by their first offset
	next int      // index in all of the first record that has not been opened
	open []*record
}

// advance sets s.open to the records that cover offset. It returns the next offset at which that set changes.
func (s *sweep) advance(offset int64) (next int64) {
	for ; s.next < len(s.all) && s.all[s.next].From <= offset; s.next++ {
		if r := &s.all[s.next]; r.To > offset {
			s.open = append(s.open, r)
		}
	}
	next = math.MaxInt64
	if s.next < len(s.all) {
		next = s.all[s.next].From
	}
	kept := s.open[:0]
	for _, r := range s.open {
		if r.To > offset {
			kept, next = append(kept, r), min(next, r.To)
		}
	}
	s.open = kept
	return next
}

// records holds a group's records for some offsets of one queue.
type records struct {
	reader      *fate.Reader
	message     trail.Message
	deliveries  sweep
	settlements sweep
}

// fill sets m.events for the message at offset. It returns the next offset whose records differ. Offsets must not
// decrease from one call to the next.
func (e *records) fill(m *mark, offset int64) (next int64) {
	m.events, next = m.events[:0], math.MaxInt64
	for _, s := range [...]*sweep{&e.deliveries, &e.settlements} {
		next = min(next, s.advance(offset))
		for _, r := range s.open {
			switch {
			case m.predates(r.event.At):
			case r.filtered == nil:
				m.events = append(m.events, r.event)
			default:
				e.message.QueueOffset, e.message.Tag = offset, m.tag
				m.events = append(m.events, e.reader.Delivery(r.filtered, &e.message))
			}
		}
	}
	return next
}

// A chunk is a part of one topic in one broker group whose records are in memory together.
type chunk struct {
	spans   []trail.Span
	records map[int32]*records
}

// chunksOf divides spans into lists with at most limit messages.
func chunksOf(spans []trail.Span, limit int64) (all [][]trail.Span) {
	size := limit
	for _, s := range spans {
		for s.From < s.To {
			if size == limit {
				all, size = append(all, nil), 0
			}
			part := s
			part.To = min(s.To, s.From+limit-size)
			all[len(all)-1], size, s.From = append(all[len(all)-1], part), size+part.To-part.From, part.To
		}
	}
	return all
}

func sizeOf(spans []trail.Span) (n int64) {
	for _, s := range spans {
		n += s.To - s.From
	}
	return n
}

var errTooManyRecords = fmt.Errorf("%w: a message has more than %d deliveries and settlements", trail.ErrTooLarge, MaxRecords)

// eachChunk reads the records that q selects for spans, and passes them to use in order, one chunk at a time. The spans
// must be ordered and in one broker group. A chunk with too many records is split, and the smaller size also applies to
// later chunks. If chains is not nil, the records of routine messages may be merged.
func (r *Reconciliation) eachChunk(ctx context.Context, q trail.LedgerQuery, spans []trail.Span, chains map[int32][]*chain,
	use func(*chunk) error) error {
	for _, spans := range chunksOf(spans, r.chunkLimit.Load()) {
		c, err := r.readChunk(ctx, q, spans, chains)
		if size := sizeOf(spans); errors.Is(err, errTooManyRecords) && size > 1 {
			r.chunkLimit.Store(min(r.chunkLimit.Load(), (size+2)/3))
			err = r.eachChunk(ctx, q, spans, chains, use)
		} else if err == nil {
			err = use(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reconciliation) readChunk(ctx context.Context, q trail.LedgerQuery, spans []trail.Span,
	chains map[int32][]*chain) (c *chunk, err error) {
	c, reader := &chunk{spans, map[int32]*records{}}, verdict.ReaderOf(&r.query.Group, q.Topic)
	wanted := map[int32]trail.Offsets{}
	for _, s := range spans {
		if c.records[s.QueueID] == nil {
			c.records[s.QueueID] = &records{reader: &reader, message: trail.Message{Topic: q.Topic}}
		}
		wanted[s.QueueID] = append(wanted[s.QueueID], s.Range)
	}
	if chains != nil && r.activity != nil {
		if q = r.active(q, spans); q.FromMicros >= q.ToMicros {
			return c, nil
		}
	}
	if chains != nil && !dense(chains) && !r.few(spans) {
		if wanted, err = r.addRoutine(ctx, q, c, chains); err != nil {
			return nil, err
		}
		spans = nil
		for queue, ranges := range wanted {
			for _, part := range ranges {
				spans = append(spans, trail.Span{Broker: c.spans[0].Broker, QueueID: queue, Range: part})
			}
		}
	}
	if len(spans) > 0 {
		err = r.addRecords(ctx, q, spans, wanted, c)
	}
	for _, e := range c.records {
		for _, list := range [...][]record{e.deliveries.all, e.settlements.all} {
			slices.SortFunc(list, func(a, b record) int { return cmp.Compare(a.From, b.From) })
		}
	}
	return c, err
}

// dense reports whether messages with copies are so frequent that few cells are free of them.
func dense(chains map[int32][]*chain) bool {
	const many, apart = 1000, 2000
	var count, span int64
	for _, list := range chains {
		count, span = count+int64(len(list)), span+list[len(list)-1].original.QueueOffset-list[0].original.QueueOffset
	}
	return count > many && span/count < apart
}

// addRecords adds the individual records for the spans to c. wanted holds the same offsets as spans, by queue.
func (r *Reconciliation) addRecords(ctx context.Context, q trail.LedgerQuery, spans []trail.Span, wanted map[int32]trail.Offsets,
	c *chunk) error {
	reader := c.records[spans[0].QueueID].reader
	count := 0
	add := func(queue int32, to func(*records) *sweep, rec record) error {
		ranges := wanted[queue]
		for i := ranges.After(rec.From); i < len(ranges) && ranges[i].From < rec.To && rec.From < rec.To; i++ {
			s, part := to(c.records[queue]), rec
			part.Range = trail.Range{From: max(rec.From, ranges[i].From), To: min(rec.To, ranges[i].To)}
			s.all, count = append(s.all, part), count+1+rec.extra()
		}
		if count > MaxRecords {
			return errTooManyRecords
		}
		return nil
	}
	err := r.source.Deliveries(ctx, q, spans, func(d *trail.Delivery, part trail.Range) error {
		rec := record{Range: part, event: fate.Event{At: d.SentMicros}}
		if fate.Unfiltered(d) {
			rec.event = reader.Delivery(d, nil)
		} else {
			rec.filtered = new(*d)
		}
		return add(d.QueueID, func(e *records) *sweep { return &e.deliveries }, rec)
	})
	if err != nil {
		return err
	}
	return r.source.Settlements(ctx, q, spans, func(s *trail.Settlement, part trail.Range) error {
		return add(s.QueueID, func(e *records) *sweep { return &e.settlements }, record{Range: part, event: fate.Settlement(s)})
	})
}

// extra returns the memory that r.filtered uses, as an equivalent number of records.
func (r *record) extra() int {
	if r.filtered == nil {
		return 0
	}
	return 4 + len(r.filtered.Skipped)/8
}

// readMarks sets the marks of copies in one topic and broker group.
func (r *Reconciliation) readMarks(ctx context.Context, copies []*stored) error {
	slices.SortFunc(copies, func(a, b *stored) int {
		return cmp.Or(cmp.Compare(a.QueueID, b.QueueID), cmp.Compare(a.QueueOffset, b.QueueOffset))
	})
	var spans []trail.Span
	since := int64(math.MaxInt64)
	for _, d := range copies {
		since = min(since, d.AppendedMicros)
		spans = appendNear(spans, trail.Span{Broker: d.Broker, QueueID: d.QueueID, Range: trail.Range{From: d.QueueOffset, To: d.QueueOffset + 1}})
	}
	var m mark
	return r.eachChunk(ctx, r.untilNow(copies[0].Topic, since-clockSlack), spans, nil, func(c *chunk) error {
		last := c.spans[len(c.spans)-1]
		for ; len(copies) > 0; copies = copies[1:] {
			d := copies[0]
			if cmp.Or(cmp.Compare(d.QueueID, last.QueueID), cmp.Compare(d.QueueOffset, last.To)) >= 0 {
				break
			}
			m.stored, m.tag = d.AppendedMicros, d.Tag
			c.records[d.QueueID].fill(&m, d.QueueOffset)
			d.mark = mark{m.stored, m.tag, slices.Clone(m.events)}
		}
		return nil
	})
}

// maxSpanGap is the number of unwanted offsets that are read to avoid starting another span. The trail stores ranges in
// pieces of this size.
const maxSpanGap = 256

// appendNear appends s to ordered spans, or extends the last one if s is near it.
func appendNear(spans []trail.Span, s trail.Span) []trail.Span {
	if n := len(spans) - 1; n >= 0 && spans[n].QueueID == s.QueueID && s.From-spans[n].To < maxSpanGap {
		spans[n].To = s.To
		return spans
	}
	return append(spans, s)
}
