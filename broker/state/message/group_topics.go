package message

// Name prefixes of a consumer group's retry and dead-letter topics
// (org.apache.rocketmq.common.MixAll).
const (
	RetryPrefix = "%RETRY%"
	DeadPrefix  = "%DLQ%"
)

// PopRetryMark separates the group from the topic in the name of a pop retry topic
// (org.apache.rocketmq.common.KeyBuilder.buildPopRetryTopicV2). No other name contains it.
const PopRetryMark = '+'

// OwnerOf returns the consumer group that owns a retry or dead-letter topic. ok is false for any
// other topic.
func OwnerOf[T ~string | ~[]byte](topic T) (group T, ok bool) {
	for _, prefix := range []string{RetryPrefix, DeadPrefix} {
		if len(topic) > len(prefix) && string(topic[:len(prefix)]) == prefix {
			group = topic[len(prefix):]
			for i := range len(group) {
				if group[i] == PopRetryMark {
					return group[:i], true
				}
			}
			return group, true
		}
	}
	return group, false
}
