package message

// PropLiteTopic is the property that names a message's lite topic, one of the many small queues in
// a topic of type LITE.
const PropLiteTopic = "__LITE_TOPIC"

// LiteQueues is the lowest queue ID used for lite topics. Lower IDs are regular queues.
const LiteQueues = 1 << 20

// IsLite reports whether queueID belongs to a lite topic.
func IsLite(queueID int32) bool { return queueID >= LiteQueues }
