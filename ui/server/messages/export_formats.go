package messages

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// SetFormat selects the file format.
func (e *Export) SetFormat(format string) {
	switch format {
	case "csv":
		e.csv()
	case "xlsx":
		e.xlsx()
	case "json":
		e.huaweiJSON()
	default:
		e.lines()
	}
}

// lines sets up the JSON Lines format.
func (e *Export) lines() {
	e.begin = func() error { return nil }
	e.write = func(l *exported) error {
		if e.body == nil && e.lifecycle == nil {
			return e.line(l.DeadLetter, "\n")
		}
		whole := struct {
			*inspect.DeadLetter
			Body     *string `json:"body,omitempty"`
			Encoding string  `json:"bodyEncoding,omitempty"`
			Note     string  `json:"bodyNote,omitempty"`
			Story    any     `json:"story,omitempty"`

			Properties map[string]string `json:"properties,omitempty"`
		}{DeadLetter: l.DeadLetter, Story: l.lifecycle, Properties: userProperties(l.stored)}
		if e.body != nil {
			b := bodyOf(l.stored)
			whole.Body, whole.Encoding, whole.Note = &b.text, b.encoding, b.note
		}
		return e.line(whole, "\n")
	}
	e.end = func(text string) error {
		if text == "" {
			return nil
		}
		return e.line(map[string]string{"truncated": text}, "\n")
	}
}

func (e *Export) line(v any, end string) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	e.written += int64(len(b) + len(end))
	_, err = e.Out.Write(append(b, end...))
	return err
}

// huaweiMessage has the fields of Huawei Cloud's message export and query.
type huaweiMessage struct {
	ID          string           `json:"msg_id"`
	Instance    string           `json:"instance_id"` // the broker group
	Topic       string           `json:"topic"`
	Stored      int64            `json:"store_timestamp"`
	Born        int64            `json:"born_timestamp"`
	Again       int32            `json:"reconsume_times"`
	Body        string           `json:"body"`
	BodyCRC     uint32           `json:"body_crc"`
	StoreSize   int              `json:"store_size"`
	Properties  []huaweiProperty `json:"property_list"`
	BornHost    string           `json:"born_host"`
	StoreHost   string           `json:"store_host"`
	QueueID     int32            `json:"queue_id"`
	QueueOffset int64            `json:"queue_offset"`

	// These two fields are Contrail's additions. They appear only if Body is not exactly the text
	// that was sent.
	BodyEncoding string `json:"body_encoding,omitempty"`
	BodyNote     string `json:"body_note,omitempty"`
}

type huaweiProperty struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// huaweiJSON sets up the format of Huawei Cloud's dead-letter export, a single JSON array.
func (e *Export) huaweiJSON() {
	before := "[\n"
	part := func(v any) error {
		_, err := e.Out.WriteString(before)
		before = ",\n"
		if err != nil {
			return err
		}
		return e.line(v, "")
	}
	e.begin = func() error { return nil }
	e.write = func(l *exported) error { return part(huaweiMessageOf(l)) }
	e.end = func(text string) error {
		if text != "" {
			if err := part(map[string]string{"truncated": text}); err != nil {
				return err
			}
		}
		if before == "[\n" { // nothing was written
			_, _ = e.Out.WriteString("[")
		}
		_, err := e.Out.WriteString("\n]\n")
		return err
	}
}

func huaweiMessageOf(l *exported) huaweiMessage {
	id := l.UniqKey
	if id == "" {
		id = l.Origin
	}
	m := huaweiMessage{ID: id, Instance: l.Broker, Topic: message.DeadPrefix + l.Group, Stored: l.Stored, Born: l.Born,
		Again: l.Attempts, QueueOffset: l.Offset, Properties: []huaweiProperty{}}
	v, b := l.stored, bodyOf(l.stored)
	m.Body, m.BodyNote = b.text, b.note
	if b.encoding != "text" {
		m.BodyEncoding = b.encoding
	}
	if v == nil {
		return m
	}
	m.BodyCRC, m.StoreSize, m.QueueID = v.BodyCRC(), len(v), v.QueueID()
	m.BornHost, m.StoreHost = v.BornHost().String(), v.StoreHost().String()
	for run := v.Properties(); ; {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			return m
		}
		run = rest
		m.Properties = append(m.Properties, huaweiProperty{strings.ToValidUTF8(string(name), "?"),
			strings.ToValidUTF8(string(value), "?")})
	}
}

// userProperties returns the properties that the application gave to v, which is nil if the message is no longer stored.
func userProperties(v message.View) map[string]string {
	if v == nil {
		return nil
	}
	all := map[string]string{}
	for run := v.Properties(); ; {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			return all
		}
		run = rest
		if !message.Reserved[string(name)] {
			all[string(name)] = string(value)
		}
	}
}

// propertiesCell returns the user properties of v as a JSON object, or "" if there are none.
func propertiesCell(v message.View) string {
	all := userProperties(v)
	if len(all) == 0 {
		return ""
	}
	var cell strings.Builder
	e := json.NewEncoder(&cell)
	e.SetEscapeHTML(false)
	_ = e.Encode(all) // cannot fail for this type
	return strings.TrimSuffix(cell.String(), "\n")
}

// exportedBody is a message body as it appears in an export.
type exportedBody struct {
	text     string
	encoding string // "text" or "base64"
	note     string // how the decoded text differs from the body that was sent; empty if it does not
}

