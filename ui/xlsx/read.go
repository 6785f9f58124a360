package xlsx

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Limits on a workbook that is read.
const (
	MaxReadRows    = 100_000 // in one sheet, without empty rows
	MaxReadColumns = 256
	maxReadCells   = 4 << 20  // including the empty cells in front of others
	maxReadBytes   = 64 << 20 // of all parts together, after decompression
	maxReadText    = 16 << 20 // bytes in all cells together; a shared string counts each time it is used
)

// A Sheet is the text of one worksheet.
type Sheet struct {
	Name string
	Rows []Row // without empty rows
}

// A Row holds the cells of one row, up to the last that is not empty.
type Row struct {
	Number int // starts at 1
	Cells  []string
}

// richText is a string that may be divided into runs with different formats.
type richText struct {
	Text string   `xml:"t"`
	Runs []string `xml:"r>t"`
}

var escaped = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

func (r richText) String() string {
	return escaped.ReplaceAllStringFunc(r.Text+strings.Join(r.Runs, ""), func(s string) string {
		code, _ := strconv.ParseUint(s[2:6], 16, 16)
		return string(rune(code))
	})
}

type cell struct {
	Ref     string   `xml:"r,attr"`
	Type    string   `xml:"t,attr"`
	Value   *string  `xml:"v"`
	Formula *string  `xml:"f"`
	Inline  richText `xml:"is"`
}

type reader struct {
	zip     *zip.Reader
	budget  int64 // bytes that may still be decompressed
	shared  []string
	maxRows int

	elements, cells, textBytes int // read so far
}

// Read returns the visible sheets of a workbook. Numbers are returned as they are stored, without their display format,
// and a formula as its last calculated result.
func Read(file []byte) ([]Sheet, error) { return ReadRows(file, MaxReadRows) }

// ReadRows is like Read, with another limit on the rows of a sheet.
func ReadRows(file []byte, maxRows int) ([]Sheet, error) {
	z, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, fmt.Errorf("not an XLSX workbook: %w", err)
	}
	r := &reader{zip: z, budget: maxReadBytes, maxRows: maxRows}
	var book struct {
		Sheets []struct {
			Name  string `xml:"name,attr"`
			State string `xml:"state,attr"`
			ID    string `xml:"id,attr"`
		} `xml:"sheets>sheet"`
	}
	if err := r.decode("xl/workbook.xml", &book); err != nil {
		return nil, err
	}
	parts, err := r.readParts()
	if err != nil {
		return nil, err
	}
	var sheets []Sheet
	for _, s := range book.Sheets {
		if s.State != "" && s.State != "visible" {
			continue
		}
		rows, err := r.rows(parts[s.ID])
		if err != nil {
			return nil, fmt.Errorf("sheet %.40q: %w", s.Name, err)
		}
		sheets = append(sheets, Sheet{s.Name, rows})
	}
	return sheets, nil
}

// readParts returns the names of the workbook's parts by ID, and loads the shared strings.
func (r *reader) readParts() (map[string]string, error) {
	var links struct {
		All []struct {
			ID     string `xml:"Id,attr"`
			Type   string `xml:"Type,attr"`
			Target string `xml:"Target,attr"`
		} `xml:"Relationship"`
	}
	if err := r.decode("xl/_rels/workbook.xml.rels", &links); err != nil {
		return nil, err
	}
	parts := map[string]string{}
	for _, l := range links.All {
		name, absolute := strings.CutPrefix(l.Target, "/")
		if !absolute {
			name = path.Join("xl", name)
		}
		parts[l.ID] = name
		if strings.HasSuffix(l.Type, "/sharedStrings") {
			var table struct {
				Items []richText `xml:"si"`
			}
			if err := r.decode(name, &table); err != nil {
				return nil, err
			}
			r.shared = make([]string, len(table.Items))
			for i, item := range table.Items {
				r.shared[i] = item.String()
			}
		}
	}
	return parts, nil
}

