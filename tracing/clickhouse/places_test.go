package clickhouse

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/trail"
)

// writeBusy stores messages with consecutive IDs and scattered keys in two queues, one every millisecond, with the
// deliveries and commits of one group.
func writeBusy(t *testing.T, s *Reader, from, to int) {
	write(t, s, fmt.Sprint("busy", from), func(b trail.Sink) {
		for i := from; i < to; i++ {
			m := testMessage(0)
			m.ID, m.Keys = busyID(i), []string{busyKey(i)}
			m.QueueID, m.QueueOffset, m.Position, m.AppendedMicros = int32(i%2), int64(i/2), int64(i)*500, at+int64(i)*1000
			if b.Message(&m); m.QueueOffset%10 == 9 {
				d, ack := someDelivery, someSettlement
				d.Broker, d.QueueID, d.From, d.To, d.SentMicros = m.Broker, m.QueueID, m.QueueOffset-9, m.QueueOffset+1, m.AppendedMicros
				d.AgainTo, d.Messages, d.Filtered, d.Skipped = d.From, 10, 0, nil
				ack.Broker, ack.QueueID, ack.From, ack.AgainTo, ack.To = d.Broker, d.QueueID, d.From, d.From, d.To
				ack.AtMicros, ack.Position = d.SentMicros+500, m.Position
				b.Delivery(&d)
				b.Settlement(&ack)
			}
		}
	})
}

func busyID(i int) string  { return fmt.Sprintf("0A00000B5877469B9B0E%08X%04X", i, i%65536) }
func busyKey(i int) string { return fmt.Sprintf("order-%x", uint64(i)*0x9E3779B97F4A7C15) }

func findsBusy(t *testing.T, s *Reader, i int) {
	t.Helper()
	m, err := s.Search(t.Context(), trail.Query{Key: busyKey(i), FromMicros: at, ToMicros: at + 3600*second})
	if err != nil || len(m.Messages) != 1 || m.Messages[0].ID != busyID(i) {
		t.Errorf("key %d: got %+v, %v", i, m, err)
	}
	if l, err := s.Lifecycle(t.Context(), busyID(i)); err != nil || len(l.Messages) != 1 {
		t.Errorf("ID %d: got %+v, %v", i, l, err)
	}
}

// Rows written by an earlier version have no totals and are not in the index of keys. Queries must return the same
// results.
func TestRowsFromBeforeTotalsAndPlaces(t *testing.T) {
	testenv.Slow(t)
	const messages = 30_000
	o := testOptions(t)
	old := open(t, o)
	old.migrations, old.columns = slices.Clone(old.migrations[:12]), nil
	ready(t, old)
	mustExec(t, old, "ALTER TABLE %s.messages %s ADD COLUMN id_hashes Array(Int64), ADD COLUMN id_shape LowCardinality(String)", o.Database, onCluster(&o))
	writeBusy(t, old, 0, messages/2)
	upgraded, fresh := open(t, o), openPooled(t)
	writeBusy(t, upgraded, messages/2, messages)
	writeBusy(t, fresh, 0, messages)
	answers := func(s *Reader) []any {
		ctx, from, to := t.Context(), at+1234567, at+28*second+1
		tallies, err1 := s.Stored(ctx, trail.LedgerQuery{Topic: "orders", FromMicros: from, ToMicros: to}, 10*second)
		traffic, err2 := s.Traffic(ctx, from, to)
		work, err3 := s.GroupWork(ctx, trail.GroupQuery{Group: "billing", Topics: []string{"orders"}, FromMicros: from, ToMicros: to,
			StepMicros: 10 * second})
		if want := uint64((to+999-at)/1000 - (from+999-at)/1000); err1 != nil || err2 != nil || err3 != nil || traffic.Sent[0].Count != want {
			t.Fatalf("got %+v, want %d sent: %v, %v, %v", traffic, want, err1, err2, err3)
		}
		return []any{tallies, traffic, work.Members, work.Taken, work.Settled, work.Arrived}
	}
	if got, want := answers(upgraded), answers(fresh); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	for _, i := range []int{0, messages/2 - 1, messages - 1} {
		findsBusy(t, upgraded, i)
	}

	// After the index has lost rows, the messages are searched without it.
	mustExec(t, upgraded, "TRUNCATE TABLE %s.%s", o.Database, PlacesTable)
	if err := upgraded.DistrustPlaces(t.Context(), at+messages*1000); err != nil {
		t.Fatal(err)
	}
	findsBusy(t, upgraded, messages-1)
}

