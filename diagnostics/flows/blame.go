package flows

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/sender"
)

// MayBlameWrongGroup reports whether a row's inferred group may only send to an invisible step, whose consumer then sends the later
// message. A replay to that group would repeat work that has succeeded.
//
// Any step can be invisible on a link by business IDs, because its field may not be indexed. On other links, that takes masking or
// rights, which the caller reports as mayHideSteps. groups are the current consumer groups.
func (s *Survey) MayBlameWrongGroup(r *Row, groups []inspect.Group, mayHideSteps bool) bool {
	if !r.link.byID() && !mayHideSteps && !s.excludesTopics {
		return false
	}
	if r.GroupEvidence != ByClient {
		return r.GroupEvidence == ByTiming
	}
	// A shared client or process proves no more than timing if it also consumes a topic that is in no flow.
	isUnlinked := func(sub inspect.Subscription) bool {
		_, isRetry := message.OwnerOf(sub.Topic)
		return !isRetry && !slices.ContainsFunc(s.Links, func(l *Link) bool { return l.From.Topic == sub.Topic || l.To.Topic == sub.Topic })
	}
	return sender.MayHaveHiddenRival(r.Group, groups, isUnlinked)
}
