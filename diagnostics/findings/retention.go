package findings

import (
	"cmp"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// This file reports the messages that retention deleted before a group acknowledged them.

// followRetention remembers a change that shortens a retention, until another one replaces it.
func (a *Analyzer) followRetention(c ledger.Change) {
	switch {
	case c.Code == trail.TopicDeleted || c.KeepFor > c.KeptFor:
		delete(a.Shortened, c.Topic)
	case c.KeepFor > 0 && c.KeepFor < c.KeptFor && len(a.Shortened) < ledger.MaxTopics:
		a.Shortened[c.Topic] = c
	}
}

// explainsDeletion reports whether a shorter retention explains deletions that start at a given time. It does if those
// messages were stored before the change or soon after it. Later deletions are blamed on the group's backlog instead.
func explainsDeletion(c *ledger.Change, since int64) bool {
	return span(c.AtMicros, since) <= c.KeepFor+changeWithin
}

// shortening returns the change that explains the deletions in a topic, and the code of its sentence.
func (a *Analyzer) shortening(topic string, since int64) (c ledger.Change, code string) {
	if c, ok := a.Shortened[topic]; ok && explainsDeletion(&c, since) {
		return c, "topic-retention-shortened"
	}
	followsCluster := a.hasOwnRetention != nil && !a.hasOwnRetention(topic)
	if c, ok := a.Shortened[""]; ok && followsCluster && explainsDeletion(&c, since) {
		return c, "cluster-retention-shortened"
	}
	return c, ""
}

// findExpired reports messages that retention has deleted. The alert unread-deleted notifies.
func (g *group) findExpired(a *Analyzer) *Finding {
	f := g.counted(Expired, "expired", func(b *groupBucket) int64 { return b.Expired })
	if f == nil || g.expected.Idle {
		return nil
	}
	f.harms(deletedMessages, "").advise("raise-retention", g.page(queuesTab))
	topics := g.topicsWithDeletions()
	if len(topics) == 0 { // the leader runs an earlier release
		return f
	}
	f.Topics = topics
	topic, last := topics[0], a.active(Expired, g.name, "")
	c, shortened := a.shortening(topic, f.SinceMicros)
	switch t := a.Topics[topic]; {
	case t != nil && t.early > f.SinceMicros:
		f.because(Confirmed, "size-limit", "changeTopic", topic).advise("raise-size-limit", "/cluster")
	case shortened != "":
		f.because(Confirmed, shortened, "changeAt", c.AtMicros, "changeTopic", topic, "changeBy", c.By,
			"keptFor", c.KeptFor, "keepFor", c.KeepFor).advise("restore-retention", topicPage(topic))
	case last != nil && last.Cause.Code != "": // restoring the retention does not change why the messages are gone
		f.Cause, f.Next = last.Cause, last.Next
		for _, name := range []string{"changeAt", "changeTopic", "changeBy", "keptFor", "keepFor"} {
			f.Values[name] = last.Values[name]
		}
	}
	return f
}

// topicsWithDeletions returns the topics in which the group has recently lost messages, the largest loss first.
func (g *group) topicsWithDeletions() []string {
	lost := map[string]int64{}
	for _, b := range g.flows {
		for _, d := range b.value.deleted {
			lost[d.Topic] += d.Messages
		}
	}
	return slices.SortedFunc(maps.Keys(lost), func(x, y string) int { return cmp.Or(cmp.Compare(lost[y], lost[x]), cmp.Compare(x, y)) })
}
