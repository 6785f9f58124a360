package security

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// MaskingCommand returns the "contrail masking" command.
func MaskingCommand() *cobra.Command {
	var c cli.ConsoleClient
	var b api.SetMasking
	m := &cobra.Command{Use: "masking", Short: "Hide fields, properties and keys of a topic from the console and the API"}
	c.Flags(m)
	change := func(cmd *cobra.Command, args []string) error {
		b.Delete = cmd.Name() == "delete"
		var trial api.MaskingTrial
		return c.Send(cmd, "/api/v1/topics/"+url.PathEscape(args[0])+"/masking", b, &trial, func(w io.Writer) {
			printMaskingTrial(w, args[0], &b, &trial)
		})
	}
	set := &cobra.Command{
		Use: "set TOPIC", Short: "Replace a topic's masking rule, and try it on the newest messages", Args: cli.ArgsFromUse, RunE: change,
		Long: "Replace a topic's masking rule, and try it on the newest messages.\n\n" +
			"When names are matched, letter case, - and _ are ignored. A field such as card.number also matches in arrays and " +
			"in JSON that is wrapped in a string, and * matches any one name. --keys also hides the message group.\n\n" +
			"The manual (docs/audit.md) explains what masking covers.",
		Example: "  contrail masking set orders --field card.number --field email --property phone --unmask-team payments",
	}
	f := set.Flags()
	f.StringSliceVar(&b.Rule.Fields, "field", nil, "hide this field of JSON and Protobuf bodies, at any depth; repeatable")
	f.StringSliceVar(&b.Rule.Properties, "property", nil, "hide this user property, or all with *; repeatable")
	f.BoolVar(&b.Rule.Keys, "keys", false, "hide the message keys")
	f.BoolVar(&b.Rule.Body, "body", false, "hide the whole body")
	f.StringSliceVar(&b.Rule.UnmaskUsers, "unmask-user", nil, "let this user ask for the hidden values; repeatable")
	f.StringSliceVar(&b.Rule.UnmaskTeams, "unmask-team", nil, "let this team's members ask for the hidden values; repeatable")
	remove := &cobra.Command{
		Use: "delete TOPIC", Short: "Delete a topic's masking rule", Args: cli.ArgsFromUse, RunE: change,
		Example: "  contrail masking delete orders",
	}
	for _, sub := range []*cobra.Command{set, remove} {
		sub.Flags().BoolVar(&b.DryRun, "dry-run", false, "show the result without changing anything")
	}
	m.AddCommand(set, remove, &cobra.Command{
		Use: "list", Short: "List the masking rules", Args: cli.ArgsFromUse, Example: "  contrail masking list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var all api.Masking
			return c.Call(cmd, "/api/v1/masking", nil, &all, func(w io.Writer) {
				terminal.WriteRow(w, "TOPIC", "HIDES", "UNMASK USERS", "UNMASK TEAMS", "CHANGED", "BY")
				for _, t := range all.Topics {
					terminal.WriteRow(w, t.Topic, hiddenText(&t.Rule), cmp.Or(strings.Join(t.Rule.UnmaskUsers, ","), "-"),
						cmp.Or(strings.Join(t.Rule.UnmaskTeams, ","), "-"), terminal.FormatTime(t.ChangedAt), t.ChangedBy)
				}
			})
		},
	})
	return connect.Ignores(m, "lang", "unmask")
}

// hiddenText lists the values that a rule hides.
func hiddenText(r *api.MaskingRule) string {
	var parts []string
	if r.Keys {
		parts = append(parts, "keys")
	}
	if r.Body {
		parts = append(parts, "body")
	}
	for _, field := range r.Fields {
		parts = append(parts, "field "+field)
	}
	for _, name := range r.Properties {
		parts = append(parts, "property "+name)
	}
	return strings.Join(parts, ", ")
}

func printMaskingTrial(w io.Writer, topic string, b *api.SetMasking, t *api.MaskingTrial) {
	if b.Delete {
		fmt.Fprintf(w, "Without its rule, nothing in %s is masked.\n", topic)
	} else {
		fmt.Fprintf(w, "The rule for %s hides: %s.\nIt was tried on %s", topic, hiddenText(&t.Rule), format.Plural(t.Messages, "message"))
		if t.Hidden > 0 && !t.Rule.Body {
			fmt.Fprintf(w, ", of which %d cannot be parsed and are hidden entirely", t.Hidden)
		}
		fmt.Fprintln(w, ".")
	}
	if len(t.Unmatched) > 0 {
		fmt.Fprintf(w, "Warning: none of them has %s. Check the spelling.\n", strings.Join(t.Unmatched, ", "))
	}
	if b.DryRun {
		fmt.Fprintln(w, "This was a dry run; nothing was changed.")
	}
}
