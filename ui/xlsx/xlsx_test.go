package xlsx

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"io"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

// read returns a sheet's rows, with each cell as type:value.
func read(t *testing.T, book []byte, sheet string) (rows [][]string) {
	t.Helper()
	z, err := zip.NewReader(bytes.NewReader(book), int64(len(book)))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		b, _ := io.ReadAll(r)
		var doc struct {
			Rows []struct {
				Cells []struct {
					Kind string `xml:"t,attr"`
					V    string `xml:"v"`
					Text string `xml:"is>t"`
				} `xml:"c"`
			} `xml:"sheetData>row"`
		}
		if err := xml.Unmarshal(b, &doc); err != nil {
			t.Fatalf("%s: %v", f.Name, err)
		}
		if f.Name != "xl/worksheets/"+sheet+".xml" {
			continue
		}
		for _, row := range doc.Rows {
			var cells []string
			for _, c := range row.Cells {
				cells = append(cells, c.Kind+":"+c.V+c.Text)
			}
			rows = append(rows, cells)
		}
	}
	return rows
}

func write(t *testing.T, w *Writer, rows ...[]any) {
	t.Helper()
	for _, r := range rows {
		if err := w.Row(r...); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCellTypes(t *testing.T) {
	for _, c := range []struct {
		name string
		cell any
		want string
	}{
		{"formula-like text", `=HYPERLINK("http://x","y")`, `inlineStr:=HYPERLINK("http://x","y")`},
		{"numeric text", "007", "inlineStr:007"},
		{"whitespace", " a\n\tb ", "inlineStr: a\n\tb "},
		{"XML", `<b>&amp;"`, `inlineStr:<b>&amp;"`},
		{"control characters", "a\x1bb\x00", "inlineStr:a_x001B_b_x0000_"},
		{"text that looks escaped", "_x0041_", "inlineStr:_x005F_x0041_"},
		{"invalid UTF-8", "a\xffb", "inlineStr:a\uFFFDb"},
		{"Chinese", "订单", "inlineStr:订单"},
		{"integer", 1204, ":1204"},
		{"integer with more than 15 digits", int64(1<<62 + 1), "inlineStr:4611686018427387905"},
		{"float", 0.25, ":0.25"},
		{"NaN", math.NaN(), ":"},
		{"bool", true, "b:1"},
		{"time", time.Date(2026, 12, 23, 12, 0, 0, 0, time.UTC), ":46379.5000000000"},
		{"zero time", time.Time{}, ":"},
		{"nothing", nil, ":"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out bytes.Buffer
			w := New(&out)
			if err := w.Sheet("s", "head"); err != nil {
				t.Fatal(err)
			}
			write(t, w, []any{c.cell})
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			want := [][]string{{"inlineStr:head"}, {c.want}}
			if got := read(t, out.Bytes(), "sheet1"); !reflect.DeepEqual(got, want) {
				t.Errorf("%q", got)
			}
		})
	}
}

func TestTruncate(t *testing.T) {
	for _, r := range []string{"x", "单", "😀"} {
		got := truncate(strings.Repeat(r, maxCellLength+10))
		units := 0
		for _, c := range got {
			units++
			if c > 0xFFFF {
				units++
			}
		}
		if units > maxCellLength || units < maxCellLength-1 || !strings.HasSuffix(got, r+"…") {
			t.Errorf("%s: %d units, ends in %q", r, units, got[len(got)-8:])
		}
	}
	if whole := strings.Repeat("单", maxCellLength); truncate(whole) != whole {
		t.Error("a text that just fits was cut")
	}
}

func TestSheetOverflow(t *testing.T) {
	var out bytes.Buffer
	w := New(&out)
	w.max = 3
	if err := w.Sheet("letters: a/b", "n"); err != nil {
		t.Fatal(err)
	}
	write(t, w, []any{1}, []any{2}, []any{3})
	if err := w.Sheet("Letters_ a_b", "m"); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if want := []string{"letters_ a_b", "letters_ a_b (2)", "Letters_ a_b (3)"}; !reflect.DeepEqual(w.names, want) {
		t.Errorf("%q", w.names)
	}
	if got := read(t, out.Bytes(), "sheet2"); !reflect.DeepEqual(got, [][]string{{"inlineStr:n"}, {":3"}}) {
		t.Errorf("%q", got)
	}
}

func TestEmptyWorkbook(t *testing.T) {
	var out bytes.Buffer
	if err := New(&out).Close(); err != nil {
		t.Fatal(err)
	}
	if got := read(t, out.Bytes(), "sheet1"); len(got) != 1 {
		t.Errorf("%q", got)
	}
}

func TestRowWithoutSheet(t *testing.T) {
	if err := New(io.Discard).Row("a"); err == nil {
		t.Error("no error")
	}
}

func TestWriteError(t *testing.T) {
	w := New(brokenPipe{})
	err := w.Sheet("s", "h")
	for range 100_000 {
		if err != nil {
			return
		}
		err = w.Row(strings.Repeat("x", 100), time.Now())
	}
	t.Error("the write error was not returned")
}

type brokenPipe struct{}

func (brokenPipe) Write([]byte) (int, error) { return 0, os.ErrClosed }
