package search

import (
	"context"
	"fmt"
	"strings"

	"cel.dev/cel-go/cel"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/bodies/charset"
)

// A Query says which messages to find. A message must contain Text and meet Condition, if they are not empty.
type Query struct {
	Text      string
	MatchCase bool
	Condition string // in CEL
}

// A Matcher applies a Query to messages. It is not safe for concurrent use.
type Matcher struct {
	finder    *finder     // nil without text
	condition cel.Program // nil without a condition
	// Hints from the text and from the condition.
	textHint, conditionHint encodingHint

	decoder bodies.Decoder
	body    bodies.Body // of the current message
	values  map[string]any
}

// NewMatcher compiles a query. It fails if the condition is invalid.
func NewMatcher(q Query) (m *Matcher, err error) {
	m = &Matcher{values: map[string]any{}, textHint: newEncodingHint(q.Text), conditionHint: newEncodingHint(q.Condition)}
	if q.Text != "" {
		m.finder = newFinder(q.Text, q.MatchCase)
	}
	if strings.TrimSpace(q.Condition) != "" {
		m.condition, err = compileCondition(q.Condition)
	}
	return m, err
}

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
			return out
		}
	}
	if m.condition != nil {
		out.work *= conditionWork
		if out.matches, out.gap, out.detail = m.meetsCondition(ctx, v); !out.matches {
			return out
		}
	}
	if m.finder == nil {
		in = m.conditionHint.text(b)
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
	// A match is looked up again in a GBK body, so that its excerpt is readable.
	worthConverting := at >= 0 || m.textHint.mayFindInGBK(b.Plain)
	isGBK := worthConverting && m.textHint.isGBK(b.Plain)
	if isGBK {
		if inGBK, atInGBK := m.finder.find(charset.FromGBK(b.Plain)); atInGBK >= 0 {
			return inGBK, atInGBK
		}
		// The encoding is only a guess: UTF-8 with a cut character can be valid GBK too. A match in the plain bytes therefore counts,
		// although it may start in the middle of a GBK character.
		in, at = m.finder.find(b.Plain)
	}
	if at < 0 && m.textHint.mayFindInWestern(b.Plain, isGBK) {
		return m.finder.find(charset.FromWestern(b.Plain))
	}
	return in, at
}

func (m *Matcher) meetsCondition(ctx context.Context, v message.View) (ok bool, gap, detail string) {
	clear(m.values)
	s := subject{v: v, body: &m.body, hint: m.conditionHint, values: m.values}
	ok, err := evaluate(ctx, m.condition, &s)
	switch {
	case ok:
		return true, "", ""
	case s.usedBody && bodyGap(s.body) != "":
		return false, bodyGap(s.body), ""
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
