package ship

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// work performs one random broker operation.
func (w *fixture) work(rng *rand.Rand, offsets *[2]int64) {
	switch rng.IntN(6) {
	case 0:
		from := offsets[0]
		offsets[0] += int64(1 + rng.IntN(3))
		w.deliver(from, offsets[0])
	case 1:
		if offsets[1] < offsets[0] {
			offsets[1] = offsets[0]
			w.send(0, commit(offsets[1]))
		}
	case 2:
		w.journal.AddEvent(&journal.Event{AtMicros: int64(1000 + w.sent), Kind: "connect"})
	case 3:
		w.log.Append(time.Now().UnixMicro(), nil,
			derivetest.Message{Topic: derive.TraceTopic,
				Body: []byte("Pub\x011\x01r\x01g\x01orders\x01A\x01\x01\x01h\x011\x015\x010\x01true\x02")})
	default:
		w.send(1 + rng.IntN(4))
	}
}

// killer simulates a crash at the nth store or disk operation, either before or after it takes effect.
type killer struct {
	n    atomic.Int64
	kill context.CancelFunc
	dead atomic.Bool
}

func (k *killer) step() error {
	if k.dead.Load() {
		return errKilled
	}
	if k.n.Add(-1) == 0 {
		k.dead.Store(true)
		k.kill()
		return errKilled
	}
	return nil
}

// The process crashes at each step in turn. No row may be lost or duplicated.
func TestKilledAtEveryStep(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { killAtEveryStep(t, seed) })
		})
	}
}

func killAtEveryStep(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	w := newFixture(t)
	var offsets [2]int64
	small := func(o *Options) { o.BlockRows = 6 }
	for step := int64(1); step <= 80; step++ {
		for range 1 + rng.IntN(12) {
			w.work(rng, &offsets)
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		k := &killer{kill: cancel}
		k.n.Store(1 + step%40)
		w.fault.Hook = func(vfs.Op, string) error { return k.step() }
		w.store.set(func(string) error { return k.step() })
		s := w.shipper(t, small)
		if seed%2 == 1 {
			s.smallStateBytes = -1 // save the state rarely, so that most restarts replay
		}
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		_ = s.Await(ctx, time.Now().UnixMicro())
		cancel()
		<-ended
		w.fault.FS, w.fault.Hook = w.disk, nil
		if rng.IntN(2) == 0 { // also lose unsynced writes
			w.disk = w.disk.Crash(rng)
			w.fault.FS = w.disk
		}
	}
	w.store.set(nil)
	s := w.shipper(t, small)
	stop := run(s)
	defer stop()
	await(t, s)
	compare(t, w)
}

// compare checks the stored rows against those of a deriver that ran without interruption.
func compare(t *testing.T, w *fixture) {
	t.Helper()
	got, shipped, _ := w.store.copy()
	if h := holes(shipped); len(h) != 0 {
		t.Errorf("holes %+v", h)
	}
	want := &derivetest.Rows{}
	d := derive.New(derive.Options{Broker: "broker-a", Node: "node-1"})
	if _, err := w.log.Read(1, 1<<40,
		func(r entry.Record) error { return d.Record(&r, journal.EntryTimes{}, want) }); err != nil {
		t.Fatal(err)
	}
	var messages []string
	for i := range want.Messages {
		messages = append(messages, fmt.Sprint(want.Messages[i].Position))
	}
	var stored []string
	for i := range got.Messages {
		stored = append(stored, fmt.Sprint(got.Messages[i].Position))
	}
	if !reflect.DeepEqual(messages, stored) {
		i := 0
		for i < min(len(stored), len(messages)) && stored[i] == messages[i] {
			i++
		}
		t.Errorf("messages: %d stored, %d recorded; they differ at number %d", len(stored), len(messages), i)
	}
	if !reflect.DeepEqual(steps(got.Steps), steps(want.Steps)) {
		t.Errorf("%d steps stored, %d recorded", len(got.Steps), len(want.Steps))
	}
	covered := int64(0)
	for _, c := range got.Settlements { // ranges must have no gaps or overlaps
		if c.From >= 0 && c.From != covered {
			t.Errorf("settlement %d..%d after %d", c.From, c.To, covered)
		}
		covered = c.To
	}
	delivered := int64(0)
	for _, c := range got.Deliveries {
		if c.From != delivered || c.AgainTo != c.From {
			t.Errorf("delivery %d..%d with AgainTo %d follows offset %d", c.From, c.To, c.AgainTo, delivered)
		}
		delivered = c.To
	}
	if len(got.Settlements) != len(want.Settlements) {
		t.Errorf("%d settlements, want %d", len(got.Settlements), len(want.Settlements))
	}
	contiguous(t, shipped)
}

func steps(all []trail.StoredStep) (positions []int64) {
	for i := range all {
		positions = append(positions, all[i].Position)
	}
	return positions
}

// contiguous checks that each source's ship_log rows have no gaps or overlaps.
func contiguous(t *testing.T, shipped []trail.Shipped) {
	t.Helper()
	next := map[string]int64{}
	for _, s := range shipped {
		if s.NotRecorded > 0 {
			continue
		}
		if n, ok := next[s.Source]; ok && s.From != n {
			t.Errorf("%s: block starts at %d, but the previous one ended at %d", s.Source, s.From, n)
		}
		next[s.Source] = s.To
	}
}
