package message

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
)

// Property names that clients and the broker give a meaning to (org.apache.rocketmq.common.message.MessageConst).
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
	PropPriority      = "_SYS_MSG_PRIORITY_"
	PropTranMsg       = "TRAN_MSG"
	PropTransactionID = "__transactionId__"
	PropOriginMsgID   = "ORIGIN_MESSAGE_ID"
	PropTraceContext  = "TRACE_CONTEXT"
	PropReconsumeTime = "RECONSUME_TIME"      // of a message that a consumer sends to its retry topic itself
	PropMaxReconsume  = "MAX_RECONSUME_TIMES" // likewise
	PropTraceparent   = "traceparent"

	PropTimerDelaySec      = "TIMER_DELAY_SEC"
	PropTimerDelayMillis   = "TIMER_DELAY_MS"
	PropTimerDeliverMillis = "TIMER_DELIVER_MS"
	PropTimerOutMillis     = "TIMER_OUT_MS"         // when it is due, ms, 13 digits: the broker's
	PropTimerDelUniqKey    = "TIMER_DEL_UNIQKEY"    // cancels the scheduled message of that key
	PropResentFrom         = "CONTRAIL_RESENT_FROM" // offset message id of the dead letter that this is a copy of
	PropResentBy           = "CONTRAIL_RESENT_BY"
	PropResentChange       = "CONTRAIL_RESENT_CHANGE" // what that copy has instead of the letter's own
	PropTxnClient          = "CONTRAIL_TXN_CLIENT"    // of a half message: id of the client that sent it
	PropDeadReason         = "CONTRAIL_DEAD_REASON"   // of a dead letter: why it is one, as below
	PropPopCheckpoint      = "POP_CK"
)

// Why a message became a dead letter: what came of its last delivery. A letter that does not say so is older than the
// property, or its broker did not know.
const (
	DeadFailed  = "failed"   // the consumer said that it could not consume it, and its attempts were used up
	DeadTimeout = "timeout"  // nobody acknowledged it within its invisible time, and its attempts were used up
	DeadGivenUp = "given-up" // the consumer asked for it
)

// Separators of the property run.
const (
	NameEnd  = 0x01
	ValueEnd = 0x02
)

// MaxProperties is the longest property run: its length is a signed 16-bit number on the wire.
const MaxProperties = 32767

// NextProperty splits the first property off an encoded run. ok is false at the end; a run without separator is its
// end. A piece without a name's end is no property and is passed over, as Java does: it must not hide the name behind
// it.
func NextProperty(run []byte) (name, value, rest []byte, ok bool) {
	from, named := 0, -1
	for i := 0; i < len(run); i++ {
		// Eight bytes at a time, up to the first one below 3. Names and values are too short for bytes.IndexByte.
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

// CutEnd takes the properties of end off a run that has others before them; false: it ends otherwise, and stays whole.
func CutEnd(run, end []byte) (before []byte, ok bool) {
	n := len(run) - len(end)
	if len(end) == 0 || n <= 0 || run[n-1] != ValueEnd || string(run[n:]) != string(end) {
		return run, false
	}
	return run[:n], true
}

// Property finds one property in an encoded run; nil if it is absent. The last of equal names wins, as in Java's map.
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

// AppendProperty appends one property to an encoded run, closing an open last value first.
func AppendProperty(run []byte, name, value string) []byte {
	if n := len(run); n > 0 && run[n-1] != ValueEnd {
		run = append(run, ValueEnd)
	}
	run = append(run, name...)
	run = append(run, NameEnd)
	run = append(run, value...)
	return append(run, ValueEnd)
}

// Without is a property run without some names.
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

// PropertyMap decodes a run. It allocates: for tools and pages only.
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

// Keys are the keys in a value of KEYS: a blank divides them, and nothing else does
// (org.apache.rocketmq.common.message.MessageConst.KEY_SEPARATOR).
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

// HasKey says whether a value of KEYS has a key.
func HasKey(value, key string) bool {
	for k := range Keys(value) {
		if k == key {
			return true
		}
	}
	return false
}

// TagHash is Java's String.hashCode of a tag: 31-polynomial over UTF-16 units; 0 for no tag.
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
