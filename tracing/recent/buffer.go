package recent

import (
	"maps"
	"slices"
	"time"
)

// A Block is a growing set of rows that will be written together.
type Block interface {
	// Bytes returns the approximate memory use.
	Bytes() int
	// Tables returns the number of rows in each table.
	Tables() map[string]int
	// Copy returns the rows of a table from an index on, of which there must be at least one.
	Copy(table string, first int) *Segment
	// Newest returns the latest time among a table's rows before an index.
	Newest(table string, end int) int64
}

// Limits says which written rows a Buffer keeps.
type Limits struct {
	Age   time.Duration
	Bytes int
	// Rows that are older than Age are still kept up to the age History, as long as all rows fit into HistoryBytes.
	History      time.Duration
	HistoryBytes int
}

// If a block is large compared with Limits.Bytes (see largeShare), a Buffer keeps only the last tailRows rows of each
// table. Under heavy traffic the others would soon be dropped anyway. The tail is needed because rows are not strictly
// ordered by time, so consecutive blocks overlap.
const (
	largeShare = 4
	tailRows   = 8192
)

// maxPieces limits the segments of the current block. Each has its own dictionaries, so beyond this they are copied again as one.
const maxPieces = 24

// A Buffer holds the recent rows of one shipper. It copies the rows of the current block only when a query needs them.
type Buffer struct {
	limits Limits
	from   int64
	later  map[string]int64 // as in Rows

	written []sized // oldest first
	bytes   int     // of written

	unwritten []*Segment
	copied    map[string]int // the number of the current block's rows in unwritten, by table
}

type sized struct {
	*Segment
	bytes int
}

// NewBuffer returns an empty buffer that is complete from the given time on. The store must have no row of this
// shipper at or after that time.
func NewBuffer(fromMicros int64, limits Limits) *Buffer {
	return &Buffer{limits: limits, from: fromMicros, later: map[string]int64{}, copied: map[string]int{}}
}

// Snapshot returns the written rows and those of the current block. The caller sets Through and Shippers.
func (b *Buffer) Snapshot(current Block, now time.Time) *Rows {
	b.trim(now)
	if len(b.unwritten) >= maxPieces {
		b.dropCopies()
	}
	for table, rows := range current.Tables() {
		if rows > b.copied[table] {
			b.unwritten = append(b.unwritten, current.Copy(table, b.copied[table]))
			b.copied[table] = rows
		}
	}
	r := &Rows{From: b.from, Later: maps.Clone(b.later), Unwritten: map[string]int64{}}
	for _, s := range b.written {
		r.Segments = append(r.Segments, s.Segment)
	}
	for _, s := range b.unwritten {
		r.Segments = append(r.Segments, s)
		r.noteUnwritten(s.Table, s.Oldest)
	}
	return r
}

// Written records that the current block is in the store. Call it before the block is reset.
func (b *Buffer) Written(block Block, now time.Time) {
	b.dropCopies()
	large := block.Bytes() > b.limits.Bytes/largeShare
	for table, rows := range block.Tables() {
		first := 0
		if large && rows > tailRows {
			first = rows - tailRows
			b.forget(table, block.Newest(table, first))
		}
		if rows > 0 {
			b.keep(block.Copy(table, first))
		}
	}
	b.trim(now)
}

// Reloaded returns a buffer that starts with a block of all rows that the shipper has written from a time on.
func Reloaded(block Block, fromMicros int64, limits Limits) *Buffer {
	b := NewBuffer(fromMicros, limits)
	for table, rows := range block.Tables() {
		if rows > 0 {
			b.keep(block.Copy(table, 0))
		}
	}
	return b
}

func (b *Buffer) keep(s *Segment) {
	kept := sized{s, s.Bytes()}
	b.written, b.bytes = append(b.written, kept), b.bytes+kept.bytes
}

func (b *Buffer) dropCopies() {
	b.unwritten = nil
	clear(b.copied)
}

// forget records that a table's rows up to a time may be only in the store.
func (b *Buffer) forget(table string, micros int64) { b.later[table] = max(b.later[table], micros+1) }

// trim drops the oldest segments until the rest are within the limits, and those that a query can no longer use.
func (b *Buffer) trim(now time.Time) {
	b.written = slices.DeleteFunc(b.written, func(s sized) bool {
		age := b.limits.Age
		if b.bytes <= b.limits.HistoryBytes {
			age = max(age, b.limits.History)
		}
		useful := s.Newest >= max(now.Add(-age).UnixMicro(), b.from, b.later[s.Table])
		if useful && b.bytes <= b.limits.Bytes {
			return false
		}
		b.forget(s.Table, s.Newest)
		b.bytes -= s.bytes
		return true
	})
}
