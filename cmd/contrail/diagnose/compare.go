package diagnose

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// compareFlags maps the flags of "compare" to API parameters.
var compareFlags = []struct{ flag, param, help string }{
	{"topic", "topic", "only messages in this topic"}, {"group", "group", "only messages delivered to this consumer group"},
	{"against", "against", "baseline: rest (all other messages, the default) or earlier (an equally long range before --from)"},
	{"tag", "tag", "if SET is matching: select messages with this tag"},
	{"key", "key", "if SET is matching: select messages with this key or business ID"},
	{"field", "field", cli.FieldUsage},
	{"producer-group", "producerGroup", "if SET is matching: select messages sent by this producer group"},
	{"client", "client", "if SET is matching: select messages sent by this client ID or address"},
}

// CompareCommand returns the "contrail compare" command.
func CompareCommand() *cobra.Command {
	var c cli.ConsoleClient
	values := map[string]*string{}
	var from, to string
	var least time.Duration
	s := &cobra.Command{
		Use: "compare SET", Args: cli.ArgsFromUse,
		Short: "Find what sets some messages apart from the others",
		Long: "Find what sets some messages apart from the others. SET is one of " + strings.Join(compare.Sets, ", ") + ".\n\n" +
			"The manual (docs/diagnosis.md) explains which attributes are compared.",
		Example: "  contrail compare late --topic orders --group billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			q := url.Values{"set": {args[0]}}
			for param, v := range values {
				if *v != "" {
					q.Set(param, *v)
				}
			}
			if least > 0 {
				q.Set("least", fmt.Sprint(least.Microseconds()))
			}
			if from == "" {
				from = time.Now().Add(-time.Hour).UTC().Format(time.RFC3339)
			}
			if err := cli.SetRecentRange(q, from, to, time.Now()); err != nil {
				return err
			}
			var a api.Comparison
			return c.Call(cmd, "/api/v1/compare", q, &a, func(w io.Writer) { printComparison(w, &a) })
		},
	}
	c.Flags(s)
	for _, f := range compareFlags {
		values[f.param] = s.Flags().String(f.flag, "", f.help)
	}
	s.Flags().StringVar(&from, "from", "", "start of the time range, such as 2026-11-24T15:04:05Z (default an hour ago)")
	s.Flags().StringVar(&to, "to", "", "end of the time range (default now)")
	s.Flags().Var((*parse.DurationFlag)(&least), "least",
		"if SET is late or slow: minimum time until delivery (late) or from delivery to ack (slow) (default: the slowest 5%)")
	return s
}

func printComparison(w io.Writer, a *api.Comparison) {
	if a.Answer != trail.Found {
		fmt.Fprintln(w, cli.EmptyResultText(a.Answer, a.Reason, "No messages were stored in this time range."))
		return
	}
	terminal.WriteRow(w, a.Text)
	if len(a.Findings) > 0 {
		terminal.WriteRow(w, "CHOSEN", "OTHERS", "THEY", "EXAMPLE")
	}
	for _, x := range a.Findings {
		f := &x.Finding
		terminal.WriteRow(w, ratio(f.Chosen, f.ChosenOf), ratio(f.Others, f.OthersOf), x.Text, strings.Join(f.Examples[:1], ""))
	}
	fmt.Fprintln(w, comparisonBasis(a))
}

func ratio(n, of int) string { return fmt.Sprintf("%d of %d", n, of) }

// comparisonBasis describes the messages and the time range that a comparison is based on.
func comparisonBasis(a *api.Comparison) string {
	text := fmt.Sprintf("compared %d of %s with %d of %s, stored from %s to %s", a.ChosenCompared,
		format.Plural(a.ChosenFound, "selected message"), a.OthersCompared, format.Plural(a.OthersFound, "other"),
		terminal.FormatTime(a.Looked.FromMicros/1000), terminal.FormatTime(a.Looked.ToMicros/1000))
	if a.Looked.Share < 1 {
		text += fmt.Sprintf("; sampled %.3g%% of %s in %s", 100*a.Looked.Share, format.Plural(a.Looked.Stored, "message"),
			format.Plural(a.Looked.Moments, "time slice"))
	}
	return text + fmt.Sprintf("; read the properties and bodies of %d", a.Properties.Read)
}
