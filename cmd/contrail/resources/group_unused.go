package resources

import (
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
)

func unusedCommand() *cobra.Command {
	var c cli.ConsoleClient
	var limit int
	x := &cobra.Command{
		Use: "unused", Args: cli.ArgsFromUse, Short: "List the consumer groups that are not in use",
		Long:    "List the consumer groups that have never had a consumer, or that are marked as unused. They raise no problems and no alerts.",
		Example: "  contrail group unused",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var found api.UnusedGroups
			return c.Call(cmd, "/api/v1/unused-groups", url.Values{"limit": {strconv.Itoa(limit)}}, &found,
				func(w io.Writer) { printUnused(w, c.Locale(), &found) })
		},
	}
	c.Flags(x)
	x.Flags().IntVar(&limit, "limit", 1000, "maximum number of groups to list")
	return x
}

func printUnused(w io.Writer, l catalog.Locale, found *api.UnusedGroups) {
	text := func(code string, pairs ...any) string {
		return findings.Reports.Text(l, code, catalog.Values(pairs...))
	}
	if len(found.Groups) == 0 {
		fmt.Fprintln(w, text("unused-none"))
		return
	}
	fmt.Fprintln(w, text("unused-list", "count", len(found.Groups)+found.Omitted, "backlog", found.Lag))
	fmt.Fprintf(w, "%s\n\n", text("unused-next"))
	terminal.WriteRow(w, "GROUP", "WAITING", "OLDEST SINCE", "WHY", "TOPICS")
	for _, g := range found.Groups {
		terminal.WriteRow(w, g.Name, strconv.FormatInt(g.Lag, 10), terminal.FormatTime(g.OldestWaiting), text("unused-"+g.Reason, "by", cli.OneLine(g.MarkedBy)),
			strings.Join(g.Topics, ","))
	}
	if found.Omitted > 0 {
		fmt.Fprintf(w, "\n%s\n", text("unused-omitted", "count", found.Omitted))
	}
}

func markUnusedCommand() *cobra.Command {
	var a controlFlags
	var undo bool
	c := &cobra.Command{
		Use: "mark-unused GROUP…", Args: cli.ArgsFromUse, Short: "Put consumer groups that have stopped for good with the unused ones",
		Long:    "Put consumer groups with the unused ones, which ends their problems and alerts. Their offsets are kept, but their backlogs no longer outlive the retention, so older messages are deleted. A group is in use again as soon as a consumer connects.",
		Example: "  contrail group mark-unused old-billing\n  contrail group mark-unused new-billing --undo",
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range args {
				var out api.UnusedChanged
				err := a.change(cmd, groupPath(name, "unused"), api.MarkUnused{Unused: !undo, DryRun: a.dryRun}, &out, func(w io.Writer) {
					code := map[bool]string{true: "now-unused", false: "now-in-use"}[out.After]
					fmt.Fprintln(w, findings.Reports.Text(a.Locale(), code, catalog.Values("name", cli.OneLine(out.Name), "backlog", out.Lag)))
					printOutcome(w, out.ControlOutcome)
				})
				if err != nil {
					return err
				}
			}
			return nil
		},
	}
	a.dryRunFlag(c)
	c.Flags().BoolVar(&undo, "undo", false, "expect the groups to have consumers, even if they have had none yet")
	return c
}
