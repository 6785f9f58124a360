package service

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// unfinishedWork implements shard.Work.
type unfinishedWork struct{ *Inspect }

// maxRolloutTime is how long a group's consumers must all have run without a topic before its backlog there counts as abandoned.
// The consumer that subscribes to it may be the last one to start.
const maxRolloutTime = time.Hour

// Wants implements shard.Work.
func (s unfinishedWork) Wants(group, topic string) bool {
	if !s.store.Attached() { // the shard can plan before Open has returned
		return true
	}
	g, config, exists := s.describe(group)
	if !exists || g.System {
		return false
	}
	settled := time.Now().Add(-min(s.store.Shard.Retention().Age, maxRolloutTime)).UnixMilli()
	isStarting := slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return m.ConnectedAt > settled })
	reads := consumes(&g, topic) || lite.GroupOf(&config).Parent == topic
	if hasLeftOffsets := !reads || g.Broadcasts(); hasLeftOffsets && !isStarting {
		return false
	}
	g.LastConsumed = lastConsumed(s.store.Offsets.Group(group))
	if s.store.Shard.Lite().HasGroup(group) {
		g.LastConsumed = max(g.LastConsumed, 0) // at an unknown time
	}
	if c := s.store.Opts.Controls.Group(group); c != nil {
		g.Pauses, _ = c.Pauses().Split(time.Now().UnixMilli())
	}
	return s.store.Opts.IsUnused == nil || !s.store.Opts.IsUnused(&g)
}

// LiteGroups implements shard.Work.
func (s unfinishedWork) LiteGroups(parent string) []string {
	if !s.store.Attached() {
		return []string{""} // stands for any group, and has consumed nothing
	}
	return s.lites.Groups(parent)
}

// Resent implements shard.Work.
func (s unfinishedWork) Resent(q *queue.Queue, offset int64) bool {
	return s.store.Attached() && s.deadLetters.isResent(q, offset)
}
