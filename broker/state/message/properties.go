package message

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
)

// Names of the properties that clients or the broker interpret
// (org.apache.rocketmq.common.message.MessageConst).
const (
	PropKeys          = "KEYS"
	PropTags          = "TAGS"
	PropWait          = "WAIT"
	PropDelay         = "DELAY"
	PropUniqKey       = "UNIQ_KEY"
	PropRetryTopic    = "RETRY_TOPIC"
	PropRealTopic     = "REAL_TOPIC"
	PropRealQueueID   = "REAL_QID"
	PropMsgRegion     = "MSG_REGION"
	PropTraceOn       = "TRACE_ON"
	PropCluster       = "CLUSTER"
	PropProducerGroup = "PGROUP"
	PropShardingKey   = "__SHARDINGKEY"
	PropGoShardingKey = "SHARDING_KEY" // the Go remoting client's name for PropShardingKey
	PropPriority      = "_SYS_MSG_PRIORITY_"
	PropTranMsg       = "TRAN_MSG"
	PropTransactionID = "__transactionId__"
	PropOriginMsgID   = "ORIGIN_MESSAGE_ID"
	PropTraceContext  = "TRACE_CONTEXT"
	PropReconsumeTime = "RECONSUME_TIME"      // retry count, set by a consumer that sends its own retry
	PropMaxReconsume  = "MAX_RECONSUME_TIMES" // retry limit, set along with PropReconsumeTime
	PropTraceparent   = "traceparent"

	PropTimerDelaySec      = "TIMER_DELAY_SEC"
	PropTimerDelayMillis   = "TIMER_DELAY_MS"
	PropTimerDeliverMillis = "TIMER_DELIVER_MS"
	PropTimerOutMillis     = "TIMER_OUT_MS"         // due time in Unix milliseconds, 13 digits; set by the broker
	PropTimerDelUniqKey    = "TIMER_DEL_UNIQKEY"    // cancels the scheduled message with this key
	PropResentFrom         = "CONTRAIL_RESENT_FROM" // offset message ID of the dead letter that was resent
	PropResentBy           = "CONTRAIL_RESENT_BY"
	PropResentChange       = "CONTRAIL_RESENT_CHANGE"     // what was changed when the dead letter was resent
	PropTxnClient          = "CONTRAIL_TXN_CLIENT"        // ID of the client that sent a half message
	PropDeadReason         = "CONTRAIL_DEAD_REASON"       // why a message was dead-lettered; see DeadFailed
	PropTimerRolls         = "TIMER_ROLL_TIMES"           // how often a scheduled message was parked again
	PropCarriedFrom        = "CONTRAIL_CARRIED_FROM"      // the message that a migration has copied
	PropPossiblyRepeated   = "CONTRAIL_POSSIBLY_REPEATED" // deduplication could not rule out an earlier copy
	PropPopCheckpoint      = "POP_CK"
)

// Values of PropDeadReason, which describe the last delivery. The property is absent if the dead
// letter predates it or the broker did not know the reason.
const (
	DeadFailed       = "failed"       // the consumer reported a failure on the last attempt
	DeadTimeout      = "timeout"      // the invisible time of the last attempt expired without an ack
	DeadRequested    = "given-up"     // the consumer asked for the message to be dead-lettered
	DeadUnblocked    = "unblocked"    // an operator moved the message out of an ordered queue that it blocked
	DeadUnsubscribed = "unsubscribed" // it was kept for consumers that left the group before they had finished it
)

// Separators in encoded properties.
const (
	NameEnd  = 0x01
	ValueEnd = 0x02
)

// Limits on the size of the encoded properties, in bytes.
const (
	// MaxProperties applies to a new message, and to whatever a remoting client receives. RocketMQ's clients read the length as a
	// signed 16-bit integer.
	MaxProperties = 32767
	// MaxRetryProperties applies to a message that a consumer sends to its retry topic, with the properties that it has added, and
	// to one that is sent again after a promotion or in a migration.
	MaxRetryProperties = 40 << 10
	// MaxStoredProperties applies to the broker's own copies, such as retries and dead letters. See Decodable.
	MaxStoredProperties = 65535
)

