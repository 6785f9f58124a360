package tracking

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/ui/api"
)

const statementsPath = "/api/v1/reconciliation/daily"

// StatementsCommand returns the "contrail statements" command.
func StatementsCommand() *cobra.Command {
	var c cli.ConsoleClient
	var change api.ChangeStatements
	var file, fileFormat string
	var confirmed bool
	x := &cobra.Command{Use: "statements", Short: "Keep and show daily reconciliation statements"}
	c.Flags(x)
	x.PersistentFlags().StringVar(&change.Topic, "topic", "", "topic name")
	x.PersistentFlags().StringVar(&change.Group, "group", "", "consumer group name")

	list := &cobra.Command{
		Use: "list", Args: cli.ArgsFromUse,
		Short:   "Show the newest statement of each topic and group, or all statements of one",
		Example: "  contrail statements list\n  contrail statements list --topic orders --group billing --file statements.xlsx",
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := url.Values{"topic": {change.Topic}, "group": {change.Group}}
			if file+fileFormat != "" {
				q.Set("format", cli.ExportFormat(cmd, fileFormat, file))
				return c.Export(cmd, statementsPath+"/export", q, file)
			}
			var out api.StatementSchedules
			return c.Call(cmd, statementsPath, q, &out, func(w io.Writer) { printSchedules(w, out.Schedules) })
		},
	}
	list.Flags().StringVar(&file, "file", "", "write the statements of --topic and --group to this file; - means standard output")
	list.Flags().StringVar(&fileFormat, "format", "", "csv, jsonl or xlsx (default the file's extension, or csv)")

	keep := &cobra.Command{
		Use: "keep", Args: cli.ArgsFromUse,
		Short: "Make a statement for each day from yesterday on, or change how long they are kept",
		Long: "Make a statement for each day from yesterday on, or change how long they are kept.\n\n" +
			"The manual (docs/verdicts.md) explains when daily statements are made and updated.",
		Example: "  contrail statements keep --topic orders --group billing --zone Asia/Shanghai --days 730",
		RunE:    func(cmd *cobra.Command, _ []string) error { return changeStatements(cmd, &c, change, confirmed) },
	}
	keep.Flags().StringVar(&change.Zone, "zone", "", "time zone in which days start (default UTC)")
	keep.Flags().IntVar(&change.KeepDays, "days", 0, "how many days to keep each statement (default 400)")

	remove := &cobra.Command{
		Use: "delete", Args: cli.ArgsFromUse,
		Short:   "Stop making statements, and delete the existing ones",
		Example: "  contrail statements delete --topic orders --group billing --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			change.Delete = true
			return changeStatements(cmd, &c, change, confirmed)
		},
	}
	for _, sub := range []*cobra.Command{keep, remove} {
		sub.Flags().BoolVar(&change.DryRun, "dry-run", false, "only show what would happen")
		sub.Flags().BoolVar(&confirmed, "yes", false, "confirm that statements may be deleted")
	}
	x.AddCommand(list, keep, remove)
	return connect.Ignores(x, "unmask")
}

func changeStatements(cmd *cobra.Command, c *cli.ConsoleClient, change api.ChangeStatements, confirmed bool) error {
	if change.Topic == "" || change.Group == "" {
		return errors.New("--topic and --group are required")
	}
	if err := cli.CheckOutput(c.Output); err != nil {
		return err
	}
	var out api.ChangedStatements
	post := func(dryRun bool) ([]byte, error) {
		request := change
		request.DryRun = dryRun
		body, err := c.Post(cmd.Context(), statementsPath, request)
		if err == nil {
			err = json.Unmarshal(body, &out)
		}
		return body, err
	}
	body, err := post(true)
	deleted := format.Plural(int64(out.Deleted), "statement")
	if err == nil && !change.DryRun {
		if out.Deleted > 0 && !confirmed {
			return fmt.Errorf("this would delete %s for good; add --yes to confirm", deleted)
		}
		body, err = post(false)
	}
	if err != nil {
		return err
	}
	w, s := cmd.OutOrStdout(), &out.Schedule
	if c.Output == "json" {
		_, err = w.Write(body)
		return err
	}
	if change.DryRun {
		fmt.Fprint(w, "Dry run, nothing changed. ")
	}
	if change.Delete {
		fmt.Fprintf(w, "No daily statements of %s in %s are kept any more.\n", s.Topic, s.Group)
	} else {
		fmt.Fprintf(w, "Daily statements of %s in %s start with %s (%s), and are kept for %s.\n", s.Topic, s.Group, s.Since,
			s.Zone, format.Plural(int64(s.KeepDays), "day"))
	}
	if out.Deleted > 0 {
		fmt.Fprintf(w, "This deletes %s.\n", deleted)
	}
	return nil
}

func printSchedules(w io.Writer, all []api.StatementSchedule) {
	if len(all) == 0 {
		fmt.Fprintln(w, "No daily statements are kept. Start with contrail statements keep.")
		return
	}
	rows := reconcile.Rows
	for _, s := range all {
		for _, d := range s.Days {
			if d.Statement.Messages(reconcile.Discarded) > 0 {
				rows = reconcile.AllRows
			}
		}
	}
	fmt.Fprint(w, "TOPIC\tGROUP\tDAY\tSTORED")
	for _, row := range rows {
		fmt.Fprint(w, "\t", strings.ToUpper(string(row)))
	}
	fmt.Fprintln(w)
	for _, s := range all {
		if len(s.Days) == 0 {
			fmt.Fprintf(w, "%s\t%s\tnone yet%s\n", cli.OneLine(s.Topic), cli.OneLine(s.Group), strings.Repeat("\t-", 1+len(rows)))
		}
		for _, d := range s.Days {
			atLeast := ""
			if !d.Statement.Exact {
				atLeast = "at least "
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s%d", cli.OneLine(s.Topic), cli.OneLine(s.Group), d.Day, atLeast, d.Statement.Stored)
			for _, row := range rows {
				fmt.Fprint(w, "\t", d.Statement.Messages(row))
			}
			fmt.Fprintln(w)
		}
	}
	for _, s := range all {
		if s.Failure != "" {
			fmt.Fprintf(w, "The last statement of %s in %s failed: %s\n", cli.OneLine(s.Topic), cli.OneLine(s.Group), cli.OneLine(s.Failure))
		}
	}
}
