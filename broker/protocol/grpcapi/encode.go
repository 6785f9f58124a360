package grpcapi

import (
	"bytes"
	"crypto/md5"
	"encoding/binary"
	"net/netip"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/base/checksum"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/priority"
)

// Numbers of fields, as apache/rocketmq/v2/definition.proto and service.proto have them.
const (
	answeredStatus, answeredMessage, answeredTime = 1, 2, 3 // of ReceiveMessageResponse

	messageTopic, messageUserProperties, messageSystemProperties, messageBody = 1, 2, 3, 4

	resourceNamespace, resourceName  = 1, 2
	digestType, digestChecksum       = 1, 2
	entryKey, entryValue             = 1, 2
	timeSeconds, timeNanos           = 1, 2
	deadTopicField, deadMessageField = 1, 2

	systemTag, systemKeys, systemMessageID, systemBodyDigest, systemBodyEncoding,
	systemMessageType = 1, 2, 3, 4, 5, 6
	systemBornTimestamp, systemBornHost, systemStoreTimestamp, systemStoreHost,
	systemDeliveryTimestamp = 7, 8, 9, 10, 11
	systemReceiptHandle, systemQueueID, systemQueueOffset, systemInvisibleDuration,
	systemDeliveryAttempt = 12, 13, 14, 15, 16
	systemMessageGroup, systemTraceContext, systemRecoveryDuration, systemDeadLetterQueue,
	systemPriority protowire.Number = 17, 18, 19, 20, 22
)

// encoder writes stored messages in the wire form of protocol/v2's Message, from the stored bytes: what a receive
// streams is most of what this package does, and a struct of it in between would be two thirds of its cost. It keeps
// its buffers for the next message.
type encoder struct {
	head []byte // a Message without its body
	sys  []byte // its SystemProperties
	part []byte // a message within one of these
	said properties
	mute []byte // the end of an earlier message's properties, of which clients get nothing

	topicName string
	topicPart []byte // its Resource

	shared     shared
	sharedPart []byte // its fields

	out []byte // answers of a stream that are to be sent
}

// shared is what messages that are encoded one after the other mostly have in common.
type shared struct {
	storeHost netip.AddrPort
	queueID   int32
	attempt   int32
	encoding  pb.Encoding
	kind      pb.MessageType
	invisible time.Duration // 0: nobody receives them
}

var encoders = sync.Pool{New: func() any { return &encoder{} }}

// newEncoder gives one without answers; encoders takes it back.
func newEncoder() *encoder {
	e := encoders.Get().(*encoder)
	e.out = e.out[:0]
	return e
}

// Limits of an encoder's answers.
const (
	answersAtOnce = 64 << 10 // bytes; the answer that exceeds them is the last
	answersKept   = 1 << 20
)

// add has v be one of the answers, of a receive or a pull: both have the message in the same field.
func (e *encoder) add(v message.View, d *delivered) {
	head, body := e.message(v, d)
	at := len(e.out)
	b := appendSize(h2.BeginMessage(e.out), answeredMessage, len(head)+len(body))
	e.out = append(append(b, head...), body...)
	h2.EndMessage(e.out, at)
}

// addRaw adds an answer in its wire form.
func (e *encoder) addRaw(answer []byte) {
	at := len(e.out)
	e.out = append(h2.BeginMessage(e.out), answer...)
	h2.EndMessage(e.out, at)
}

// send sends the answers.
func (e *encoder) send(to h2.Writer) error {
	err := to.SendAll(e.out)
	e.out = e.out[:0]
	if cap(e.out) > answersKept {
		e.out = nil
	}
	return err
}

// writerOf is what a stream's answers are written to.
func writerOf[Q, A any](g grpc.ServerStreamingServer[A]) h2.Writer {
	if s, ok := g.(*grpc.GenericServerStream[Q, A]); ok {
		return s.ServerStream.(h2.Writer)
	}
	return g.(h2.Writer)
}

// properties are those that have fields of their own; nil: there is none.
type properties struct {
	id, tag, group, trace, bornHost, deadTopic, deadID, priority []byte
	delivery                                                     int64 // ms; 0: none
	kind                                                         pb.MessageType
}

// delivered is what a message has when a client receives it.
type delivered struct {
	receipt   []byte
	invisible time.Duration
	retries   int32 // of a message that does not tell them itself
	// its SDK reads this checksum; else MD5, which all do, and which is a seventh of what a receive costs
	crc32 bool
}

