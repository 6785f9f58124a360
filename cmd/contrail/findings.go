package main

import (
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
)

// findingsCommand lists the problems that the overview page shows.
func findingsCommand() *cobra.Command {
	var c consoleClient
	var group, topic string
	x := &cobra.Command{
		Use: "findings", Args: argsFromUse,
		Short:   "List current problems with their causes, and those that ended in the last hour",
		Example: "  contrail findings\n  contrail findings --group billing",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			for name, value := range map[string]string{"group": group, "topic": topic} {
				if value != "" {
					q.Set(name, value)
				}
			}
			var found api.Findings
			return c.call(cmd, "/api/v1/findings", q, &found,
				func(w io.Writer) { printFindings(w, c.Locale(), &found) })
		},
	}
	c.flags(x)
	x.Flags().StringVar(&group, "group", "", "list only the findings about this consumer group")
	x.Flags().StringVar(&topic, "topic", "", "list only the findings about this topic")
	return x
}

// oneLine replaces each run of white space with one space, so that names chosen by clients cannot
// start a new line or column.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func printFindings(w io.Writer, l catalog.Locale, found *api.Findings) {
	text := func(code string, pairs ...any) string {
		return findings.Reports.Text(l, code, catalog.Values(pairs...))
	}
	if !found.Coverage.Complete {
		fmt.Fprintln(w, oneLine(found.Coverage.Text))
	} else if len(found.Active) == 0 {
		fmt.Fprintln(w, text("none"))
	}
	for i := range found.Active {
		f := &found.Active[i]
		fmt.Fprintf(w, "\n%s\n", text("title", "severity", f.Severity, "title", oneLine(f.Title)))
		for _, detail := range f.Details(l, l.Time) {
			fmt.Fprintln(w, " ", oneLine(detail))
		}
	}
	if found.Omitted > 0 {
		fmt.Fprintf(w, "\n%s\n", text("omitted", "count", found.Omitted))
	}
	if len(found.Ended) > 0 {
		fmt.Fprintf(w, "\n%s\n", text("ended"))
	}
	for i := range found.Ended {
		f := &found.Ended[i]
		ended := text("ended-one", "since", f.SinceMicros, "until", f.UntilMicros, "title", oneLine(f.Title))
		fmt.Fprintln(w, " ", ended)
	}
	if found.EndedOmitted > 0 {
		fmt.Fprintln(w, " ", text("ended-omitted", "count", found.EndedOmitted))
	}
}
