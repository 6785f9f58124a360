package dlq

import (
	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// client runs the subcommands of "dlq".
type client struct{ cli.ClusterClient }

// Command returns the "contrail dlq" command.
func Command() *cobra.Command {
	w := &client{}
	c := &cobra.Command{Use: "dlq", Short: "List, export and resend dead letters"}
	var l listFilter
	list := &cobra.Command{
		Use: "list [GROUP]", Short: "List the consumer groups that have dead letters, or one group's dead letters, oldest first",
		Args: cli.ArgsFromUse, Example: "  contrail dlq list billing --reason failed\n  contrail dlq list",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return w.listGroups(cmd)
			}
			return w.list(cmd.OutOrStdout(), args[0], l)
		},
	}
	list.Flags().Int64Var(&l.from, "offset", 0, "offset to start at")
	list.Flags().StringVar(&l.reason, "reason", "", "only dead letters with this reason: "+reasonNames)
	var r admin.Resend
	var change changeFlags
	resend := &cobra.Command{
		Use:     "resend GROUP OFFSET…",
		Short:   "Resend dead letters to their consumer group, skipping those already resent",
		Args:    cli.ArgsFromUse,
		Long:    "Resend dead letters, given the offsets shown by \"dlq list\". A copy of each goes to the group's retry topic, so no other group receives it. Flags can modify the copies; the dead letters themselves never change.",
		Example: "  contrail dlq resend billing 0 1 2",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r.Change, err = change.change(cmd.InOrStdin(), len(args)-1)
			if err != nil {
				return err
			}
			return w.resend(cmd.OutOrStdout(), args[0], args[1:], r)
		},
	}
	resend.Flags().BoolVar(&r.Again, "again", false, "also resend dead letters that were already resent")
	resend.Flags().StringVar(&r.By, "by", "", "name of the operator, recorded in the trail")
	change.flags(resend.Flags())
	mark := &cobra.Command{
		Use: "mark GROUP OFFSET…", Short: "Mark dead letters as handled without a resend, so that they expire with the other messages",
		Args: cli.ArgsFromUse, Example: "  contrail dlq mark billing 0 1 2",
		RunE: func(cmd *cobra.Command, args []string) error { return w.mark(cmd.OutOrStdout(), args[0], args[1:]) },
	}
	c.AddCommand(list, connect.Ignores(resend, "limit"), connect.Ignores(mark, "limit"), exportCommand(), w.errorsCommand())
	w.Flags(c)
	return c
}
