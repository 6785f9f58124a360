package pending

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// ScheduleCommand returns the "contrail schedule" command.
func ScheduleCommand() *cobra.Command {
	w := &brokerClient{}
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
	connect.AcceptsToken(c.Commands()...)
	return c
}

func (w *brokerClient) listScheduled(out io.Writer) error {
	all := inspect.ScheduledList{Messages: []inspect.Scheduled{}}
	fromConsole := func() error {
		err := w.View.Get("/api/v1/scheduled/next", w.limitQuery(), &all)
		if w.Limit == 0 {
			all.Messages = []inspect.Scheduled{}
		}
		return err
	}
	if err := cli.Gather(&w.BrokerClient, wire.Scheduled, all.Add, fromConsole); err != nil {
		return err
	}
	slices.SortStableFunc(all.Messages, func(a, b inspect.Scheduled) int { return cmp.Compare(a.Due, b.Due) })
	head := fmt.Sprintf("%s pending; in total %d scheduled, %d fired, %d canceled",
		format.Plural(all.Pending, "message"), all.Scheduled, all.Fired, all.Cancelled)
	if w.View.Team() {
		head = teamTotal(format.Plural(all.Pending, "message")+" pending", all.Incomplete)
	}
	return w.Show(out, all, head, func(t io.Writer) {
		terminal.WriteRow(t, "DUE", "TOPIC", "UNIQ_KEY", "KEYS", "ATTEMPTS", "HANDLE")
		for _, m := range all.Messages {
			terminal.WriteRow(t, terminal.FormatMillis(m.Due), m.Topic, m.UniqKey, m.Keys, strconv.Itoa(int(m.Attempts)), m.Handle)
		}
	})
}

func (w *brokerClient) cancelScheduled(out io.Writer, topic, handle string) error {
	groups, err := w.SelectedGroups()
	if err != nil {
		return err
	}
	if w.View.Token() {
		err = w.cancelInConsole(groups, topic, handle)
	} else {
		err = admin.CancelScheduled(groups, topic, handle)
	}
	if err != nil {
		return err
	}
	return w.Show(out, map[string]any{"topic": topic, "handle": handle, "cancelled": true}, "cancelled", func(io.Writer) {})
}

// cancelInConsole is like admin.CancelScheduled.
func (w *brokerClient) cancelInConsole(groups []inspect.BrokerGroup, topic, handle string) error {
	if _, err := admin.GroupOfHandle(groups, handle); err != nil {
		return err
	}
	var result api.Cancelled
	if err := w.View.Post("/api/v1/scheduled/cancel", api.CancelScheduled{Topic: topic, Handle: handle}, &result); err != nil {
		return err
	}
	if result.Outcome != service.RecallCancelled {
		return errors.New(cmp.Or(result.Text, result.Outcome))
	}
	return nil
}