// bodyOf returns the whole decompressed body of v as text or base64. v is nil if the message is no longer stored, in
// which case the result has only a note.
func bodyOf(v message.View) exportedBody {
	if v == nil {
		return exportedBody{note: "no longer stored"}
	}
	body, note := new(message.Inflater).OriginalBody(v)
	switch masking.StateOf(v) {
	case masking.BodyHidden:
		return exportedBody{note: "hidden by a masking rule"}
	case masking.BodyFields:
		return exportedBody{string(body), "text", "fields are masked"}
	}
	if kind, text, from := bodies.Classify(body, false); note == "" && kind != bodies.KindBinary {
		if from != "" {
			note = "converted from " + from
		}
		return exportedBody{string(text), "text", note}
	}
	return exportedBody{base64.StdEncoding.EncodeToString(body), "base64", note}
}

func (b *exportedBody) addNote(note string) { b.note = strings.TrimPrefix(b.note+"; "+note, "; ") }

var ExportColumns = []string{"broker", "group", "offset", "topic", "originMessage", "uniqKey", "keys", "tags",
	"attempts", "storedAt", "bornAt", "position", "bytes", "resentAt"}

func (e *Export) columns() []string {
	head := append([]string{}, ExportColumns...)
	if e.body != nil { // newer columns come last, so that the others keep their positions
		return append(endRow(e, append(head, "body", "bodyEncoding", "reason", "bodyNote"), "error", "errorId", "businessId"), "properties")
	}
	return endRow(e, append(head, "reason"), "error", "errorId", "businessId")
}

// endRow extends a row with the cells of the reported error, if the table has those, and with the business ID.
func endRow[T any](e *Export, row []T, errorText, errorID, businessID T) []T {
	if e.errors {
		row = append(row, errorText, errorID)
	}
	return append(row, businessID)
}

func (e *Export) csv() {
	w := countingWriter{e.Out, &e.written}
	row := func(cells []string) error { return call.WriteCSV(w, cells) }
	e.begin = func() error {
		if _, err := io.WriteString(w, call.CsvStart); err != nil {
			return err
		}
		return row(e.columns())
	}
	e.write = func(d *exported) error {
		cells := []string{d.Broker, d.Group, call.FormatInt(d.Offset), d.Topic, d.Origin, d.UniqKey, d.Keys, d.Tags,
			call.FormatInt(int64(d.Attempts)), call.Iso(d.Stored), call.Iso(d.Born), call.FormatInt(d.Position), call.FormatInt(int64(d.Bytes)),
			call.Iso(d.Resent)}
		if e.body == nil {
			return row(endRow(e, append(cells, d.Reason), d.Error, d.ErrorID, d.BusinessID.Or("")))
		}
		b := bodyOf(d.stored)
		if call.SafeCell(b.text) != b.text {
			b.addNote("an apostrophe was added in front of the body so that spreadsheets do not run the body as a formula")
		}
		cells = endRow(e, append(cells, b.text, b.encoding, d.Reason, b.note), d.Error, d.ErrorID, d.BusinessID.Or(""))
		return row(append(cells, propertiesCell(d.stored)))
	}
	e.end = func(text string) error {
		if text == "" {
			return nil
		}
		return row([]string{text})
	}
}

func (e *Export) xlsx() {
	w := xlsx.New(countingWriter{e.Out, &e.written})
	e.begin = func() error { return w.Sheet("Dead letters", e.columns()...) }
	e.write = func(d *exported) error {
		cells := []any{d.Broker, d.Group, d.Offset, d.Topic, d.Origin, d.UniqKey, d.Keys, d.Tags, d.Attempts,
			call.TimeOf(d.Stored), call.TimeOf(d.Born), d.Position, d.Bytes, call.TimeOf(d.Resent)}
		if e.body == nil {
			return w.Row(endRow[any](e, append(cells, d.Reason), d.Error, d.ErrorID, d.BusinessID.Or(""))...)
		}
		b := bodyOf(d.stored)
		if !xlsx.Fits(b.text) {
			b.addNote("truncated to fit a spreadsheet cell; export as JSON lines for the whole body")
		}
		properties := propertiesCell(d.stored)
		if !xlsx.Fits(properties) {
			b.addNote("the properties are truncated to fit a spreadsheet cell")
		}
		cells = endRow[any](e, append(cells, b.text, b.encoding, d.Reason, b.note), d.Error, d.ErrorID, d.BusinessID.Or(""))
		return w.Row(append(cells, properties)...)
	}
	e.end = func(text string) error {
		if text != "" {
			if err := w.Row(text); err != nil {
				return err
			}
		}
		return w.Close()
	}
}

// letterLifecycle returns the trail's records of a dead letter's message.
func letterLifecycle(c *call.Call, ctx context.Context, d *inspect.DeadLetter) any {
	id := d.UniqKey
	if id == "" {
		id = d.Origin
	}
	l, err := c.Trail.Lifecycle(ctx, id)
	if err != nil {
		return map[string]string{"answer": "failed", "reason": problem.Clip(err.Error())}
	}
	masked.HideCopies(ctx, &l)
	return l
}

// countingWriter adds the number of bytes written to *n.
type countingWriter struct {
	w *bufio.Writer
	n *int64
}

func (c countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	*c.n += int64(n)
	return n, err
}
