// Package xlsx writes Excel workbooks as a stream, without keeping rows in memory, and reads the text of small ones.
// Strings are always written as text and never interpreted as formulas.
//
//	w := xlsx.New(out)
//	err := w.Sheet("Dead letters", "topic", "attempts", "stored")
//	err = w.Row("orders", 3, time.Now())
//	err = w.Close()
package xlsx

import (
	"archive/zip"
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits of the format.
const (
	maxRows       = 1 << 20 // rows per sheet
	maxCellLength = 32767   // UTF-16 code units per cell
	maxNameLength = 31      // characters in a sheet name
)

// Writer writes one workbook. It is not safe for concurrent use.
type Writer struct {
	zip   *zip.Writer
	part  *bufio.Writer // the open sheet, or nil
	names []string
	name  string // the open sheet's name as the caller gave it
	head  []string
	rows  int
	max   int // rows per sheet
	line  []byte
}

// New returns a Writer that writes a workbook to out.
func New(out io.Writer) *Writer { return &Writer{zip: zip.NewWriter(out), max: maxRows} }

// Sheet starts a sheet with the given column headers. Rows beyond a sheet's limit continue in a new
// sheet with the same headers.
func (w *Writer) Sheet(name string, head ...string) error {
	if err := w.endSheet(); err != nil {
		return err
	}
	w.name, w.head, w.rows = name, head, 0
	w.names = append(w.names, w.uniqueName(name))
	part, err := w.zip.Create(fmt.Sprintf("xl/worksheets/sheet%d.xml", len(w.names)))
	if err != nil {
		return err
	}
	w.part = bufio.NewWriter(part)
	w.line = append(w.line[:0], header+`<worksheet xmlns="`+mainSpace+`">`+
		`<sheetViews><sheetView workbookViewId="0"><pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>`+
		`<sheetData>`...)
	cells := make([]any, len(head))
	for i, h := range head {
		cells[i] = h
	}
	return w.row(cells, styleHead)
}

// Row adds a row to the open sheet. A cell may be a string, an int, int32, int64 or uint32, a float64, a bool or a
// time.Time, which is shown in UTC. Nil, the zero time, the Unix epoch, NaN and infinities leave the cell empty. Other
// values are formatted with fmt.Sprint and written as text, as are integers with more than 15 digits. Text that is too
// long for a cell is truncated.
func (w *Writer) Row(cells ...any) error {
	if w.part == nil {
		return errors.New("xlsx: no sheet is open")
	}
	if w.rows == w.max {
		if err := w.Sheet(w.name, w.head...); err != nil {
			return err
		}
	}
	w.line = w.line[:0]
	return w.row(cells, styleNone)
}

func (w *Writer) row(cells []any, style int) error {
	w.rows++
	w.line = append(w.line, "<row>"...)
	for _, v := range cells {
		w.line = appendCell(w.line, v, style)
	}
	w.line = append(w.line, "</row>"...)
	_, err := w.part.Write(w.line)
	return err
}

// Flush writes buffered data to the underlying writer, except for what the compressor still holds.
func (w *Writer) Flush() error {
	if w.part != nil {
		if err := w.part.Flush(); err != nil {
			return err
		}
	}
	return w.zip.Flush()
}

// Close finishes the workbook. It does not close the underlying writer.
func (w *Writer) Close() error {
	if len(w.names) == 0 { // a workbook without a sheet cannot be opened
		if err := w.Sheet("Sheet"); err != nil {
			return err
		}
	}
	if err := w.endSheet(); err != nil {
		return err
	}
	for _, p := range w.parts() {
		part, err := w.zip.Create(p.name)
		if err != nil {
			return err
		}
		if _, err := io.WriteString(part, header+p.text); err != nil {
			return err
		}
	}
	return w.zip.Close()
}

func (w *Writer) endSheet() error {
	if w.part == nil {
		return nil
	}
	_, _ = w.part.WriteString("</sheetData></worksheet>")
	err := w.part.Flush() // also returns any earlier write error
	w.part = nil
	return err
}

// uniqueName returns a valid sheet name, based on name, that is not in use yet.
func (w *Writer) uniqueName(name string) string {
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune(`[]:*?/\`, r) || r < ' ' {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "?"))
	name = strings.Trim(name, "' ")
	if name == "" {
		name = "Sheet"
	}
	for n := 1; ; n++ {
		end := ""
		if n > 1 {
			end = fmt.Sprintf(" (%d)", n)
		}
		runes := []rune(name)
		one := string(runes[:min(len(runes), maxNameLength-len(end))]) + end
		if !w.has(one) {
			return one
		}
	}
}

func (w *Writer) has(name string) bool {
	for _, n := range w.names {
		if strings.EqualFold(n, name) {
			return true
		}
	}
	return false
}

func appendCell(b []byte, v any, style int) []byte {
	switch v := v.(type) {
	case nil:
		return append(b, "<c/>"...)
	case string:
		return appendText(b, v, style)
	case bool:
		if v {
			return append(b, `<c t="b"><v>1</v></c>`...)
		}
		return append(b, `<c t="b"><v>0</v></c>`...)
	case int:
		return appendInt(b, int64(v))
	case int32:
		return appendInt(b, int64(v))
	case int64:
		return appendInt(b, v)
	case uint32:
		return appendInt(b, int64(v))
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return append(b, "<c/>"...)
		}
		return append(strconv.AppendFloat(append(b, "<c><v>"...), v, 'g', -1, 64), "</v></c>"...)
	case time.Time:
		return appendTime(b, v)
	}
	return appendText(b, fmt.Sprint(v), style)
}

// maxExactInt is the largest integer that spreadsheets, which keep 15 digits, store exactly.
const maxExactInt = 999_999_999_999_999

func appendInt(b []byte, n int64) []byte {
	if n > maxExactInt || n < -maxExactInt {
		return appendText(b, strconv.FormatInt(n, 10), styleNone)
	}
	return append(strconv.AppendInt(append(b, "<c><v>"...), n, 10), "</v></c>"...)
}

// epoch is day 0 of spreadsheet dates. It is correct for dates after February 1900.
var epoch = time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)

func appendTime(b []byte, t time.Time) []byte {
	if t.IsZero() || t.UnixNano() == 0 {
		return append(b, "<c/>"...)
	}
	days := float64(t.UnixMilli()-epoch.UnixMilli()) / (24 * 3600 * 1000)
	b = append(b, fmt.Sprintf(`<c s="%d"><v>`, styleTime)...)
	return append(strconv.AppendFloat(b, days, 'f', 10, 64), "</v></c>"...)
}

func appendText(b []byte, text string, style int) []byte {
	b = append(b, `<c t="inlineStr"`...)
	if style != styleNone {
		b = append(b, fmt.Sprintf(` s="%d"`, style)...)
	}
	b = append(b, `><is><t xml:space="preserve">`...)
	return append(escape(b, truncate(text)), "</t></is></c>"...)
}

// Fits reports whether a cell can hold all of text.
func Fits(text string) bool { return truncate(text) == text }

// truncate shortens text to fit a cell, ending it with an ellipsis if anything was removed.
func truncate(text string) string {
	if len(text) <= maxCellLength {
		return text
	}
	units, end := 0, 0
	for i, r := range text {
		units++
		if r > 0xFFFF {
			units++
		}
		if units > maxCellLength {
			return text[:end] + "…"
		}
		if units < maxCellLength {
			end = i + utf8.RuneLen(r)
		}
	}
	return text
}

// escape appends text as XML character data. Characters that XML cannot represent use the spreadsheet
// notation _x001B_. If the text itself looks like that notation, its underscore is escaped.
func escape(b []byte, text string) []byte {
	for i, r := range text {
		switch {
		case r == '&':
			b = append(b, "&amp;"...)
		case r == '<':
			b = append(b, "&lt;"...)
		case r == '>':
			b = append(b, "&gt;"...)
		case r < ' ' && r != '\t' && r != '\n', r == 0xFFFE, r == 0xFFFF:
			b = fmt.Appendf(b, "_x%04X_", r)
		case r == '_' && looksEscaped(text[i:]):
			b = append(b, "_x005F_"...)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return b
}

func looksEscaped(s string) bool {
	if len(s) < 7 || s[1] != 'x' || s[6] != '_' {
		return false
	}
	_, err := strconv.ParseUint(s[2:6], 16, 16)
	return err == nil
}
