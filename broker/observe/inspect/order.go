package inspect

import "github.com/contrailmq/contrail/broker/base/format"

// PreviewOrder is the request field that asks for TopicPreview.OrderRisks.
const PreviewOrder = "previewOrder"

// KeysMayMove is the request field that lets a change of a topic move its keys. Its sender has either checked the whole cluster
// for OrderRisks, or was forced.
const KeysMayMove = "_ctrlKeysMayMove"

// An OrderRisk reports that an ordered consumer could notice if a topic's keys moved to other queues, because of the messages in one
// broker group.
type OrderRisk struct {
	Topic string `json:"topic"`
	// Backlog is the largest number of messages that an ordered group has not finished. If it is 0, producers are still sending.
	Backlog int64 `json:"backlog"`
}

// OrderedBacklog adds up the backlogs of risks.
func OrderedBacklog(risks []OrderRisk) (n int64) {
	for _, r := range risks {
		n += r.Backlog
	}
	return n
}

// DescribeOrderRisks returns the reason for rejecting a change that moves keys, with the next step. The risks are those of one topic.
func DescribeOrderRisks(risks []OrderRisk) string {
	when := "producers are sending to ordered consumers"
	if n := OrderedBacklog(risks); n > 0 {
		when = "ordered consumers have " + format.Plural(n, "message") + " left"
	}
	return "keys would move to other queues while " + when + ", so later messages could overtake earlier ones; " +
		"stop the producers and let the consumers catch up first"
}
