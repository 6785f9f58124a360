package shard

import (
	"encoding/json"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// With log.ack: page-cache, background syncs keep the unsynced data small, so that rolling a segment is quick. The
// clock is frozen, so only the number of bytes can trigger a sync.
func TestUnsyncedBytesAreBounded(t *testing.T) {
	const segment = 1 << 20
	s, err := OpenStepped(Options{FS: vfs.NewMem(), Dir: "data", ID: 1, SegmentBytes: segment,
		Now: func() time.Time { return time.Unix(1e9, 0) }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	syncs := 0
	finish := func() {
		for s.Turn(); s.Syncing(); s.Turn() {
			s.EndSync()
			syncs++
		}
	}
	finish()
	body, _ := json.Marshal(catalog.NewTopic("orders", 4))
	s.Command(entry.KindTopicPut, body)
	finish()
	e, ok := s.Catalog().Topic("orders")
	if !ok {
		t.Fatal("the topic was not created")
	}
	topic, random := s.Index().Topic("orders", e.CreatedPos), rand.New(rand.NewPCG(1, 1))
	syncs = 0
	for s.log.ActiveSeq() < 3 {
		acked := false
		s.Submit(batch(topic, nil, 20, random, func(b *Batch) { acked = b.Err == nil }))
		s.Turn()
		if !acked {
			t.Fatal("a send waited for the disk, or failed")
		}
		finish()
		if n := s.log.Unsynced(); n >= segment/unsyncedShare {
			t.Fatalf("%d bytes are unsynced", n)
		}
	}
	if syncs > 2*unsyncedShare {
		t.Errorf("%d syncs for two segments", syncs)
	}
}
