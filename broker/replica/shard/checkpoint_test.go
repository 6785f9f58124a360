package shard

import (
	"bytes"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Looking up a queue must not change the state, which has to be identical on all replicas.
func TestQueueLookupDoesNotChangeState(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	before := encodeHashes(1, s.checkpoints.checkpoint(1).hashes())
	e, _ := s.Catalog().Topic("orders")
	s.Index().Topic("orders", e.CreatedPos).Queue(3)
	if after := encodeHashes(1, s.checkpoints.checkpoint(1).hashes()); !bytes.Equal(before, after) {
		t.Fatal("looking up a queue changed the checkpoint hashes")
	}
}

// A checkpoint records the time of the last applied entry, not of the last proposed one, which only the leader knows.
func TestCheckpointUsesAppliedTime(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.lastMicros = s.appliedMicros + 1_000_000
	if c := s.checkpoints.checkpoint(1); c.LastMicros != s.appliedMicros {
		t.Fatalf("checkpoint time = %d, want the last applied entry's %d", c.LastMicros, s.appliedMicros)
	}
}
