package lite

import (
	"slices"

	"github.com/contrailmq/contrail/broker/state/queue"
)

// rows indexes the messages whose segments have no sidecar yet, in log order. Each row links to the
// previous row of its lite topic and to one further back, so that finding an offset takes a
// logarithmic number of steps (Myers, "An applicative random-access stack", 1983).
type rows struct {
	segments []*segmentRows // oldest first
	next     int64          // number of the next row; numbering starts at 1
}

// segmentRows holds the rows of one segment. They are stored in chunks, so growing never copies them.
type segmentRows struct {
	seq    uint64
	first  int64 // number of its first row
	n      int64
	chunks []*[rowsChunk]row
}

const rowsChunk = 4096

type row struct {
	pos, millis, offset int64
	size                uint32
	tag                 int32
	sum                 uint32
	before, jump        uint32 // distance back to the linked rows; 0 if there is none
}

// segment makes seq the segment to which rows are added.
func (s *rows) segment(seq uint64) {
	if n := len(s.segments); n > 0 && s.segments[n-1].seq == seq {
		return
	}
	s.segments = append(s.segments, &segmentRows{seq: seq, first: s.next})
}

// at returns the row with the given number, or nil if it is no longer in memory.
func (s *rows) at(number int64) *row {
	for i := len(s.segments) - 1; i >= 0; i-- {
		if g := s.segments[i]; number >= g.first {
			n := number - g.first
			return &g.chunks[n/rowsChunk][n%rowsChunk]
		}
	}
	return nil
}

// add appends a row and returns its number. before is the number of the lite topic's previous row.
func (s *rows) add(r queue.Row, offset, before int64) int64 {
	if len(s.segments) == 0 {
		s.segment(0)
	}
	g := s.segments[len(s.segments)-1]
	if g.n%rowsChunk == 0 {
		g.chunks = append(g.chunks, new([rowsChunk]row))
	}
	number := s.next
	k := &g.chunks[g.n/rowsChunk][g.n%rowsChunk]
	g.n++
	s.next++
	*k = row{pos: r.Pos, millis: r.Millis, offset: offset, size: r.Size, tag: r.TagHash, sum: r.Sum}
	last := s.at(before)
	if before <= 0 || last == nil {
		return number
	}
	k.before = uint32(number - before)
	k.jump = k.before
	if last.jump == 0 {
		return number
	}
	far := before - int64(last.jump)
	if f := s.at(far); f != nil && f.jump != 0 {
		further := far - int64(f.jump)
		if g := s.at(further); g != nil && last.offset-f.offset == f.offset-g.offset {
			k.jump = uint32(number - further)
		}
	}
	return number
}

// find searches backward from row number from for the same lite topic's row at offset. It returns
// the row's number, or 0 if it is not in memory.
func (s *rows) find(from, offset int64) int64 {
	for number := from; number > 0; {
		r := s.at(number)
		if r == nil || r.offset < offset {
			return 0
		}
		if r.offset == offset {
			return number
		}
		if r.before == 0 {
			return 0
		}
		if j := s.at(number - int64(r.jump)); j != nil && j.offset >= offset {
			number -= int64(r.jump)
		} else {
			number -= int64(r.before)
		}
	}
	return 0
}

// StartSegment sets the log segment for subsequent calls to Store.
func (t *Table) StartSegment(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows.segment(seq)
}

// DropSealedRows discards the rows of the segments up to and including seq, whose sidecars have been written.
func (t *Table) DropSealedRows(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows.segments = slices.DeleteFunc(t.rows.segments, func(g *segmentRows) bool { return g.seq != 0 && g.seq <= seq })
}

// Rows appends up to n rows of a lite topic to dst, starting at offset. It returns the extended slice, and first
// equals offset. If the row at offset is not in memory, Rows appends nothing, and first is the lowest offset that is
// in memory, or the topic's end offset if none is. For an unknown lite topic, it returns dst and 0.
func (t *Table) Rows(dst []queue.Row, parentName string, id int32, offset int64, n int) (all []queue.Row,
	first int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	i, ok := t.slot(parentName, id)
	if !ok {
		return dst, 0
	}
	l := t.topics.at(i)
	last := min(offset+int64(n), l.end) - 1
	number := t.rows.find(l.row, last)
	if number == 0 || last < offset {
		return dst, t.firstRow(l)
	}
	at := len(dst)
	first = last + 1
	for number > 0 && first > offset {
		r := t.rows.at(number)
		if r == nil {
			break
		}
		dst = append(dst, queue.Row{Pos: r.pos, Size: r.size, TagHash: r.tag, Millis: r.millis, Sum: r.sum})
		first = r.offset
		if r.before == 0 {
			break
		}
		number -= int64(r.before)
	}
	slices.Reverse(dst[at:])
	if first > offset { // the caller must read the earlier rows from the sidecars first
		return dst[:at], first
	}
	return dst, first
}

// firstRow returns the lowest offset of l that is in memory, or l.end if none is.
func (t *Table) firstRow(l *topic) int64 {
	number, r := l.row, t.rows.at(l.row)
	if l.row <= 0 || r == nil {
		return l.end
	}
	for {
		step := r.jump
		next := t.rows.at(number - int64(step))
		if step == 0 {
			return r.offset
		}
		if next == nil {
			step = r.before
			next = t.rows.at(number - int64(step))
		}
		if next == nil {
			return r.offset
		}
		number -= int64(step)
		r = next
	}
}
