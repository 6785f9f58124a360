package clickhouse

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/base/timelimit"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Holders are the shippers, on all nodes, that write to a store.
type Holders interface {
	// Recent returns a usable snapshot of their rows up to now, or nil if there is none. silent names the nodes that should have
	// responded but did not.
	Recent(ctx context.Context) (rows *recent.Rows, silent []string)
	// Write returns when everything that was recorded before the call is in the store.
	Write(ctx context.Context) error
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
func shared[T any](ctx context.Context, s *Reader, name any, load func() (T, error)) (T, error) {
	k := sharedKey{name: name, store: s.target(ctx), restriction: s.scope.Restriction(), hidesKeys: len(s.scope.HiddenKeys) > 0,
		storedOnly: s.storedOnly}
	if s.o.sharded() {
		k.partial = partialOf(ctx)
	}
	return trail.Shared(ctx, k, load)
}

// A view says which rows a query sees: all up to Status.ShippedToMicros, and possibly later ones.
type view struct {
	trail.Status
	at     int64        // when it was taken, in Unix microseconds
	recent *recent.Rows // nil if the store has all those rows
	silent []string     // see Holders

	holders Holders
	writing sync.Mutex // held while the unwritten rows of recent are written
	written bool
}

// view returns the view that the queries of a result share.
func (s *Reader) view(ctx context.Context) (*view, error) {
	if s.fixed != nil {
		return s.fixed, nil
	}
	key := sharedKey{name: "view", store: s.target(ctx), storedOnly: s.storedOnly}
	return trail.Shared(ctx, key, func() (*view, error) { return s.nextView(ctx) })
}

// steady returns a Reader whose queries all use the current view. Use it if one query narrows the next.
func (s *Reader) steady(ctx context.Context) (*Reader, error) {
	v, err := s.view(ctx)
	r := *s
	r.fixed = v
	return &r, err
}

// nextView takes a new view. If that has fewer rows than an earlier one of the same result, it returns the earlier one, because the result
// may already rely on that one's coverage.
func (s *Reader) nextView(ctx context.Context) (*view, error) {
	v, err := s.takeView(ctx)
	if err != nil {
		return nil, err
	}
	key := sharedKey{name: "view", store: s.target(ctx), storedOnly: s.storedOnly}
	return trail.Update(ctx, key, func(last *view) *view {
		if last != nil && last.recent != nil && last.ShippedToMicros > v.ShippedToMicros {
			return last
		}
		return v
	}), nil
}

// flushQuery is the cheapest query for which an embedded engine makes its writers flush the rows that they hold.
const flushQuery = "SELECT dummy FROM system.one"

// takeView gets the shippers' rows from their memory. If that is not possible, it has them written instead. So it does for a context
// that is not pinned, because the next query of the same result could not know what this one's coverage has promised.
func (s *Reader) takeView(ctx context.Context) (_ *view, err error) {
	store, v := s.target(ctx), &view{}
	_, pinned := trail.Began(ctx)
	if h := store.holders.Load(); h != nil && pinned && !s.storedOnly {
		v.holders = *h
		v.recent, v.silent = v.holders.Recent(ctx)
	}
	if v.recent == nil && s.o.OwnHeader != "" {
		err = s.unrestricted().send(ctx, statement{sql: flushQuery}, func(driver.Rows) error { return nil })
	}
	v.Status, v.at = store.Progress(), time.Now().UnixMicro()
	if v.recent != nil {
		v.ShippedToMicros, v.LagMicros = v.recent.Through, max(0, v.at-v.recent.Through)
	}
	return v, err
}

// writeHeld makes sure that the store has all rows of the view.
func (v *view) writeHeld(ctx context.Context) error {
	if v.recent == nil || len(v.recent.Unwritten) == 0 {
		return nil
	}
	v.writing.Lock()
	defer v.writing.Unlock()
	if v.written {
		return nil
	}
	if err := v.holders.Write(ctx); err != nil {
		return fmt.Errorf("trail store: cannot write the newest rows: %w", err)
	}
	v.written = true
	return nil
}

// cut returns the time from which a query reads a table from memory. It is as early as possible, because reading a part costs more
// than scanning its rows in memory. If it can, it is the start of a cell, so that the stored rows can be read from totals.
func (v *view) cut(t *heldTable) int64 {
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
	if v.recent == nil {
		return recent.Never
	}
	_, latest := v.recent.Cuts(t.name)
	return latest
}

// silence returns the gap for the nodes that did not respond, if it matters up to a time.
func (v *view) silence(toMicros int64) []trail.Gap {
	if len(v.silent) == 0 || v.ShippedToMicros >= toMicros {
		return nil
	}
	return []trail.Gap{{Code: trail.GapBehind, FromMicros: v.ShippedToMicros,
		Reason: "no response from " + strings.Join(v.silent, ", ") + ", which may have records since " + timestamp(v.ShippedToMicros)}}
}

const (
	// absenceWait allows for a flush and for the nodes' reports of their progress, which take up to three seconds to spread.
	absenceWait = 4 * time.Second
	absencePoll = 100 * time.Millisecond
)

// confirmAbsence runs a search, which reports whether it found nothing. The message may have been sent just before the
// request and not be in the view. confirmAbsence therefore waits until the trail has reached the start of the request, or
// the end of the searched range, and searches again. If the trail does not catch up, it returns the gap.
func (s *Reader) confirmAbsence(ctx context.Context, toMicros int64, absent func() bool) []trail.Gap {
	began, _ := trail.Began(ctx)
	needed := min(toMicros, began.UnixMicro())
	before, err := s.view(ctx)
	if !absent() || err != nil { // the search reports a failure
		return nil
	}
	if before.ShippedToMicros >= needed || before.Stopped != "" || s.target(ctx).progress.Load() == nil {
		return nil
	}
	for end := time.Now().Add(timelimit.Of(absenceWait)); trail.Waits(ctx) && ctx.Err() == nil && time.Now().Before(end); {
		if now, err := s.nextView(ctx); err != nil || now.LagMicros > toleratedLag {
			break
		} else if now.ShippedToMicros >= needed {
			trail.Refresh(ctx)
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
