package service

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
)

// PreviewExpiry returns what a topic would lose at once with the given retention, or with the cluster's if that is 0.
func (s *Inspect) PreviewExpiry(topic string, keepFor time.Duration) (*inspect.TopicExpiry, *core.Error) {
	e, age := &inspect.TopicExpiry{Gradual: keepFor == 0}, cmp.Or(keepFor, s.store.Shard.Retention().Age)
	if age <= 0 {
		return e, nil
	}
	messages, unread, err := s.store.Shard.PreviewTopicRetention(topic, age, time.Now())
	if err != nil {
		return nil, s.store.Unreadable(err)
	}
	e.Messages = messages
	if messages == 0 {
		return e, nil
	}
	for _, u := range unread {
		e.AddBacklog(inspect.LostBacklog{Group: u.Group, Topic: topic, Messages: u.Messages})
	}
	tracked := s.store.Offsets.GroupsInTopic(topic)
	for _, name := range s.TopicGroups(topic) {
		if g, _ := s.Group(name); g.Broadcasts() || !slices.Contains(tracked, name) {
			e.Untracked = append(e.Untracked, name)
		}
	}
	return e, nil
}

// PreviewDeletion sets Parked in each of the topics.
func (s *Inspect) PreviewDeletion(topics []inspect.TopicPreview) {
	scheduled, allScheduled := s.store.Shard.ScheduledByTopic()
	open, allOpen := s.store.Shard.TransactionsByTopic()
	for i := range topics {
		t := &topics[i]
		t.Parked = &inspect.ParkedMessages{Scheduled: scheduled[t.Name], Transactions: open[t.Name], Incomplete: !allScheduled || !allOpen}
	}
}
