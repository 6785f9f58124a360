package messages

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
)

// copiesShareIDs reports whether all copies of the messages that a search has found have the same business IDs. The search has
// then found every copy, which saves a lookup by message ID. A copy lacks the IDs if an older node has recorded it, or if the
// topic's rule had changed by then.
func copiesShareIDs(c *call.Call, ctx context.Context, found []trail.Message, topics knownTopics, toMicros int64) bool {
	if c.TrailScope.HidesID != nil || len(found) == 0 {
		return false
	}
	oldest := found[0].AppendedMicros
	for i := range found {
		topic := topics.get(found[i].UserTopic())
		if topic.NamesIDFields() {
			return false
		}
		oldest = min(oldest, found[i].AppendedMicros)
	}
	ranges, err := c.Trail.Unindexed(ctx, "", oldest-trail.NearbyRepeats.Microseconds(), toMicros)
	mayHideCopy := func(r trail.UnindexedRange) bool {
		isOfTopic := func(m trail.Message) bool { return m.UserTopic() == r.Topic }
		return r.Reason == businessid.Unscanned || r.Reason == businessid.Disabled && slices.ContainsFunc(found, isOfTopic)
	}
	return err == nil && !slices.ContainsFunc(ranges, mayHideCopy)
}
