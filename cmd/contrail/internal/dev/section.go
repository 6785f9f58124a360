package dev

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// Limits of a section: the rows that it has, and the keys that a row names.
const (
	maxRows = 20
	maxKeys = 3
)

// A section lists one kind of trouble. Messages with the same subject and reason share a row.
type section struct {
	title string
	rows  []*row
	rest  row // the messages for which there is no row left
}

type row struct {
	subject, reason string
	count           int64
	keys            []string
	keyReads        int // how many messages were read to find them
}

// add counts messages, and returns their row.
func (s *section) add(subject, reason string, count int64) *row {
	r := &s.rest
	if i := slices.IndexFunc(s.rows, func(r *row) bool { return r.subject == subject && r.reason == reason }); i >= 0 {
		r = s.rows[i]
	} else if len(s.rows) < maxRows {
		r = &row{subject: strings.Clone(subject), reason: strings.Clone(reason)}
		s.rows = append(s.rows, r)
	}
	r.count += count
	return r
}

func (r *row) needsKeys() bool { return len(r.keys) < maxKeys }

func (r *row) addKey(key string) {
	if key != "" && r.needsKeys() && !slices.Contains(r.keys, key) {
		r.keys = append(r.keys, strings.Clone(key))
	}
}

func (s *section) empty() bool { return len(s.rows) == 0 }

func (s *section) print(out io.Writer) {
	if s.empty() {
		return
	}
	fmt.Fprintf(out, "contrail: %s:\n", s.title)
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	for _, r := range s.rows {
		keys := strings.Join(r.keys, ", ")
		if keys != "" && r.count > int64(len(r.keys)) {
			keys += ", …"
		}
		terminal.WriteRow(w, "", strconv.FormatInt(r.count, 10), r.subject, keys, r.reason)
	}
	_ = w.Flush() // a failure to print has no better place to go
	if s.rest.count > 0 {
		fmt.Fprintf(out, "  and %d more; see them all in the console with --keep-open\n", s.rest.count)
	}
}
