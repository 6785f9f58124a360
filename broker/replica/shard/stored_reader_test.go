package shard

import (
	"bytes"
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// flipBit flips a bit in a stored half message, byteOffset bytes from its start.
func flipBit(t *testing.T, fs *vfs.Mem, s *Shard, h *txn.Half, byteOffset int) {
	t.Helper()
	raw, err := s.Message(nil, h.Position, int(h.Size))
	if err != nil {
		t.Fatal(err)
	}
	for _, seg := range s.Log().Segments() {
		b, err := vfs.ReadFile(fs, seg.Name, 1<<20)
		if at := bytes.Index(b, raw); err == nil && at >= 0 {
			err = fs.Flip(seg.Name, int64(at+byteOffset), 3)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A copy of a message gets fresh checksums on every replica. Corruption in the original, even in its properties, must
// be detected first, or it would spread to all of them.
func TestCorruptMessagesAreNotStoredAgain(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	l := n.awaitLeader()
	m := n.members[l]
	m.Command(entry.KindTopicPut, topicBody(t, txn.HalfTopic))
	n.run(2)
	m.Submit(halfBatch(m.Index().Lookup(txn.HalfTopic), 2))
	n.run(2)
	for offset, where := range []string{"in the other message of the entry", "in its own properties"} {
		h, _ := m.Txn().Find(int64(offset))
		if v, err := m.StoredReader().Message(h.Position, h.Size); err != nil || v.QueueOffset() != int64(offset) {
			t.Fatalf("before flipping a bit %s: %v", where, err)
		}
	}
	h, _ := m.Txn().Find(1)
	flipBit(t, n.disks[l], m.Shard, &h, int(h.Size)-3)
	var damage *seglog.CorruptError
	for offset := range int64(2) {
		h, _ := m.Txn().Find(offset)
		if _, err := m.StoredReader().Message(h.Position, h.Size); !errors.As(err, &damage) {
			t.Errorf("half message %d: %v", offset, err)
		}
		if _, err := m.HalfMessage(&h); (offset == 0) != (err == nil) {
			t.Errorf("half message %d, whose checksum is known: %v", offset, err)
		}
	}
}

// With no other replica to repair from, a message in a corrupt entry is accepted if its body is intact, and is lost
// otherwise.
func TestSingleReplicaAcceptsIntactBody(t *testing.T) {
	fs := vfs.NewMem()
	s := openWithHalves(t, fs, 2)
	first, _ := s.Txn().Find(0)
	second, _ := s.Txn().Find(1)
	flipBit(t, fs, s.Shard, &second, 120)
	if v, err := s.StoredReader().Message(first.Position, first.Size); err != nil || v.QueueOffset() != 0 {
		t.Errorf("intact message next to a corrupt one: %v", err)
	}
	if _, err := s.StoredReader().Message(second.Position, second.Size); !errors.Is(err, errLost) {
		t.Errorf("message with a corrupt body: got %v, want errLost", err)
	}
}
