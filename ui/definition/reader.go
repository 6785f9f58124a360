package definition

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// A File is a table that a user has brought: an XLSX workbook, or CSV or plain text.
type File struct {
	Data     []byte
	Sheet    string // name of a workbook's sheet; detected if empty
	Encoding string // of a text file, such as gbk or windows-1252; UTF-8 if empty
}

// A ChoiceError reports that a file can be read only after the user has chosen its sheet or encoding.
type ChoiceError struct {
	api.Choice
	reason string
}

// Limits on the options of a ChoiceError.
const (
	maxOptions      = 200
	maxNamedOptions = 12 // in its text
)

func (e *ChoiceError) Error() string {
	var names []string
	for _, o := range e.Options[:min(len(e.Options), maxNamedOptions)] {
		if e.Field == api.ChooseEncoding {
			names = append(names, fmt.Sprintf("%s (%q)", o.Value, o.Sample))
		} else {
			names = append(names, fmt.Sprintf("%.40q", o.Value))
		}
	}
	return e.reason + " " + strings.Join(names, ", ")
}

// A layout tells File.read what kind of table to look for.
type layout struct {
	lists   string // what the table lists, for errors
	maxRows int
	oneLine bool // whether a text of one line is a list of values, with any separators
	// header returns the index of the header among the rows, and how well it matches. That is 0 if there is none.
	header func(rows []xlsx.Row) (index, match int)
	// fits reports whether a sheet may be read without asking. alone is true if the workbook has no other.
	fits func(s xlsx.Sheet, alone bool) bool
}

// read returns the rows of the file's table, and the names of the sheets that it did not read.
func (f File) read(l layout) (rows []xlsx.Row, unread []string, err error) {
	if bytes.HasPrefix(f.Data, []byte("\xd0\xcf\x11\xe0")) {
		return nil, nil, errors.New("it is an XLS or password-protected workbook; save it as XLSX without a password")
	}
	if !bytes.HasPrefix(f.Data, []byte("PK\x03\x04")) {
		text, err := f.Text()
		if err == nil {
			rows, err = splitText(text, l)
		}
		return rows, nil, err
	}
	sheets, err := xlsx.Read(f.Data, l.maxRows)
	sheets = slices.DeleteFunc(sheets, func(s xlsx.Sheet) bool { return len(s.Rows) == 0 })
	if err != nil || len(sheets) == 0 {
		return nil, nil, err
	}
	chosen, err := chooseSheet(sheets, f.Sheet, l)
	for _, s := range sheets {
		if s.Name != chosen.Name {
			unread = append(unread, s.Name)
		}
	}
	return chosen.Rows, unread, err
}

// chooseSheet returns the sheet with the given name or, without a name, the only one that fits.
func chooseSheet(sheets []xlsx.Sheet, name string, l layout) (xlsx.Sheet, error) {
	if i := slices.IndexFunc(sheets, func(s xlsx.Sheet) bool { return s.Name == name }); i >= 0 && name != "" {
		return sheets[i], nil
	}
	name = cleanCell(name)
	found := slices.DeleteFunc(slices.Clone(sheets), func(s xlsx.Sheet) bool {
		if name != "" {
			return !strings.EqualFold(cleanCell(s.Name), name)
		}
		return !l.fits(s, len(sheets) == 1)
	})
	e := &ChoiceError{api.Choice{Field: api.ChooseSheet}, "several sheets may list " + l.lists + "; choose the sheet by its name:"}
	switch {
	case len(found) == 1:
		return found[0], nil
	case name != "":
		found, e.reason = sheets, fmt.Sprintf("no visible sheet with text is named %.40q; choose one of", name)
	case len(found) == 0:
		found, e.reason = sheets, "no sheet clearly lists "+l.lists+"; choose the sheet by its name:"
	}
	for _, s := range found[:min(len(found), maxOptions)] {
		header, _ := l.header(s.Rows)
		first := s.Rows[min(header+1, len(s.Rows)-1)]
		e.Options = append(e.Options, api.ChoiceOption{Value: s.Name, Sample: sample(strings.Join(first.Cells, " "))})
	}
	return xlsx.Sheet{}, e
}

// sample returns the start of the first line of text.
func sample(text string) string {
	line, _, _ := strings.Cut(cleanCell(text), "\n")
	return fmt.Sprintf("%.32s", cleanCell(line))
}
