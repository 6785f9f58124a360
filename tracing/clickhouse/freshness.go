package clickhouse

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Holders are the shippers, on all nodes, that write to a store.
type Holders interface {
	// Recent returns a usable snapshot of their rows up to now, or nil if there is none.
	Recent(ctx context.Context) (*recent.Rows, recent.Missing)
	// Write returns nil when the store has all rows of a snapshot.
	Write(ctx context.Context, rows *recent.Rows) error
	// Stored returns the time up to which all shippers have written their rows, or 0 if that is unknown. held is false if
	// Store.Progress already shows every row that a flush has left unwritten as lag.
	Stored() (micros int64, held bool)
}

// SetHolders makes queries read the newest rows from the shippers' memory.
func (s *Store) SetHolders(h Holders) { s.holders.Store(&h) }

// sharedKey identifies a value that the queries of one result share.
type sharedKey struct {
	name                  any
	store                 *Store
	restriction           *trail.Restriction
	hidesKeys, storedOnly bool
	partial               *partial // a value read while a shard was down must not reach a result that looks complete
}

// shared lets the queries of one result share a value; see trail.Shared.
func shared[T any](ctx context.Context, s *snapshot, name any, load func() (T, error)) (T, error) {
	k := sharedKey{name: name, store: s.target(ctx), restriction: s.scope.Restriction(), hidesKeys: len(s.scope.HiddenKeys) > 0,
		storedOnly: s.storedOnly}
	if s.o.sharded() {
		k.partial = partialOf(ctx)
	}
	return trail.Shared(ctx, k, load)
}

// A view defines the rows that a query sees: all up to Status.ShippedToMicros, and possibly later ones.
type view struct {
	trail.Status
	at     int64        // when it was taken, in Unix microseconds
	recent *recent.Rows // nil if the store has all those rows
	recent.Missing
	memory *memorySnapshot // set for a store in memory, all of whose rows are in recent

	holders Holders
	writing sync.Mutex // held while the unwritten rows of recent are written
	// needsStore is set once the unwritten rows have been written, and in every later view of the same request.
	needsStore atomic.Bool
}

// nextView takes a new view for the current API request. If the new view may lack rows that the previous one had,
// nextView keeps the previous one, because the request may already have reported its coverage.
func (s *snapshot) nextView(ctx context.Context) (*view, error) {
	key := sharedKey{name: "view", store: s.target(ctx), storedOnly: s.storedOnly}
	last := trail.Update(ctx, key, func(last *view) *view { return last })
	// Without trail.Pin, queries cannot share a snapshot, so they read only the store. So does a request that has already
	// forced a write, because each further snapshot would force another.
	began, pinned := trail.Began(ctx)
	fromMemory := pinned && !s.storedOnly && (last == nil || !last.needsStore.Load())
	v, err := s.takeView(ctx, fromMemory)
	if err != nil {
		return nil, err
	}
	v.needsStore.Store(!fromMemory)
	wasBehind := v.Behind || last != nil && last.Behind
	v.Behind = wasBehind && v.ShippedToMicros < began.UnixMicro()
	return trail.Update(ctx, key, func(last *view) *view {
		if last != nil && !v.replaces(last) {
			return last
		}
		return v
	}), nil
}

// replaces reports whether v has all rows of an earlier view.
func (v *view) replaces(earlier *view) bool {
	switch {
	case earlier.recent == nil:
		return true
	case v.ShippedToMicros < earlier.ShippedToMicros:
		return false
	case v.memory != nil:
		return v.memory.dropped == earlier.memory.dropped
	case len(earlier.recent.Unwritten) == 0 || earlier.needsStore.Load():
		return true
	}
	return v.recent != nil && v.recent.Replaces(earlier.recent)
}

// flushQuery is the cheapest query for which an embedded engine makes its writers flush the rows that they hold.
const flushQuery = "SELECT dummy FROM system.one"

// takeView gets the shippers' rows from their memory, if that is wanted and possible. Otherwise it has them written.
func (s *snapshot) takeView(ctx context.Context, fromMemory bool) (_ *view, err error) {
	if s.memory != nil {
		return s.takeMemoryView(ctx), nil
	}
	store, v := s.target(ctx), &view{}
	if h := store.holders.Load(); h != nil {
		v.holders = *h
	}
	if v.holders != nil && fromMemory {
		v.recent, v.Missing = v.holders.Recent(ctx)
	}
	if v.recent == nil && s.o.OwnHeader != "" {
		err = s.unrestricted().send(ctx, statement{sql: flushQuery}, func(driver.Rows) error { return nil })
	}
	v.Status, v.at = store.Progress(), time.Now().UnixMicro()
	if v.recent != nil {
		v.ShippedToMicros, v.LagMicros = v.recent.Through, max(0, v.at-v.recent.Through)
	} else if v.holders != nil && v.LagMicros <= toleratedLag {
		v.confirmFlush()
	}
	return v, err
}

