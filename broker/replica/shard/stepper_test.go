package shard

import (
	"encoding/json"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func stepped(t *testing.T, fs vfs.FS, voters ...uint64) Stepper {
	t.Helper()
	s, err := OpenStepped(Options{
		FS: fs, Dir: "data", ID: 1, Voters: voters, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
		Log: slog.New(slog.DiscardHandler),
		Now: time.Now, Send: func([]*pb.Message) {}, PeerMessage: func(uint64, PeerMessageKind, []byte) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	quiesce(t, s)
	return s
}

// quiesce runs enough turns and syncs for s to become idle.
func quiesce(t *testing.T, s Stepper) {
	t.Helper()
	for range 20 {
		s.Turn()
		if s.Syncing() {
			s.EndSync()
		}
	}
	if err := s.Failed(); err != nil {
		t.Fatal(err)
	}
}

// fill stores enough messages to seal several segments.
func fill(t *testing.T, s Stepper) {
	t.Helper()
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	topic, rng := s.Index().Lookup("orders"), rand.New(rand.NewPCG(1, 1))
	for range 20 {
		s.Submit(batch(topic, nil, 30, rng, func(*Batch) {}))
		quiesce(t, s)
	}
	for s.SealPending() {
		s.Seal()
	}
	if n := len(s.Log().Segments()); n < 4 {
		t.Fatalf("%d segments", n)
	}
}

func topicBody(t *testing.T, name string) []byte {
	t.Helper()
	body, err := json.Marshal(catalog.NewTopic(name, 4))
	if err != nil {
		t.Fatal(err)
	}
	return body
}

// optionsOf returns the options that stepped uses, for tests that need to change them or handle an error from opening.
func optionsOf(disk vfs.FS, voters ...uint64) Options {
	return Options{
		FS: disk, Dir: "data", ID: 1, Voters: voters, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
		Log: slog.New(slog.DiscardHandler),
		Now: time.Now, Send: func([]*pb.Message) {}, PeerMessage: func(uint64, PeerMessageKind, []byte) {},
	}
}
