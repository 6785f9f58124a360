package dlq

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// Shell is what the command shares with others.
type Shell struct {
	// Groups are the broker groups to ask.
	Groups func() ([]inspect.BrokerGroup, error)
	// Show prints v as JSON, or a head line and a table.
	Show  func(out io.Writer, v any, head string, table func(io.Writer)) error
	Limit *int                 // letters to list of each broker group
	Args  cobra.PositionalArgs // wants what a command's Use names
}

// Command is `dlq` without the flags that say where to ask.
func Command(w *Shell) *cobra.Command {
	c := &cobra.Command{Use: "dlq", Short: "Dead letters of consumer groups: list, export and resend them"}
	var l letters
	list := &cobra.Command{
		Use: "list GROUP", Short: "A group's dead letters, oldest first", Args: w.Args,
		RunE: func(cmd *cobra.Command, args []string) error { return w.list(cmd.OutOrStdout(), args[0], l) },
	}
	list.Flags().Int64Var(&l.from, "offset", 0, "begin at this offset")
	list.Flags().StringVar(&l.reason, "reason", "", "only those that died so: "+reasonNames)
	var r admin.Resend
	var change changeFlags
	again := &cobra.Command{
		Use:   "resend GROUP OFFSET…",
		Short: "Resend dead letters to their group; one that was resent before is left alone",
		Args:  w.Args,
		Long:  "The letters are named by their offsets, as `dlq list` tells them. They go to the group's retry topic: no other group gets them. The copies may differ from their letters, which stay as they are.",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r.Change, err = change.change(cmd.InOrStdin(), len(args)-1)
			if err != nil {
				return err
			}
			return w.resend(cmd.OutOrStdout(), args[0], args[1:], r)
		},
	}
	again.Flags().BoolVar(&r.Again, "again", false, "also those that were resent before")
	again.Flags().StringVar(&r.By, "by", "", "who asks, for the trail")
	change.flags(again.Flags())
	c.AddCommand(list, again, exportCommand(w.Args))
	return c
}
