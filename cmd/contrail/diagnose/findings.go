package diagnose

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/resources"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
)

// FindingsCommand lists the problems that the overview page shows.
func FindingsCommand() *cobra.Command {
	var c cli.ConsoleClient
	var group, topic string
	x := &cobra.Command{
		Use: "findings", Args: cli.ArgsFromUse,
		Short: "List current problems with their causes",
		Long: "List current problems with their causes.\n\n" +
			"A terminal gets a table of the current problems. A pipe or a file gets the text of --details, unless you pass " +
			"--details=false.\n\n" +
			"The manual (docs/findings.md) explains problems, their severities and deadlines.",
		Example: "  contrail findings\n  contrail findings --group billing",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{}
			for name, value := range map[string]string{"group": group, "topic": topic} {
				if value != "" {
					q.Set(name, value)
				}
			}
			var found api.Findings
			return c.Call(cmd, "/api/v1/findings", q, &found, func(w io.Writer) {
				if cli.WantsDetails(cmd) {
					printFindings(w, c.Locale(), &found)
				} else {
					c.BriefPrinter(cmd, w).Problems(&found)
				}
			})
		},
	}
	c.Flags(x)
	cli.AddDetailsFlag(x, "show each problem's evidence, next step and ID, and the problems that have ended")
	x.Flags().StringVar(&group, "group", "", "list only the problems of this consumer group")
	x.Flags().StringVar(&topic, "topic", "", "list only the problems of this topic")
	x.AddCommand(connect.Ignores(markNormalCommand(), "unmask"), connect.Ignores(forgetNormalCommand(), "unmask"))
	return x
}

func markNormalCommand() *cobra.Command {
	var a cli.ConsoleClient
	c := &cobra.Command{
		Use: "normal ID", Short: "Mark a problem as normal for its consumer group or topic", Args: cli.ArgsFromUse,
		Long:    "Mark an active or ended problem as normal for its consumer group or topic. Problems of that kind are then reported only if they are more than 1.5 times as large. contrail findings --details prints the IDs, and with --group or --topic also the marks.",
		Example: "  contrail findings normal pace-3f9a1c07b2e4",
		RunE: func(cmd *cobra.Command, args []string) error {
			id := strings.TrimSpace(args[0])
			if id == "" {
				return errors.New("ID is empty; contrail findings --details prints the IDs")
			}
			return resources.ChangeExpectation(cmd, &a, "/findings/"+url.PathEscape(id)+"/normal", api.MarkNormal{})
		},
	}
	a.Flags(c)
	return c
}

func forgetNormalCommand() *cobra.Command {
	var a cli.ConsoleClient
	var group, topic string
	c := &cobra.Command{
		Use: "forget KIND", Short: "Forget that a kind of problem was marked as normal", Args: cli.ArgsFromUse,
		Example: "  contrail findings forget pace --group billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			if (group == "") == (topic == "") {
				return errors.New("pass either --group or --topic")
			}
			path := "/groups/" + url.PathEscape(group) + "/normal/forget"
			if group == "" {
				path = "/topics/" + url.PathEscape(topic) + "/normal/forget"
			}
			return resources.ChangeExpectation(cmd, &a, path, api.ForgetNormal{Kind: args[0]})
		},
	}
	a.Flags(c)
	c.Flags().StringVar(&group, "group", "", "consumer group that has the mark")
	c.Flags().StringVar(&topic, "topic", "", "topic that has the mark")
	return c
}

func printFindings(w io.Writer, l catalog.Locale, found *api.Findings) {
	text := func(code string, pairs ...any) string {
		return findings.Reports.Text(l, code, catalog.Values(pairs...))
	}
	if !found.Coverage.Complete {
		fmt.Fprintln(w, cli.OneLine(found.Coverage.Text))
	} else if len(found.Active)+found.SevereAlerts == 0 {
		fmt.Fprintln(w, text("none"))
	}
	if found.UnroutedAlerts > 0 {
		fmt.Fprintln(w, text("unrouted", "count", found.UnroutedAlerts))
	} else if found.SevereAlerts > 0 && !slices.ContainsFunc(found.Active, func(f findings.Finding) bool { return f.Severe() }) {
		fmt.Fprintln(w, text("alerts-firing", "count", found.SevereAlerts))
	}
	for i := range found.Active {
		f := &found.Active[i]
		fmt.Fprintf(w, "\n%s\n", text("title", "severity", f.Severity, "title", cli.OneLine(f.Title)))
		for _, detail := range f.Details(l, l.Time) {
			fmt.Fprintln(w, " ", cli.OneLine(detail))
		}
		fmt.Fprintln(w, "  ID:", f.ID)
	}
	if found.Omitted > 0 {
		fmt.Fprintf(w, "\n%s\n", text("omitted", "count", found.Omitted))
	}
	if u := found.Unused; u != nil {
		fmt.Fprintf(w, "\n%s\n", text("unused-total", "count", u.Groups, "backlog", u.Lag))
	}
	if len(found.Ended) > 0 {
		fmt.Fprintf(w, "\n%s\n", text("ended"))
	}
	for i := range found.Ended {
		f := &found.Ended[i]
		ended := text("ended-one", "since", f.SinceMicros, "until", f.UntilMicros, "title", cli.OneLine(f.Title))
		fmt.Fprintln(w, " ", ended, "ID:", f.ID)
		if f.Values[findings.ReportedError] != "" && len(f.Evidence) > 0 { // the note about the error comes first
			fmt.Fprintln(w, "   ", cli.OneLine(f.Evidence[0].Text))
		}
	}
	if found.EndedOmitted > 0 {
		fmt.Fprintln(w, " ", text("ended-omitted", "count", found.EndedOmitted))
	}
	if e := found.Expectation; e != nil && len(e.Normal) > 0 {
		fmt.Fprintln(w)
		resources.PrintExpectation(w, l, e)
	}
}
