package service

import (
	"testing"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// Only a new replica that can catch up keeps its request from being superseded.
func TestWhichNewReplicaHoldsOnToItsRequest(t *testing.T) {
	for name, c := range map[string]struct {
		peer shard.Peer
		want bool
	}{
		"it works":        {shard.Peer{ID: 4, Active: true}, true},
		"it is short":     {shard.Peer{ID: 4, Active: true, Unfit: shard.UnfitNode}, true},
		"it cannot store": {shard.Peer{ID: 4, Active: true, Unfit: shard.UnfitNode, Full: true}, false},
		"it is down":      {shard.Peer{ID: 4}, false},
		"it is not added": {shard.Peer{ID: 2, Active: true}, false},
	} {
		if got := canCatchUp(&shard.Status{Lead: 1, Peers: []shard.Peer{c.peer}}, 4); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
