package priority

import "strconv"

// FactorAttribute is the consumer group attribute that sets the percentage of pops that follow
// priority order (org.apache.rocketmq.common.SubscriptionGroupAttributes). The other pops start at
// an arbitrary queue.
const FactorAttribute = "priority.factor"

const defaultFactor = 100

// Settings holds the broker's priority settings (org.apache.rocketmq.common.BrokerConfig). The zero
// value matches RocketMQ's defaults.
type Settings struct {
	ZeroFirst       bool // 0 is the highest priority (priorityOrderAsc=false)
	RetriesFirst    int  // percentage of pops that try retries first (popFromRetryProbabilityForPriority)
	SeparateRetries bool // retries are also ordered by priority (useSeparateRetryQueue)
}

// QueueAt returns the ID of the i-th queue in pop order, for a topic with n queues.
func (s *Settings) QueueAt(i, n int32) int32 {
	if s.ZeroFirst {
		return i
	}
	return n - 1 - i
}

// Parse parses a priority. It returns -1 if value is not a valid priority, in which case the message
// can go to any queue.
func Parse(value []byte) int32 {
	n, err := strconv.ParseInt(string(value), 10, 32)
	if err != nil {
		return -1
	}
	return int32(max(n, -1))
}

// Queue returns the queue ID for a priority in a topic with n queues.
func Queue(priority, n int32) int32 { return max(min(priority, n-1), 0) }

// Factor returns the percentage of a consumer group's pops that follow priority order. The default is 100.
func Factor(attributes map[string]string) int {
	n, err := strconv.Atoi(attributes[FactorAttribute])
	if err != nil {
		return defaultFactor
	}
	return n
}

// MustWait reports whether a pop must stop at a queue that another pop is reading, instead of moving on to lower
// priorities. That is the case if the other pop may leave messages in the queue. from is the group's next offset,
// claimed is where the other pop stops (0 if unknown), and end is the queue's end offset.
func MustWait(from, claimed, end int64) bool { return max(from, claimed) < end }
