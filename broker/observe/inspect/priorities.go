package inspect

import "github.com/contrailmq/contrail/broker/state/message"

// Delivery orders of a priority topic.
const (
	HighestFirst = "highest-first"
	ZeroFirst    = "zero-first"
)

// PopRetryPrefix returns the prefix of a group's pop retry topics. The name of the original topic
// follows it.
func PopRetryPrefix(group string) string {
	return message.RetryPrefix + group + string(message.PopRetryMark)
}
