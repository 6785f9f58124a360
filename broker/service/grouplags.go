package service

import (
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// maxDeletedGroups limits the number of groups in deletedUnread.
const maxDeletedGroups = GroupsMax

// deletedUnread counts, for each consumer group, the messages that retention deleted before the
// group consumed them. The zero value is ready to use.
type deletedUnread struct {
	mu     sync.Mutex
	counts map[string]int64
}

func (d *deletedUnread) add(u shard.Unread) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.counts == nil {
		d.counts = map[string]int64{}
	}
	if _, known := d.counts[u.Group]; known || len(d.counts) < maxDeletedGroups {
		d.counts[u.Group] += u.Messages
	}
}

// countDeleted records that retention has deleted messages before a group consumed them.
func (s *Inspect) countDeleted(u shard.Unread) {
	s.deleted.add(u)
	s.store.Changes.Groups.Add(u.Group)
}

func (d *deletedUnread) of(group string) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counts[group]
}

// GroupLags returns the metrics of all consumer groups, sorted by name. Only the leader reports backlogs. A group that
// is not among the ActiveGroupLags has only the first queue of each topic.
func (s *Inspect) GroupLags() []inspect.GroupLag { return s.lagsOf(s.counts(false, nil)) }

// ActiveGroupLags is like GroupLags, but leaves out the groups that have nothing to report (see NotableGroups) and have
// had neither a commit nor a new consumer for inspect.ActiveFor.
func (s *Inspect) ActiveGroupLags() []inspect.GroupLag {
	if s.store.Leads() {
		return s.lagsOf(s.counts(true, nil))
	}
	return s.lagsOf(s.counts(true, func(c namedCount) bool { return s.deleted.of(c.name) > 0 }))
}

func (s *Inspect) lagsOf(counts []namedCount) []inspect.GroupLag {
	leads, now := s.store.Leads(), time.Now()
	out := make([]inspect.GroupLag, 0, len(counts))
	for _, c := range counts {
		st := inspect.GroupLag{Deleted: s.deleted.of(c.name)}
		if leads {
			g, ok := s.fromCount(c)
			if !ok {
				continue
			}
			g.Queues = slices.DeleteFunc(g.Queues, func(q inspect.GroupQueue) bool { return q.Unsubscribed })
			st.Group = g
			st.Leads, st.Dead = true, []inspect.Dead{s.dead(c.name, now)}
			st.Answered = s.store.Out.LastAckTime(c.name)
			st.IdleSince = idleSince(&g, st.Answered)
			st.DeletesAt = inspect.FirstDeletion(g.Name, g.Queues, s.DeletesAt)
		} else {
			g, _ := s.store.Membership().Group(c.name)
			st.Group = inspect.Group{Name: c.name, System: c.system, Model: g.Model, ConsumeType: g.ConsumeType, Consistent: true}
		}
		out = append(out, st)
	}
	return out
}

// idleSince returns the later of answered, the time of the group's last ack, and the time its longest-connected
// consumer connected, so that a group that has just started is not considered idle. Times are in Unix ms. It returns 0
// if the group has no consumers.
func idleSince(g *inspect.Group, answered int64) int64 {
	if len(g.Members) == 0 {
		return 0
	}
	first := g.Members[0].ConnectedAt
	for _, m := range g.Members {
		first = min(first, m.ConnectedAt)
	}
	return max(answered, first)
}

// dead counts a group's dead letters.
func (s *Inspect) dead(group string, now time.Time) inspect.Dead {
	d := inspect.Dead{Broker: s.store.Opts.Broker, Windowed: true}
	t := s.store.Index.Lookup(DeadPrefix + group)
	if t == nil {
		return d
	}
	for _, q := range t.Queues() { // there is only one; see deadQueues
		first, end, _ := q.Bounds()
		d.Total, d.Kept = d.Total+end, d.Kept+end-first
		handled := s.store.Shard.Handled(q) // their expiry needs no alert
		d.DeletesAt = s.deadLetters.deletesAt(q, handled.Next(first), now)
		recent := storedSince(q, now.Add(-inspect.DeadRecent))
		d.Recent += recent
		d.Resent = s.deadLetters.allResent(group, q, end-recent, end)
		if d.Recent > 0 {
			d.Latest += storedSince(q, now.Add(-inspect.DeadLatest))
			d.Current += storedSince(q, now.Add(-inspect.DeadCurrent))
			d.NewestAt = max(d.NewestAt, newestStoreTime(q))
		}
	}
	return d
}

// newestStoreTime returns the store time of the last message in q, in Unix ms, or 0 if it has none.
func newestStoreTime(q *queue.Queue) int64 {
	first, end, _ := q.Bounds()
	if first == end {
		return 0
	}
	last, err := q.Rows(nil, end-1, 1)
	if err != nil || len(last) == 0 {
		return 0
	}
	return last[0].Millis
}

// storedSince counts the messages stored in q since the given time. It checks the last message
// first, which usually avoids a search.
func storedSince(q *queue.Queue, since time.Time) int64 {
	if newest := newestStoreTime(q); newest == 0 || newest < since.UnixMilli() {
		return 0
	}
	_, end, _ := q.Bounds()
	at, err := q.OffsetByTime(since.UnixMilli(), false)
	if err != nil {
		return 1
	}
	return max(1, end-at)
}
