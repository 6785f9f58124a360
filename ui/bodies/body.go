// Package bodies interprets the bodies of stored messages. It decompresses them, classifies them as JSON, text or binary,
// converts text to UTF-8, and converts Protobuf to JSON with the [Schema] that users have stored for a topic.
//
// Bodies come from producers and are not trusted, so each step has a size limit. The package starts no goroutines.
//
// Package search scans bodies, and broker/service/ranges.go reads them from the log. broker/base/charset turns their bytes into text.
package bodies

import (
	"encoding/json"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/state/message"
)

// MaxBytes limits the size of a decoded body. A compressed body can expand a thousandfold.
const MaxBytes = 4 << 20

// Values of Body.Kind.
const (
	KindJSON   = "json"
	KindText   = "text"
	KindBinary = "binary"
)

// A Body is the decoded body of a message.
type Body struct {
	Plain     []byte // the decompressed bytes, up to MaxBytes
	Truncated bool   // whether Plain is only the start of the body
	Err       error  // why decompression failed; Plain then holds the bytes before the failure

	// Kind is KindJSON only for a complete, valid JSON value, which may have been converted from Protobuf.
	Kind string
	Text []byte // the body as UTF-8; nil if Kind is KindBinary
	// Encoding is the name of the encoding from which Text was converted, or empty for UTF-8.
	Encoding string

	Type          string // the Protobuf message type from which Text was converted, if any
	UnknownFields bool   // whether Text omits Protobuf fields that the schema does not define
	SchemaErr     error  // why a body that is not JSON could not be decoded with its topic's schema
}

// A Decoder decodes bodies, reusing its buffers. The zero value is ready to use. It is not safe for concurrent use.
type Decoder struct {
	inflater message.Inflater
	json     []byte
}

// Decode decodes the body of v. schema may be nil. A JSON object or array is never taken for Protobuf, so a message
// whose body has been replaced by its JSON form can be decoded again.
//
// The slices in the result are valid until the next call, and may alias v.
func (d *Decoder) Decode(v message.View, schema *Schema) Body {
	b := d.Convert(v, schema)
	if b.Kind == "" {
		b.Kind, b.Text, b.Encoding = Classify(b.Plain, b.Truncated || b.Err != nil)
	}
	return b
}

// Convert is Decode without classification, which a text search does not need. It sets Kind and Text only if it
// converts the body from Protobuf.
func (d *Decoder) Convert(v message.View, schema *Schema) (b Body) {
	b.Plain, b.Truncated, b.Err = d.inflater.Decompress(v, MaxBytes)
	if schema == nil || b.Err != nil || isJSONDocument(b.Plain) {
		return b
	}
	name := schema.typeFor(message.Property(v.Properties(), message.PropTags))
	if name == "" {
		return b
	}
	text, unknown, err := schema.appendJSON(d.json[:0], name, b.Plain)
	if err != nil {
		b.SchemaErr = err
		return b
	}
	d.json = text
	b.Kind, b.Text, b.Type, b.UnknownFields = KindJSON, text, name, unknown
	return b
}

// isJSONDocument reports whether b is a JSON object or array.
func isJSONDocument(b []byte) bool {
	for _, c := range b {
		if !isSpace(c) {
			return (c == '{' || c == '[') && json.Valid(b)
		}
	}
	return false
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\r' || c == '\t' }

// Classify returns the kind of a decompressed body and, unless it is binary, its text as UTF-8. encoding is that of the body, or
// empty for UTF-8.
func Classify(plain []byte, truncated bool) (kind string, text []byte, encoding string) {
	text, from := charset.OfBodies().Body(plain, truncated)
	if from != nil && from != charset.UTF8 {
		encoding = from.Name
	}
	switch {
	case from == nil || HasControls(text):
		return KindBinary, nil, ""
	case !truncated && len(text) > 0 && json.Valid(text):
		return KindJSON, text, encoding
	}
	return KindText, text, encoding
}

// IsText reports whether b is UTF-8 without control characters other than tabs and line breaks.
func IsText(b []byte) bool { return utf8.Valid(b) && !HasControls(b) }

// HasControls reports whether b has control characters other than tabs and line breaks, as most binary formats do.
func HasControls(b []byte) bool {
	for _, c := range b {
		if c < ' ' && !isSpace(c) {
			return true
		}
	}
	return false
}

// OriginTopic returns the topic to which the producer sent v. That differs from v's own topic for a scheduled message,
// a half message, a retry and a dead letter.
func OriginTopic(v message.View) []byte {
	topic := v.Destination()
	if _, ok := message.OwnerOf(topic); ok {
		if origin := message.Property(v.Properties(), message.PropRetryTopic); len(origin) > 0 {
			return origin
		}
	}
	return topic
}

// A Transform returns a message as a user may see it: v itself, a copy with other properties or another body, or nil
// if the message is hidden. It must not modify v. The result needs to be valid only until the next call.
type Transform func(v message.View) message.View

// Apply returns t(v), or v if t is nil.
func (t Transform) Apply(v message.View) message.View {
	if t == nil {
		return v
	}
	return t(v)
}
