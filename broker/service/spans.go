package service

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
)

// StoredBetween returns, for each queue of a topic, the messages whose store time is at least fromMillis and less than
// toMillis. It reads this replica's index, and leaves out lite topics.
func (s *Inspect) StoredBetween(topic string, fromMillis, toMillis int64) (all []inspect.QueueSpan, err error) {
	t := s.store.Index.Lookup(topic)
	if t == nil {
		return nil, nil
	}
	for _, q := range t.Queues() {
		if message.IsLite(q.ID) {
			break
		}
		span := inspect.QueueSpan{Broker: s.store.Opts.Broker, QueueID: q.ID}
		if span.From, err = q.OffsetByTime(fromMillis, false); err != nil {
			return nil, err
		}
		if span.To, err = q.OffsetByTime(toMillis, false); err != nil {
			return nil, err
		}
		span.Min, span.Max, _ = q.Bounds()
		span.From, span.To = max(span.From, span.Min), max(span.To, span.From, span.Min)
		all = append(all, span)
	}
	return all, nil
}
