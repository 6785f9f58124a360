package ship

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The first leader of a new cluster can be replaced before the log has a message. Queries take a first block with a
// start time to mean that earlier rows are missing.
func TestFirstBlockStartsWithTheLog(t *testing.T) {
	for _, crash := range []string{"never", "before cuts", "after cuts", "before ship_log", "after ship_log"} {
		t.Run(crash, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 2)
				defer c.stop()
				c.log.Append(time.Now().UnixMicro(), []derivetest.Command{derivetest.Define(entry.Producer{Ref: 7, Group: "shop"})})
				c.lead(0)
				c.replicas[0].start(t, crash)
				time.Sleep(2 * emptyCutInterval)
				c.replicas[0].kill()
				c.lead(1)
				c.replicas[1].start(t)
				c.work(3)
				c.await(t)
				c.check(t)
				if _, shipped, _ := c.store.copy(); !slices.ContainsFunc(shipped,
					func(s trail.Shipped) bool { return s.Source == sourceLog && s.FromMicros == 0 }) {
					t.Errorf("no block starts at time 0: %+v", shipped)
				}
			})
		})
	}
}

// A new store must not report complete coverage for a period whose entries retention has already deleted.
func TestFirstBlockOfATrimmedLog(t *testing.T) {
	for _, replicated := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newFixture(t)
			w.send(3)
			time.Sleep(time.Hour)
			want := time.Now().UnixMicro()
			w.log.Drop(w.log.Append(want, []derivetest.Command{derivetest.Define(entry.Producer{Ref: 7})}).Index)
			s := w.shipper(t, func(o *Options) {
				if replicated {
					o.Leads = func() bool { return true }
				}
			})
			defer run(s)()
			time.Sleep(2 * emptyCutInterval)
			w.send(3)
			await(t, s)
			_, shipped, _ := w.store.copy()
			i := slices.IndexFunc(shipped, func(s trail.Shipped) bool { return s.Source == sourceLog && s.NotRecorded == 0 })
			if i < 0 || shipped[i].FromMicros != want {
				t.Errorf("replicated %v: got %+v, want a first block from %d", replicated, shipped, want)
			}
		})
	}
}
