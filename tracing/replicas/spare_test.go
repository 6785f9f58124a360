package replicas

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Node 3 has just stopped, so its last report is still recent.
func TestAStoppedSpareNodeIsNotMissed(t *testing.T) {
	for name, c := range map[string]struct{ announced, holdsReplica, connected, missed bool }{
		"it is gone":                  {announced: true},
		"it is closing its ports":     {announced: true, connected: true},
		"it had not written its rows": {missed: true},
		"it has a replica again":      {announced: true, holdsReplica: true, missed: true},
	} {
		h := twoOthers(t, func(node uint64, _ HeldRequest) (any, error) {
			if node == 3 {
				return nil, syscall.ECONNREFUSED
			}
			return shipping("broker-a"), nil
		})
		cluster, now := h.t.o.Cluster, time.Now()
		cluster.HoldsReplica = func(id uint64) bool { return id != 3 || c.holdsReplica }
		cluster.Connected = func(id uint64) bool { return id != 3 || c.connected }
		stopped := now.Add(-time.Second).UnixMicro()
		for id, p := range map[uint64]inspect.TrailProgress{1: {ToMicros: now.UnixMicro()},
			2: {ToMicros: now.UnixMicro(), Logs: []string{"broker-a"}}, 3: {ToMicros: stopped, Spare: c.announced}} {
			cluster.Reports.Add(id, &inspect.TrailReport{ServesHeld: true, Shipped: map[uint64]inspect.TrailProgress{0: p}}, now)
		}
		rows, m := h.Recent(t.Context())
		if (rows == nil) != c.missed || slices.Contains(m.Silent, "3") != c.missed {
			t.Errorf("%s: got %+v and %+v", name, rows, m)
		}
		heldBack := h.t.sharedState(inspect.TrailReplica{}, now).ToMicros == stopped
		if heldBack != (c.missed || c.connected) {
			t.Errorf("%s: the trail is held back: %t", name, heldBack)
		}
	}
}
