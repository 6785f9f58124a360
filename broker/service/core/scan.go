package core

import (
	"errors"
	"sync"

	"github.com/contrailmq/contrail/broker/service/sql92"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Limits of one scan.
const (
	ScanBytes   = 256 << 10 // of an answer's messages; a first message may be larger
	ScanRows    = 16_000    // looked at when a filter lets little through
	EvaluateMax = 4 << 20   // bytes of messages that are looked at with SQL92; one message may be larger
	evaluateRun = 256 << 10 // of them read at a time
	rowsAtATime = 64
	bodyKeep    = 1 << 20
	skippedMax  = 64
)

// Scan reads matching messages of one queue for a consumer group. It may be gone on with.
type Scan struct {
	Queue       *queue.Queue
	Filter      *Filter
	Mine        func(message.View) bool // nil: all that match are for the group
	Group       string                  // it gets copies of what it sent back; "": nobody asks for himself
	MaxMessages int
	MaxBytes    int
	Exact       bool    // compares the tags' texts, not only their hashes
	Next        int64   // first offset not looked at
	Filtered    int     // messages passed over
	Skipped     []int64 // their offsets, at most skippedMax
	Looked      int     // bytes of messages evaluated for this answer

	rows []queue.Row // while it scans
	sent []int64     // offsets from Next on that the group sent back
}

// Run is messages as they are stored, one after the other. Call Release when the body was written.
type Run struct {
	Messages int
	Body     []byte
	Sums     Sums
	buffer   *[]byte
	tail     seglog.Span // the end of Body that lies in the log in one piece, as Scan left it
}

// Fewer than tailMin bytes cost less to copy into a socket than another system call does.
const tailMin = 16 << 10

// TailOf is the end of a run that Scan has just made, as it lies in the log; empty when that is not worth knowing.
func (s *Store) TailOf(r *Run) vfs.Extent {
	if r.tail.Size < tailMin {
		return vfs.Extent{}
	}
	return s.Shard.Log().Extent(r.tail)
}

// tailOf is the last rows that lie side by side in the log.
func tailOf(rows []queue.Row) seglog.Span {
	last := len(rows) - 1
	tail := seglog.Span{Pos: rows[last].Pos, Size: int(rows[last].Size)}
	for i := last - 1; i >= 0 && rows[i].Pos+int64(rows[i].Size) == tail.Pos; i-- {
		tail = seglog.Span{Pos: rows[i].Pos, Size: tail.Size + int(rows[i].Size)}
	}
	return tail
}

// Release gives the body's memory back, which must not be used after it.
func (r *Run) Release() {
	if b := r.buffer; b != nil {
		r.buffer, r.Body = nil, nil
		PutBody(b)
	}
}

// Take gives the body's memory away: who takes it puts it back.
func (r *Run) Take() *[]byte {
	b := r.buffer
	r.buffer = nil
	return b
}

// Own makes b the body of the run, which puts it back.
func (r *Run) Own(b *[]byte) { r.buffer, r.Body = b, *b }

var bodies = sync.Pool{New: func() any { b := make([]byte, 0, 64<<10); return &b }}

// Body is memory for messages.
func Body() *[]byte { return bodies.Get().(*[]byte) }

// PutBody takes back what Body gave.
func PutBody(b *[]byte) {
	if cap(*b) <= bodyKeep {
		*b = (*b)[:0]
		bodies.Put(b)
	}
}

// rowLists are the memory of Scan.rows.
var rowLists = sync.Pool{New: func() any { return new([]queue.Row) }}

// Scan reads messages from p.Next on into r, which is empty.
func (s *Store) Scan(p *Scan, r *Run) error {
	list := rowLists.Get().(*[]queue.Row)
	defer func() {
		*list, p.rows = p.rows, nil
		rowLists.Put(list)
	}()
	p.rows = *list
	s.sentBackOf(p)
	body := Body()
	r.buffer = body
	scanned := 0
	p.Looked = 0
	for scanned < ScanRows && r.Messages < p.MaxMessages {
		var err error
		p.rows, err = p.Queue.Rows(p.rows[:0], p.Next, p.rowsNext(r.Messages))
		if err != nil {
			return err
		}
		if len(p.rows) == 0 {
			break
		}
		scanned += len(p.rows)
		if len(p.sent) > 0 && p.passSent() {
			continue
		}
		var full bool
		if p.Filter.sql == nil {
			full, err = s.copyRows(p, r, body)
		} else {
			full, err = s.copyEvaluated(p, r, body)
		}
		if err != nil {
			return err
		}
		if full {
			break
		}
	}
	r.Body = *body
	if r.Messages == 0 {
		r.Release()
	}
	return nil
}

// rowsNext is how many rows are looked at next: those that are taken, or more where a filter lets little through.
func (p *Scan) rowsNext(taken int) int {
	if p.Filter.hashes == nil && p.Filter.sql == nil {
		return min(rowsAtATime, p.MaxMessages-taken)
	}
	return rowsAtATime
}

// copyRows appends the matching ones of p.rows to the body.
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
		if j == i {
			return true, nil
		}
		from, some := len(*body), r.Messages
		sums, err := s.ReadRun(rows[i:j], size, body)
		if err != nil {
			return false, err
		}
		p.take(r, body, from, j-i)
		r.tail = seglog.Span{}
		if r.Messages-some == j-i { // else take has moved messages
			r.tail = tailOf(rows[i:j])
			r.Sums.Put(some, sums)
		}
		full = full && r.Messages-some == j-i // else there is room again
		i = j
		if full || r.Messages >= p.MaxMessages {
			return true, nil
		}
	}
	return false, nil
}