// message encodes v; d is nil for a message that nobody receives. Body and head are good until the next call, or until
// v's bytes are not.
func (e *encoder) message(v message.View, d *delivered) (head, body []byte) {
	e.head, e.sys, e.said = e.head[:0], e.sys[:0], properties{kind: pb.MessageType_NORMAL}
	e.topic(v.Topic())
	e.properties(v.Properties())
	if v.SysFlag()&message.FlagTxMask != 0 {
		e.said.kind = pb.MessageType_TRANSACTION
	}
	body, encoding := bodyOf(v)
	e.told(v)
	e.digest(body, d != nil && d.crc32)
	e.sys = appendTime(e.sys, systemStoreTimestamp, v.StoreTime())
	e.sys = appendNumber(e.sys, systemQueueOffset, v.QueueOffset())
	is := shared{storeHost: v.StoreHost(), queueID: v.QueueID(), attempt: v.ReconsumeTimes() + 1, encoding: encoding,
		kind: e.said.kind}
	if d != nil {
		is.attempt, is.invisible = max(is.attempt, d.retries+1), d.invisible
		e.sys = appendMessage(e.sys, systemReceiptHandle, d.receipt)
	}
	if is != e.shared || e.sharedPart == nil {
		e.shared, e.sharedPart = is, is.append(e.sharedPart[:0])
	}
	e.sys = append(e.sys, e.sharedPart...)
	e.head = appendMessage(e.head, messageSystemProperties, e.sys)
	if len(body) > 0 {
		e.head = appendSize(e.head, messageBody, len(body))
	}
	return e.head, body
}

// topic: messages that are encoded one after the other have mostly the same.
func (e *encoder) topic(name []byte) {
	if e.topicPart == nil || e.topicName != string(name) {
		e.topicName = string(name)
		r := resourceOf(e.topicName)
		e.topicPart = nil
		if r.ResourceNamespace != "" {
			e.topicPart = appendText(e.topicPart, resourceNamespace, []byte(r.ResourceNamespace))
		}
		e.topicPart = appendText(e.topicPart, resourceName, []byte(r.Name))
	}
	e.head = appendMessage(e.head, messageTopic, e.topicPart)
}

// properties takes those of a stored message. The broker ends them all alike, so a known end is not parsed again.
func (e *encoder) properties(all []byte) {
	run, known := message.CutEnd(all, e.mute)
	mute := run
	for len(run) > 0 {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			break
		}
		run = rest
		if !isMute(name) {
			e.property(name, value)
			mute = run
		}
	}
	if !known {
		e.mute = append(e.mute[:0], mute...)
	}
}

// isMute knows the usual properties that clients do not get.
func isMute(name []byte) bool {
	switch string(name) {
	case message.PropCluster, message.PropMsgRegion, message.PropTraceOn, message.PropProducerGroup:
		return true
	}
	return false
}

// property takes one property of a stored message; the last of equal names wins.
func (e *encoder) property(name, value []byte) {
	p := &e.said
	switch string(name) {
	case message.PropUniqKey: // the usual ones are reserved, which need not be looked up
		p.id = value
		return
	case message.PropTags:
		p.tag = value
		return
	case message.PropKeys:
		for key := range message.Keys(value) {
			e.sys = appendText(e.sys, systemKeys, key)
		}
		return
	case propBornHost:
		p.bornHost = value
		return
	case message.PropShardingKey:
		p.group = value
		if p.kind == pb.MessageType_NORMAL || p.kind == pb.MessageType_PRIORITY {
			p.kind = pb.MessageType_FIFO
		}
	case message.PropLiteTopic:
		e.sys = appendText(e.sys, systemLiteTopic, value)
		if p.kind == pb.MessageType_NORMAL {
			p.kind = pb.MessageType_LITE
		}
	case message.PropPriority:
		p.priority = value
		if p.kind == pb.MessageType_NORMAL {
			p.kind = pb.MessageType_PRIORITY
		}
	case message.PropTraceContext:
		p.trace = value
	case message.PropTranMsg:
		p.kind = pb.MessageType_TRANSACTION
	case message.PropDelay, message.PropTimerDelaySec, message.PropTimerDelayMillis, message.PropTimerDeliverMillis:
		if p.kind != pb.MessageType_TRANSACTION && string(value) != "0" && !bytes.HasPrefix(value, []byte("-")) {
			p.kind = pb.MessageType_DELAY
		}
		if ms, err := strconv.ParseInt(string(value), 10, 64); err == nil &&
			string(name) == message.PropTimerDeliverMillis {
			p.delivery = ms
		}
	case propDeadTopic:
		p.deadTopic = value
	case propDeadMessageID:
		p.deadID = value
	}
	if !message.Reserved[string(name)] {
		e.part = appendText(appendText(e.part[:0], entryKey, name), entryValue, value)
		e.head = appendMessage(e.head, messageUserProperties, e.part)
	}
}

// told is what the producer said of the message.
func (e *encoder) told(v message.View) {
	p := &e.said
	if len(p.id) == 0 {
		p.id = message.AppendOffsetID(nil, v.StoreHost(), v.Position())
	}
	e.sys = appendText(e.sys, systemMessageID, p.id)
	if p.tag != nil {
		e.sys = appendText(e.sys, systemTag, p.tag)
	}
	if p.group != nil {
		e.sys = appendText(e.sys, systemMessageGroup, p.group)
	}
	if p.trace != nil {
		e.sys = appendText(e.sys, systemTraceContext, p.trace)
	}
	if p.priority != nil {
		if n := priority.Of(p.priority); n >= 0 {
			e.sys = appendNumber(e.sys, systemPriority, int64(n))
		}
	}
	if p.delivery > 0 {
		e.sys = appendTime(e.sys, systemDeliveryTimestamp, p.delivery)
	}
	if len(p.deadTopic) > 0 && len(p.deadID) > 0 {
		e.part = appendText(appendText(e.part[:0], deadTopicField, p.deadTopic), deadMessageField, p.deadID)
		e.sys = appendMessage(e.sys, systemDeadLetterQueue, e.part)
	}
	e.sys = appendTime(e.sys, systemBornTimestamp, v.BornTime())
	if len(p.bornHost) > 0 {
		e.sys = appendText(e.sys, systemBornHost, p.bornHost)
	} else {
		e.sys = appendText(e.sys, systemBornHost, v.BornHost().Addr().AppendTo(e.part[:0]))
	}
}

