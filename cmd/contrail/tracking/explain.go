package tracking

import (
	"fmt"
	"io"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/ui/api"
)

// ExplainCommand returns the "explain" command, which prints the console's diagnosis as plain text.
func ExplainCommand() *cobra.Command {
	var c cli.ConsoleClient
	var kind, field, from, to string
	x := &cobra.Command{
		Use: "explain MESSAGE|KEY|GROUP|APPLICATION", Args: cli.ArgsFromUse,
		Short: "Explain what happened to a message, a key, a business ID or a trace, or what is wrong with a consumer group or an application",
		Long: "Explain what happened to a message, a key, a business ID or a trace, or what is wrong with a consumer group or an application.\n\n" +
			"For a key, a business ID or a trace ID, the command searches the whole trail, or from --from to --to, and shows the state of the " +
			"newest 25 messages in each consumer group.\n\n" +
			"For a topic that does not exist, it shows which clients have requested its route, and the nearest existing name.\n\n" +
			"A terminal gets the answer, the next step and a table, in local time. A pipe or a file gets the text of --details, " +
			"in UTC, unless you pass --details=false.\n\n" +
			"The manual (docs/verdicts.md) explains the states.",
		Example: "  contrail explain order-8841",
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"what": {args[0]}}
			if kind != "" {
				q.Set("kind", kind)
			}
			if field != "" {
				q.Set("field", field)
			}
			if err := cli.SetRange(q, from, to); err != nil {
				return err
			}
			short := c.Output == "text" && !cli.WantsDetails(cmd)
			if short {
				q.Set("subject", "1")
			}
			var e api.Explanation
			err := c.Call(cmd, "/api/v1/explain", q, &e, func(w io.Writer) {
				if short {
					c.BriefPrinter(cmd, w).Explanation(&e)
				} else {
					_, _ = io.WriteString(w, e.Text)
				}
			})
			if err == nil && c.Output == "text" && e.Kind == "nothing" && len(e.Parts) == 0 {
				err = fmt.Errorf("nothing was found for %q", args[0])
			}
			return err
		},
	}
	c.Flags(x)
	cli.AddDetailsFlag(x, "show all evidence, whole IDs and recent changes, as text for a ticket")
	x.Flags().StringVar(&kind, "kind", "", "how to interpret an ambiguous argument: message, key, trace, group or application")
	x.Flags().StringVar(&field, "field", "", cli.FieldUsage)
	x.Flags().StringVar(&from, "from", "", `search for a key from this time, such as 2h or "2026-11-24 15:04" (default the start of the trail)`)
	x.Flags().StringVar(&to, "to", "", "search for a key up to this time (default now)")
	return x
}
