package messages

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// FormatHelp lists the directives that --format accepts.
const FormatHelp = `%b body, %k keys, %t tag, %i message ID, %T store time, %g broker group, %q queue, %o offset, %p properties, %s body size, %n topic, %% percent sign, \n newline, \t tab, \0 zero byte`

// printer formats and writes messages.
type printer struct {
	out      io.Writer
	warnings io.Writer
	parts    []formatPart      // parsed format; nil means JSON lines
	terminal bool              // out is a terminal, so control characters are escaped
	encoding *charset.Encoding // of the bodies that are not UTF-8, for a terminal
	inflater message.Inflater
	buf      []byte
}

// formatPart is one element of a parsed format: a directive, or literal text if field is 0.
type formatPart struct {
	field byte
	text  string
}

const formatFields = "bktiTgqopsn"

func parseFormat(format string) (all []formatPart, err error) {
	var text strings.Builder
	end := func() {
		if text.Len() > 0 {
			all = append(all, formatPart{text: text.String()})
			text.Reset()
		}
	}
	escapes := map[byte]byte{'n': '\n', 't': '\t', 'r': '\r', '0': 0, '\\': '\\'}
	for i := 0; i < len(format); i++ {
		c := format[i]
		if c != '%' && c != '\\' {
			text.WriteByte(c)
			continue
		}
		i++
		if i == len(format) {
			return nil, fmt.Errorf("invalid --format %q: it ends in %c; valid directives: %s", format, c, FormatHelp)
		}
		escaped, known := escapes[format[i]]
		switch {
		case c == '\\' && known:
			text.WriteByte(escaped)
		case c == '%' && format[i] == '%':
			text.WriteByte('%')
		case c == '%' && strings.IndexByte(formatFields, format[i]) >= 0:
			end()
			all = append(all, formatPart{field: format[i]})
		default:
			r, _ := utf8.DecodeRuneInString(format[i:])
			return nil, fmt.Errorf("invalid --format directive %c%c; valid directives: %s", c, r, FormatHelp)
		}
	}
	end()
	return all, nil
}

// print writes one message in a single Write call.
func (p *printer) print(m *client.Message) (err error) {
	body, note := p.inflater.OriginalBody(m.View)
	if note != "" {
		fmt.Fprintf(p.warnings, "message %q: the body is %s\n", idOf(m), note)
	}
	p.buf = p.buf[:0]
	if p.parts == nil {
		p.buf, err = appendJSON(p.buf, m, body, note)
		if err != nil {
			return err
		}
	}
	for _, part := range p.parts {
		p.buf = p.appendPart(p.buf, part, m, body)
	}
	_, err = p.out.Write(p.buf)
	return err
}

func (p *printer) appendPart(b []byte, at formatPart, m *client.Message, body []byte) []byte {
	if at.field == 0 {
		return append(b, at.text...)
	}
	var value []byte
	switch at.field {
	case 'b':
		value = body
		if p.terminal {
			value, _ = p.encoding.Body(body, false)
		}
		if p.terminal && !readable(value) {
			return fmt.Appendf(b, "(binary, %s)", format.Plural(len(body), "byte"))
		}
	case 'k':
		value = message.Property(m.Properties(), message.PropKeys)
	case 't':
		value = message.Property(m.Properties(), message.PropTags)
	case 'i':
		value = []byte(idOf(m))
	case 'T':
		return time.UnixMilli(m.StoreTime()).AppendFormat(b, "2006-01-02T15:04:05.000Z07:00")
	case 'g':
		value = []byte(m.BrokerGroup)
	case 'q':
		return strconv.AppendInt(b, int64(m.QueueID()), 10)
	case 'o':
		return strconv.AppendInt(b, m.QueueOffset(), 10)
	case 's':
		return strconv.AppendInt(b, int64(len(body)), 10)
	case 'n':
		value = m.Topic()
	case 'p':
		all := userProperties(m)
		for i, name := range sortedNames(all) {
			if i > 0 {
				value = append(value, ',')
			}
			value = append(append(append(value, name...), '='), all[name]...)
		}
	}
	if p.terminal {
		return terminal.AppendEscaped(b, value)
	}
	return append(b, value...)
}

// readable reports whether b is valid UTF-8 without NUL bytes.
func readable(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// idOf returns the ID assigned by the producer, or the offset-based ID if there is none.
func idOf(m *client.Message) string {
	if id := message.Property(m.Properties(), message.PropUniqKey); id != nil {
		return string(id)
	}
	return string(message.AppendOffsetID(nil, m.StoreHost(), m.Position()))
}

// userProperties returns m's properties, excluding those reserved by RocketMQ.
func userProperties(m *client.Message) map[string]string {
	all := message.PropertyMap(m.Properties())
	for name := range all {
		if message.Reserved[name] {
			delete(all, name)
		}
	}
	return all
}

func sortedNames(all map[string]string) (names []string) {
	for name := range all {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// Line is the JSON representation of a message.
type Line struct {
	ID          string            `json:"id"`
	Topic       string            `json:"topic"`
	BrokerGroup string            `json:"brokerGroup"`
	Queue       int32             `json:"queueId"`
	Offset      int64             `json:"queueOffset"`
	BornAt      int64             `json:"bornAt"`   // Unix milliseconds
	StoredAt    int64             `json:"storedAt"` // Unix milliseconds
	Keys        []string          `json:"keys,omitempty"`
	Tag         string            `json:"tag,omitempty"`
	Properties  map[string]string `json:"properties,omitempty"`
	Body        *string           `json:"body,omitempty"`
	BodyBase64  string            `json:"bodyBase64,omitempty"` // replaces Body if the body is not valid UTF-8
	BodyNote    string            `json:"bodyNote,omitempty"`   // how the body differs from the one that was sent
}

func appendJSON(b []byte, m *client.Message, body []byte, note string) ([]byte, error) {
	l := Line{ID: idOf(m), Topic: string(m.Topic()), BrokerGroup: m.BrokerGroup, Queue: m.QueueID(),
		Offset: m.QueueOffset(), BornAt: m.BornTime(), StoredAt: m.StoreTime(),
		Keys: slices.Collect(message.Keys(string(message.Property(m.Properties(), message.PropKeys)))),
		Tag:  string(message.Property(m.Properties(), message.PropTags)), Properties: userProperties(m)}
	l.BodyNote = note
	if utf8.Valid(body) {
		text := string(body)
		l.Body = &text
	} else {
		l.BodyBase64 = base64.StdEncoding.EncodeToString(body)
	}
	var out strings.Builder
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	err := e.Encode(l)
	for _, r := range out.String() {
		if r >= 0x7f && r <= 0x9f { // encoding/json does not escape these control characters
			b = fmt.Appendf(b, `\u%04x`, r)
			continue
		}
		b = utf8.AppendRune(b, r)
	}
	return b, err
}
