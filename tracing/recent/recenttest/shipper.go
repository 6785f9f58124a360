// Package recenttest stands in for the shippers in tests of queries.
package recenttest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Shipper is a trail.Sink that divides rows into three blocks by their times. The oldest block is only in the store, the second is also
// in memory, and the newest is not written until a query asks for that. The last two overlap in time, as a real shipper's do.
type Shipper struct {
	store                     trail.Writer
	token                     string
	inMemoryFrom, unwrittenAt int64
	random                    *rand.Rand
	blocks                    [3]trail.Block

	mu     sync.Mutex
	buffer *recent.Buffer
	writes int
}

// overlap is the time in which a row can be in either of the last two blocks, in microseconds.
const overlap = 3_000_000

// New returns a Shipper that keeps the rows from one time on in memory, and leaves those from about a later time on unwritten.
func New(store trail.Writer, seed uint64, inMemoryFrom, unwrittenAt int64) *Shipper {
	return &Shipper{store: store, token: fmt.Sprint(seed, time.Now()), inMemoryFrom: inMemoryFrom, unwrittenAt: unwrittenAt,
		random: rand.New(rand.NewPCG(seed, 1)), blocks: [3]trail.Block{store.NewBlock(), store.NewBlock(), store.NewBlock()}}
}

func (s *Shipper) blockOf(micros int64) trail.Block {
	switch {
	case micros < s.inMemoryFrom:
		return s.blocks[0]
	case micros < s.unwrittenAt+s.random.Int64N(overlap):
		return s.blocks[1]
	}
	return s.blocks[2]
}

// Message implements trail.Sink.
func (s *Shipper) Message(m *trail.StoredMessage) { s.blockOf(m.AppendedMicros).Message(m) }

// Delivery implements trail.Sink.
func (s *Shipper) Delivery(d *trail.StoredDelivery) { s.blockOf(d.SentMicros).Delivery(d) }

// Settlement implements trail.Sink.
func (s *Shipper) Settlement(c *trail.StoredSettlement) { s.blockOf(c.AtMicros).Settlement(c) }

// Step implements trail.Sink.
func (s *Shipper) Step(st *trail.StoredStep) { s.blockOf(st.RecordedMicros).Step(st) }

// Event implements trail.Sink.
func (s *Shipper) Event(e *trail.Event) { s.blockOf(e.AtMicros).Event(e) }

// Start writes the first two blocks. Call it after the last row.
func (s *Shipper) Start(ctx context.Context) error {
	const forever = 100 * 365 * 24 * time.Hour
	s.buffer = recent.NewBuffer(s.inMemoryFrom, recent.Limits{Age: forever, Bytes: 1 << 30})
	s.buffer.Written(s.blocks[1].(recent.Block), time.Now())
	for i, b := range s.blocks[:2] {
		if err := s.store.Write(ctx, fmt.Sprint(s.token, i), b); err != nil {
			return err
		}
	}
	return nil
}

// Recent implements clickhouse.Holders. It always calls the last block unwritten, as a snapshot from before a write does.
func (s *Shipper) Recent(context.Context) (*recent.Rows, recent.Missing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rows := s.buffer.Snapshot(s.blocks[2].(recent.Block), time.Now())
	rows.Through, rows.Shippers = time.Now().UnixMicro(), []recent.Shipper{{ID: s.token, Unwritten: true}}
	return rows, recent.Missing{}
}

// Write implements clickhouse.Holders.
func (s *Shipper) Write(ctx context.Context, _ *recent.Rows) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	if s.writes > 1 {
		return nil
	}
	return s.store.Write(ctx, s.token, s.blocks[2])
}

// Writes returns the number of calls of Write.
func (s *Shipper) Writes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writes
}

// Stored implements clickhouse.Holders.
func (s *Shipper) Stored() (int64, bool) { return 0, false }