// take counts n messages that were read, and takes those out of the body that only seemed to match.
func (p *Scan) take(r *Run, body *[]byte, from, n int) {
	if p.Mine == nil && (!p.Exact || p.Filter.tags == nil) {
		r.Messages += n
		p.Next += int64(n)
		return
	}
	b, kept := *body, from
	for rest := b[from:]; len(rest) > 0; {
		v, err := message.Parse(rest)
		if err != nil { // it was parsed when it was read
			break
		}
		rest = rest[len(v):]
		if p.Exact && !p.Filter.tagged(v) || p.Mine != nil && !p.Mine(v) {
			p.skip()
			continue
		}
		kept += copy(b[kept:], v)
		r.Messages++
		p.Next++
	}
	*body = b[:kept]
}

// sentBackOf looks up what the request's group sent back of what it is about to look at.
func (s *Store) sentBackOf(p *Scan) {
	p.sent = p.sent[:0]
	if s.Deliveries.AnySentBack() && p.Group != "" {
		k := delivery.Key{Group: p.Group, Topic: p.Queue.Topic, QueueID: p.Queue.ID}
		p.sent = s.Deliveries.SentBackIn(p.sent, k, p.Next, p.Next+ScanRows+rowsAtATime)
	}
}

// passSent passes over the next message if it was sent back; true: it was. Else the rows end before the next one that
// was.
func (p *Scan) passSent() bool {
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
	if len(p.Skipped) < skippedMax {
		p.Skipped = append(p.Skipped, p.Next)
	}
	p.Next++
}

var ErrMoved = errors.New("what lies at the position is not the message")

// ReadRun appends the messages of the rows to the body and checks that each is where its row says.
func (s *Store) ReadRun(rows []queue.Row, size int, body *[]byte) (sums Sums, err error) {
	at := len(*body)
	if err := s.readRows(rows, size, body); err != nil {
		return sums, err
	}
	b := *body
	for i, row := range rows {
		v := stands(b[at:at+int(row.Size)], row)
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

// readRows appends the messages of the rows, size bytes together, to the body. It does not check them.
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

// stands is m as the message of which the row speaks, nil if it is another or anything of it but its body is not what
// was stored: clients check neither.
func stands(m []byte, row queue.Row) message.View {
	v, err := message.Parse(m)
	if err != nil || len(v) != len(m) || v.Position() != row.Pos || v.EnvelopeSum() != row.Sum {
		return nil
	}
	return v
}

func (s *Store) damaged(pos int64) error {
	s.suspect(pos)
	return &seglog.CorruptError{Segment: s.Opts.Dir, Offset: pos, Reason: ErrMoved.Error()}
}

// suspect has the entry at pos read with its checksum: a log that is damaged is mended from the other members.
func (s *Store) suspect(pos int64) {
	index, _, err := s.Shard.Contains(pos)
	if err == nil {
		err = s.Shard.ReadEntry(index, func(entry.Record) error { return nil })
	}
	s.Opts.Log.Error("a message cannot be read", "position", pos, "entry", index, "err", err)
}

// scratches is the memory of evaluations.
var scratches = sync.Pool{New: func() any { return &sql92.Scratch{} }}

// copyEvaluated does what copyRows does for a filter that needs the messages themselves: it reads a run of the log, and
// leaves in the body what passes. full also says that the pull has looked at enough.
func (s *Store) copyEvaluated(p *Scan, r *Run, body *[]byte) (full bool, err error) {
	scratch := scratches.Get().(*sql92.Scratch)
	defer scratches.Put(scratch)
	for rows := p.rows; len(rows) > 0; {
		n, size := runOf(rows, p.MaxMessages-r.Messages)
		from := len(*body)
		if err := s.readRows(rows[:n], size, body); err != nil {
			return false, err
		}
		p.Looked += size
		full, err := s.evaluate(p, r, rows[:n], body, from, scratch)
		if full || err != nil {
			return full, err
		}
		rows = rows[n:]
		if p.Looked >= EvaluateMax {
			return true, nil
		}
	}
	return false, nil
}

// runOf is how many rows from the first on are read and evaluated together, and their bytes. Beyond the wanted number
// it takes only rows that cost no other read.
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

// evaluate keeps those of the messages at from in the body that pass, and cuts the rest off.
func (s *Store) evaluate(p *Scan, r *Run, rows []queue.Row, body *[]byte, from int,
	scratch *sql92.Scratch) (full bool, err error) {
	b := *body
	kept, at := from, from
	defer func() { *body = b[:kept] }()
	for _, row := range rows {
		m := b[at : at+int(row.Size)]
		at += len(m)
		v := stands(m, row)
		if v == nil {
			return false, s.damaged(row.Pos)
		}
		if !p.Filter.sql.Match(v.Properties(), scratch) || p.Mine != nil && !p.Mine(v) {
			p.skip()
			continue
		}
		if kept > 0 && kept+len(m) > p.MaxBytes {
			return true, nil
		}
		if !v.Whole() {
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
