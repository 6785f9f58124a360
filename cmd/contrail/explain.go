package main

import (
	"fmt"
	"io"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/ui/api"
)

// fieldUsage describes the flag that goes with a key.
const fieldUsage = `search the value only as the business ID in this field, such as orderSn; "key" means only the message keys`

// explainCommand returns the "explain" command, which prints the console's diagnosis as plain text.
func explainCommand() *cobra.Command {
	var c consoleClient
	var kind, field, from, to string
	x := &cobra.Command{
		Use: "explain MESSAGE|KEY|GROUP|APPLICATION", Args: argsFromUse,
		Short: "Explain what happened to a message, a key, a business ID or a trace, or what is wrong with a consumer group or an application",
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"what": {args[0]}}
			if kind != "" {
				q.Set("kind", kind)
			}
			if field != "" {
				q.Set("field", field)
			}
			if err := setRange(q, from, to); err != nil {
				return err
			}
			short := c.output == "text" && !wantsDetails(cmd)
			if short {
				q.Set("subject", "1")
			}
			var e api.Explanation
			err := c.call(cmd, "/api/v1/explain", q, &e, func(w io.Writer) {
				if short {
					c.briefPrinter(cmd, w).Explanation(&e)
				} else {
					_, _ = io.WriteString(w, e.Text)
				}
			})
			if err == nil && c.output == "text" && e.Kind == "nothing" && len(e.Parts) == 0 {
				err = fmt.Errorf("nothing to explain")
			}
			return err
		},
	}
	c.flags(x)
	addDetailsFlag(x, "show all evidence, whole IDs and recent changes, as text for a ticket")
	x.Flags().StringVar(&kind, "kind", "", "how to interpret an ambiguous argument: message, key, trace, group or application")
	x.Flags().StringVar(&field, "field", "", fieldUsage)
	x.Flags().StringVar(&from, "from", "", `search for a key from this time, such as 2h or "2026-11-24 15:04" (default the start of the trail)`)
	x.Flags().StringVar(&to, "to", "", "search for a key up to this time (default now)")
	return x
}
