package message

import (
	"bytes"
	"iter"
	"strings"
)

// IsTraceTopic reports whether clients send their trace records to a topic.
func IsTraceTopic[T ~string | ~[]byte](topic T) bool {
	const cloud = "rmq_sys_TRACE_DATA_"
	return string(topic) == "RMQ_SYS_TRACE_TOPIC" || len(topic) >= len(cloud) && string(topic[:len(cloud)]) == cloud
}

// IsHoldingTopic reports whether topic is an internal topic that holds other topics' messages until they are due or
// committed.
func IsHoldingTopic[T ~string | ~[]byte](topic T) bool {
	switch string(topic) {
	case "SCHEDULE_TOPIC_XXXX", "rmq_sys_wheel_timer", "RMQ_SYS_TRANS_HALF_TOPIC", "TRANS_CHECK_MAX_TIME_TOPIC":
		return true
	}
	return false
}

// Destination returns the real topic of a message that is in a holding topic (see IsHoldingTopic). For any other
// message, or if the real topic is not recorded, it returns v's own topic.
func (v View) Destination() []byte {
	if IsHoldingTopic(v.Topic()) {
		if topic := Property(v.Properties(), PropRealTopic); len(topic) > 0 {
			return topic
		}
	}
	return v.Topic()
}

// TraceSubject is the topic of a producer's trace record, or the consumer group of a consumer's trace record.
type TraceSubject struct {
	Name    string
	IsGroup bool
}

// TraceSubjects yields the subject of each record in the uncompressed body of a client's trace message. Package derive
// parses the other fields.
func TraceSubjects(body []byte) iter.Seq[TraceSubject] {
	return func(yield func(TraceSubject) bool) {
		for record := range bytes.SplitSeq(body, []byte{ValueEnd}) {
			if len(record) < len("Pub") {
				continue
			}
			const fieldsMax = 10
			fields := append(strings.SplitN(string(record), "\x01", fieldsMax), make([]string, fieldsMax)...)
			var s TraceSubject
			switch fields[0] {
			case "Pub", "EndTransaction", "Recall":
				s = TraceSubject{Name: fields[4]}
			case "SubBefore":
				s = TraceSubject{fields[3], true}
			case "SubAfter":
				s = TraceSubject{fields[8], true}
				if s.Name == "" || s.Name == "null" { // older clients name the group only in SubBefore
					continue
				}
			default:
				continue
			}
			if !yield(s) {
				return
			}
		}
	}
}
