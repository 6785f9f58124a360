package service

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/state/offset"
)

// A broadcastReader is a broadcasting consumer of a deleted topic.
type broadcastReader struct {
	Group  string  `json:"group"`
	Client string  `json:"client"`
	Queues []int32 `json:"queues,omitempty"` // those of the new topic in which it has not been moved back yet
}

// maxRewinds limits the size of rewinds. The set is cleared when it is full.
const maxRewinds = 100_000

// rewinds holds the broadcasting consumers that have yet to move to the start of a queue of a recreated topic. A reset alone would
// reach only the first consumer of a group. They are also in the topic's note, from which a new leader loads them.
type rewinds struct {
	notes *notes

	count    atomic.Int64 // len(all); lets pulls skip the lock when it is 0
	mu       sync.Mutex
	all      map[rewind]bool // whether the consumer has been told
	finished map[rewind]bool // those that are still in the notes
}

type rewind struct {
	offset.Key
	client string
}

func (b *broadcastReader) rewindIn(topic string, queueID int32) rewind {
	return rewind{offset.Key{Group: b.Group, Topic: topic, QueueID: queueID}, b.Client}
}

// load replaces the rewinds with those in the notes.
func (r *rewinds) load() {
	r.mu.Lock()
	r.all = nil
	r.count.Store(0)
	r.mu.Unlock()
	for topic, n := range r.notes.all() {
		r.add(topic, n.Rewinds)
	}
}

func (r *rewinds) add(topic string, readers []broadcastReader) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil || len(r.all) >= maxRewinds {
		r.all = map[rewind]bool{}
	}
	for _, b := range readers {
		for _, id := range b.Queues {
			r.all[b.rewindIn(topic, id)] = false
			delete(r.finished, b.rewindIn(topic, id))
		}
	}
	r.count.Store(int64(len(r.all)))
}

// take reports whether the consumer of p must move to the start of its queue. A rewind is finished only by the next pull, because
// the response is lost if the leader fails.
func (r *rewinds) take(p *pull) bool {
	if r.count.Load() == 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := rewind{p.key(), p.identity.ClientID}
	told, pending := r.all[k]
	if !pending {
		return false
	}
	if !told && p.Next > 0 {
		r.all[k] = true
		return true
	}
	delete(r.all, k)
	r.count.Store(int64(len(r.all)))
	if r.finished == nil {
		r.finished = map[rewind]bool{}
		go r.storeFinished()
	}
	r.finished[k] = true
	return false
}

// storeFinished removes the finished rewinds from the notes. If that fails, the next leader repeats them, which loses nothing.
func (r *rewinds) storeFinished() {
	ctx, cancel := context.WithTimeout(context.Background(), resetTimeout)
	defer cancel()
	finished := sync.OnceValue(r.takeFinished) // as late as possible, so that one change covers many
	_ = r.notes.change(ctx, func(all map[string]note) {
		for topic, n := range all {
			n.Rewinds = unfinished(topic, n.Rewinds, finished())
			all[topic] = n
		}
		maps.DeleteFunc(all, func(_ string, n note) bool { return len(n.Names)+len(n.Rewinds) == 0 })
	})
	finished() // even after a failure, so that the next rewind starts another attempt
}

func (r *rewinds) takeFinished() map[rewind]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	finished := r.finished
	r.finished = nil
	return finished
}

// unfinished returns a copy of a topic's readers without the finished rewinds.
func unfinished(topic string, readers []broadcastReader, finished map[rewind]bool) (left []broadcastReader) {
	for _, b := range readers {
		awaitsTopic := len(b.Queues) == 0
		b.Queues = slices.DeleteFunc(slices.Clone(b.Queues), func(id int32) bool { return finished[b.rewindIn(topic, id)] })
		if awaitsTopic || len(b.Queues) > 0 {
			left = append(left, b)
		}
	}
	return left
}