// digest lets the client see that a body came as it was sent.
func (e *encoder) digest(body []byte, crc bool) {
	var room [2 * md5.Size]byte
	kind, text := pb.DigestType_MD5, room[:0]
	if crc {
		var sum [4]byte
		binary.BigEndian.PutUint32(sum[:], checksum.IEEE(body))
		kind, text = pb.DigestType_CRC32, appendHex(text, sum[:])
		for len(text) > 1 && text[0] == '0' {
			text = text[1:]
		}
	} else {
		sum := md5.Sum(body)
		text = appendHex(text, sum[:])
	}
	e.sys = append(append(e.sys, // each tag, size and number has one byte
		byte(protowire.EncodeTag(systemBodyDigest, protowire.BytesType)), byte(4+len(text)),
		byte(protowire.EncodeTag(digestType, protowire.VarintType)), byte(kind),
		byte(protowire.EncodeTag(digestChecksum, protowire.BytesType)), byte(len(text))), text...)
}

func (s *shared) append(dst []byte) []byte {
	dst = appendNumber(dst, systemBodyEncoding, int64(s.encoding))
	dst = appendNumber(dst, systemMessageType, int64(s.kind))
	dst = appendText(dst, systemStoreHost, s.storeHost.AppendTo(nil))
	dst = appendNumber(dst, systemQueueID, int64(s.queueID))
	dst = appendNumber(dst, systemDeliveryAttempt, int64(s.attempt))
	if s.invisible > 0 {
		dst = appendTime(dst, systemInvisibleDuration, s.invisible.Milliseconds())
	}
	return dst
}

// bodyOf is a message's body as clients get it. gRPC has one compression, gzip: what remoting clients compressed
// otherwise is unpacked for them, and stays as it is when it cannot be.
func bodyOf(v message.View) ([]byte, pb.Encoding) {
	b := v.Body()
	if v.SysFlag()&message.FlagCompressed == 0 {
		return b, pb.Encoding_IDENTITY
	}
	if bytes.HasPrefix(b, gzipMagic) {
		return b, pb.Encoding_GZIP
	}
	var f message.Inflater
	if plain, cut, err := f.Plain(v, plainMax); err == nil && !cut {
		return plain, pb.Encoding_IDENTITY
	}
	return b, pb.Encoding_IDENTITY
}

const plainMax = 16 << 20

var gzipMagic = []byte{0x1f, 0x8b}

// appendTime appends a Timestamp or a Duration of so many ms.
func appendTime(dst []byte, field protowire.Number, ms int64) []byte {
	seconds, rest := ms/1000, ms%1000
	if rest < 0 { // nanos count forward
		seconds, rest = seconds-1, rest+1000
	}
	dst = appendSize(dst, field, 0) // two numbers: their size is one byte
	at := len(dst)
	if seconds != 0 {
		dst = appendNumber(dst, timeSeconds, seconds)
	}
	if rest != 0 {
		dst = appendNumber(dst, timeNanos, rest*1e6)
	}
	dst[at-1] = byte(len(dst) - at)
	return dst
}

func appendNumber(dst []byte, field protowire.Number, n int64) []byte {
	return appendVarint(appendVarint(dst, uint64(field)<<3|uint64(protowire.VarintType)), uint64(n))
}

// appendMessage appends a message, or bytes.
func appendMessage(dst []byte, field protowire.Number, m []byte) []byte {
	return append(appendSize(dst, field, len(m)), m...)
}

// appendSize begins a field of size bytes.
func appendSize(dst []byte, field protowire.Number, size int) []byte {
	return appendVarint(appendVarint(dst, uint64(field)<<3|uint64(protowire.BytesType)), uint64(size))
}

// appendVarint is protowire.AppendVarint, small enough to be inlined.
func appendVarint(dst []byte, n uint64) []byte {
	for ; n >= 0x80; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}

// appendText appends a string. Those of protobuf are UTF-8, those of remoting clients may be anything: a client could
// not read the whole answer.
func appendText(dst []byte, field protowire.Number, text []byte) []byte {
	if !utf8.Valid(text) {
		text = bytes.ToValidUTF8(text, []byte("\uFFFD"))
	}
	return appendMessage(dst, field, text)
}

func appendHex(dst, b []byte) []byte {
	const digits = "0123456789ABCDEF"
	for _, c := range b {
		dst = append(dst, digits[c>>4], digits[c&15])
	}
	return dst
}
