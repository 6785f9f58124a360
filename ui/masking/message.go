package masking

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"unicode"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/ui/bodies"
)

// States of a masked copy's body.
const (
	BodyKept   = "properties" // the stored body; only properties or keys are masked
	BodyFields = "fields"     // the body as uncompressed JSON in UTF-8, with some fields masked
	BodyHidden = "body"       // nothing
)

// A masked copy has the negative index of its state in place of the offset of its half message. Unlike a property, a
// producer cannot set that field.
var states = []string{"", BodyKept, BodyFields, BodyHidden}

// StateOf returns the state of v's body, or "" if v is not a masked copy.
func StateOf(v message.View) string {
	if i := -v.PreparedOffset(); 0 < i && i < int64(len(states)) {
		return states[i]
	}
	return ""
}

// For returns the rule for a stored message, or nil if none applies.
func (rs Rules) For(v message.View) *Rule {
	topic := string(bodies.OriginTopic(v))
	group, owned := message.OwnerOf(topic)
	switch origin, isPopRetry := strings.CutPrefix(topic, message.RetryPrefix+group+string(message.PopRetryMark)); {
	case len(rs) == 0:
		return nil
	case rs[everyTopic] != nil:
		return hideAll
	case owned && isPopRetry:
		return rs[origin]
	case owned || message.IsTraceTopic(topic) && rs.HidesKeys(topic):
		return hideAll
	}
	return rs[topic]
}

// Apply returns a masked copy of v, or v itself if no rule applies. The copy keeps the IDs, offsets and times of v.
// Applying the rules to the copy changes nothing.
func (rs Rules) Apply(v message.View, schemas *bodies.Schemas) message.View {
	r := rs.For(v)
	if r == nil {
		return v
	}
	d, state := message.DraftOf(v), BodyKept
	if r.Body || len(r.paths) > 0 {
		d.SysFlag &^= message.FlagCompressed | message.FlagCompressionMask
		d.Body, state = r.MaskBody(v, schemas.Of(v), nil), BodyFields
		if d.Body == nil {
			state = BodyHidden
		}
	}
	d.Properties, d.PreparedOffset = nil, -int64(slices.Index(states, state))
	for run := v.Properties(); ; {
		name, value, rest, ok := message.NextProperty(run)
		run = rest
		if !ok {
			break
		}
		if r.HidesProperty(string(name)) {
			value = []byte(Mask)
		}
		// Keys are removed rather than replaced, so that the mask is not taken for a key that all messages share.
		// A property is also dropped if masks that are longer than their values would exceed the size limit.
		removed := string(name) == message.PropKeys && r.Keys
		if !removed && len(d.Properties)+len(name)+len(value)+2 < message.MaxStoredProperties {
			d.Properties = message.AppendProperty(d.Properties, string(name), string(value))
		}
	}
	masked := message.View(message.Append(nil, &d))
	message.Place(masked, v.QueueID(), v.QueueOffset(), v.Position(), v.StoreTime())
	return masked
}

// HidesProperty reports whether the rule hides the value of a property. The message group of an ordered message is
// usually a business key, so it is hidden with the keys.
func (r *Rule) HidesProperty(name string) bool {
	if r.Keys && (name == message.PropShardingKey || name == message.PropGoShardingKey) {
		return true
	}
	return len(r.properties) > 0 && !message.Reserved[name] && (r.properties["*"] || r.properties[businessid.Fold(name)])
}

// MaskBody returns the body of v as JSON with the rule's fields masked, or nil if the whole body must be hidden. schema
// may be nil. If matched is not nil, it is called with the index in r.Fields of each field that is found.
func (r *Rule) MaskBody(v message.View, schema *bodies.Schema, matched func(field int)) []byte {
	if r.Body {
		return nil
	}
	b := new(bodies.Decoder).Decode(v, schema)
	text := bytes.TrimSpace(b.Text)
	if b.Kind != bodies.KindJSON || text[0] != '{' && text[0] != '[' {
		return nil
	}
	// A short text in GBK can pass for UTF-8, in which a Chinese field name would not match its rule. That must not reveal the
	// field, whether or not the encoding was declared.
	if b.Encoding == "" && b.Type == "" && slices.ContainsFunc(r.Fields, hasChinese) {
		other, valid := charset.GBK.Decode(text, false)
		if valid && json.Valid(other) && r.countMatches(other) > r.countMatches(text) {
			text = other
		}
	}
	if b.Encoding != "" && r.isMisread(b.Plain, text) {
		return nil
	}
	masked, _ := (&jsonMasker{paths: r.paths, matched: matched}).value(nil, text)
	return masked
}

// isMisread reports whether the rule finds more fields in a body as damaged UTF-8, or as GBK, than in its converted text. Such a body
// can be valid in the declared encoding too, with garbled names.
func (r *Rule) isMisread(body, converted []byte) bool {
	asGBK, _ := charset.GBK.Decode(body, false)
	return slices.ContainsFunc([][]byte{bytes.ToValidUTF8(body, nil), asGBK}, func(other []byte) bool {
		other = bytes.TrimSpace(other)
		return json.Valid(other) && r.countMatches(other) > r.countMatches(converted)
	})
}

func hasChinese(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}

// countMatches returns how often the rule's fields occur in a valid JSON text.
func (r *Rule) countMatches(text []byte) (n int) {
	(&jsonMasker{paths: r.paths, matched: func(int) { n++ }}).value(nil, text)
	return n
}
