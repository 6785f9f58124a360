package simulation

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// The leader shows a consumer's offset commit immediately and proposes it later, so it can be lost
// in a failover. Each commit's client name includes the term in which it was made. No later leader
// may show or propose the commit unless it is in the log.

const (
	notedGroup = "noted"
	notedQueue = 3
)

func (c *client) noteSome(m *member) {
	if q := m.find(notedQueue); q != nil && c.w.chance(30) {
		_, end, _ := q.Bounds()
		end = max(end-c.w.between(0, 3), 0)
		if end == 0 {
			return
		}
		c.w.covered(Noted)
		name := fmt.Sprintf("%s@%d", c.name, m.shard.Status().Term)
		m.shard.NoteOffset(&entry.Offset{Group: notedGroup, Topic: topic, QueueID: notedQueue, Offset: end,
			Client: name, AtMicros: m.now().UnixMicro()})
		m.turn()
	}
	c.checkVisibleCommit(m)
}

// checkVisibleCommit checks that the commit a leader shows was made in its own term or is in the log.
func (c *client) checkVisibleCommit(m *member) {
	got, ok := m.shard.Offsets().Get(offset.Key{Group: notedGroup, Topic: topic, QueueID: notedQueue})
	if !ok || !m.leads() || notedTerm(got.Client) == m.shard.Status().Term {
		return
	}
	if at, ok := c.w.truth.noted[got]; !ok || at > m.shard.Committed() {
		c.w.violate("%s leads in term %d and shows commit %d of %s, which is not in the log", m,
			m.shard.Status().Term, got.Offset, got.Client)
	}
}

func notedTerm(client string) uint64 {
	_, term, _ := strings.Cut(client, "@")
	n, _ := strconv.ParseUint(term, 10, 64)
	return n
}

// addLoggedCommit adds a logged commit to the model.
func (w *world) addLoggedCommit(o *entry.Offset, r entry.Record) error {
	t := &w.truth
	if noted := notedTerm(o.Client); noted != r.Term {
		return fmt.Errorf("entry %d of term %d holds commit %d, which was noted in term %d", r.Index, r.Term, o.Offset,
			noted)
	}
	if end := int64(len(t.queues[queueKey{o.Topic, t.created(o.Topic), o.QueueID}])); o.Offset > end {
		return fmt.Errorf("entry %d commits offset %d, the queue ends at %d", r.Index, o.Offset, end)
	}
	t.noted[offset.Commit{Offset: o.Offset, AtMicros: o.AtMicros, Client: o.Client}] = r.Index
	return nil
}
