package businessid

import (
	"bytes"
	"encoding/base64"
	"math"
	"strconv"
	"unsafe"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/state/message"
)

// This file scans Protobuf's wire format. Names and values are those of the JSON form that the console shows.

// protoState is the part of a Scanner that is used only for Protobuf.
type protoState struct {
	key, value []byte // buffers for the text of a map's key and of a value
	invalid    bool   // the body is not in the wire format
	recognized bool   // it has a field of the schema
	unknown    bool   // it has a field that the schema lacks
}

// A wireField is one field in the wire format.
type wireField struct {
	number    int32
	wireType  protowire.Type
	bits      uint64 // the value, unless wireType is BytesType
	contents  []byte
	truncated bool // contents ends early, because the body exceeds MaxBodyBytes
}

// scanProtobuf scans a body with the rule's layout. It reports false, and adds nothing, if the layout does not fit the body.
func (s *Scanner) scanProtobuf(v message.View, body []byte, truncated bool) bool {
	l := s.rule.layout
	if l == nil {
		return false
	}
	root, ok := l.ByTag[string(message.Property(v.Properties(), message.PropTags))]
	if !ok && l.Default == nil {
		return false
	}
	if !ok {
		root = *l.Default
	}
	before, members, listed := s.result, s.members, s.listed
	s.proto = protoState{key: s.proto.key, value: s.proto.value}
	s.protoMessage(&l.Types[root], nil, wireField{contents: body, truncated: truncated}, 0)
	switch {
	case s.proto.invalid, !s.proto.recognized: // much text happens to be valid Protobuf
		s.result, s.members, s.listed = before, members, listed
		return false
	case truncated:
		s.result.State, s.result.Irregular = Limited, true
	case s.proto.unknown:
		s.result.State = Unreadable
	}
	return true
}

// nextField removes the first field from a message. It reports false at the end of the message, or if that is invalid.
func (s *Scanner) nextField(m *wireField) (f wireField, ok bool) {
	if len(m.contents) == 0 || s.proto.invalid {
		return f, false
	}
	number, wireType, n := protowire.ConsumeTag(m.contents)
	if n < 0 {
		s.proto.invalid = !m.truncated
		return f, false
	}
	m.contents = m.contents[n:]
	f, ok = s.nextValue(m, wireType)
	f.number = int32(number)
	return f, ok
}

// nextValue is like nextField for a value without a tag.
func (s *Scanner) nextValue(m *wireField, wireType protowire.Type) (f wireField, ok bool) {
	f.wireType = wireType
	var n int
	switch wireType {
	case protowire.VarintType, protowire.BytesType:
		f.bits, n = protowire.ConsumeVarint(m.contents)
	case protowire.Fixed64Type:
		f.bits, n = protowire.ConsumeFixed64(m.contents)
	case protowire.Fixed32Type:
		var bits uint32
		bits, n = protowire.ConsumeFixed32(m.contents)
		f.bits = uint64(bits)
	default: // this includes groups, which are obsolete, and the first character of JSON
		s.proto.invalid = true
		return f, false
	}
	if n < 0 {
		s.proto.invalid = !m.truncated
		return f, false
	}
	m.contents = m.contents[n:]
	if wireType != protowire.BytesType {
		return f, true
	}
	f.truncated = f.bits > uint64(len(m.contents))
	if f.truncated && !m.truncated {
		s.proto.invalid = true
		return f, false
	}
	length := min(f.bits, uint64(len(m.contents)))
	f.contents, m.contents = m.contents[:length], m.contents[length:]
	return f, true
}

// protoMessage scans a message that is the value of a named field. The name is empty for the body and in a list.
func (s *Scanner) protoMessage(t *Type, name []byte, m wireField, depth int) {
	if t.Omitted || depth >= maxDepth {
		s.result.State = Limited
		return
	}
	outside := len(s.path)
	if !t.Inline {
		s.enter(name, false)
	}
	for w, ok := s.nextField(&m); ok; w, ok = s.nextField(&m) {
		f := t.field(w.number)
		if f == nil || !f.accepts(w.wireType) {
			s.proto.unknown = true
			continue
		}
		s.proto.recognized = true
		if !t.Inline {
			name = unsafe.Slice(unsafe.StringData(f.Name), len(f.Name))
		}
		s.protoField(f, name, w, depth)
	}
	s.leave(outside)
}

