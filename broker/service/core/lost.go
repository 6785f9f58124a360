package core

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// A retained message that cannot be recovered is replaced by a placeholder (see shard.IsPlaceholder), or leaves a queue.Gap if
// its file's index is lost too. Consumers stop there until an operator accepts the loss by resetting their offset. The
// blocked groups are tracked here for the node's status.

// lostReads holds the lost offsets at which each group is blocked.
type lostReads struct {
	mu  sync.Mutex
	all map[offset.Key]lostRange
}

// lostRange is the offsets [from, to) of a queue.
type lostRange struct {
	queue    *queue.Queue
	from, to int64
	missing  bool // they are a queue.Gap
}

// NoteReadError records that a group is blocked in q, if err means that it has reached a lost message.
func (s *Store) NoteReadError(group string, q *queue.Queue, err error) {
	lost, ok := errors.AsType[shard.LostError](err)
	gap, missing := errors.AsType[queue.Gap](err)
	if missing && s.Shard.LossIsFinal() {
		lost.Offset, ok = gap.From, true
	}
	if !ok {
		return
	}
	k := offset.Key{Group: group, Topic: q.Topic, QueueID: q.ID}
	s.lost.mu.Lock()
	r := s.lost.all[k]
	s.lost.mu.Unlock()
	if r.queue == q && r.from <= lost.Offset && lost.Offset < r.to {
		return
	}
	r = lostRange{q, lost.Offset, max(lost.Offset+1, gap.To), missing}
	for !missing && r.to-r.from < ScanRows && s.isLost(q, r.to) {
		r.to++
	}
	s.lost.mu.Lock()
	defer s.lost.mu.Unlock()
	if s.lost.all == nil {
		s.lost.all = map[offset.Key]lostRange{}
	}
	s.lost.all[k] = r
}

func (s *Store) isLost(q *queue.Queue, at int64) bool {
	rows, err := q.Rows(nil, at, 1)
	if err != nil || len(rows) == 0 {
		return false
	}
	_, err = s.Shard.Retained(rows[0].Pos)
	return errors.Is(err, shard.LostError{Offset: at})
}

// BlockedByLoss describes a group that is blocked by lost messages, with the command that skips them, or returns "".
func (s *Store) BlockedByLoss() string {
	s.lost.mu.Lock()
	defer s.lost.mu.Unlock()
	var all []string
	for k, r := range s.lost.all {
		if !s.stillBlocked(k, r) {
			delete(s.lost.all, k)
			continue
		}
		all = append(all, fmt.Sprintf("group %s is blocked because offsets %d to %d in queue %d of topic %s are lost; to skip them, "+
			"run: contrail group reset-offset %[1]s --topic %[5]s --broker-group %[6]s --queue %[4]d --offset %[7]d",
			k.Group, r.from, r.to-1, k.QueueID, k.Topic, s.Opts.Broker, r.to))
	}
	if len(all) == 0 {
		return ""
	}
	return slices.Min(all)
}

func (s *Store) stillBlocked(k offset.Key, r lostRange) bool {
	if !s.Leads() || r.queue.Expired() >= r.to {
		return false
	}
	_, err := r.queue.Rows(nil, r.to-1, 1)
	if repaired := err == nil && r.missing; repaired {
		return false
	}
	if committed, ok := s.Offsets.Get(k); ok {
		return committed.Offset < r.to
	}
	last, ok := s.LastPulls.Get(k) // a new or broadcasting group has no committed offset
	return ok && last.Offset < r.to
}
