package ship

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// replica returns a leader's shipper that writes to a second store, with the fixture's store as its peer.
func (w *fixture) replica(t *testing.T, to *store, release func(uint64)) *Shipper {
	return w.shipper(t, func(o *Options) {
		o.Store, o.Dir, o.Release, o.Peer = to, "standby", release, &Peer{Store: w.store, Dir: "trail"}
		o.Leads = func() bool { return true }
	})
}

// history ships two messages and two deliveries to the fixture's store, at the given interval.
func (w *fixture) history(t *testing.T, apart time.Duration) {
	s := w.shipper(t, func(o *Options) { o.Leads = func() bool { return true } })
	defer run(s)()
	for i := range int64(2) {
		time.Sleep(apart)
		w.send(1)
		w.deliver(i, i+1)
		await(t, s)
	}
}

func TestNewReplicaStartsAtPeer(t *testing.T) {
	for name, c := range map[string]struct {
		apart           time.Duration
		messages, holes int
	}{
		"a long log is left to the refill": {2 * minSkip, 1, 2},
		"a short log is shipped":           {time.Second, 3, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, standby := newFixture(t), newStore()
				w.history(t, c.apart)
				skipped := time.Now().Add(-5 * time.Second).UnixMicro()
				w.send(1)
				w.deliver(2, 3)
				s := w.replica(t, standby, nil)
				defer run(s)()
				await(t, s)
				rows, shipped, _ := standby.copy()
				if len(rows.Messages) != c.messages || len(rows.Deliveries) != 1 || len(holes(shipped)) != c.holes {
					t.Errorf("%d messages, %d deliveries, holes %+v", len(rows.Messages), len(rows.Deliveries),
						holes(shipped))
				}
				for _, h := range holes(shipped) {
					if h.FromMicros != 0 || h.ToMicros < skipped {
						t.Errorf("hole %+v does not cover the history", h)
					}
				}
			})
		})
	}
}

// A standby that never starts, as during an upgrade, must not make the journal grow.
func TestUnreachableReplicaReleasesJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, standby := newFixture(t), newStore()
		w.history(t, time.Second)
		standby.set(func(string) error { return errors.New("unreachable") })
		var released atomic.Uint64
		s := w.replica(t, standby, released.Store)
		defer run(s)()
		synctest.Wait()
		if released.Load() != math.MaxUint64 || s.Status().ShippedToMicros != 0 {
			t.Errorf("released records before %d; status %+v", released.Load(), s.Status())
		}
	})
}
