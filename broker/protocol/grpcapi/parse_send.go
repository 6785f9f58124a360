package grpcapi

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/message"
)

// sendRequest is a SendMessageRequest that is parsed in place, for the fast path. It handles only
// the common case: a single valid message of type NORMAL, FIFO or LITE. For anything else, read returns
// false and the regular handler takes over.
type sendRequest struct {
	namespace, topic, body        []byte
	id, tag, group, context, host []byte
	lite                          []byte
	keys                          [][]byte
	names, values                 [][]byte // user properties
	kind                          pb.MessageType
	encoding                      pb.Encoding
	bornSeconds, bornNanos        int64
	size                          int // total bytes of the tag, keys and user properties
}

// fields calls f for each field of a protobuf message, with non-nil text for a length-delimited
// field or n for a varint. It returns false if f does, or if the message is malformed or has
// another wire type.
func fields(b []byte, f func(field protowire.Number, text []byte, n uint64) bool) bool {
	for len(b) > 0 {
		if field, text := shortField(b); text != nil {
			if !f(field, text, 0) {
				return false
			}
			b = b[2+len(text):]
			continue
		}
		field, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return false
		}
		b = b[n:]
		var text []byte
		var number uint64
		switch kind {
		case protowire.BytesType:
			text, n = protowire.ConsumeBytes(b)
			if text == nil {
				text = b[:0]
			}
		case protowire.VarintType:
			number, n = protowire.ConsumeVarint(b)
		default:
			return false
		}
		if n < 0 || !f(field, text, number) {
			return false
		}
		b = b[n:]
	}
	return true
}

// shortField returns the first field of b if it is length-delimited and its tag and length are one
// byte each. Otherwise text is nil.
func shortField(b []byte) (field protowire.Number, text []byte) {
	if len(b) < 2 || b[0]&0x87 != byte(protowire.BytesType) || b[0] < 8 || b[1] >= 0x80 || int(b[1]) > len(b)-2 {
		return 0, nil
	}
	return protowire.Number(b[0] >> 3), b[2 : 2+int(b[1])]
}

// once sets *to to text. It returns false if text is nil or *to is already set, which means that the field occurs
// twice. Merging such fields is left to the protobuf library.
func once(to *[]byte, text []byte) bool {
	if *to != nil || text == nil {
		return false
	}
	*to = text
	return true
}

// read parses a request and reports whether the fast path can handle it. The fields of p alias b.
func (p *sendRequest) read(b []byte) bool {
	*p = sendRequest{keys: p.keys[:0], names: p.names[:0], values: p.values[:0]}
	var m []byte
	return fields(b, func(field protowire.Number, text []byte, _ uint64) bool {
		return field == 1 && once(&m, text)
	}) && m != nil && p.message(m) && p.valid()
}

// cutMessage splits an encoded SendMessageRequest after its first message. Each part is itself such a request.
func cutMessage(b []byte) (first, rest []byte) {
	if _, _, n := protowire.ConsumeField(b); n > 0 {
		return b[:n], b[n:]
	}
	return b, nil
}

// readAll is like read for a request with any number of messages, which must belong in the same queue. It leaves the last one
// in p, and returns their number and the size of the largest body. n is 0 if the fast path cannot handle the request.
func (p *sendRequest) readAll(b []byte) (n, largest int) {
	for ; len(b) > 0; n++ {
		namespace, topic, group, lite := p.namespace, p.topic, p.group, p.lite
		var one []byte
		if one, b = cutMessage(b); n == maxSendMessages || !p.read(one) {
			return 0, 0
		}
		if n > 0 && !(bytes.Equal(namespace, p.namespace) && bytes.Equal(topic, p.topic) && bytes.Equal(group, p.group) &&
			bytes.Equal(lite, p.lite)) {
			return 0, 0
		}
		largest = max(largest, len(p.body))
	}
	return n, largest
}

func (p *sendRequest) message(b []byte) bool {
	var topic, system []byte
	return fields(b, func(field protowire.Number, text []byte, _ uint64) bool {
		switch field {
		case messageTopic:
			return once(&topic, text) && fields(text, p.resource)
		case messageUserProperties:
			return text != nil && p.property(text)
		case messageSystemProperties:
			return once(&system, text) && fields(text, p.system)
		case messageBody:
			return once(&p.body, text)
		}
		return false
	})
}

func (p *sendRequest) resource(field protowire.Number, text []byte, _ uint64) bool {
	switch field {
	case resourceNamespace:
		return once(&p.namespace, text)
	case resourceName:
		return once(&p.topic, text)
	}
	return false
}

func (p *sendRequest) property(b []byte) bool {
	var name, value []byte
	ok := fields(b, func(field protowire.Number, text []byte, _ uint64) bool {
		switch field {
		case entryKey:
			return once(&name, text)
		case entryValue:
			return once(&value, text)
		}
		return false
	})
	p.names, p.values = append(p.names, name), append(p.values, value)
	return ok && len(p.names) <= maxFastProperties
}

// maxFastProperties limits the user properties on the fast path, whose duplicate check is quadratic.
const maxFastProperties = 16

