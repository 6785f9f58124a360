package service

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/message"
)

// RetentionLoss returns the data that the broker group would delete now if its voters had these limits.
func (s *Inspect) RetentionLoss(now time.Time, voters ...shard.Retention) inspect.RetentionLoss {
	e := s.store.Shard.PreviewRetention(now, voters...)
	loss := inspect.RetentionLoss{Group: s.store.Opts.Broker, Bytes: e.Bytes, Before: e.Before, LiteTopics: e.LiteTopics}
	for topic, n := range e.Messages {
		switch {
		case strings.HasPrefix(topic, message.DeadPrefix):
			loss.DeadLetters += n
		case !s.store.IsSystemTopic(topic):
			loss.Messages += n
		}
	}
	backlogs := map[[2]string]int64{}
	for _, u := range e.Unread {
		backlogs[[2]string{u.Group, u.Topic}] += u.Messages
		loss.Unconsumed += u.Messages
	}
	for k, n := range backlogs {
		loss.Backlogs = append(loss.Backlogs, inspect.LostBacklog{Group: k[0], Topic: k[1], Messages: n})
	}
	slices.SortFunc(loss.Backlogs, func(a, b inspect.LostBacklog) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	listed := min(len(loss.Backlogs), inspect.MaxLostBacklogs)
	loss.Backlogs, loss.BacklogsOmitted = loss.Backlogs[:listed], len(loss.Backlogs)-listed
	return loss
}

// DeletesAt estimates when retention deletes a message that a topic stored at the given time, if a consumer group does not consume
// it; see shard.Shard.DeletesAt.
func (s *Inspect) DeletesAt(group, topic string, storedMillis int64) int64 {
	return s.store.Shard.DeletesAt(topic, storedMillis, unfinishedWork{s}.Wants(group, topic), time.Now())
}
