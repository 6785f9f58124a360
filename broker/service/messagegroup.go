package service

import "github.com/contrailmq/contrail/broker/state/message"

// MessageGroupQueue returns the index of a message group's queue among all the queues of a topic,
// ordered by broker group name and then by queue ID. Like RocketMQ's proxy, it applies
// com.google.common.hash.Hashing.consistentHash to the Java hash of the name, so adding a queue
// moves few message groups.
func MessageGroupQueue(name string, queues int32) int32 {
	state := uint64(int64(message.TagHash([]byte(name))))
	candidate := int32(0)
	for {
		state = 2862933555777941757*state + 1
		next := float64(candidate+1) / (float64(int32(state>>33)+1) / (1 << 31))
		if next < 0 || next >= float64(queues) {
			return candidate
		}
		candidate = int32(next)
	}
}
