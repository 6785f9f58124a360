package timer

import (
	"cmp"
	"fmt"
)

// Parking topics (org.apache.rocketmq.common.topic.TopicValidator and
// org.apache.rocketmq.store.timer.TimerMessageStore).
const (
	ScheduleTopic = "SCHEDULE_TOPIC_XXXX" // delay levels; queue = level - 1
	WheelTopic    = "rmq_sys_wheel_timer" // all other delayed messages
)

// A parked message stores its due time, in Unix milliseconds, in a fixed-width property, so that
// the leader can increase it in place while it builds the raft entry.
const (
	DueDigits = 13
	MaxDue    = 9_999_999_999_999 // in the year 2286
)

// IsParkingTopic reports whether topic is a parking topic.
func IsParkingTopic(topic string) bool { return topic == ScheduleTopic || topic == WheelTopic }

// Entry is the index entry of one parked message.
type Entry struct {
	Due  int64  // due time, in Unix milliseconds
	Pos  int64  // log position (RocketMQ's physical offset)
	Key  uint64 // KeyHash of the real topic and UNIQ_KEY
	Size uint32 // stored size, in bytes
	Sum  uint32 // CRC-32C of the stored message, to detect corruption before it is copied
}

// Cursor identifies a point in the firing order: by due time, then by log position.
type Cursor struct {
	Due int64 // Unix milliseconds
	Pos int64
}

// Cursor returns the entry's point in the firing order.
func (e *Entry) Cursor() Cursor { return Cursor{e.Due, e.Pos} }

// Compare orders by due time, then by position.
func (c Cursor) Compare(d Cursor) int {
	return cmp.Or(cmp.Compare(c.Due, d.Due), cmp.Compare(c.Pos, d.Pos))
}

// Before reports whether c sorts before d.
func (c Cursor) Before(d Cursor) bool { return c.Due < d.Due || c.Due == d.Due && c.Pos < d.Pos }

func (c Cursor) String() string { return fmt.Sprintf("due %d at position %d", c.Due, c.Pos) }

// KeyHash returns the FNV-1a hash of topic, '+' and uniqKey, with a final mixing step. The hash is
// stored on disk and must not change. RocketMQ identifies a message to recall by the same fields
// (TimerMessageStore.buildDeleteKey).
func KeyHash(topic, uniqKey []byte) uint64 {
	h := uint64(14695981039346656037)
	for _, c := range topic {
		h = (h ^ uint64(c)) * 1099511628211
	}
	h = (h ^ '+') * 1099511628211
	for _, c := range uniqKey {
		h = (h ^ uint64(c)) * 1099511628211
	}
	h ^= h >> 32
	return h * 0x9E3779B97F4A7C15
}

// AppendDue appends due to dst as DueDigits decimal digits. due must be between 1 and MaxDue.
func AppendDue(dst []byte, due int64) []byte {
	n := len(dst)
	dst = append(dst, "0000000000000"...)
	PutDue(dst[n:], due)
	return dst
}

// PutDue writes a due time over the first DueDigits bytes of b.
func PutDue(b []byte, due int64) {
	for i := DueDigits - 1; i >= 0; i-- {
		b[i] = byte('0' + due%10)
		due /= 10
	}
}

// ParseDue parses the output of AppendDue. ok is false for any other input and for a due time of 0.
func ParseDue(b []byte) (due int64, ok bool) {
	if len(b) != DueDigits {
		return 0, false
	}
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		due = due*10 + int64(c-'0')
	}
	return due, due > 0
}
