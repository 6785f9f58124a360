package service

import (
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

func isLite(t *catalog.Topic) bool { return t.Attributes[catalog.MessageType] == catalog.TypeLite }

// planLiteReset plans a reset of all lite topics of q.Topic that the group has consumed or subscribes to. There may be
// millions, so the result is a single row, total, whose offsets and counts are the sums over those lite topics. Each
// lite topic that the reset would change gets an element in commits and is added to event.
func (s *Offsets) planLiteReset(q ResetRequest, event *journal.Reset) (total QueueReset, commits []entry.Offset,
	err *core.Error) {
	total = QueueReset{QueueID: inspect.AllLite}
	g, _ := s.store.Catalog.Group(q.Group)
	switch {
	case lite.GroupOf(&g).Parent != q.Topic:
		return total, nil, core.Reject(core.CodeInvalidParameter,
			"topic %s is of type LITE, and group %s is not bound to it (group create --lite-topic)", q.Topic, q.Group)
	case q.QueueID >= 0:
		return total, nil, core.Reject(core.CodeInvalidParameter,
			"topic %s is of type LITE and has no numbered queues: reset the whole topic to a time", q.Topic)
	}
	by, now := offset.ResetBy(q.By), time.Now().UnixMicro()
	for id := range s.lites.Consumed(q.Group, q.Topic) {
		p, err := s.planQueueReset(q, id)
		if err != nil {
			return total, nil, err
		}
		if p.Committed < 0 { // a new subscriber starts with the first message
			p.Committed = p.Min
			p.Skipped = p.To - p.Min
		}
		total.add(&p)
		if p.To != p.Committed || p.Again > 0 {
			event.AddQueue(s.store.Opts.Broker, id, p.Committed, p.To)
			commits = append(commits,
				entry.Offset{Group: q.Group, Topic: q.Topic, QueueID: id, Offset: p.To, Client: by, AtMicros: now})
		}
	}
	return total, commits, nil
}

// add adds the offsets and counts of p to total, and widens total's time range to include that of p.
func (total *QueueReset) add(p *QueueReset) {
	total.Committed += p.Committed
	total.To += p.To
	total.Min += p.Min
	total.Max += p.Max
	total.Again += p.Again
	total.Skipped += p.Skipped
	total.Newest = max(total.Newest, p.Newest)
	if p.Oldest > 0 && (total.Oldest == 0 || p.Oldest < total.Oldest) {
		total.Oldest = p.Oldest
	}
}

// resetLiteTopics performs the reset that planLiteReset plans, wakes the group's consumers and records an event. It
// returns a single row with the totals.
func (s *Offsets) resetLiteTopics(q ResetRequest) ([]QueueReset, *core.Error) {
	event := journal.Reset{By: q.By}
	total, commits, err := s.planLiteReset(q, &event)
	if err != nil {
		return nil, err
	}
	err = s.resetLite(commits)
	s.lites.Dispatch(q.Group, "") // a failed reset may have stored some of the commits
	if err != nil {
		return nil, err
	}
	event.Again, event.Skipped = total.Again, total.Skipped
	s.store.Event(event.Event(q.Topic, q.Group))
	return []QueueReset{total}, nil
}
