package resources

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
)

// checkClient runs "group check".
type checkClient struct{ cli.ConsoleClient }

// checkGroupCommand returns the "group check" command, which runs the console's check of a consumer
// group. It fails if it finds a problem, so that scripts can use the exit code.
func checkGroupCommand() *cobra.Command {
	c := &checkClient{cli.ConsoleClient{Output: "text"}}
	asJSON := false
	cmd := &cobra.Command{
		Use: "check GROUP", Short: "Check a consumer group for common problems", Args: cli.ArgsFromUse,
		Long: "Check a consumer group for common problems. The check queries up to 50 consumers and saves the result for the console. If the console is read-only, it does neither and uses only the broker's own data. The exit code is 1 if a problem was found.\n\n" +
			"The check covers the group's consumers, subscriptions, client IDs, versions, clocks, topics and current problems. It also " +
			"reports threads that wait for the same lock in two stack dumps. Only the node that ran the check stores the " +
			"result.",
		Example: "  contrail group check billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			if asJSON {
				c.Output = "json"
			}
			return c.checkGroup(cmd, args[0])
		},
	}
	c.Flags(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "same as --output json")
	return cmd
}

func (c *checkClient) checkGroup(cmd *cobra.Command, group string) error {
	if err := cli.CheckOutput(c.Output); err != nil {
		return err
	}
	b, err := c.Get(cmd.Context(), "/api/v1/actions", nil)
	c.Warn(cmd)
	var actions api.Actions
	if err == nil {
		err = json.Unmarshal(b, &actions)
	}
	if err != nil {
		return err
	}
	path := "/api/v1/groups/" + url.PathEscape(group) + "/check"
	if actions.Allowed {
		b, err = c.Post(cmd.Context(), path+"s", api.None{})
	} else {
		b, err = c.Get(cmd.Context(), path, nil)
	}
	if err != nil {
		return err
	}
	var r groups.Report
	if err := json.Unmarshal(b, &r); err != nil {
		return fmt.Errorf("cannot decode the response from %s: %w", path, err)
	}
	if c.Output == "json" {
		_, err = cmd.OutOrStdout().Write(append(b, '\n'))
	} else {
		err = printReport(cmd.OutOrStdout(), &r)
	}
	if err == nil && r.Problems > 0 {
		err = fmt.Errorf("group %s: %s found", group, format.Plural(r.Problems, "problem"))
	}
	return err
}

func printReport(out io.Writer, r *groups.Report) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	showStacks := false
	for i := range r.Items {
		it := &r.Items[i]
		text := it.Found.Text
		if it.Severity != "" {
			text += " [" + string(it.Severity) + "]"
		}
		terminal.WriteRow(w, it.Verdict, it.Code, text)
		showStacks = showStacks || it.Code == groups.ItemThreads && it.Verdict != groups.Fine
		if it.Verdict == groups.Problem && it.Next.Text != "" {
			terminal.WriteRow(w, "", "", "→ "+it.Next.Text)
		}
	}
	for i := range r.Members {
		if m := &r.Members[i]; m.Faulted {
			terminal.WriteRow(w, "member", m.ClientID, strings.Join(m.Problems, ", "))
			for _, b := range m.Blocked {
				terminal.WriteRow(w, "", "", b)
			}
		}
	}
	if showStacks {
		printStacks(w, r.Members)
	}
	return w.Flush()
}

// printStacks prints one thread's stack for each of the first few consumers. The JSON report has the others.
func printStacks(w *tabwriter.Writer, members []groups.CheckedMember) {
	const shown = 3
	for _, m := range members[:min(len(members), shown)] {
		stack, _, _ := strings.Cut(m.Threads, "\n\n")
		if stack == "" {
			continue
		}
		fmt.Fprintf(w, "\nA consuming thread of %s:\n", cli.OneLine(m.ClientID))
		thread, _, _ := strings.Cut(stack, "TID:") // the Java client repeats the thread's name on each line
		for line := range strings.Lines(stack) {
			terminal.WriteRow(w, "", cli.OneLine(strings.TrimPrefix(line, strings.TrimSpace(thread))))
		}
	}
}
