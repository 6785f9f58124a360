package security

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

const teamsPath = "/api/v1/teams"

// TeamCommand returns the "contrail team" command.
func TeamCommand() *cobra.Command {
	var c cli.ConsoleClient
	var b api.SetTeam
	var topics, groups []string
	var receiver string
	t := &cobra.Command{Use: "team", Short: "Manage teams, whose members have access to the topics and groups that they own"}
	c.Flags(t)
	change := func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("topic") {
			b.Topics = &topics
		}
		if cmd.Flags().Changed("group") {
			b.Groups = &groups
		}
		if cmd.Flags().Changed("receiver") {
			b.Receiver = &receiver
		}
		b.Delete = cmd.Name() == "delete"
		var changed api.TeamChanged
		return c.Send(cmd, teamsPath+"/"+url.PathEscape(args[0]), b, &changed, func(w io.Writer) {
			printTeams(w, changed.After)
			if b.DryRun {
				fmt.Fprintln(cmd.ErrOrStderr(), "dry run: nothing was changed")
			}
		})
	}
	set := &cobra.Command{
		Use: "set NAME", Short: "Create a team, or change its members or what it owns", Args: cli.ArgsFromUse, RunE: change,
		Example: "  contrail team set payments --topic 'pay-*' --group 'pay-*' --join ann,bo\n  contrail team set payments --leave bo",
	}
	f := set.Flags()
	f.StringSliceVar(&topics, "topic", nil, "own this topic, or those with this prefix and *; repeatable, and replaces the list")
	f.StringSliceVar(&groups, "group", nil, "own this consumer group, or those with this prefix and *; repeatable, and replaces the list")
	f.StringVar(&receiver, "receiver", "", "send the team's alerts here unless another of its receivers gets them; empty for none")
	f.StringSliceVar(&b.Join, "join", nil, "add this user; repeatable")
	f.StringSliceVar(&b.Leave, "leave", nil, "remove this user; repeatable")
	f.BoolVar(&b.Adopt, "adopt", false, "take over the users, topics and groups that have the team's name as a label")
	remove := &cobra.Command{
		Use: "delete NAME", Short: "Delete a team, after which its name is only a label", Args: cli.ArgsFromUse, RunE: change,
		Example: "  contrail team delete payments",
	}
	for _, sub := range []*cobra.Command{set, remove} {
		sub.Flags().BoolVar(&b.DryRun, "dry-run", false, "show the result without changing anything")
	}
	t.AddCommand(set, remove, &cobra.Command{
		Use: "list", Short: "List the teams with their members and what they own", Args: cli.ArgsFromUse,
		Example: "  contrail team list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var all api.Teams
			return c.Call(cmd, teamsPath, nil, &all, func(w io.Writer) { printTeams(w, all.Teams...) })
		},
	})
	return connect.Ignores(t, "lang", "unmask")
}

func printTeams(w io.Writer, teams ...api.Team) {
	list := func(names ...string) string { return cmp.Or(strings.Join(names, ","), "-") }
	terminal.WriteRow(w, "TEAM", "GRANTS ACCESS", "MEMBERS", "TOPICS", "GROUPS", "RECEIVER")
	for _, t := range teams {
		grants := "yes"
		if !t.Defined {
			grants = "no (only a label)"
		} else if !t.Grants {
			grants = "no (saved without sign-in)"
		}
		terminal.WriteRow(w, t.Name, grants, list(t.Members...), list(t.Topics...), list(t.Groups...), list(t.Receiver))
	}
}
