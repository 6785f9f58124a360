package main

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/ui/api"
)

// findingsCommand lists the problems that the overview page shows.
func findingsCommand() *cobra.Command {
	var c client
	var group, topic string
	x := &cobra.Command{
		Use: "findings", Args: asUsed,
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
			return c.call(cmd, "/api/v1/findings", q, &found, func(w io.Writer) { printFindings(w, &found) })
		},
	}
	c.flags(x)
	x.Flags().StringVar(&group, "group", "", "list only the findings about this consumer group")
	x.Flags().StringVar(&topic, "topic", "", "list only the findings about this topic")
	return x
}

// oneLine keeps names that clients chose from starting a line or a column of their own.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func printFindings(w io.Writer, found *api.Findings) {
	at := func(micros int64) string { return time.UnixMicro(micros).Format(time.DateTime) }
	if !found.Coverage.Complete {
		fmt.Fprintln(w, oneLine(found.Coverage.Text))
	} else if len(found.Active) == 0 {
		fmt.Fprintln(w, "No problems found.")
	}
	for i := range found.Active {
		f := &found.Active[i]
		fmt.Fprintf(w, "\n%s: %s\n", f.Severity, oneLine(f.Title))
		if f.SinceMicros > 0 {
			fmt.Fprintln(w, "  Since", at(f.SinceMicros))
		}
		if f.Stale {
			fmt.Fprintln(w, "  This is the last known state; signals are missing.")
		}
		for _, e := range f.Evidence {
			fmt.Fprintln(w, " ", oneLine(e.Text))
		}
		fmt.Fprintln(w, "  Next:", oneLine(f.Next.Text))
	}
	if found.Omitted > 0 {
		fmt.Fprintf(w, "\n%d more are not shown; use --group or --topic.\n", found.Omitted)
	}
	if len(found.Ended) > 0 {
		fmt.Fprintln(w, "\nEnded:")
	}
	for i := range found.Ended {
		f := &found.Ended[i]
		fmt.Fprintf(w, "  %s to %s  %s\n", at(f.SinceMicros), at(f.UntilMicros), oneLine(f.Title))
	}
	if found.EndedOmitted > 0 {
		fmt.Fprintf(w, "  %d more are not shown; use contrail review.\n", found.EndedOmitted)
	}
}
