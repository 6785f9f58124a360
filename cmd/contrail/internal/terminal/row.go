package terminal

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// WriteRow prints one tab-separated row. Cells that contain control characters are quoted, so that they
// cannot affect the terminal.
func WriteRow(w io.Writer, cells ...string) {
	for i, s := range cells {
		if strings.ContainsFunc(s, IsControl) {
			cells[i] = strconv.Quote(s)
		}
	}
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

// FormatMillis formats a Unix time in milliseconds for display. It returns "-" if the time is unset.
func FormatMillis(at int64) string {
	if at <= 0 {
		return "-"
	}
	return time.UnixMilli(at).Format("2006-01-02 15:04:05.000")
}