// read calls use with a decoder for a part, whose size it charges to the budget.
func (r *reader) read(name string, use func(*xml.Decoder) error) error {
	f, err := r.zip.Open(name)
	if err != nil {
		return fmt.Errorf("not an XLSX workbook: %w", err)
	}
	defer f.Close()
	limited := &io.LimitedReader{R: f}
	return use(xml.NewTokenDecoder(&limitedTokens{r: r, in: limited, raw: xml.NewDecoder(limited)}))
}

func (r *reader) decode(name string, into any) error {
	return r.read(name, func(d *xml.Decoder) error { return d.Decode(into) })
}

// rows decodes a worksheet one cell at a time, so that empty cells take no memory.
func (r *reader) rows(name string) (rows []Row, err error) {
	number, column := 0, 0
	err = r.read(name, func(d *xml.Decoder) error {
		for {
			token, err := d.Token()
			if errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			switch e, _ := token.(xml.StartElement); e.Name.Local {
			case "row":
				number, column = rowNumber(&e, number+1), 0
			case "c":
				var c cell
				if err := d.DecodeElement(&c, &e); err != nil {
					return err
				}
				column = columnNumber(c.Ref, column+1)
				if rows, err = r.addCell(rows, number, column, &c); err != nil {
					return fmt.Errorf("row %d, column %d: %w", number, column, err)
				}
			}
		}
	})
	return rows, err
}

func (r *reader) addCell(rows []Row, number, column int, c *cell) ([]Row, error) {
	text, err := r.text(c)
	if err != nil || text == "" {
		return rows, err
	}
	if len(rows) == 0 || rows[len(rows)-1].Number != number {
		rows = append(rows, Row{Number: number})
	}
	if len(rows) > r.maxRows {
		return nil, fmt.Errorf("the limit is %d rows", r.maxRows)
	}
	if r.textBytes += len(text); r.textBytes > maxReadText {
		return nil, fmt.Errorf("the cells hold more than %d MiB of text", maxReadText>>20)
	}
	row := &rows[len(rows)-1]
	missing := max(0, column-len(row.Cells))
	if r.cells += missing; column > MaxReadColumns || r.cells > maxReadCells {
		return nil, fmt.Errorf("the limits are %d columns and %d cells", MaxReadColumns, maxReadCells)
	}
	row.Cells = append(row.Cells, make([]string, missing)...)
	row.Cells[column-1] = text
	return rows, nil
}

func (r *reader) text(c *cell) (string, error) {
	switch {
	case c.Type == "inlineStr":
		return c.Inline.String(), nil
	case c.Formula != nil && (c.Value == nil || *c.Value == "" && c.Type != "str"):
		return "", errors.New("the formula has no result; open the workbook in a spreadsheet program and save it")
	case c.Value == nil:
		return "", nil
	case c.Type == "e":
		return "", fmt.Errorf("the cell holds the error %.20q", *c.Value)
	case c.Type == "b":
		return strconv.FormatBool(*c.Value == "1" || *c.Value == "true"), nil
	case c.Type == "s":
		i, err := strconv.Atoi(*c.Value)
		if err != nil || i < 0 || i >= len(r.shared) {
			return "", fmt.Errorf("shared string %.20q does not exist", *c.Value)
		}
		return r.shared[i], nil
	}
	return richText{Text: *c.Value}.String(), nil
}

func rowNumber(e *xml.StartElement, fallback int) int {
	for _, a := range e.Attr {
		if n, err := strconv.Atoi(a.Value); a.Name.Local == "r" && err == nil {
			return n
		}
	}
	return fallback
}

// columnNumber returns the column of a reference such as "AB12", counting from 1.
func columnNumber(ref string, fallback int) (n int) {
	for i := 0; i < min(len(ref), 3) && ref[i] >= 'A' && ref[i] <= 'Z'; i++ {
		n = n*26 + int(ref[i]-'A') + 1
	}
	if n == 0 {
		return fallback
	}
	return n
}
