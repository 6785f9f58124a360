package clickhouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A store in memory has no server (ADR 14). Its queries see it as a snapshot of the shippers' rows that reaches back to the
// beginning, so Go evaluates every scan.

// A Memory describes a store in memory.
type Memory struct {
	Bytes int    // limits the rows; the oldest ones are dropped, and reported as a hole
	Node  string // the node that this hole names
	// RebuiltMicros is when the process started, if an earlier one has used its log. That one's reports are lost.
	RebuiltMicros int64
	// Flush returns nil when the shippers have written everything that was recorded before the call.
	Flush func(context.Context) error
}

// OpenInMemory returns an empty store that needs no ClickHouse. It ignores the options that describe a server. Only a shipper
// without cuts can write to it, and it has no backups.
func OpenInMemory(o Options, m Memory) (*Store, error) {
	o.Addr, o.Alone = "memory", true
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	return &Store{o: o, memory: &memory{Memory: m, keepFor: o.KeepFor, rows: recent.NewArchive(m.Bytes)}}, nil
}

// errNoServer is the error of SQL in a store in memory. Only the shortcuts of trail.Counter get that far.
var errNoServer = fmt.Errorf("trail store: %w: this needs ClickHouse, but the trail is in memory", errors.ErrUnsupported)

// beginning is the cut of a store in memory. It is earlier than any time that a query can name.
const beginning = math.MinInt64 / 2

// memory holds the tables of a store in memory.
type memory struct {
	Memory
	keepFor time.Duration

	mu      sync.Mutex
	rows    *recent.Archive
	shipped fold[shippedKey, trail.Shipped] // ship_log, grouped as in evidence.summary
}

// A shippedKey is the Go form of extentKey.
type shippedKey struct {
	node, broker, source string
	single               int // numbers the rows that are not grouped
}

// write adds the rows of a table.
func (m *memory) write(t *table, at string) {
	if t.rows == 0 {
		return
	}
	segment := recent.NewSegment(t.name, t.rows, t.vectors(0), at)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rows.Add(segment)
}

// record adds rows to ship_log.
func (m *memory) record(blocks []trail.Shipped) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range blocks {
		key := shippedKey{node: b.Node, broker: b.Broker, source: b.Source}
		isBlock := b.NotRecorded == 0 && (b.Source == trail.SourceLog || b.Source == trail.SourceJournal)
		switch {
		case isBlock:
		case len(m.shipped.keys) < maxSummaryRows/2 || b.NotRecorded == 0:
			key.single = len(m.shipped.keys) + 1
		default: // one hole in all topics then includes the further ones
			key.single, b.Topic = -1, ""
		}
		m.shipped.add(key, &b, func(sum, more *trail.Shipped) {
			sum.AtMicros, sum.Rows, sum.NotRecorded = max(sum.AtMicros, more.AtMicros), sum.Rows+more.Rows, sum.NotRecorded+more.NotRecorded
			sum.From, sum.To = min(sum.From, more.From), max(sum.To, more.To)
			sum.FromMicros, sum.ToMicros = min(sum.FromMicros, more.FromMicros), max(sum.ToMicros, more.ToMicros)
		})
	}
}

// A memorySnapshot describes the gaps and the extent of a view of a store in memory.
type memorySnapshot struct {
	shipped []trail.Shipped // as evidence.summary returns it
	dropped recent.Dropped
}

// view returns the rows that have been written, without their progress.
func (m *memory) view() *view {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.rows.Expire(now.Add(-m.keepFor - time.Minute).UnixMicro()) // as in evidence.coverage
	segments, dropped := m.rows.Snapshot()
	shipped := slices.Clone(m.shipped.values)
	if dropped.Rows > 0 {
		shipped = append(shipped, trail.Shipped{AtMicros: dropped.Newest, Node: m.Node, Source: sourceDropped, NotRecorded: 1,
			FromMicros: dropped.Oldest, ToMicros: dropped.Newest,
			Reason: fmt.Sprintf("the trail in memory is limited to %d MiB, and has dropped its oldest rows; raise trail.memoryBytes", m.Bytes>>20)})
	}
	slices.SortStableFunc(shipped, func(a, b trail.Shipped) int {
		return cmp.Or(cmp.Compare(min(a.NotRecorded, 1), min(b.NotRecorded, 1)), cmp.Compare(b.ToMicros, a.ToMicros))
	})
	return &view{at: now.UnixMicro(), recent: &recent.Rows{Segments: segments}, memory: &memorySnapshot{shipped, dropped}}
}

// flushTimeout limits how long a query waits for the shippers. It then reports the rows that they still have as a gap.
const flushTimeout = 2 * time.Second

// takeMemoryView is takeView for a store in memory. Writing to it is cheap, so the shippers always do that first.
func (s *Store) takeMemoryView(ctx context.Context) *view {
	if !isForWriter(ctx) {
		flushing, cancel := context.WithTimeout(ctx, flushTimeout)
		defer cancel()
		_ = s.memory.Flush(flushing) // a failure shows in the progress
	}
	progress := s.Progress() // before the snapshot, which then has everything up to that time
	v := s.memory.view()
	v.Status, v.Behind = progress, true // nextView clears it if the progress suffices
	return v
}

// describe returns the trail.Status.StoreText.
func (m *memory) describe() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	used, limit := m.rows.Bytes()
	return fmt.Sprintf("in memory, %d of %d MiB used", roundUp(int64(used), 1<<20)>>20, limit>>20)
}

// lostReports returns the gap for the reports that an earlier process has received, or nil if they were all before a time.
func (s *Store) lostReports(since int64) *trail.Gap {
	if s.memory == nil || s.memory.RebuiltMicros <= max(since, 0) {
		return nil
	}
	return &trail.Gap{Code: trail.GapStart, ToMicros: s.memory.RebuiltMicros,
		Reason: "the trail in memory has no reported errors from before the restart at " + timestamp(s.memory.RebuiltMicros)}
}