// A list of keys is read in several scans, of which the first is from before the index. Each message must be found once.
func TestKeysInManyPlaces(t *testing.T) {
	const messages = 3 * placesAtOnce
	s := open(t, testOptions(t))
	var keys []string
	write(t, s, "scattered", func(b trail.Sink) {
		for i := range messages {
			m := testMessage(0)
			m.ID, m.Keys = busyID(i), []string{"shared", busyKey(i)}
			m.QueueOffset, m.Position, m.AppendedMicros = int64(i)*blockSize, int64(i)*500, at+int64(i)*second/10
			b.Message(&m)
			keys = append(keys, busyKey(i))
		}
	})
	if err := s.DistrustPlaces(t.Context(), at); err != nil {
		t.Fatal(err)
	}
	q, found := trail.LedgerQuery{Topic: "orders", FromMicros: at, ToMicros: at + 3600*second}, []string{}
	p, err := s.searches().places(t.Context(), hashesOf(keys, hashOfName), q.FromMicros, q.ToMicros)
	if scans, other := s.searches().hints(t.Context(), p, storedIn(q)); err != nil || other != nil || len(scans) < 3 {
		t.Fatalf("got %d scans, want at least 3: %v, %v", len(scans), err, other)
	}
	err = s.WithKeys(t.Context(), q, keys, func(key string, _ *trail.Message) error { found = append(found, key); return nil })
	if err != nil || !slices.Equal(slices.Sorted(slices.Values(found)), slices.Sorted(slices.Values(keys))) {
		t.Errorf("found %d keys, want %d: %v", len(found), messages, err)
	}
}

// Operators' scripts delete rows with either statement. The totals must follow.
func TestDeletedRowsLeaveTheTotals(t *testing.T) {
	testenv.Slow(t)
	s := open(t, testOptions(t))
	if s.shards != nil {
		t.Skip("each shard needs its own statement")
	}
	writeBusy(t, s, 0, 20_000)
	mustExec(t, s, "ALTER TABLE %s.messages DELETE WHERE queue_offset >= 9000 SETTINGS mutations_sync = 2", s.o.Database)
	statement := "DELETE FROM %s.%s WHERE queue_id = 1"
	if count(t, s, "SELECT count() FROM system.merge_tree_settings WHERE name = 'lightweight_mutation_projection_mode'") == 0 {
		statement = "ALTER TABLE %s.%s DELETE WHERE queue_id = 1 SETTINGS mutations_sync = 2" // version 24.8
	}
	for _, table := range []string{"messages", "deliveries", "settlements"} {
		mustExec(t, s, statement, s.o.Database, table)
	}
	got, err := s.Traffic(t.Context(), at-time.Minute.Microseconds(), at+time.Minute.Microseconds())
	if err != nil || len(got.Sent) != 1 || got.Sent[0].Count != 9000 || len(got.Taken) != 1 || got.Taken[0].Count != 10_000 {
		t.Errorf("got %+v, %v", got, err)
	}
	mustExec(t, s, strings.Replace(statement, "queue_id = 1", "queue_id = 0", 1), s.o.Database, "messages") // empties the part
	if got, err = s.Traffic(t.Context(), at-time.Minute.Microseconds(), at+time.Minute.Microseconds()); err != nil || len(got.Sent) > 0 {
		t.Errorf("after deleting all messages: got %+v, %v", got, err)
	}
}

func TestQuestionsReadFewRows(t *testing.T) {
	const messages = 200_000
	s := openPooled(t)
	writeBusy(t, s, 0, messages)
	from, to := at/trail.CellMicros*trail.CellMicros, (at+400*second)/trail.CellMicros*trail.CellMicros
	findsBusy(t, s, 123_456)
	var keys []string
	for i := range 30_000 { // some of them were never sent
		keys = append(keys, busyKey(7*i))
	}
	found := 0
	err := s.WithKeys(t.Context(), trail.LedgerQuery{Topic: "orders", FromMicros: from, ToMicros: to}, keys,
		func(string, *trail.Message) error { found++; return nil })
	if want := (messages + 6) / 7; err != nil || found != want {
		t.Errorf("found %d keys, want %d: %v", found, want, err)
	}
	if s.shards != nil || s.o.Dial == nil {
		return // these setups use different query plans
	}
	for name, c := range map[string]struct {
		ask  func(context.Context) error
		most uint64
	}{
		"traffic": {func(ctx context.Context) error { _, err := s.Traffic(ctx, from, to); return err }, 1000},
		"masked traffic of a team": {func(context.Context) error {
			_, err := s.Read(trail.Scope{Names: restricted([]string{"orders"}).Names, HiddenKeys: []string{"orders"}}).Traffic(t.Context(), from, to)
			return err
		}, 1000},
		"key": {func(ctx context.Context) error {
			m, err := s.Search(ctx, trail.Query{Key: busyKey(99_999), FromMicros: from, ToMicros: to, Buckets: -1})
			if len(m.Messages) != 1 {
				t.Errorf("got %+v, want one message", m)
			}
			return err
		}, 5 * blockSize},
	} {
		// The embedded engine does not report the rows of a streamed query, so use its own counter.
		const selected = "SELECT sum(value) FROM system.events WHERE event = 'SelectedRows'"
		before := count(t, s, selected)
		err := c.ask(t.Context())
		if read := count(t, s, selected) - before; err != nil || read == 0 || read > c.most {
			t.Errorf("%s: read %d rows, want 1 to %d: %v", name, read, c.most, err)
		}
	}
}
