package pending

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// ScheduleCommand returns the "contrail schedule" command.
func ScheduleCommand() *cobra.Command {
	w := &client{}
	c := &cobra.Command{Use: "schedule", Short: "List and cancel delayed and scheduled messages"}
	w.Flags(c)
	c.AddCommand(&cobra.Command{
		Use: "list", Short: "List the scheduled messages that are due next", Args: cli.ArgsFromUse,
		Example: "  contrail schedule list --limit 50",
		RunE:    func(cmd *cobra.Command, _ []string) error { return w.listScheduled(cmd.OutOrStdout()) },
	}, connect.Ignores(&cobra.Command{
		Use:   "cancel TOPIC HANDLE",
		Short: "Cancel a scheduled message, given the handle from its send result or from \"schedule list\"", Args: cli.ArgsFromUse,
		Example: `  contrail schedule cancel orders "$HANDLE"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return w.cancelScheduled(cmd.OutOrStdout(), args[0], args[1])
		},
	}, "limit"))
	return c
}

func (w *client) listScheduled(out io.Writer) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	all, err := w.Cluster.Scheduled(in, w.Limit)
	if err != nil {
		return err
	}
	slices.SortStableFunc(all.Messages, func(a, b inspect.Scheduled) int { return cmp.Compare(a.Due, b.Due) })
	head := fmt.Sprintf("%s pending; in total %d scheduled, %d fired, %d canceled",
		format.Plural(all.Pending, "message"), all.Scheduled, all.Fired, all.Cancelled)
	if w.Cluster.IsTeamUser() {
		head = teamTotal(format.Plural(all.Pending, "message")+" pending", all.Incomplete)
	}
	return w.Show(out, all, head, func(t io.Writer) {
		terminal.WriteRow(t, "DUE", "TOPIC", "UNIQ_KEY", "KEYS", "ATTEMPTS", "HANDLE")
		for _, m := range all.Messages {
			terminal.WriteRow(t, terminal.FormatMillis(m.Due), m.Topic, m.UniqKey, m.Keys, strconv.Itoa(int(m.Attempts)), m.Handle)
		}
	})
}

func (w *client) cancelScheduled(out io.Writer, topic, handle string) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	if err := w.Cluster.CancelScheduled(in, topic, handle); err != nil {
		return err
	}
	return w.Show(out, map[string]any{"topic": topic, "handle": handle, "cancelled": true}, "cancelled", func(io.Writer) {})
}
