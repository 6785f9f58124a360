package shard

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Splitting a fire job yields contiguous parts that together hold all its timers. Only a part with a single message
// may exceed the size limit.
func TestSplitFireJob(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		whole := fireJob{from: timer.Cursor{Due: 1, Pos: 1}, cancelled: 3, reparked: 4, term: 5}
		for i, size := range rapid.SliceOfN(rapid.IntRange(1, 1500), 1, 50).Draw(t, "sizes") {
			whole.entries = append(whole.entries, timer.Entry{Due: 10, Pos: int64(1000 * i), Size: uint32(size)})
		}
		whole.to = timer.Cursor{Due: 11, Pos: 99} // past the last timer, as if a later one had been canceled
		var all []timer.Entry
		from := whole.from
		parts := whole.split(1000)
		for i, p := range parts {
			if p.from != from || p.cancelled != 3 || p.reparked != 4 || p.term != 5 || len(p.entries) == 0 {
				t.Fatalf("part %d of %d starts at %v, but the previous one ends at %v: %+v", i, len(parts), p.from, from,
					p)
			}
			bytes := 0
			for _, e := range p.entries {
				bytes += int(e.Size)
			}
			if bytes > 1000 && len(p.entries) > 1 {
				t.Fatalf("part %d has %d bytes", i, bytes)
			}
			if last := p.entries[len(p.entries)-1].Cursor(); i < len(parts)-1 && p.to != last {
				t.Fatalf("part %d ends at %v, its last entry is at %v", i, p.to, last)
			}
			all, from = append(all, p.entries...), p.to
		}
		if from != whole.to || !slices.Equal(all, whole.entries) {
			t.Fatalf("the last part ends at %v and the job at %v; %d of %d entries", from, whole.to, len(all),
				len(whole.entries))
		}
	})
}

// Parked messages that are adjacent in the log share one read, and each is returned intact.
func TestAdjacentParkedMessagesShareReads(t *testing.T) {
	reads := 0
	fs := &vfs.Fault{FS: vfs.NewMem(), Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpRead && (strings.HasSuffix(name, "next.prepared") || strings.HasSuffix(name, ".seg")) {
			reads++
		}
		return nil
	}}
	s, _ := openWithParked(t, fs, 500)
	all := pending(t, s.Shard)
	slices.SortFunc(all, func(a, b timer.Entry) int { return int(a.Pos - b.Pos) })
	reads = 0
	r := parkedReader{s: s.Shard}
	for i, e := range all {
		v, err := r.message(all[i:])
		if err != nil || v.Position() != e.Pos || len(v) != int(e.Size) {
			t.Fatalf("entry %d, position %d: %d %v", i, e.Pos, v.Position(), err)
		}
		if due, ok := timer.ParseDue(message.Property(v.Properties(), message.PropTimerOutMillis)); !ok ||
			due != e.Due {
			t.Fatalf("entry %d is due at %d, its message at %d", i, e.Due, due)
		}
	}
	if reads == 0 || reads > 20 { // each log entry holds 50 messages
		t.Fatalf("%d reads for %d messages", reads, len(all))
	}
}

// A large number of due messages is fired in several jobs. A message that is canceled between two of them is not
// delivered, and all others are delivered in order.
func TestCancelBetweenFireJobs(t *testing.T) {
	s, topic := openWithParked(t, vfs.NewMem(), 1)
	due := int64(1000)
	s.Submit(withDueTimes(t, parkedBatch(topic, 40, func(int) int64 { due++; return due })))
	quiesce(t, s)
	all := pending(t, s.Shard)[:40]
	if n := len(s.scheduler.firing.later); n < 3 {
		t.Fatalf("%d fire jobs, too few for a meaningful test", n)
	}
	s.Fire()
	quiesce(t, s)
	if n := s.Timers().Counts().Fired; n == 0 || n > 25 {
		t.Fatalf("the first job fired %d messages, want 1 to 25", n)
	}
	mustApply(t, s, entry.KindTimerCancel, entry.AppendTimerCancel(nil, all[30].Cursor(), "shop-7"))
	for s.FirePending() {
		s.Fire()
		quiesce(t, s)
	}
	if c := s.Timers().Counts(); c.Fired != 39 || c.Pending() != 1 {
		t.Fatalf("%+v", c)
	}
	rows, err := s.Index().Lookup("orders").Queue(1).Rows(nil, 0, 100)
	if err != nil || len(rows) != 39 {
		t.Fatal(len(rows), err)
	}
	for i, e := range slices.Delete(all, 30, 31) {
		raw, err := s.Message(nil, rows[i].Pos, int(rows[i].Size))
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := timer.ParseDue(message.Property(message.View(raw).Properties(),
			message.PropTimerOutMillis)); !ok || got != e.Due {
			t.Fatalf("message %d was due at %d, want %d", i, got, e.Due)
		}
	}
}
