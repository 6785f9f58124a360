package clickhouse

import (
	"reflect"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// heldRows returns the rows that a snapshot has of a table, from a time on.
func heldRows[T any](t testing.TB, rows *recent.Rows, table *heldTable, from int64, fields func(*T) []expr.Output) []T {
	t.Helper()
	r := reading{scan: table.since(from)}
	var row T
	var all []T
	r.outputs, r.visit = fields(&row), func() error { all = append(all, row); return nil }
	r.findHeld(&Reader{fixed: &view{recent: rows}}, from)
	for len(r.held) > 0 {
		_ = r.visitHeld()
	}
	return all
}

func allHeldRows(t testing.TB, rows *recent.Rows, from int64) []any {
	return []any{heldRows(t, rows, messageRows, from, messageFields), heldRows(t, rows, deliveryRows, from, deliveryFields),
		heldRows(t, rows, settlementRows, from, settlementFields), heldRows(t, rows, stepRows, from, stepFields), heldRows(t, rows, eventRows, from, eventFields)}
}

// snapshotting takes a snapshot after every few messages, so that each copies the block from another row on.
type snapshotting struct {
	*Block
	buffer *recent.Buffer
}

func (s snapshotting) Message(m *trail.StoredMessage) {
	if s.Block.Message(m); s.Rows()%97 == 0 {
		s.buffer.Snapshot(s.Block, time.Now())
	}
}

func TestSnapshotsInPiecesAndOverTheWire(t *testing.T) {
	pieces := snapshotting{NewBlock(), recent.NewBuffer(0, recent.Limits{})}
	mixedRows(1, pieces)
	want := allHeldRows(t, recent.NewBuffer(0, recent.Limits{}).Snapshot(pieces.Block, time.Now()), 0)
	rows := pieces.buffer.Snapshot(pieces.Block, time.Now())
	if len(rows.Segments) <= len(heldTables) || !reflect.DeepEqual(allHeldRows(t, rows, 0), want) {
		t.Errorf("the rows of %d segments differ from those of one", len(rows.Segments))
	}
	data, err := rows.Encode()
	if err == nil {
		rows, err = recent.Decode(data, RecentSchema())
	}
	if err != nil || !reflect.DeepEqual(allHeldRows(t, rows, 0), want) {
		t.Errorf("the decoded rows differ: %v", err)
	}
	delete(rows.Segments[0].Columns, "topic")
	if data, _ = rows.Encode(); !isError(recent.Decode(data, RecentSchema())) {
		t.Error("a segment without one of the columns was accepted")
	}
}

func isError[T any](_ T, err error) bool { return err != nil }

// Whatever a buffer drops, it must have every row from the earliest cut on.
func TestBufferHasEveryRowFromItsCut(t *testing.T) {
	const limit = 4 << 20
	buffer, block, sent := recent.NewBuffer(at, recent.Limits{Age: time.Minute, Bytes: limit}), NewBlock(), []int64{}
	for _, size := range []int{10, 30_000, 2000, 3000, 3000, 3000, 3000, 3000, 1, 0, 1} {
		for range size {
			m := testMessage(len(sent))
			m.AppendedMicros += int64(len(sent)%7) * 1500 // not in order
			block.Message(&m)
			sent = append(sent, m.AppendedMicros)
		}
		now := time.UnixMicro(sent[len(sent)-1])
		if size == 0 {
			now = now.Add(time.Hour)
		}
		rows := buffer.Snapshot(block, now)
		earliest, _ := rows.Cuts(messageRows.name)
		want := len(matching(sent, func(at *int64) bool { return *at >= earliest }))
		if got := len(heldRows(t, rows, messageRows, earliest, timeFields)); got != want || size > 1 && !rows.Usable() {
			t.Errorf("with %d messages: got %d from the cut on, want %d; usable: %v", len(sent), got, want, rows.Usable())
		}
		buffer.Written(block, now)
		block.Reset()
		if kept := buffer.Snapshot(block, now).Bytes(); kept > limit || size == 0 && kept > 0 {
			t.Errorf("with %d messages: %d bytes are kept", len(sent), kept)
		}
	}
}

func FuzzRecentRows(f *testing.F) {
	b := NewBlock()
	b.Message(new(testMessage(1)))
	b.Delivery(&someDelivery)
	b.Event(&someEvent)
	data, _ := recent.NewBuffer(0, recent.Limits{}).Snapshot(b, time.Now()).Encode()
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		if rows, err := recent.Decode(data, RecentSchema()); err == nil {
			allHeldRows(t, recent.Merge(rows).Since(0), 0)
		}
	})
}