// protoField scans one occurrence of a field, which holds several values if it is a packed list.
func (s *Scanner) protoField(f *Field, name []byte, w wireField, depth int) {
	wireType := f.Kind.wireType()
	mayHoldFields := wireType == protowire.BytesType && (f.Kind != "string" || isDocument(w.contents))
	if f.Kind == KindIgnored || !mayHoldFields && len(name) > 0 && !s.mayIndex(name) {
		return
	}
	outside := len(s.path)
	if f.Repeated {
		s.enter(name, true)
		name = nil
	}
	if w.wireType == wireType {
		s.protoValue(f, name, w, depth)
	} else {
		for len(w.contents) > 0 {
			element, ok := s.nextValue(&w, wireType)
			if !ok {
				break
			}
			s.protoValue(f, name, element, depth)
		}
	}
	s.leave(outside)
}

func (s *Scanner) protoValue(f *Field, name []byte, w wireField, depth int) {
	l, outside := s.rule.layout, len(s.path)
	switch {
	case f.Kind == KindMessage:
		s.protoMessage(&l.Types[f.Type], name, w, depth+1)
	case f.Kind == KindMap:
		s.enter(name, false)
		s.protoEntry(&l.Types[f.Type], w, depth+1)
	case f.Kind == KindAny:
		url, value := s.keyAndValue(w)
		if index, ok := l.ByName[string(url.contents[bytes.LastIndexByte(url.contents, '/')+1:])]; ok {
			s.protoMessage(&l.Types[index], name, value, depth+1)
		} else if len(value.contents) > 0 {
			s.proto.unknown = true
		}
	case w.truncated:
	case f.Kind == "string" && isDocument(w.contents):
		s.enter(name, false)
		s.scanText(w.contents, false, 1)
	case len(name) == 0 || s.mayIndex(name):
		s.member(name, f.Kind.text(&s.proto.value, w))
	}
	s.leave(outside)
}

// protoEntry scans the entry of a map like a field whose name is the key.
func (s *Scanner) protoEntry(t *Type, entry wireField, depth int) {
	keyField, valueField := t.field(keyNumber), t.field(valueNumber)
	if keyField == nil || valueField == nil || depth >= maxDepth {
		s.result.State = Limited
		return
	}
	key, value := s.keyAndValue(entry)
	name := keyField.Kind.text(&s.proto.key, key)
	if value.number != 0 && len(name) > 0 && valueField.accepts(value.wireType) {
		s.protoField(valueField, name, value, depth)
	}
}

// keyAndValue returns the two fields of a map's entry or of an Any. A missing one is the zero value.
func (s *Scanner) keyAndValue(m wireField) (key, value wireField) {
	for w, ok := s.nextField(&m); ok; w, ok = s.nextField(&m) {
		switch w.number {
		case keyNumber:
			key = w
		case valueNumber:
			value = w
		}
	}
	return key, value
}

// accepts reports whether a field can be encoded with a wire type. A list of numbers may be packed into bytes.
func (f *Field) accepts(wireType protowire.Type) bool {
	return f.Kind == KindIgnored || wireType == f.Kind.wireType() || f.Repeated && wireType == protowire.BytesType
}

func (k Kind) wireType() protowire.Type {
	switch k {
	case "int32", "int64", "uint32", "uint64", "sint32", "sint64":
		return protowire.VarintType
	case "fixed32", "sfixed32":
		return protowire.Fixed32Type
	case "fixed64", "sfixed64", "double":
		return protowire.Fixed64Type
	}
	return protowire.BytesType
}

// text returns the text of a scalar value, or nil if it cannot be an ID. The result may be in buffer.
func (k Kind) text(buffer *[]byte, w wireField) []byte {
	b := (*buffer)[:0]
	switch k {
	case "string":
		return w.contents
	case "bytes": // a longer value exceeds MaxValueBytes in any case
		b = base64.StdEncoding.AppendEncode(b, w.contents[:min(len(w.contents), MaxValueBytes)])
	case "int32", "sfixed32":
		b = strconv.AppendInt(b, int64(int32(w.bits)), 10)
	case "int64", "sfixed64":
		b = strconv.AppendInt(b, int64(w.bits), 10)
	case "uint32", "fixed32":
		b = strconv.AppendUint(b, uint64(uint32(w.bits)), 10)
	case "uint64", "fixed64":
		b = strconv.AppendUint(b, w.bits, 10)
	case "sint32":
		b = strconv.AppendInt(b, protowire.DecodeZigZag(w.bits&math.MaxUint32), 10)
	case "sint64":
		b = strconv.AppendInt(b, protowire.DecodeZigZag(w.bits), 10)
	case "double": // a google.protobuf.Struct has no other numbers
		const maxExact = 1 << 53
		if f := math.Float64frombits(w.bits); f == math.Trunc(f) && math.Abs(f) <= maxExact {
			b = strconv.AppendInt(b, int64(f), 10)
		}
	}
	*buffer = b
	return b
}
