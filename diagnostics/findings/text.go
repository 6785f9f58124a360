package findings

import "github.com/contrailmq/contrail/diagnostics/catalog"

// Reports is the catalog section with the sentences that surround findings in plain text.
const Reports catalog.Section = "reports"

// Details returns the lines that follow a localized finding's title in plain text: its start, a warning if it is stale,
// its evidence and the next step. at formats a time.
func (f *Finding) Details(l catalog.Locale, at func(micros int64) string) []string {
	var lines []string
	if f.SinceMicros > 0 {
		lines = append(lines, Reports.Text(l, "since", catalog.Values("since", at(f.SinceMicros))))
	}
	if f.Stale {
		lines = append(lines, Reports.Text(l, "stale", nil))
	}
	for _, e := range f.Evidence {
		lines = append(lines, e.Text)
	}
	return append(lines, Reports.Text(l, "next", catalog.Values("text", f.Next.Text)))
}