func (p *sendRequest) system(field protowire.Number, text []byte, n uint64) bool {
	switch field {
	case systemTag:
		return once(&p.tag, text)
	case systemKeys:
		p.keys = append(p.keys, text)
		return text != nil
	case systemMessageID:
		return once(&p.id, text)
	// These fields are unused, but must be well-formed because the protobuf library would reject
	// them otherwise.
	case systemBodyDigest, systemStoreTimestamp:
		return text != nil && fields(text, wellFormed)
	case systemStoreHost:
		return text != nil && utf8.Valid(text)
	case systemQueueID, systemQueueOffset:
		return text == nil
	case systemBodyEncoding:
		p.encoding = pb.Encoding(n)
		return text == nil
	case systemMessageType:
		p.kind = pb.MessageType(n)
		return text == nil && (p.kind == pb.MessageType_NORMAL || p.kind == pb.MessageType_FIFO || p.kind == pb.MessageType_LITE)
	case systemBornTimestamp:
		return text != nil && fields(text, p.born)
	case systemBornHost:
		return once(&p.host, text)
	case systemMessageGroup:
		return once(&p.group, text)
	case systemLiteTopic:
		return once(&p.lite, text)
	case systemTraceContext:
		return once(&p.context, text)
	}
	return false
}

// wellFormed reports whether a field of a Digest or Timestamp is a number or a valid string.
func wellFormed(field protowire.Number, text []byte, _ uint64) bool {
	return field <= digestChecksum && utf8.Valid(text)
}

func (p *sendRequest) born(field protowire.Number, text []byte, n uint64) bool {
	switch field {
	case timeSeconds:
		p.bornSeconds = int64(n)
	case timeNanos:
		p.bornNanos = int64(n)
	default:
		return false
	}
	return text == nil && n <= 1<<40
}

// valid reports whether the message passes the checks of checkMessage and the fast path's stricter ones, such as
// having no empty keys. It also sets p.kind and p.size. The caller checks the topic name and the body size.
func (p *sendRequest) valid() bool {
	if len(p.body) == 0 || len(p.topic) == 0 || !utf8.Valid(p.topic) || !utf8.Valid(p.namespace) ||
		!cleanNonBlank(p.id) || len(p.id) > maxIDBytes || len(p.group) >= messageGroupBytes || len(p.context) > maxTraceContext ||
		len(p.host) > maxIDBytes || p.bornNanos >= 1e9 || p.kind == pb.MessageType_MESSAGE_TYPE_UNSPECIFIED {
		return false
	}
	switch { // as in typeOf, the properties overrule the declared type
	case p.kind == pb.MessageType_LITE || len(p.lite) > 0:
		if len(p.group) > 0 || lite.CheckName(string(p.lite)) != "" {
			return false
		}
		p.kind = pb.MessageType_LITE
	case len(p.group) > 0:
		p.kind = pb.MessageType_FIFO
	default:
		p.kind = pb.MessageType_NORMAL
	}
	if len(p.tag) > 0 && (!cleanNonBlank(p.tag) || bytes.IndexByte(p.tag, '|') >= 0) || len(p.group) > 0 && !cleanNonBlank(p.group) ||
		!clean(p.context) || !clean(p.host) {
		return false
	}
	p.size = len(p.tag)
	for _, k := range p.keys {
		p.size += len(k)
		if !cleanNonBlank(k) {
			return false
		}
	}
	return p.propertiesValid()
}

func (p *sendRequest) propertiesValid() bool {
	for i, name := range p.names {
		p.size += len(name) + len(p.values[i])
		if len(name) == 0 || message.Reserved[string(name)] || !clean(name) || !clean(p.values[i]) {
			return false
		}
		for _, other := range p.names[:i] {
			if string(other) == string(name) {
				return false
			}
		}
	}
	return p.size <= maxPropertyBytes
}

// clean reports whether b is valid UTF-8 without control characters.
func clean(b []byte) bool {
	const each = 0x0101010101010101
	// Skip printable ASCII eight bytes at a time. Only bytes from 0x20 to 0x7E leave the top bit
	// clear in all three terms.
	for ; len(b) >= 8; b = b[8:] {
		if word := binary.LittleEndian.Uint64(b); ((word-' '*each)|(word+each)|word)&(0x80*each) != 0 {
			break
		}
	}
	for _, c := range b {
		if c >= utf8.RuneSelf {
			return utf8.Valid(b) && !hasControl(string(b))
		}
		if c < ' ' || c == 0x7F {
			return false
		}
	}
	return true
}

// cleanNonBlank reports whether b is clean and not blank.
func cleanNonBlank(b []byte) bool {
	for _, c := range b {
		if ' ' < c && c < utf8.RuneSelf {
			return clean(b)
		}
	}
	return clean(b) && !blank(string(b))
}

// header fills h like the package-level function header does for a decoded message.
func (p *sendRequest) header(h *service.SendHeader) {
	props := h.Properties[:0]
	put := func(name string, value []byte) {
		if len(value) > 0 {
			props = append(append(append(append(props, name...), message.NameEnd), value...), message.ValueEnd)
		}
	}
	put(message.PropUniqKey, p.id)
	put(message.PropTags, p.tag)
	if len(p.keys) > 0 {
		props = append(append(props, message.PropKeys...), message.NameEnd)
		for i, k := range p.keys {
			if i > 0 {
				props = append(props, ' ')
			}
			props = append(props, k...)
		}
		props = append(props, message.ValueEnd)
	}
	put(message.PropShardingKey, p.group)
	put(message.PropLiteTopic, p.lite)
	put(message.PropTraceContext, p.context)
	put(propBornHost, p.host)
	put(message.PropProducerGroup, h.ProducerGroup)
	for i, name := range p.names {
		props = append(append(append(append(props, name...), message.NameEnd), p.values[i]...), message.ValueEnd)
	}
	h.SysFlag = 0
	if p.encoding == pb.Encoding_GZIP {
		h.SysFlag |= message.FlagCompressed
	}
	h.Properties, h.BornTime = props, p.bornSeconds*1000+p.bornNanos/1e6
	h.MaxReconsumeTimes = -1
}
