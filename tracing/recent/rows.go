package recent

import (
	"maps"
	"math"
	"slices"
)

// Rows is a snapshot of the rows that one or more shippers have in memory. Its times are in Unix microseconds.
type Rows struct {
	Through  int64 // everything that was recorded up to this time is in the snapshot or in the store
	Shippers []Shipper

	// From is the time from which the snapshot has every row that the shippers have derived. Later lists the tables for
	// which that time is later.
	From  int64
	Later map[string]int64
	// Unwritten has the time of each table's oldest row that may not be in the store, if there is one.
	Unwritten map[string]int64
	Segments  []*Segment
	// NeedsWrite is set if a shipper has unwritten rows that a query can only read from the store.
	NeedsWrite bool
	// EndsEarly is set if Through precedes the request for the snapshot. Each node decides that by its own clock.
	EndsEarly bool
}

// A Shipper is the source of a part of a snapshot.
type Shipper struct {
	ID        string // changes whenever the shipper may have dropped rows without writing them
	Log       string // the broker group whose log it ships, if any
	Unwritten bool   // it has rows that may not be in the store
}

// Progress has the time up to which each shipper has written everything, by ID.
type Progress map[string]int64

// StoredBy reports whether, according to p, the store has all rows of the snapshot up to Through.
func (r *Rows) StoredBy(p Progress) bool {
	return !slices.ContainsFunc(r.Shippers, func(s Shipper) bool { return s.Unwritten && p[s.ID] < r.Through })
}

// Replaces reports whether a query that reads r and the store sees all rows of an earlier snapshot. It does not if a shipper that had
// unwritten rows is gone.
func (r *Rows) Replaces(earlier *Rows) bool {
	gone := func(old Shipper) bool {
		return old.Unwritten && !slices.ContainsFunc(r.Shippers, func(s Shipper) bool { return s.ID == old.ID })
	}
	return r.Through >= earlier.Through && !slices.ContainsFunc(earlier.Shippers, gone)
}

// Never is later than any row.
const Never = math.MaxInt64

// Cuts returns the earliest and the latest time at which a query can divide a table.
func (r *Rows) Cuts(table string) (earliest, latest int64) {
	latest, ok := r.Unwritten[table]
	if !ok {
		latest = Never
	}
	return max(r.From, r.Later[table]), latest
}

// Usable reports whether a query can use the snapshot before its rows are written. A table cannot be divided if an unwritten row is older
// than a row that is not in memory.
func (r *Rows) Usable() bool {
	for table := range r.Unwritten {
		if earliest, latest := r.Cuts(table); earliest > latest {
			return false
		}
	}
	return !r.NeedsWrite
}

// Written returns the snapshot as it is once the store has all its rows.
func (r *Rows) Written() *Rows {
	written := *r
	written.Unwritten, written.NeedsWrite, written.Shippers = nil, false, slices.Clone(r.Shippers)
	for i := range written.Shippers {
		written.Shippers[i].Unwritten = false
	}
	return &written
}

// Merge returns the union of the snapshots of different shippers.
func Merge(all ...*Rows) *Rows {
	sum := &Rows{Through: Never, Later: map[string]int64{}, Unwritten: map[string]int64{}}
	for _, r := range all {
		sum.Through, sum.From = min(sum.Through, r.Through), max(sum.From, r.From)
		sum.NeedsWrite, sum.EndsEarly = sum.NeedsWrite || r.NeedsWrite, sum.EndsEarly || r.EndsEarly
		sum.Shippers, sum.Segments = append(sum.Shippers, r.Shippers...), append(sum.Segments, r.Segments...)
		for table, from := range r.Later {
			sum.Later[table] = max(sum.Later[table], from)
		}
		for table, oldest := range r.Unwritten {
			sum.noteUnwritten(table, oldest)
		}
	}
	return sum
}

func (r *Rows) noteUnwritten(table string, at int64) {
	if oldest, ok := r.Unwritten[table]; !ok || at < oldest {
		r.Unwritten[table] = at
	}
}

// Since returns a snapshot that starts at a time, or at the oldest unwritten row if that is older.
func (r *Rows) Since(micros int64) *Rows {
	for _, oldest := range r.Unwritten {
		micros = min(micros, oldest)
	}
	short := *r
	short.From = max(r.From, micros)
	short.Segments = nil
	for _, s := range r.Segments {
		if s.Newest >= short.From {
			short.Segments = append(short.Segments, s.since(short.From))
		}
	}
	return &short
}

// DroppedSince reports whether a shipper has dropped rows from a time on.
func (r *Rows) DroppedSince(micros int64) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.Later)), func(from int64) bool { return from > micros })
}

// Bytes returns the approximate memory use.
func (r *Rows) Bytes() (n int) {
	for _, s := range r.Segments {
		n += s.Bytes()
	}
	return n
}

// Missing says which of the newest rows a query may not see.
type Missing struct {
	Silent []string // the nodes or leaders that may have rows but have not provided them
	// Behind means that a shipper has not provided all its rows. Unless a flush makes up for that, any lag is then a gap.
	Behind bool
}
