package shard

import (
	"context"
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A message for a queue of a deleted topic is not stored, and does not affect a new topic with the same name.
func TestDeletedTopicRejectsMessages(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.Close()
	rng := rand.New(rand.NewPCG(5, 5))
	old := putTopic(t, s, "orders")
	send(t, s, batch(old, nil, 20, rng, nil))
	if err := s.Do(context.Background(), entry.KindTopicDelete, []byte("orders")); err != nil {
		t.Fatal(err)
	}
	again := putTopic(t, s, "orders")
	first := batch(again, nil, 1, rng, nil)
	first.Items[0].Queue = again.Queue(10)
	send(t, s, first)
	late := batch(again, nil, 1, rng, nil)
	late.Items[0].Queue = old.Queue(10) // a queue that did not exist when the topic was deleted
	send(t, s, late)
	for i := range late.Items {
		if !late.Items[i].Gone {
			t.Errorf("a message for a deleted topic was stored as offset %d", late.Items[i].Offset)
		}
	}
	send(t, s, batch(again, nil, 20, rng, nil))
	if err := s.Failed(); err != nil {
		t.Fatal(err)
	}
}

// A topic is deleted and recreated while messages and an offset commit for the old one are pending. None of them may
// end up in the new topic.
func TestPendingWritesDoNotReachRecreatedTopic(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	rng := rand.New(rand.NewPCG(1, 1))
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	e, _ := s.Catalog().Topic("orders")
	old := s.Index().Topic("orders", e.CreatedPos)
	s.Submit(batch(old, nil, 20, rng, func(*Batch) {}))
	quiesce(t, s)
	_, end, _ := old.Queue(1).Bounds()
	s.NoteOffset(&entry.Offset{Group: "g", Topic: "orders", QueueID: 1, Offset: end})
	s.Command(entry.KindTopicDelete, []byte("orders"))
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	late := batch(old, nil, 5, rng, func(*Batch) {})
	s.Submit(late)
	quiesce(t, s)
	for i := range late.Items {
		if !late.Items[i].Gone {
			t.Fatalf("a message for the old topic got offset %d", late.Items[i].Offset)
		}
	}
	if c, ok := s.Offsets().Get(offset.Key{Group: "g", Topic: "orders", QueueID: 1}); ok {
		t.Fatalf("the new topic has the old one's commit %d", c.Offset)
	}
}
