package core

import (
	"errors"
	"sync"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/sql92"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Limits on a scan.
const (
	ScanBytes     = 256 << 10 // message bytes per response; the first message may exceed it
	ScanRows      = 16_000    // index rows examined per scan
	EvaluateMax   = 4 << 20   // message bytes evaluated with SQL92; the last read may exceed it
	evaluateRun   = 256 << 10 // message bytes read at a time for SQL92 evaluation
	rowsAtATime   = 64
	maxPooledBody = 1 << 20
	MaxSkipped    = 64 // offsets in Scan.Skipped
)

// Scan is a cursor that reads a queue's matching messages for a consumer group. It can be passed to
// Store.Scan repeatedly.
type Scan struct {
	Queue          *queue.Queue
	Filter         *Filter
	Accept         func(message.View) bool // additional predicate; may be nil
	Group          string                  // if set, skip messages that this group sent back; it gets their retry copies
	MaxMessages    int
	MaxBytes       int
	Exact          bool    // compare the tags themselves, not only their hashes
	Next           int64   // next offset to examine
	End            int64   // if not 0, the offset at which the scan stops
	Filtered       int     // number of messages skipped
	Skipped        []int64 // their offsets, up to MaxSkipped
	EvaluatedBytes int     // message bytes evaluated with SQL92 in the last scan
	// Held, if not nil, is the scan's reservation in memory.Limits.Output. The scan grows it before reading more than
	// ScanBytes at once. If that fails, the scan sets Starved and stops early.
	Held    *int
	Starved bool

	rows []queue.Row // only valid during a scan
	sent []int64     // offsets at or after Next that the group sent back
}

// Run is a sequence of messages in their stored encoding. Call Release when Body is no longer needed.
type Run struct {
	Messages int
	Body     []byte
	Sums     Sums
	buffer   *[]byte
	tail     seglog.Span // suffix of Body that is contiguous in the log; set by Scan
}

// minTailBytes is the size below which copying to a socket is cheaper than an extra system call.
const minTailBytes = 16 << 10

// TailOf returns the file extent that holds the end of a run just produced by Scan, so that it can
// be sent directly from the file. The extent is empty if the tail is too small to benefit.
func (s *Store) TailOf(r *Run) vfs.Extent {
	if r.tail.Size < minTailBytes {
		return vfs.Extent{}
	}
	return s.Shard.Log().Extent(r.tail)
}

// tailOf returns the span of the last rows that are contiguous in the log.
func tailOf(rows []queue.Row) seglog.Span {
	last := len(rows) - 1
	tail := seglog.Span{Pos: rows[last].Pos, Size: int(rows[last].Size)}
	for i := last - 1; i >= 0 && rows[i].Pos+int64(rows[i].Size) == tail.Pos; i-- {
		tail = seglog.Span{Pos: rows[i].Pos, Size: tail.Size + int(rows[i].Size)}
	}
	return tail
}

// Release returns the body's buffer to the pool. The body must not be used afterwards.
func (r *Run) Release() {
	if b := r.buffer; b != nil {
		r.buffer, r.Body = nil, nil
		PutBody(b)
	}
}

// Take transfers ownership of the body's buffer to the caller, who must pass it to PutBody.
func (r *Run) Take() *[]byte {
	b := r.buffer
	r.buffer = nil
	return b
}

// Own makes b the run's body and takes ownership of it.
func (r *Run) Own(b *[]byte) { r.buffer, r.Body = b, *b }

var bodies = sync.Pool{New: func() any { b := make([]byte, 0, 64<<10); return &b }}

// Body returns an empty message buffer from a pool.
func Body() *[]byte { return bodies.Get().(*[]byte) }

// PutBody returns a buffer from Body to the pool, unless it has grown too large.
func PutBody(b *[]byte) {
	if cap(*b) <= maxPooledBody {
		*b = (*b)[:0]
		bodies.Put(b)
	}
}

// rowLists pools the slices used for Scan.rows.
var rowLists = sync.Pool{New: func() any { return new([]queue.Row) }}

// Scan reads messages starting at p.Next into r, which must be empty, and advances p.Next. It fails only if it
// has found no message before one that it cannot read.
func (s *Store) Scan(p *Scan, r *Run) error {
	list := rowLists.Get().(*[]queue.Row)
	defer func() {
		*list, p.rows = p.rows, nil
		rowLists.Put(list)
	}()
	p.rows = *list
	s.loadSentBack(p)
	body := Body()
	r.buffer = body
	scanned := 0
	p.EvaluatedBytes = 0
	for scanned < ScanRows && r.Messages < p.MaxMessages && (p.End == 0 || p.Next < p.End) {
		var err error
		p.rows, err = p.Queue.Rows(p.rows[:0], p.Next, p.rowsNext(r.Messages))
		if err != nil && r.Messages == 0 {
			return err
		}
		if len(p.rows) == 0 || err != nil {
			break
		}
		scanned += len(p.rows)
		if len(p.sent) > 0 && p.skipSentBack() {
			continue
		}
		var full bool
		if p.Filter.sql == nil {
			full, err = s.copyRows(p, r, body)
		} else {
			full, err = s.copyEvaluated(p, r, body)
		}
		if err != nil && r.Messages == 0 {
			return err
		}
		if full || err != nil {
			break
		}
	}
	r.Body = *body
	if r.Messages == 0 {
		r.Release()
	}
	return nil
}

// mayRead reports whether there is memory for size bytes of messages, and for their copy in a response.
func (s *Store) mayRead(p *Scan, size int) bool {
	p.Starved = size > ScanBytes && p.Held != nil && !s.Opts.Memory.Output.Grow(p.Held, 2*size)
	return !p.Starved
}

// rowsNext returns how many index rows to fetch next. Without a filter it fetches no more than are
// still needed.
func (p *Scan) rowsNext(taken int) int {
	n := rowsAtATime
	if p.End != 0 {
		n = int(min(rowsAtATime, p.End-p.Next))
	}
	if p.Filter.hashes == nil && p.Filter.sql == nil {
		return min(n, p.MaxMessages-taken)
	}
	return n
}

// copyRows appends the messages in p.rows that match the tag filter to the body.
func (s *Store) copyRows(p *Scan, r *Run, body *[]byte) (full bool, err error) {
	rows := p.rows
	for i := 0; i < len(rows); {
		if !p.Filter.matches(rows[i].TagHash) {
			p.skip()
			i++
			continue
		}
		j, size := i, 0
		for j < len(rows) && p.Filter.matches(rows[j].TagHash) && r.Messages+j-i < p.MaxMessages {
			if n := len(*body) + size + int(rows[j].Size); n > p.MaxBytes && (len(*body) > 0 || j > i) {
				full = true
				break
			}
			size += int(rows[j].Size)
			j++
		}
		if j == i || !s.mayRead(p, size) {
			return true, nil
		}
		from, some := len(*body), r.Messages
		sums, err := s.ReadRun(rows[i:j], size, body)
		if err != nil {
			*body = (*body)[:from]
			if j-i > 1 { // the messages before the damaged one must still be delivered
				p.rows = rows[i : (i+j)/2]
				_, err = s.copyRows(p, r, body)
			}
			return true, err
		}
		p.take(r, body, from, j-i)
		r.tail = seglog.Span{}
		if r.Messages-some == j-i { // otherwise take dropped some messages and moved the rest
			r.tail = tailOf(rows[i:j])
			r.Sums.Put(some, sums)
		}
		full = full && r.Messages-some == j-i // dropped messages free up space
		i = j
		if full || r.Messages >= p.MaxMessages {
			return true, nil
		}
	}
	return false, nil
}

// take counts the n messages just read into the body at from, and removes those that fail the exact
// tag comparison or p.Accept.
func (p *Scan) take(r *Run, body *[]byte, from, n int) {
	if p.Accept == nil && (!p.Exact || p.Filter.tags == nil) {
		r.Messages += n
		p.Next += int64(n)
		return
	}
	b, kept := *body, from
	for rest := b[from:]; len(rest) > 0; {
		v, err := message.Parse(rest)
		if err != nil { // cannot happen: ReadRun has already parsed it
			break
		}
		rest = rest[len(v):]
		if p.Exact && !p.Filter.tagged(v) || p.Accept != nil && !p.Accept(v) {
			p.skip()
			continue
		}
		kept += copy(b[kept:], v)
		r.Messages++
		p.Next++
	}
	*body = b[:kept]
}

// loadSentBack loads into p.sent the offsets in the upcoming range that the group sent back.
func (s *Store) loadSentBack(p *Scan) {
	p.sent = p.sent[:0]
	if s.Deliveries.AnySentBack() && p.Group != "" {
		k := delivery.Key{Group: p.Group, Topic: p.Queue.Topic, QueueID: p.Queue.ID}
		p.sent = s.Deliveries.SentBackIn(p.sent, k, p.Next, p.Next+ScanRows+rowsAtATime)
	}
}

// skipSentBack skips the next message and returns true if the group sent it back. Otherwise it
// truncates p.rows before the first message that was sent back.
func (p *Scan) skipSentBack() bool {
	for len(p.sent) > 0 && p.sent[0] < p.Next {
		p.sent = p.sent[1:]
	}
	if len(p.sent) == 0 {
		return false
	}
	if n := p.sent[0] - p.Next; n < int64(len(p.rows)) {
		p.rows = p.rows[:n]
		if n == 0 {
			p.skip()
			return true
		}
	}
	return false
}

func (p *Scan) skip() {
	p.Filtered++
	if len(p.Skipped) < MaxSkipped {
		p.Skipped = append(p.Skipped, p.Next)
	}
	p.Next++
}

var ErrMoved = errors.New("the data at this position is not the expected message")

// ReadRun appends the messages of rows, size bytes in total, to the body, and verifies their
// positions and checksums.
func (s *Store) ReadRun(rows []queue.Row, size int, body *[]byte) (sums Sums, err error) {
	at := len(*body)
	if err := s.readRows(rows, size, body); err != nil {
		return sums, err
	}
	b := *body
	for i, row := range rows {
		v := verifyEnvelope(b[at:at+int(row.Size)], row)
		if v == nil {
			return sums, s.damaged(row.Pos)
		}
		sum, whole := v.CheckBody()
		if !whole {
			return sums, s.damaged(row.Pos)
		}
		sums.note(i, sum)
		at += int(row.Size)
	}
	return sums, nil
}

// readRows is like ReadRun but does not verify the messages.
func (s *Store) readRows(rows []queue.Row, size int, body *[]byte) error {
	spans := make([]seglog.Span, 0, rowsAtATime)
	for _, row := range rows {
		spans = append(spans, seglog.Span{Pos: row.Pos, Size: int(row.Size)})
	}
	b := *body
	at := len(b)
	if cap(b)-at < size {
		b = append(make([]byte, 0, max(2*cap(b), at+size)), b...)
	}
	b = b[:at+size]
	*body = b
	if err := s.Shard.ReadSpans(b[at:], spans); err != nil {
		*body = b[:at]
		return err
	}
	return nil
}

// verifyEnvelope parses m. It returns nil if m is not the message that row refers to, or if
// anything outside its body is corrupt. Clients check neither.
func verifyEnvelope(m []byte, row queue.Row) message.View {
	v, err := message.Parse(m)
	if err != nil || len(v) != len(m) || v.Position() != row.Pos || v.EnvelopeSum() != row.Sum {
		return nil
	}
	return v
}

func (s *Store) damaged(pos int64) error {
	if _, err := s.Shard.Retained(pos); errors.As(err, new(shard.LostError)) {
		return err
	}
	s.suspect(pos)
	return &seglog.CorruptError{Segment: s.Opts.Dir, Offset: pos, Reason: ErrMoved.Error()}
}

// suspect rereads the log entry at pos to verify its checksum. If the entry is corrupt, that
// triggers a repair from the other replicas.
func (s *Store) suspect(pos int64) {
	index, _, err := s.Shard.Contains(pos)
	if err == nil {
		err = s.Shard.ReadEntry(index, func(entry.Record) error { return nil })
	} else if errors.Is(err, seglog.ErrCompacted) {
		_, err = s.Shard.Retained(pos)
	}
	s.Opts.Log.Error("cannot read a message", "position", pos, "entry", index, "err", err)
}

// scratches pools the scratch space for SQL92 evaluation.
var scratches = sync.Pool{New: func() any { return &sql92.Scratch{} }}

// copyEvaluated is like copyRows for an SQL92 filter, which needs the messages themselves. It reads
// them into the body and then removes those that do not match. full is also true once EvaluateMax
// bytes have been evaluated.
func (s *Store) copyEvaluated(p *Scan, r *Run, body *[]byte) (full bool, err error) {
	scratch := scratches.Get().(*sql92.Scratch)
	defer scratches.Put(scratch)
	for rows := p.rows; len(rows) > 0; {
		n, size := runOf(rows, p.MaxMessages-r.Messages)
		if !s.mayRead(p, size) {
			return true, nil
		}
		from := len(*body)
		if err := s.readRows(rows[:n], size, body); err != nil {
			return false, err
		}
		p.EvaluatedBytes += size
		full, err := s.evaluate(p, r, rows[:n], body, from, scratch)
		if full || err != nil {
			return full, err
		}
		rows = rows[n:]
		if p.EvaluatedBytes >= EvaluateMax {
			return true, nil
		}
	}
	return false, nil
}

// runOf returns how many leading rows to read and evaluate together, and their total size. It takes at least one row,
// and otherwise stays within evaluateRun bytes. After the first wanted rows, it adds only rows that are contiguous in
// the log and so need no extra read.
func runOf(rows []queue.Row, wanted int) (n, size int) {
	for n < len(rows) {
		if n > 0 && size+int(rows[n].Size) > evaluateRun {
			break
		}
		if n > 0 && n >= wanted && rows[n].Pos != rows[n-1].Pos+int64(rows[n-1].Size) {
			break
		}
		size += int(rows[n].Size)
		n++
	}
	return n, size
}

// evaluate applies the filter to the messages that start at index from of the body, and keeps only
// those that match and fit.
func (s *Store) evaluate(p *Scan, r *Run, rows []queue.Row, body *[]byte, from int,
	scratch *sql92.Scratch) (full bool, err error) {
	b := *body
	kept, at := from, from
	defer func() { *body = b[:kept] }()
	for _, row := range rows {
		m := b[at : at+int(row.Size)]
		at += len(m)
		v := verifyEnvelope(m, row)
		if v == nil || shard.IsPlaceholder(v) { // the lost message may have matched the filter
			return false, s.damaged(row.Pos)
		}
		if !p.Filter.sql.Match(v.Properties(), scratch) || p.Accept != nil && !p.Accept(v) {
			p.skip()
			continue
		}
		if kept > 0 && kept+len(m) > p.MaxBytes {
			return true, nil
		}
		if !v.BodyIntact() {
			return false, s.damaged(row.Pos)
		}
		kept += copy(b[kept:], m)
		r.Messages++
		p.Next++
		if r.Messages >= p.MaxMessages {
			return true, nil
		}
	}
	return false, nil
}
