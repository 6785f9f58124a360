package admin

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// Line prints cells of one row; what users wrote is quoted when it could move the terminal's cursor.
func Line(w io.Writer, cells ...string) {
	for i, s := range cells {
		if strings.ContainsFunc(s, terminal.IsControl) {
			cells[i] = strconv.Quote(s)
		}
	}
	fmt.Fprintln(w, strings.Join(cells, "\t"))
}

// Millis is a time in ms for a person; "-" for none.
func Millis(at int64) string {
	if at <= 0 {
		return "-"
	}
	return time.UnixMilli(at).Format("2006-01-02 15:04:05.000")
}
