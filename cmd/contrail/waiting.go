package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/dlq"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

func scheduleCommand() *cobra.Command {
	w := &target{}
	c := &cobra.Command{Use: "schedule", Short: "Delayed and scheduled messages: what waits, and cancelling it"}
	w.flags(c)
	c.AddCommand(&cobra.Command{
		Use: "list", Short: "The messages that are due next", Args: asUsed,
		RunE: func(cmd *cobra.Command, _ []string) error { return w.listScheduled(cmd.OutOrStdout()) },
	}, &cobra.Command{
		Use:   "cancel TOPIC HANDLE",
		Short: "Cancel a scheduled message by the handle that its send, or `schedule list`, told", Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error {
			return w.cancelScheduled(cmd.OutOrStdout(), args[0], args[1])
		},
	})
	return c
}

func (w *target) listScheduled(out io.Writer) error {
	all := inspect.ScheduledList{Messages: []inspect.Scheduled{}}
	if err := gather(w, wire.Scheduled, all.Add); err != nil {
		return err
	}
	slices.SortStableFunc(all.Messages, func(a, b inspect.Scheduled) int { return cmp.Compare(a.Due, b.Due) })
	head := fmt.Sprintf("%d messages wait; %d were scheduled, %d fired, %d cancelled", all.Pending, all.Scheduled,
		all.Fired, all.Cancelled)
	return w.show(out, all, head, func(t io.Writer) {
		line(t, "DUE", "TOPIC", "UNIQ_KEY", "KEYS", "ATTEMPTS", "HANDLE")
		for _, m := range all.Messages {
			line(t, millis(m.Due), m.Topic, m.UniqKey, m.Keys, strconv.Itoa(int(m.Attempts)), m.Handle)
		}
	})
}

func (w *target) cancelScheduled(out io.Writer, topic, handle string) error {
	groups, err := w.chosen()
	if err == nil {
		err = admin.CancelScheduled(groups, topic, handle)
	}
	if err == nil {
		fmt.Fprintln(out, "cancelled")
	}
	return err
}

func txnCommand() *cobra.Command {
	w, group := &target{}, ""
	c := &cobra.Command{Use: "txn", Short: "Transactions: half messages that nobody decided yet"}
	w.flags(c)
	list := &cobra.Command{
		Use: "list", Short: "The oldest open transactions", Args: asUsed,
		RunE: func(cmd *cobra.Command, _ []string) error { return w.listTransactions(cmd.OutOrStdout(), group) },
	}
	list.Flags().StringVar(&group, "producer-group", "", "of one producer group (default all)")
	c.AddCommand(list)
	for decision, short := range map[string]string{"commit": "Deliver a half message whose producers are gone",
		"rollback": "Drop a half message whose producers are gone"} {
		var offset, position int64
		d := &cobra.Command{
			Use: decision, Short: short, Args: asUsed,
			RunE: func(cmd *cobra.Command, _ []string) error {
				return w.decide(cmd.OutOrStdout(), decision, offset, position)
			},
		}
		d.Flags().Int64Var(&offset, "offset", -1, "the half message's offset, as txn list tells it")
		d.Flags().Int64Var(&position, "position", -1, "and its position")
		c.AddCommand(d)
	}
	return c
}

func (w *target) listTransactions(out io.Writer, group string) error {
	all := inspect.TransactionList{Halves: []inspect.Transaction{}}
	if err := gather(w, wire.Transactions, all.Add, rpc.Field{Name: "producerGroup", Value: group}); err != nil {
		return err
	}
	head := fmt.Sprintf("%d transactions are open; %d were begun, %d committed, %d rolled back, %d given up, with %d checks",
		all.Open, all.Begun, all.Committed, all.RolledBack, all.GivenUp, all.Checks)
	return w.show(out, all, head, func(t io.Writer) {
		line(t, "SINCE", "BROKER", "OFFSET", "POSITION", "TOPIC", "PRODUCER GROUP", "CHECKS", "UNIQ_KEY")
		for _, h := range all.Halves {
			line(t, millis(h.Stored), h.Broker, strconv.FormatInt(h.Offset, 10), strconv.FormatInt(h.Position, 10),
				h.Topic, h.Group, strconv.Itoa(int(h.Checks)), h.UniqKey)
		}
	})
}

func (w *target) decide(out io.Writer, decision string, offset, position int64) error {
	if offset < 0 || position < 0 {
		return fmt.Errorf("--offset %d, --position %d: name both, as txn list tells them", offset, position)
	}
	groups, err := w.chosen()
	if err != nil {
		return err
	}
	if len(groups) != 1 {
		return fmt.Errorf("--groups must name the half message's broker group; there are %v", admin.GroupNames(groups))
	}
	err = admin.Decide(&groups[0], decision, offset, position)
	if err == nil {
		fmt.Fprintf(out, "half message %d: %s\n", offset, decision)
	}
	return err
}

func dlqCommand() *cobra.Command {
	w := &target{}
	c := dlq.Command(&dlq.Shell{Groups: w.chosen, Show: w.show, Limit: &w.limit, Args: asUsed})
	w.flags(c)
	return c
}
