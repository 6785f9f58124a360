package live

import (
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// A remoting producer's mistyped topic is not missing, because the send creates it. Its messages then wait there until they expire.

const (
	unreadGrace       = 30 * time.Second // for the consumers of a new topic to start
	maxUnreadFindings = 20
	maxUnreadExamined = 200
)

// findUnread returns the findings about topics that a send has created, and that no consumer group reads.
func (m *MissingTopics) findUnread(now time.Time) (found []findings.Finding) {
	candidates := slices.Concat(groups.ReadAutomaticTopics.FromAll(m.Groups, groups.Args{})...)
	slices.Sort(candidates)
	candidates = slices.Compact(candidates)
	names := sync.OnceValue(func() []string { // another unread topic is not a likely correction
		return slices.DeleteFunc(m.topicNames(), func(name string) bool { _, is := slices.BinarySearch(candidates, name); return is })
	})
	var unread []findings.Unread
	examined := 0
	for ; examined < min(len(candidates), maxUnreadExamined) && len(unread) < maxUnreadFindings; examined++ {
		t := m.topic(candidates[examined])
		isRead := slices.ContainsFunc(t.Groups, func(group string) bool { return !service.IsSystemGroup(group) })
		if t.Messages > 0 && !isRead && now.Sub(time.UnixMilli(t.FirstStored)) >= unreadGrace {
			unread = append(unread, findings.Unread{Topic: t.Name, Messages: t.Messages, FirstMicros: t.FirstStored * 1000,
				LastMicros: t.LastStored * 1000, Similar: nearestTopic(t.Name, names(), func(string) bool { return true })})
		}
	}
	for _, u := range unread {
		u.HasUnlisted = examined < len(candidates)
		found = append(found, u.Finding())
	}
	return found
}

// topic returns a topic as all broker groups together have it.
func (m *MissingTopics) topic(name string) inspect.Topic {
	t := inspect.Topic{Name: name}
	for _, part := range slices.Concat(groups.ReadTopic.FromAll(m.Groups, groups.Args{Topic: name})...) {
		manage.AddTopic(&t, &part)
	}
	return t
}
