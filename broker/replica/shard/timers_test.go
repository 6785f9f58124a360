package shard

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// parkedBatch returns a batch of n parked messages, which wait in the timer topic until they are due. Message i is due
// at due(i).
func parkedBatch(topic *queue.Topic, n int, due func(i int) int64) *Batch {
	b := &Batch{Done: func(*Batch) {}}
	for i := range n {
		from, at := len(b.Buf), due(i)
		props := message.AppendProperty(nil, message.PropUniqKey, fmt.Sprintf("id%d-%d", at, i))
		props = message.AppendProperty(props, message.PropRealTopic, "orders")
		props = message.AppendProperty(props, message.PropRealQueueID, "1")
		props = message.AppendProperty(props, message.PropTimerOutMillis, string(timer.AppendDue(nil, at)))
		b.Buf = message.Append(b.Buf,
			&message.Draft{Topic: []byte(topic.Name), Body: make([]byte, 100), Properties: props, BornHost: host,
				StoreHost: host})
		b.Items = append(b.Items, Item{From: from, To: len(b.Buf), Queue: topic.Queue(0)})
	}
	return b
}

// farFuture returns a due time that is not reached while a test runs.
func farFuture(minutes int) int64 { return time.Now().UnixMilli() + int64(minutes+1000)*60_000 }

// openWithParked opens a replica with n parked messages, and returns it with the timer topic.
func openWithParked(t *testing.T, fs vfs.FS, n int) (s Stepper, topic *queue.Topic) {
	t.Helper()
	s = stepped(t, fs)
	for _, name := range []string{"orders", timer.WheelTopic} {
		s.Command(entry.KindTopicPut, topicBody(t, name))
	}
	quiesce(t, s)
	topic, rng := s.Index().Lookup(timer.WheelTopic), rand.New(rand.NewPCG(1, 1))
	for left := n; left > 0; left -= 50 {
		s.Submit(parkedBatch(topic, min(left, 50), func(int) int64 { return farFuture(rng.IntN(500)) }))
		quiesce(t, s)
	}
	return s, topic
}

func sealSome(t *testing.T, s Stepper, n int) {
	t.Helper()
	for range n {
		if !s.SealPending() || !s.Seal() {
			t.Fatal("too few segments for a meaningful test")
		}
	}
}

func pending(t *testing.T, s *Shard) []timer.Entry {
	t.Helper()
	all, _, err := s.Timers().Due(nil, timer.MaxDue, 1_000_000)
	if err != nil || s.Timers().Counts().Pending() != int64(len(all)) {
		t.Fatalf("%d of %+v: %v", len(all), s.Timers().Counts(), err)
	}
	return all
}