// NextProperty decodes the first property in run, a sequence of encoded properties, and returns the remaining bytes.
// ok is false if there are no more properties. The final ValueEnd is optional. As in Java, an item without a NameEnd
// is skipped, so it does not become part of the next name.
func NextProperty(run []byte) (name, value, rest []byte, ok bool) {
	from, named := 0, -1
	for i := 0; i < len(run); i++ {
		// Scan eight bytes at a time for a byte below 3. Names and values are too short for
		// bytes.IndexByte to pay off.
		for ; i+8 < len(run); i += 8 {
			word := binary.LittleEndian.Uint64(run[i : i+8])
			if low := (word - 0x0303030303030303) &^ word & 0x8080808080808080; low != 0 {
				i += bits.TrailingZeros64(low) >> 3
				break
			}
		}
		switch c := run[i]; {
		case c == NameEnd && named < 0:
			named = i
		case c == ValueEnd && named < 0:
			from = i + 1
		case c == ValueEnd:
			return run[from:named], run[named+1 : i], run[i+1:], true
		}
	}
	if named < 0 {
		return nil, nil, nil, false
	}
	return run[from:named], run[named+1:], nil, true
}

// CutPropertySuffix returns run without the suffix end, and true. Both are encoded properties. If end is empty, or run
// does not consist of at least one other property followed by end, it returns run unchanged and false.
func CutPropertySuffix(run, end []byte) (before []byte, ok bool) {
	n := len(run) - len(end)
	if len(end) == 0 || n <= 0 || run[n-1] != ValueEnd || string(run[n:]) != string(end) {
		return run, false
	}
	return run[:n], true
}

// Property returns the value of the named property in run, or nil if it is absent. If the name is
// repeated, the last value wins, as in Java.
func Property(run []byte, name string) []byte {
	var found []byte
	for {
		n, v, rest, ok := NextProperty(run)
		if !ok {
			return found
		}
		if string(n) == name {
			found = v
		}
		run = rest
	}
}

// ShardingKey returns the message group in the properties run. PropShardingKey takes precedence over PropGoShardingKey.
func ShardingKey(run []byte) []byte {
	if key := Property(run, PropShardingKey); len(key) > 0 {
		return key
	}
	return Property(run, PropGoShardingKey)
}

// AppendProperty appends a property to run, first terminating the previous value if necessary.
func AppendProperty(run []byte, name, value string) []byte {
	if n := len(run); n > 0 && run[n-1] != ValueEnd {
		run = append(run, ValueEnd)
	}
	run = append(run, name...)
	run = append(run, NameEnd)
	run = append(run, value...)
	return append(run, ValueEnd)
}

// Without returns a copy of run without the named properties.
func Without(run []byte, names ...string) []byte {
	kept, rest := run[:0:0], run
	for {
		name, value, next, ok := NextProperty(rest)
		if !ok {
			return kept
		}
		rest = next
		if !slices.ContainsFunc(names, func(n string) bool { return n == string(name) }) {
			kept = AppendProperty(kept, string(name), string(value))
		}
	}
}

// PropertyMap decodes run into a map. It allocates, so it is meant for tools and the console rather
// than the hot path.
func PropertyMap(run []byte) map[string]string {
	m := map[string]string{}
	for {
		n, v, rest, ok := NextProperty(run)
		if !ok {
			return m
		}
		m[string(n)] = string(v)
		run = rest
	}
}

// Keys yields the non-empty keys in the value of a KEYS property. Only the space character
// separates keys (org.apache.rocketmq.common.message.MessageConst.KEY_SEPARATOR).
func Keys[T ~string | ~[]byte](value T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for from, at := 0, 0; at <= len(value); at++ {
			if at < len(value) && value[at] != ' ' {
				continue
			}
			if at > from && !yield(value[from:at]) {
				return
			}
			from = at + 1
		}
	}
}

// HasKey reports whether the value of a KEYS property contains key.
func HasKey(value, key string) bool {
	for k := range Keys(value) {
		if k == key {
			return true
		}
	}
	return false
}

// TagHash returns Java's String.hashCode of tag, which is computed over UTF-16 code units. It is 0
// for an empty tag.
func TagHash(tag []byte) int32 {
	var h int32
	ascii := true
	for _, c := range tag {
		if c >= 0x80 {
			ascii = false
			break
		}
		h = h*31 + int32(c)
	}
	if ascii {
		return h
	}
	h = 0
	for _, r := range string(tag) {
		if r >= 0x10000 {
			r -= 0x10000
			h = h*31 + int32(0xD800+(r>>10))
			h = h*31 + int32(0xDC00+(r&0x3FF))
			continue
		}
		h = h*31 + int32(r)
	}
	return h
}