// confirmFlush sets the view's progress to what the flush has achieved. The engine does not wait long for a node, and the rows that a
// node still holds must count as lag.
func (v *view) confirmFlush() {
	if stored, held := v.holders.Stored(); held {
		v.ShippedToMicros = max(v.ShippedToMicros, stored)
		v.LagMicros = max(v.LagMicros, v.at-v.ShippedToMicros)
	}
}

// writeHeld makes sure that the store has all rows of the view.
func (v *view) writeHeld(ctx context.Context) error {
	if v.recent == nil || len(v.recent.Unwritten) == 0 {
		return nil
	}
	v.writing.Lock()
	defer v.writing.Unlock()
	if v.needsStore.Load() {
		return nil
	}
	if err := v.holders.Write(ctx, v.recent); err != nil {
		return fmt.Errorf("trail store: cannot write the newest rows: %w", err)
	}
	v.needsStore.Store(true)
	return nil
}

// cut returns the time from which a query reads a table from memory. It is as early as possible, because reading a
// part costs more than scanning its rows in memory. Where possible it is aligned to trail.CellMicros, so that the
// stored rows can be read from projections.
func (v *view) cut(t *heldTable) int64 {
	if v.memory != nil {
		return beginning
	}
	if v.recent == nil {
		return recent.Never
	}
	earliest, latest := v.recent.Cuts(t.name)
	if aligned := roundUp(earliest, trail.CellMicros); aligned <= latest {
		return aligned
	}
	return earliest
}

// storedUntil returns a time before which the store has all the view's rows of a table.
func (v *view) storedUntil(t *heldTable) int64 {
	if v.memory != nil {
		return beginning
	}
	if v.recent == nil {
		return recent.Never
	}
	_, latest := v.recent.Cuts(t.name)
	return latest
}

// silence returns a gap for the nodes that did not respond, unless the gap starts at or after toMicros.
func (v *view) silence(toMicros int64) []trail.Gap {
	g := trail.Gap{Code: trail.GapBehind, FromMicros: v.ShippedToMicros}
	if v.recent != nil { // every log is complete; only the silent nodes' delivery journals are missing
		g.Source, g.FromMicros = trail.SourceJournal, v.recent.From
	}
	if len(v.Silent) == 0 || g.FromMicros >= toMicros {
		return nil
	}
	g.Reason = "no response from " + strings.Join(v.Silent, ", ") + ", which may have records since " + timestamp(g.FromMicros)
	return []trail.Gap{g}
}

const (
	// absenceWait allows for a flush and for the nodes' reports of their progress, which take up to three seconds to spread.
	absenceWait = 4 * time.Second
	absencePoll = 100 * time.Millisecond
)

// confirmAbsence runs a search, which reports whether it found nothing. The message may have been sent just before the
// request and not be in the view. confirmAbsence therefore waits until the trail has reached the start of the request, or
// the end of the searched range, and searches again. If the trail does not catch up, it returns the gap.
func (s evidence) confirmAbsence(ctx context.Context, toMicros int64, absent func() bool) []trail.Gap {
	began, _ := trail.Began(ctx)
	needed := min(toMicros, began.UnixMicro())
	before, err := s.view(ctx)
	if !absent() || err != nil { // the search reports a failure
		return nil
	}
	if before.ShippedToMicros >= needed || before.Stopped != "" || s.target(ctx).progress.Load() == nil {
		return nil
	}
	for end := time.Now().Add(absenceWait); trail.Waits(ctx) && ctx.Err() == nil && time.Now().Before(end); {
		if now, err := s.nextView(ctx); err != nil || now.LagMicros > toleratedLag {
			break
		} else if now.ShippedToMicros >= needed {
			s.renew(ctx)
			absent()
			return nil
		}
		select {
		case <-time.After(absencePoll):
		case <-ctx.Done():
		}
	}
	return []trail.Gap{behindGap(before.ShippedToMicros)}
}