// mustApply proposes a command and waits until it has been applied.
func mustApply(t *testing.T, s Stepper, k entry.Kind, body []byte) {
	t.Helper()
	done := s.Command(k, body)
	quiesce(t, s)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// Pending timers survive a restart, regardless of which segments were sealed and which timers were fired or canceled.
func TestTimersSurviveRestart(t *testing.T) {
	for _, seals := range []int{0, 1, 3} {
		fs := vfs.NewMem()
		s, _ := openWithParked(t, fs, 2000)
		all := pending(t, s.Shard)
		if len(all) != 2000 ||
			!slices.IsSortedFunc(all, func(a, b timer.Entry) int { return a.Cursor().Compare(b.Cursor()) }) {
			t.Fatalf("%d are pending", len(all))
		}
		sealSome(t, s, seals)
		if got := pending(t, s.Shard); !slices.Equal(got, all) {
			t.Fatalf("%d are pending after %d seals", len(got), seals)
		}
		mustApply(t, s, entry.KindTimerCancel, entry.AppendTimerCancel(nil, all[50].Cursor(), "shop-7"))
		mustApply(t, s, entry.KindTimerCancel, entry.AppendTimerCancel(nil, all[1500].Cursor(), "shop-7"))
		mustApply(t, s, entry.KindTimerFire, entry.AppendTimerFire(nil, timer.Cursor{}, all[99].Cursor(), 99))
		// This timer has already fired, so the cancellation has no effect.
		mustApply(t, s, entry.KindTimerCancel, entry.AppendTimerCancel(nil, all[98].Cursor(), "shop-7"))
		all = slices.Concat(all[100:1500], all[1501:])
		if got := pending(t, s.Shard); !slices.Equal(got, all) {
			t.Fatalf("%d are pending, want %d", len(got), len(all))
		}
		counts := s.Timers().Counts()
		s = stepped(t, fs.Kill())
		if got := pending(t, s.Shard); !slices.Equal(got, all) || s.Timers().Counts() != counts {
			t.Fatalf("after %d seals and a restart %d are pending, %+v; want %d, %+v", seals, len(got),
				s.Timers().Counts(), len(all), counts)
		}
		for s.SealPending() {
			s.Seal()
		}
		if got := pending(t, s.Shard); !slices.Equal(got, all) {
			t.Fatalf("%d are pending after sealing all segments", len(got))
		}
	}
}

// A missing or corrupt sidecar is rebuilt from the log byte for byte, even if some of its timers have fired since.
func TestTimerSidecarsAreRebuilt(t *testing.T) {
	fs := vfs.NewMem()
	s, _ := openWithParked(t, fs, 2000)
	all := pending(t, s.Shard)
	sealSome(t, s, 2)
	mustApply(t, s, entry.KindTimerFire, entry.AppendTimerFire(nil, timer.Cursor{}, all[99].Cursor(), 100))
	sealSome(t, s, 1)
	fs = fs.Kill()
	want := map[string][]byte{}
	for _, n := range fs.Names("data") {
		if !strings.HasSuffix(n, ".idx") {
			continue
		}
		name := filepath.Join("data", filepath.Base(n))
		b, err := vfs.ReadFile(fs, name, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		want[name] = b
		if len(want) == 1 {
			err = fs.Flip(name, int64(len(b))/2, 1) // somewhere in rows, timers or keys
		} else {
			err = fs.Remove(name)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s = stepped(t, fs)
	if got := pending(t, s.Shard); !slices.Equal(got, all[100:]) {
		t.Fatalf("%d are pending, want %d", len(got), len(all)-100)
	}
	for name, b := range want {
		again, err := vfs.ReadFile(fs, name, 1<<20)
		if err != nil || !bytes.Equal(again, b) {
			t.Errorf("%s: %d bytes, %d before: %v", name, len(again), len(b), err)
		}
	}
	if len(want) != 3 {
		t.Errorf("%d sidecars", len(want))
	}
}

// Applying a parked message that is due before the last fired timer stops the replica, because it would never be
// delivered.
func TestTimerBeforeCursorStopsReplica(t *testing.T) {
	s, topic := openWithParked(t, vfs.NewMem(), 50)
	all := pending(t, s.Shard)
	mustApply(t, s, entry.KindTimerFire, entry.AppendTimerFire(nil, timer.Cursor{}, all[20].Cursor(), 21))
	s.Submit(parkedBatch(topic, 1, func(int) int64 { return all[20].Due - 1 }))
	for range 5 {
		s.Turn()
		if s.Syncing() {
			s.EndSync()
		}
	}
	if err := s.Failed(); err == nil || !strings.Contains(err.Error(), timer.ErrInconsistent.Error()) {
		t.Fatalf("%v", err)
	}
}

// Retention keeps a segment that has pending timers, and reports that in a single event.
func TestRetentionKeepsPendingTimers(t *testing.T) {
	var events []map[string]string
	fs := vfs.NewMem()
	s, _ := openWithParked(t, fs, 1)
	rng := rand.New(rand.NewPCG(1, 1))
	s.opts.Event = func(e journal.Event) { events = append(events, e.Detail) }
	s.opts.RetentionBytes = 1
	for range 20 {
		s.Submit(batch(s.Index().Lookup("orders"), nil, 30, rng, func(*Batch) {}))
		quiesce(t, s)
	}
	for s.SealPending() {
		s.Seal()
	}
	segments := len(s.Log().Segments())
	for range 2 {
		retainNow(t, s)
	}
	if n := len(s.Log().Segments()); n != segments || segments < 3 {
		t.Fatalf("%d of %d segments are kept", n, segments)
	}
	if seq := s.PinnedSegment(); seq != 1 {
		t.Errorf("PinnedSegment = %d, want 1", seq)
	}
	if len(events) != 1 ||
		events[0]["code"] != journal.HeldByTimers || events[0]["segment"] != "1" || events[0]["messages"] != "1" {
		t.Fatalf("%q", events)
	}
	mustApply(t, s, entry.KindTimerCancel, entry.AppendTimerCancel(nil, pending(t, s.Shard)[0].Cursor(), "shop-7"))
	retainNow(t, s)
	if n := len(s.Log().Segments()); n >= segments || s.PinnedSegment() != 0 {
		t.Fatalf("%d of %d segments are kept, because of segment %d", n, segments, s.PinnedSegment())
	}
	s = stepped(t, fs.Kill())
	if got := pending(t, s.Shard); len(got) != 0 || s.Timers().Counts().Cancelled != 1 {
		t.Fatalf("%d are pending, %+v", len(got), s.Timers().Counts())
	}
}

func TestParkedEntry(t *testing.T) {
	const due, out = "1764500000123", message.PropTimerOutMillis
	want := timer.Entry{Due: 1764500000123, Pos: 77, Key: timer.KeyHash([]byte("orders"), []byte("id1"))}
	for name, c := range map[string]struct {
		properties []string
		ok         bool
	}{
		"parked": {[]string{"REAL_TOPIC", "orders", "UNIQ_KEY", "id1", out, due}, true},
		"the last value wins": {[]string{out, "1", "REAL_TOPIC", "old", "REAL_TOPIC", "orders", "UNIQ_KEY", "id1", out,
			due}, true},
		"without a topic":      {[]string{"UNIQ_KEY", "id1", out, due}, false},
		"without a due time":   {[]string{"REAL_TOPIC", "orders", "UNIQ_KEY", "id1"}, false},
		"a due time too short": {[]string{"REAL_TOPIC", "orders", "UNIQ_KEY", "id1", out, due[1:]}, false},
		"never":                {[]string{"REAL_TOPIC", "orders", "UNIQ_KEY", "id1", out, "0000000000000"}, false},
	} {
		var run []byte
		for i := 0; i < len(c.properties); i += 2 {
			run = message.AppendProperty(run, c.properties[i], c.properties[i+1])
		}
		v, err := message.Parse(message.Append(nil,
			&message.Draft{Topic: []byte(timer.WheelTopic), Properties: run, BornHost: host, StoreHost: host}))
		if err != nil {
			t.Fatal(err)
		}
		want.Size, want.Sum = uint32(len(v)), crc32.Checksum(v, castagnoli)
		if e, ok := parkedEntry(v, 77); ok != c.ok || ok && e != want {
			t.Errorf("%s: %+v %t", name, e, ok)
		}
	}
}

// A replica that catches up from a snapshot has the same timers and checkpoint hashes as the leader.
func TestSnapshotIncludesTimers(t *testing.T) {
	p := newPair(t)
	p.leader.Command(entry.KindTopicPut, topicBody(t, timer.WheelTopic))
	quiesce(t, p.leader)
	topic := p.leader.Index().Lookup(timer.WheelTopic)
	for i := range 40 {
		p.leader.Submit(parkedBatch(topic, 50, func(j int) int64 { return farFuture(i*7919%500) + int64(j) }))
		quiesce(t, p.leader)
	}
	all := pending(t, p.leader.Shard)
	mustApply(t, p.leader, entry.KindTimerFire, entry.AppendTimerFire(nil, timer.Cursor{}, all[99].Cursor(), 100))
	mustApply(t, p.leader, entry.KindTimerCancel, entry.AppendTimerCancel(nil, all[100].Cursor(), "shop-7"))
	oldest, err := p.leader.Timers().Oldest(math.MaxUint64, 10)
	if err != nil || len(oldest) != 10 {
		t.Fatal(oldest, err)
	}
	r := entry.TimerRepark{To: oldest[9].Pos + 1, Count: 10} // as if these ten had been reparked
	mustApply(t, p.leader, entry.KindTimerRepark, entry.AppendTimerRepark(nil, r))
	for p.leader.SealPending() {
		p.leader.Seal()
	}
	segs := p.leader.Log().Segments()
	// Drop the start of the log, so that the new replica needs a snapshot.
	if err := p.leader.reclaimer.drop(segs[1].Seq, segs[1].FirstIndex, 1); err != nil {
		t.Fatal(err)
	}
	p.addLearner()
	p.run(200, true)
	p.checkCaughtUp()
	if got, want := pending(t, p.fresh.Shard), pending(t, p.leader.Shard); !slices.Equal(got, want) || len(got) == 0 {
		t.Fatalf("%d are pending, but %d on the leader", len(got), len(want))
	}
	if !bytes.Equal(encodeHashes(0, p.fresh.checkpoints.checkpoint(1).hashes()),
		encodeHashes(0, p.leader.checkpoints.checkpoint(1).hashes())) {
		t.Fatal("the states differ")
	}
}

// withDueTimes sets Due and DueAt in a batch of parked messages, which lets the shard raise their due times.
func withDueTimes(t *testing.T, b *Batch) *Batch {
	t.Helper()
	for i := range b.Items {
		it := &b.Items[i]
		v, err := message.Parse(b.Buf[it.From:it.To])
		if err != nil {
			t.Fatal(err)
		}
		out := message.Property(v.Properties(), message.PropTimerOutMillis)
		it.Due, _ = timer.ParseDue(out)
		it.DueAt = bytes.LastIndex(v, out)
	}
	return b
}

// A new message's due time is raised above every timer that has fired or is about to fire. Otherwise it would be
// skipped and never delivered.
func TestPastDueTimesAreRaised(t *testing.T) {
	s, topic := openWithParked(t, vfs.NewMem(), 50)
	all := pending(t, s.Shard)
	fired := all[20].Cursor()
	past := func(b *Batch) { // due before, at and after the last fired timer
		s.Submit(withDueTimes(t, b))
		quiesce(t, s)
		for i, want := range []int64{fired.Due + 1, fired.Due + 1, fired.Due + 7} {
			if it := b.Items[i]; it.Due != want {
				t.Errorf("message %d is due at %d, want %d", i, it.Due, want)
			}
		}
	}
	due := func(i int) int64 { return []int64{fired.Due - 1, fired.Due, fired.Due + 7}[i] }
	same := parkedBatch(topic, 3, due)
	done := s.Command(entry.KindTimerFire, entry.AppendTimerFire(nil, timer.Cursor{}, fired, 21))
	past(same) // in the same entry as the fire command
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	past(parkedBatch(topic, 3, due))
	if got := pending(t, s.Shard); len(got) != 29+6 {
		t.Fatalf("%d are pending", len(got))
	}
}

// A timer that is proposed but not yet applied is not in the timer table. Timers with a later due time must not fire
// until it has been applied.
func TestFiringWaitsForInFlightTimers(t *testing.T) {
	s, topic := openWithParked(t, vfs.NewMem(), 50)
	now := pending(t, s.Shard)[20].Due
	if upTo := s.scheduler.mayFire(now); upTo != now {
		t.Fatalf("mayFire = %d, want %d", upTo, now)
	}
	s.Submit(withDueTimes(t, parkedBatch(topic, 1, func(int) int64 { return now + 5 })))
	s.Turn() // the entry now waits for its fsync
	if upTo := s.scheduler.mayFire(now + 100); upTo != now+4 {
		t.Errorf("mayFire = %d, want just before the in-flight timer at %d", upTo, now+5)
	}
	quiesce(t, s)
	if upTo := s.scheduler.mayFire(now + 100); upTo != now+100 {
		t.Errorf("mayFire = %d after everything was applied", upTo)
	}
	late := withDueTimes(t, parkedBatch(topic, 1, func(int) int64 { return now + 50 }))
	s.Submit(late)
	quiesce(t, s)
	if it := late.Items[0]; it.Due != now+101 {
		t.Errorf("due at %d, want just after the scanned time %d", it.Due, now+100)
	}
}

// If the timers in a sidecar become corrupt while it is in use, they are rebuilt from the log.
func TestUnreadableTimersAreRebuilt(t *testing.T) {
	fs := vfs.NewMem()
	s, _ := openWithParked(t, fs, 2000)
	all := pending(t, s.Shard)
	sealSome(t, s, 2)
	flipTimers(t, s, fs)
	_, _, err := s.Timers().Due(nil, timer.MaxDue, 10_000)
	if !errors.Is(err, queue.ErrSidecar) {
		t.Fatalf("the corruption was not detected: %v", err)
	}
	if err := s.checkpoints.repairTimers(err); err != nil {
		t.Fatal(err)
	}
	if got := pending(t, s.Shard); !slices.Equal(got, all) {
		t.Fatalf("%d are pending, want %d", len(got), len(all))
	}
	if other := errors.New("disk error"); s.checkpoints.repairTimers(other) != other {
		t.Error("an unrelated error was treated as corruption")
	}
	s = stepped(t, fs.Kill())
	if got := pending(t, s.Shard); !slices.Equal(got, all) {
		t.Fatalf("%d are pending after a restart, want %d", len(got), len(all))
	}
}

// flipTimers corrupts the first timer block in the sidecar of segment 1.
func flipTimers(t *testing.T, s Stepper, fs *vfs.Mem) {
	t.Helper()
	name := filepath.Join("data", "000000000001.idx")
	run := s.Index().Timers(1)
	size := int64(len(mustRead(t, fs, name)))
	for at := int64(40); ; at += 32 { // try offsets until one is inside the timers
		if at > size {
			t.Fatal("there are no timers in the sidecar")
		}
		if err := fs.Flip(name, at, 2); err != nil {
			t.Fatal(err)
		}
		if _, err := run.Read(nil, 0); err != nil {
			break
		}
		if err := fs.Flip(name, at, 2); err != nil {
			t.Fatal(err)
		}
	}
}

func mustRead(t *testing.T, fs vfs.FS, name string) []byte {
	t.Helper()
	b, err := vfs.ReadFile(fs, name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// openWithDueMessage opens a replica with one due message, whose fire job is planned but not yet submitted.
func openWithDueMessage(t *testing.T, fs vfs.FS) Stepper {
	t.Helper()
	s, topic := openWithParked(t, fs, 1)
	s.Submit(withDueTimes(t, parkedBatch(topic, 1, func(int) int64 { return time.Now().UnixMilli() - 1 })))
	quiesce(t, s)
	if !s.FirePending() {
		t.Fatal("nothing is due")
	}
	return s
}

// A due message is copied to its real topic with its body and properties, and is no longer pending.
func TestDueMessageIsFired(t *testing.T) {
	s := openWithDueMessage(t, vfs.NewMem())
	s.Fire()
	quiesce(t, s)
	if c := s.Timers().Counts(); c.Fired != 1 || c.Pending() != 1 || s.FirePending() {
		t.Fatalf("%+v", c)
	}
	rows, err := s.Index().Lookup("orders").Queue(1).Rows(nil, 0, 10)
	if err != nil || len(rows) != 1 {
		t.Fatal(rows, err)
	}
	raw, err := s.Message(nil, rows[0].Pos, int(rows[0].Size))
	if err != nil {
		t.Fatal(err)
	}
	v, err := message.Parse(raw)
	if err != nil || len(v.Body()) != 100 ||
		len(message.Property(v.Properties(), message.PropTimerOutMillis)) != timer.DueDigits {
		t.Fatalf("%q %v", raw, err)
	}
}

// A fire job from an earlier term is dropped, because other leaders may since have parked messages that it would skip.
func TestFireJobFromEarlierTermIsDropped(t *testing.T) {
	s := openWithDueMessage(t, vfs.NewMem())
	s.scheduler.firing.later[0].term--
	s.Fire()
	quiesce(t, s)
	if c := s.Timers().Counts(); c.Fired != 0 || !s.FirePending() {
		t.Fatalf("%+v, planned again: %t", c, s.FirePending())
	}
	s.Fire()
	quiesce(t, s)
	if c := s.Timers().Counts(); c.Fired != 1 {
		t.Fatalf("%+v", c)
	}
}

// If the leader finds a corrupt sidecar block while scanning for due timers, it rebuilds the block and keeps running.
func TestDamagedTimersAreRepairedWhenTheyAreDue(t *testing.T) {
	fs := vfs.NewMem()
	s, _ := openWithParked(t, fs, 2000)
	sealSome(t, s, 2)
	now := farFuture(2000)
	s.opts.Now = func() time.Time { return time.UnixMilli(now) }
	s.timers.DropBefore(0) // clears the cached next due time
	flipTimers(t, s, fs)
	quiesce(t, s)
	for n := 0; n < 2000 && s.Timers().Counts().Fired < 2000; n++ {
		if s.FirePending() {
			s.Fire()
		}
		quiesce(t, s)
	}
	if c := s.Timers().Counts(); c.Fired != 2000 {
		t.Fatalf("%+v", c)
	}
}

// If the clock is set back after a message was found to be due, but before it is fired, the message waits until it is
// due again.
func TestNoEarlyFiringAfterClockIsSetBack(t *testing.T) {
	s := openWithDueMessage(t, vfs.NewMem())
	due := pending(t, s.Shard)[0].Due
	s.opts.Now = func() time.Time { return time.UnixMilli(due - 1) }
	s.lastMicros = 0 // as if nothing had been stored for a while
	s.Fire()
	quiesce(t, s)
	if c := s.Timers().Counts(); c.Fired != 0 || s.FirePending() {
		t.Fatalf("%+v, planned again: %t", c, s.FirePending())
	}
	s.opts.Now = func() time.Time { return time.UnixMilli(due) }
	quiesce(t, s)
	s.Fire()
	quiesce(t, s)
	if c := s.Timers().Counts(); c.Fired != 1 {
		t.Fatalf("%+v", c)
	}
}

// A parked message that is corrupt on the only replica is not delivered. An event reports it, and other messages are
// not blocked.
func TestCorruptParkedMessageIsSkipped(t *testing.T) {
	fs := vfs.NewMem()
	s, topic := openWithParked(t, fs, 1)
	var events []map[string]string
	s.opts.Event = func(e journal.Event) { events = append(events, e.Detail) }
	s.Submit(withDueTimes(t, parkedBatch(topic, 3, func(i int) int64 { return time.Now().UnixMilli() - 10 + int64(i) })))
	quiesce(t, s)
	e, seg := pending(t, s.Shard)[1], s.Log().Segments()[0]
	if err := fs.Flip(seg.Name, e.Pos-seg.FirstPos+seglog.SegmentHeaderSize+int64(e.Size)/2, 3); err != nil {
		t.Fatal(err)
	}
	if _, err := s.scheduler.scheduled("orders", fmt.Sprintf("id%d-1", e.Due), e.Due); !errors.Is(err, errLost) {
		t.Errorf("canceling the corrupt message: got %v, want errLost", err)
	}
	s.Fire()
	quiesce(t, s)
	rows, err := s.Index().Lookup("orders").Queue(1).Rows(nil, 0, 10)
	if c := s.Timers().Counts(); err != nil || len(rows) != 2 || c.Fired != 3 || c.Pending() != 1 {
		t.Fatalf("%d were delivered, %v, %+v", len(rows), err, c)
	}
	if len(events) != 1 || events[0]["code"] != journal.TimerDamaged || events[0]["position"] != fmt.Sprint(e.Pos) {
		t.Errorf("%q", events)
	}
}
