package pending

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// TxnCommand returns the "contrail txn" command.
func TxnCommand() *cobra.Command {
	w, q := &client{}, inspect.TransactionQuery{}
	c := &cobra.Command{Use: "txn", Short: "List and resolve open or discarded transactions"}
	w.Flags(c)
	list := &cobra.Command{
		Use: "list", Short: "List open transactions, oldest first", Args: cli.ArgsFromUse,
		Example: "  contrail txn list --producer-group checkout",
		RunE:    func(cmd *cobra.Command, _ []string) error { return w.listTransactions(cmd.OutOrStdout(), q) },
	}
	list.Flags().StringVar(&q.Group, "producer-group", "", "only transactions of this producer group")
	list.Flags().BoolVar(&q.Discarded, "discarded", false, "list the discarded transactions that still need a decision")
	c.AddCommand(list)
	for decision, short := range map[string]string{
		inspect.DecideCommit:   "Commit an open or discarded transaction, which delivers its message",
		inspect.DecideRollback: "Roll back an open or discarded transaction, which drops its message",
		inspect.DecideCheck:    "Check a discarded transaction with its producers again",
	} {
		var offset, position int64
		d := &cobra.Command{
			Use: decision, Short: short, Args: cli.ArgsFromUse, Example: cli.Example("txn", decision, "--offset 17 --position 40960"),
			RunE: func(cmd *cobra.Command, _ []string) error {
				return w.decide(cmd.OutOrStdout(), decision, offset, position)
			},
		}
		d.Flags().Int64Var(&offset, "offset", -1, "offset of the half message, as shown by txn list (required)")
		d.Flags().Int64Var(&position, "position", -1, "position of the half message, as shown by txn list (required)")
		c.AddCommand(connect.Ignores(d, "limit"))
	}
	return c
}

func (w *client) listTransactions(out io.Writer, of inspect.TransactionQuery) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	all, err := w.Cluster.Transactions(in, of, w.Limit)
	if err != nil {
		return err
	}
	head := fmt.Sprintf("%s open; in total %d started, %d committed, %d rolled back, %d discarded, %s",
		format.Plural(all.Open, "transaction"), all.Begun, all.Committed, all.RolledBack, all.GivenUp,
		format.Plural(all.Checks, "check"))
	if w.Cluster.IsTeamUser() {
		head = teamTotal(format.Plural(all.Open, "transaction")+" open", all.Incomplete)
	}
	if of.Discarded {
		all.Halves = slices.DeleteFunc(all.Halves, func(h inspect.Transaction) bool { return !h.Discarded }) // during an upgrade
		head = describeDiscarded(&all, w.Limit)
	}
	return w.Show(out, all, head, func(t io.Writer) {
		terminal.WriteRow(t, "SINCE", "BROKER", "OFFSET", "POSITION", "TOPIC", "PRODUCER GROUP", "CHECKS", "UNIQ_KEY")
		for _, h := range all.Halves {
			terminal.WriteRow(t, terminal.FormatMillis(h.Stored), h.Broker, strconv.FormatInt(h.Offset, 10), strconv.FormatInt(h.Position, 10),
				h.Topic, h.Group, checksOf(&h), h.UniqKey)
		}
	})
}

func describeDiscarded(list *inspect.TransactionList, limit int) string {
	head := format.Plural(len(list.Halves), "discarded transaction") + " without a decision"
	if list.Incomplete || len(list.Halves) >= limit {
		head += "; there may be more"
	}
	if len(list.Halves) > 0 {
		head += "; use txn check, txn commit or txn rollback"
	}
	return head
}

func checksOf(h *inspect.Transaction) string {
	if h.Discarded {
		return "-"
	}
	return strconv.Itoa(int(h.Checks))
}

func (w *client) decide(out io.Writer, decision string, offset, position int64) error {
	if offset < 0 || position < 0 {
		return fmt.Errorf("invalid --offset %d, --position %d: pass both, as shown by txn list", offset, position)
	}
	in, err := w.Selection()
	if err != nil {
		return err
	}
	if len(in.Chosen) != 1 {
		return fmt.Errorf("--broker-group must name the half message's broker group, one of %v", manage.GroupNames(in.Chosen))
	}
	if err := w.Cluster.Decide(&in.Chosen[0], decision, offset, position); err != nil {
		return err
	}
	return w.Show(out, map[string]any{"brokerGroup": in.Chosen[0].Name, "offset": offset, "decision": decision},
		fmt.Sprintf("half message %d: %s", offset, decision), func(io.Writer) {})
}
