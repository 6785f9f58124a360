package grpcapi

import (
	"crypto/md5"
	"encoding/binary"
	"math/bits"
	"net/netip"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/base/checksum"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Field numbers from apache/rocketmq/v2/definition.proto and service.proto.
const (
	responseStatus, responseMessage, responseTime = 1, 2, 3 // in ReceiveMessageResponse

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

// An encoder converts stored messages directly to the wire format of the protobuf Message. Encoding
// received messages is the bulk of this package's work, and building an intermediate struct would triple
// its cost. The encoder reuses its buffers, and caches the fields that consecutive messages tend to share.
type encoder struct {
	props  properties
	suffix commonSuffix
	part   []byte // scratch space for a nested message

	topicName string
	topicPart []byte // encoded field for topicName

	shared       shared
	sharedPart   []byte // encoded fields for shared
	born, stored lastTime

	receipts receipts
	out      []byte // encoded responses that have not been sent
}

// lastTime caches the most recently encoded timestamp field. Messages in the same log entry have
// the same store time.
type lastTime struct {
	ms    int64
	field []byte
}

func (t *lastTime) append(dst []byte, field protowire.Number, ms int64) []byte {
	if t.ms != ms || t.field == nil {
		t.ms, t.field = ms, appendTime(t.field[:0], field, ms)
	}
	return append(dst, t.field...)
}

// shared holds the system properties that consecutive messages usually have in common, so that their encoding can be
// reused.
type shared struct {
	storeHost netip.AddrPort
	queueID   int32
	attempt   int32
	encoding  pb.Encoding
	kind      pb.MessageType
	invisible time.Duration // 0 if the message is not leased
}

var encoders = sync.Pool{New: func() any { return &encoder{} }}

// newEncoder returns an empty encoder from the pool. Return it with encoders.Put.
func newEncoder() *encoder {
	e := encoders.Get().(*encoder)
	e.out = e.out[:0]
	return e
}

// Limits on an encoder's output buffer.
const (
	sendThreshold   = 64 << 10 // buffered bytes at which responses are sent
	maxPooledOutput = 1 << 20
)

// add appends a response that contains message v. It serves both receives and pulls, whose
// responses use the same field number for the message.
func (e *encoder) add(v message.View, d *delivered) {
	at := len(e.out)
	b := beginField(h2.BeginMessage(e.out), responseMessage)
	from := len(b)
	b, body := e.message(b, v, d)
	e.out = append(endField(b, from, len(body)), body...)
	h2.EndMessage(e.out, at)
}

// addRaw appends a response that is already encoded.
func (e *encoder) addRaw(resp []byte) {
	at := len(e.out)
	e.out = append(h2.BeginMessage(e.out), resp...)
	h2.EndMessage(e.out, at)
}

// addTime appends the delivery timestamp, which is the last response of a receive.
func (e *encoder) addTime(now time.Time) {
	e.part = appendTime(e.part[:0], responseTime, now.UnixMilli())
	e.addRaw(e.part)
}

// send writes the buffered responses and resets the buffer.
func (e *encoder) send(to h2.Writer) error {
	err := to.SendAll(e.out)
	e.out = e.out[:0]
	if cap(e.out) > maxPooledOutput {
		e.out = nil
	}
	return err
}

// writerOf returns the h2.Writer that underlies a gRPC stream.
func writerOf[Q, A any](g grpc.ServerStreamingServer[A]) h2.Writer {
	if s, ok := g.(*grpc.GenericServerStream[Q, A]); ok {
		return s.ServerStream.(h2.Writer)
	}
	return g.(h2.Writer)
}

// delivered holds the per-delivery attributes of a received message.
type delivered struct {
	receipt   []byte
	invisible time.Duration
	retries   int32 // earlier attempts, if not recorded in the stored message
	// crc32 is set if the client's SDK accepts a CRC32 digest. Otherwise the digest is MD5, which
	// all SDKs accept but which accounts for a seventh of the cost of a receive.
	crc32 bool
	// sum is the CRC-32 of the stored body. It is valid only if sumKnown is set.
	sum      uint32
	sumKnown bool
}

// message appends the encoding of v, up to but not including the body bytes, which the caller must
// append next. d is nil if the message is not being leased. The returned body may alias v.
func (e *encoder) message(dst []byte, v message.View, d *delivered) (head, body []byte) {
	b := e.properties(e.topic(dst, v.Topic()), v.Properties())
	if v.SysFlag()&message.FlagTxMask != 0 {
		e.props.kind = pb.MessageType_TRANSACTION
	}
	body, encoding := bodyOf(v)
	b = beginField(b, messageSystemProperties)
	from := len(b)
	b = e.appendProducerFields(b, v)
	switch {
	case d == nil || !d.crc32:
		b = appendMD5(b, body)
	case d.sumKnown && v.SysFlag()&message.FlagCompressed == 0:
		b = appendCRC(b, d.sum)
	default:
		b = appendCRC(b, checksum.IEEE(body))
	}
	b = e.stored.append(b, systemStoreTimestamp, v.StoreTime())
	b = appendNumber(b, systemQueueOffset, v.QueueOffset())
	attempt, invisible := v.ReconsumeTimes()+1, time.Duration(0)
	if d != nil {
		attempt, invisible = max(attempt, d.retries+1), d.invisible
		b = appendMessage(b, systemReceiptHandle, d.receipt)
	}
	if s := &e.shared; s.storeHost != v.StoreHost() || s.queueID != v.QueueID() || s.attempt != attempt ||
		s.encoding != encoding || s.kind != e.props.kind || s.invisible != invisible {
		*s = shared{v.StoreHost(), v.QueueID(), attempt, encoding, e.props.kind, invisible}
		e.sharedPart = s.append(e.sharedPart[:0])
	}
	b = endField(append(b, e.sharedPart...), from, 0)
	if len(body) > 0 {
		b = appendSize(b, messageBody, len(body))
	}
	return b, body
}

// topic appends the topic field. Its encoding is cached, because consecutive messages usually have
// the same topic.
func (e *encoder) topic(dst, name []byte) []byte {
	if e.topicPart == nil || e.topicName != string(name) {
		e.topicName = string(name)
		r := resourceOf(e.topicName)
		var part []byte
		if r.ResourceNamespace != "" {
			part = appendText(part, resourceNamespace, []byte(r.ResourceNamespace))
		}
		e.topicPart = appendMessage(nil, messageTopic, appendText(part, resourceName, []byte(r.Name)))
	}
	return append(dst, e.topicPart...)
}

// appendCRC appends a CRC32 body digest, with which the client verifies the body.
func appendCRC(dst []byte, sum uint32) []byte {
	n := 8 - bits.LeadingZeros32(sum|1)/4 // hexadecimal digits, without leading zeros
	dst = beginDigest(dst, pb.DigestType_CRC32, n)
	return binary.BigEndian.AppendUint64(dst, hexOf(sum<<(32-4*n)))[:len(dst)+n]
}

// hexOf returns the 8 upper-case hexadecimal digits of n, one per byte.
func hexOf(n uint32) uint64 {
	const each = 0x0101010101010101
	x := uint64(n)
	x = (x | x<<16) & 0x0000FFFF0000FFFF
	x = (x | x<<8) & 0x00FF00FF00FF00FF
	x = (x | x<<4) & (0x0F * each)
	letters := (x + 6*each) >> 4 & each
	return x + '0'*each + letters*('A'-'0'-10)
}

// appendMD5 appends an MD5 body digest, which all SDKs accept.
func appendMD5(dst, body []byte) []byte {
	sum := md5.Sum(body)
	dst = beginDigest(dst, pb.DigestType_MD5, 2*md5.Size)
	for i := 0; i < md5.Size; i += 4 {
		dst = binary.BigEndian.AppendUint64(dst, hexOf(binary.BigEndian.Uint32(sum[i:])))
	}
	return dst
}

// beginDigest appends the part of a digest field that precedes its digits. Every tag, length and
// enum value fits in one byte.
func beginDigest(dst []byte, kind pb.DigestType, digits int) []byte {
	return append(dst, byte(protowire.EncodeTag(systemBodyDigest, protowire.BytesType)), byte(4+digits),
		byte(protowire.EncodeTag(digestType, protowire.VarintType)), byte(kind),
		byte(protowire.EncodeTag(digestChecksum, protowire.BytesType)), byte(digits))
}

func (s *shared) append(dst []byte) []byte {
	dst = appendNumber(dst, systemBodyEncoding, int64(s.encoding))
	dst = appendNumber(dst, systemMessageType, int64(s.kind))
	var host [64]byte
	dst = appendMessage(dst, systemStoreHost, s.storeHost.AppendTo(host[:0]))
	dst = appendNumber(dst, systemQueueID, int64(s.queueID))
	dst = appendNumber(dst, systemDeliveryAttempt, int64(s.attempt))
	if s.invisible > 0 {
		dst = appendTime(dst, systemInvisibleDuration, s.invisible.Milliseconds())
	}
	return dst
}

// bodyOf returns the body to send to a gRPC client, and its encoding. The protocol supports only
// gzip, so bodies that remoting clients compressed with another algorithm are decompressed. If that
// fails, the body is returned unchanged.
func bodyOf(v message.View) ([]byte, pb.Encoding) {
	b := v.Body()
	if v.SysFlag()&message.FlagCompressed == 0 {
		return b, pb.Encoding_IDENTITY
	}
	if v.Compression() == "gzip" {
		return b, pb.Encoding_GZIP
	}
	var f message.Inflater
	if plain, cut, err := f.Decompress(v, maxDecompressed); err == nil && !cut {
		return plain, pb.Encoding_IDENTITY
	}
	if v.SysFlag()&message.FlagCompressionMask == 0 && message.Property(v.Properties(), propBornHost) != nil {
		return b, pb.Encoding_GZIP // the gRPC producer declared it as gzip
	}
	return b, pb.Encoding_IDENTITY
}

const maxDecompressed = 16 << 20
