package tracking

import (
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/ui/api"
)

// lookupMargin is the time for the node's last lookup, after the wait itself has ended.
const lookupMargin = 30 * time.Second

// WaitCommand returns the "contrail wait" command.
func WaitCommand() *cobra.Command {
	var c cli.ConsoleClient
	var group, field, outcome, topic, tag, timeout, from string
	var expected bool
	x := &cobra.Command{
		Use: "wait KEY", Args: cli.ArgsFromUse,
		Short: "Wait until a consumer group has consumed or dead-lettered the messages with a key or a business ID",
		Long: "Wait until a consumer group has consumed or dead-lettered the messages with a key or a business ID. Another outcome or a timeout " +
			"is an error that explains what happened instead.",
		Example: "  contrail wait order-8841 --group billing\n  contrail wait order-8842 --group billing --for dead-letter --timeout 10s",
		RunE: func(cmd *cobra.Command, args []string) error {
			limit, err := parse.Duration(timeout)
			if err != nil {
				return fmt.Errorf("--timeout: %w", err)
			}
			c.Timeout = limit + lookupMargin
			q := url.Values{"group": {group}, "for": {outcome}, "topic": {topic}, "tag": {tag}, "timeout": {limit.String()}}
			if field != "" {
				q.Set("field", field)
			}
			if expected {
				q.Set("expected", "1")
			}
			if err := cli.SetRange(q, from, ""); err != nil {
				return err
			}
			var o api.KeyOutcome
			return c.Call(cmd, "/api/v1/keys/"+url.PathEscape(args[0])+"/wait", q, &o, func(w io.Writer) {
				text := o.Verdict.Text
				if o.Verdict.WasBroadcast() {
					text = "Received in broadcasting mode, in which consumers do not report whether they succeeded."
				}
				fmt.Fprintf(w, "%s: %s\n", o.Verdict.Group, cli.OneLine(text))
				if o.Field != "" {
					fmt.Fprintf(w, "Found by the business ID in %s.\n", cli.OneLine(o.Field))
				}
			})
		},
	}
	c.Flags(x)
	f := x.Flags()
	f.StringVar(&group, "group", "", "the consumer group (required)")
	f.StringVar(&outcome, "for", "consumed", "the outcome to wait for: consumed or dead-letter")
	f.BoolVar(&expected, "expected", false, "the dead letter is part of the test, and does not fail a run of contrail dev --strict")
	f.StringVar(&topic, "topic", "", "consider only the messages of this topic")
	f.StringVar(&tag, "tag", "", "consider only the messages with this tag")
	f.StringVar(&field, "field", "", cli.FieldUsage)
	f.StringVar(&timeout, "timeout", "30s", "how long to wait, at most 10m")
	f.StringVar(&from, "from", "", "consider only the messages since this time, such as 5m (default the start of the trail)")
	_ = x.MarkFlagRequired("group") // it fails only for an undefined flag
	return x
}
