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
	_ = r.visitAll(r.heldRows(rows.Segments, from, asLoaded))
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

// A later snapshot starts inside the segments of an earlier one, whose rows are not sent again.
func TestASnapshotSendsOnlyNewRows(t *testing.T) {
	block, buffer := NewBlock(), recent.NewBuffer(0, recent.Limits{Age: testKeepFor, Bytes: 1 << 30})
	mixedRows(1, block)
	buffer.Written(block, time.Now())
	block.Reset()
	var received *recent.Rows
	for i, c := range []struct {
		from  int64
		small bool
	}{{at + 60*second, false}, {at + 100*second, true}, {at + 30*second, false}} {
		block.Message(new(testMessage(i)))
		whole := buffer.Snapshot(block, time.Now())
		whole.Unwritten = nil // so that Since may leave out the new rows
		data, err := whole.Since(c.from).Encode(received.Known())
		if err == nil {
			received, err = recent.Decode(data, RecentSchema(), received)
		}
		if err != nil || !reflect.DeepEqual(allHeldRows(t, received, c.from), allHeldRows(t, whole, c.from)) {
			t.Fatalf("the rows of snapshot %d differ: %v", i, err)
		}
		if small := len(data) < 10_000; small != c.small {
			t.Errorf("snapshot %d has %d bytes", i, len(data))
		}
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
	data, err := rows.Encode(nil)
	if err == nil {
		rows, err = recent.Decode(data, RecentSchema(), nil)
	}
	if err != nil || !reflect.DeepEqual(allHeldRows(t, rows, 0), want) {
		t.Errorf("the decoded rows differ: %v", err)
	}
	delete(rows.Segments[0].Columns, "topic")
	if data, _ = rows.Encode(nil); !isError(recent.Decode(data, RecentSchema(), nil)) {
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
	data, _ := recent.NewBuffer(0, recent.Limits{}).Snapshot(b, time.Now()).Encode(nil)
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		if rows, err := recent.Decode(data, RecentSchema(), nil); err == nil {
			allHeldRows(t, recent.Merge(rows).Since(0), 0)
		}
	})
}
