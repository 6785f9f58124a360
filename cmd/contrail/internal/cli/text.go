package cli

import (
	"cmp"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// EmptyResultText explains an empty result. It returns none if the trail is known to hold no
// matches, and otherwise the reason why the trail cannot answer.
func EmptyResultText(a trail.Answer, reason, none string) string {
	text := string(a)
	switch a {
	case trail.Nothing:
		return none
	case trail.Failed:
		text = "the query failed"
	case trail.NotRecorded:
		text = "the trail is incomplete"
	}
	return strings.TrimSuffix(text+": "+reason, ": ")
}

// OneLine replaces each run of white space with one space, so that names chosen by clients cannot
// start a new line or column.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// FormatSeconds formats a Unix time in microseconds, to the second.
func FormatSeconds(micros int64) string { return time.UnixMicro(micros).Format(time.DateTime) }

// ListOrDash returns a table cell that lists names.
func ListOrDash(names []string) string { return cmp.Or(strings.Join(names, ", "), "-") }
