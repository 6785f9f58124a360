package search

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/cel"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
)

// A Query says which messages to find. A message must contain Text and meet Condition, if they are not empty.
type Query struct {
	Text      string
	MatchCase bool
	Condition string // in CEL
}

// A Matcher applies a Query to messages. It is not safe for concurrent use.
type Matcher struct {
	finder                        *finder           // nil without text
	condition                     cel.Program       // nil without a condition
	encoding                      *charset.Encoding // of the bodies that are not UTF-8
	encoded                       []byte            // the query's text in that encoding, or nil if that makes no difference
	textIsASCII, conditionIsASCII bool

	decoder bodies.Decoder
	body    bodies.Body // of the current message
	values  map[string]any
}

// NewMatcher compiles a query. It fails if the condition is invalid.
func NewMatcher(q Query) (m *Matcher, err error) {
	m = &Matcher{values: map[string]any{}, encoding: charset.OfBodies()}
	if q.Text != "" {
		m.finder = newFinder(q.Text, q.MatchCase)
	}
	m.textIsASCII = isASCII(q.Text)
	m.conditionIsASCII = isASCII(q.Condition)
	if !m.textIsASCII && m.encoding != charset.UTF8 {
		m.encoded = m.encoding.Encode(q.Text)
	}
	if strings.TrimSpace(q.Condition) != "" {
		m.condition, err = compileCondition(q.Condition)
	}
	return m, err
}

func isASCII(text string) bool { return utf8.RuneCountInString(text) == len(text) }

// A verdict is the result of applying a query to one message.
type verdict struct {
	matches bool
	excerpt api.Excerpt // set if the message matches
	// gap is the code of the reason why a message that does not match could not be fully examined, or
	// api.NoteMissingField. detail says more.
	gap, detail string
	work        int // an estimate of the effort, in bytes of plain text search
}

// conditionWork is the effort of evaluating a condition and of converting Protobuf, relative to searching the body.
const conditionWork = 20

func (m *Matcher) match(ctx context.Context, v message.View, schema *bodies.Schema) (out verdict) {
	m.body = m.decoder.Convert(v, schema)
	b := &m.body
	out.work = len(v) + len(decoded(b)) + conditionWork*len(b.Text)
	var in []byte
	at, size := 0, 0
	if m.finder != nil {
		size = len(m.finder.text)
		if in, at = m.find(b); at < 0 {
			out.gap = bodyGap(b)
			if out.gap == "" && !m.textIsASCII && m.hasUnknownEncoding(b) {
				out.gap = api.GapEncoding
			}
			return out
		}
	}
	readAs := m.encoding
	if m.condition != nil {
		out.work *= conditionWork
		out.matches, out.gap, out.detail = m.meetsCondition(ctx, v, readAs)
		// As for a text, ASCII in the stored bytes counts even if the declared encoding takes it for half a character.
		if !out.matches && m.conditionIsASCII && readAs != charset.UTF8 && !utf8.Valid(b.Plain) {
			readAs = charset.UTF8
			out.matches, _, _ = m.meetsCondition(ctx, v, readAs)
		}
		if !out.matches {
			return out
		}
		out.gap, out.detail = "", ""
	}
	if m.finder == nil {
		in = textOf(b, readAs)
	}
	out.matches, out.excerpt = true, excerpt(in, at, size)
	return out
}

// find returns a form of the body, and the offset of the query's text in it or -1.
func (m *Matcher) find(b *bodies.Body) (in []byte, at int) {
	in, at = m.finder.find(decoded(b))
	if b.Type != "" {
		if at < 0 && b.UnknownFields {
			return m.finder.find(b.Plain)
		}
		return in, at
	}
	if !m.shouldConvert(b.Plain, at >= 0) {
		return in, at
	}
	converted, _ := m.encoding.Decode(b.Plain, b.Truncated) // a binary body can contain text too
	if in, at = m.finder.find(converted); at >= 0 {
		return in, at
	}
	// A match in the stored bytes always counts, although it may start in the middle of a character.
	return m.finder.find(b.Plain)
}

// shouldConvert reports whether to search a body in the declared encoding too. found is set if its bytes have the text.
func (m *Matcher) shouldConvert(body []byte, found bool) bool {
	switch {
	case m.encoding == charset.UTF8:
		return false
	case found: // only to make the excerpt readable
		return !utf8.Valid(body)
	case m.textIsASCII:
		return false
	}
	// A short text can be valid UTF-8 by chance: 平台 in GBK is U+01BD U+0328.
	return !utf8.Valid(body) || m.encoded != nil && bytes.Contains(body, m.encoded)
}

// hasUnknownEncoding reports whether a body looks like text, but is neither in UTF-8 nor in the declared encoding.
func (m *Matcher) hasUnknownEncoding(b *bodies.Body) bool {
	if b.Type != "" {
		return false
	}
	_, from := m.encoding.Body(b.Plain, b.Truncated)
	return from == nil && !bodies.HasControls(b.Plain)
}

// textOf returns the JSON form of a Protobuf body, a text in UTF-8, and any other body as it is.
func textOf(b *bodies.Body, declared *charset.Encoding) []byte {
	if b.Type != "" {
		return b.Text
	}
	text, _ := declared.Body(b.Plain, b.Truncated)
	return text
}

func (m *Matcher) meetsCondition(ctx context.Context, v message.View, readAs *charset.Encoding) (ok bool, gap, detail string) {
	clear(m.values)
	s := subject{v: v, body: &m.body, encoding: readAs, values: m.values}
	ok, err := evaluate(ctx, m.condition, &s)
	switch {
	case ok:
		return true, "", ""
	case s.usedBody && bodyGap(s.body) != "":
		return false, bodyGap(s.body), ""
	case s.usedBody && m.hasUnknownEncoding(s.body):
		return false, api.GapEncoding, ""
	case err == nil:
		return false, "", ""
	case s.notJSON && s.body.SchemaErr != nil:
		return false, api.GapNotJSON, s.body.SchemaErr.Error()
	case s.notJSON:
		return false, api.GapNotJSON, ""
	}
	if name, missing := missingField(err); missing {
		return false, api.NoteMissingField, clip(name)
	}
	return false, api.GapConditionFailed, clip(err.Error())
}

// bodyGap returns the reason why only part of a body is available, or "".
func bodyGap(b *bodies.Body) string {
	switch {
	case b.Err != nil:
		return api.GapCorrupt
	case b.Truncated:
		return api.GapTruncated
	}
	return ""
}

// clip shortens an error text, which may quote a body.
func clip(text string) string {
	return fmt.Sprintf("%.200s", printable([]byte(text[:min(len(text), 800)])))
}
