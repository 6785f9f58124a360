package pop

import (
	"strings"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Messages with an expired lease go to a retry topic for the group and topic, named
// %RETRY%group+topic (KeyBuilder.buildPopRetryTopicV2).
//
// A log may also contain topics with the version 1 name, %RETRY%group_topic (docs/formats.md). That
// name is ambiguous: group G with topic Order_Topic, group G_Order with topic Topic, and the pull
// retries of group G_Order_Topic all share one. Messages in such a topic are still delivered to the
// group that popped them, but no new pop retries are written to it.

// RetryTopic returns the name of a group's pop retry topic for topic.
func RetryTopic(topic, group string) string {
	return message.RetryPrefix + group + string(message.PopRetryMark) + topic
}

// retryTopicBytes returns len(RetryTopic(topic, group)) without allocating.
func retryTopicBytes(topic, group string) int {
	return len(message.RetryPrefix) + len(group) + 1 + len(topic)
}

// OldRetryTopic returns the version 1 name of the pop retry topic.
func OldRetryTopic(topic, group string) string { return message.RetryPrefix + group + "_" + topic }

// RealTopic returns the topic that stores a popped message, given the type of its handle.
func RealTopic(topic, group, kind string) (string, *core.Error) {
	switch kind {
	case kindNormal:
		return topic, nil
	case kindRetry:
		return RetryTopic(topic, group), nil
	case kindRetryOld:
		return OldRetryTopic(topic, group), nil
	case kindPullRetry:
		return message.RetryPrefix + group, nil
	}
	return "", core.Reject(core.CodeMessageIllegal, "invalid handle type %.10q: must be from %s to %s", kind, kindNormal,
		kindPullRetry)
}

// originOf returns the original topic of a group's pop retry topic. Any other topic is returned unchanged.
func originOf(topic, group string) string {
	rest, ok := strings.CutPrefix(topic, message.RetryPrefix+group)
	if ok && len(rest) > 1 && (rest[0] == message.PopRetryMark || rest[0] == '_') {
		return rest[1:]
	}
	return topic
}

// ownsOldRetry returns a predicate that selects the messages in a version 1 retry topic that belong to group and
// topic. A message qualifies if its ORIGIN_GROUP property names group, unless the group received it only because of a
// name collision. Such a message is recognized by the topic of its original: that topic is not topic, but combined
// with another group's name it yields the same retry topic name.
func (s *Service) ownsOldRetry(topic, group string) func(message.View) bool {
	return func(v message.View) bool {
		if string(message.Property(v.Properties(), PropOriginGroup)) != group {
			return false
		}
		_, position, err := message.ParseOffsetID(string(message.Property(v.Properties(), message.PropOriginMsgID)))
		if err != nil {
			return true
		}
		first, err := s.store.MessageAt(position)
		if err != nil { // probably deleted by retention
			return true
		}
		began := string(first.Topic())
		return began == topic || !strings.HasSuffix(OldRetryTopic(topic, group), "_"+began)
	}
}

// RetriesOf returns a predicate that selects the messages in topic that group may read, or nil if
// it may read all. The name of a group's pull retry topic can collide with the version 1 pop retry
// topic of another group, whose messages must be skipped.
func RetriesOf(topic, group string) func(message.View) bool {
	if own, ok := strings.CutPrefix(topic, message.RetryPrefix); !ok || own != group || !strings.Contains(group, "_") {
		return nil
	}
	return func(v message.View) bool {
		by := string(message.Property(v.Properties(), PropOriginGroup))
		of, ok := strings.CutPrefix(group, by+"_")
		if by == "" || !ok {
			return true
		}
		from := string(message.Property(v.Properties(), message.PropRetryTopic)) // set if sent back or resent
		return from != "" && from != of
	}
}
