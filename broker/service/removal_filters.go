package service

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Limits on reading the index for one consumer group and topic. Any further message counts as wanted, and so is an obstacle.
const (
	maxSievedRows = 100_000
	sievePageRows = 256
)

// A sieve finds the messages of a topic that a consumer group does not subscribe to. A removal takes nothing from the group with those.
type sieve struct {
	filter   *core.Filter // nil if the group may want any message
	rowsLeft int64
}

// sieveOf returns the sieve for the tags that a group has asked for. It has no filter unless all evidence agrees.
func (s *Service) sieveOf(g *inspect.Group, topic string, queues []*queue.Queue) *sieve {
	if _, isRetryTopic := message.OwnerOf(topic); isRetryTopic {
		return &sieve{}
	}
	var filters []*core.Filter
	current := false // under another leader, the group may have changed its subscription
	for _, q := range queues {
		if p, pulled := s.store.LastPulls.Get(offset.Key{Group: g.Name, Topic: topic, QueueID: q.ID}); pulled {
			filters = append(filters, p.Filter)
			current = current || p.Term == s.store.Shard.Term()
		}
	}
	if !current {
		return &sieve{}
	}
	settings, _ := s.Admin.Group(g.Name)
	agreed := agreedTags(append(filters, declaredFilters(s.store, g, &settings, topic)...))
	if agreed == nil {
		return &sieve{}
	}
	return &sieve{filter: agreed, rowsLeft: maxSievedRows}
}

// unwanted returns the offsets in [from, end) whose tags the group rejects. It leaves out those that it cannot read.
func (v *sieve) unwanted(q *queue.Queue, from, end int64) (offsets []int64) {
	var rows []queue.Row
	for from < end && v.rowsLeft > 0 {
		var err error
		rows, err = q.Rows(rows[:0], from, int(min(end-from, v.rowsLeft, sievePageRows)))
		if err != nil || len(rows) == 0 {
			break
		}
		for _, row := range rows {
			if v.filter.RejectsHash(row.TagHash) {
				offsets = append(offsets, from)
			}
			from++
		}
		v.rowsLeft -= int64(len(rows))
	}
	return offsets
}
