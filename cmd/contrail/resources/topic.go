package resources

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

// TopicCommand returns the "contrail topic" command.
func TopicCommand() *cobra.Command {
	w, q := &brokerClient{cli.BrokerClient{Output: "text"}}, &admin.Queues{}
	c := &cobra.Command{Use: "topic",
		Short: "Manage topics and their queues"}
	w.UseBroker(c)
	update := &cobra.Command{
		Use:   "update TOPIC",
		Short: "Change a topic's queue counts, or extend it to broker groups that do not have it", Args: cli.ArgsFromUse,
		Long:    "Change a topic's queue counts, or extend it to broker groups that do not have it. As in RocketMQ, removing queues takes two steps: lower --write-queues first, and lower --read-queues once consumers have drained the removed queues.",
		Example: "  contrail topic update orders --write-queues 4",
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Groups = w.BrokerGroups
			return w.updateTopic(cmd.OutOrStdout(), args[0], *q)
		},
	}
	update.Flags().Int32Var(&q.Read, "read-queues", 0, "number of read queues in each broker group (default unchanged)")
	update.Flags().Int32Var(&q.Write, "write-queues", 0, "number of write queues in each broker group (default unchanged)")
	var to int32
	add := &cobra.Command{
		Use: "add-queues TOPIC", Short: "Add queues to a topic; existing messages and offsets are not affected",
		Args:    cli.ArgsFromUse,
		Example: "  contrail topic add-queues orders --to 32",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("to") {
				return errors.New("--to is required: pass the new number of queues in each broker group")
			}
			if to <= 0 {
				return fmt.Errorf("invalid --to %d: must be a positive number of queues", to)
			}
			return w.updateTopic(cmd.OutOrStdout(), args[0],
				admin.Queues{Read: to, Write: to, Grow: true, Force: q.Force, Groups: w.BrokerGroups})
		},
	}
	add.Flags().Int32Var(&to, "to", 0, "new number of queues in each broker group")
	for _, change := range []*cobra.Command{update, add} {
		change.Flags().BoolVar(&q.Force, "force", false, "go ahead even if ordered messages could be overtaken")
	}
	c.AddCommand(w.listTopicsCommand(), w.showTopicCommand(), w.createTopicCommand(), w.deleteTopicCommand())
	connect.AcceptsToken(c.Commands()...)
	c.AddCommand(replacedBySet(update), replacedBySet(add), connect.Rejects(topicIDsCommand(), "groups"),
		connect.Rejects(annotateCommand(api.KindTopic, "topic", "orders"), "groups"),
		connect.Rejects(setCommand(setting.Topics, api.KindTopic, "Change or preview a topic's queues, retention, owner and other settings",
			"  contrail topic set orders --queues 32\n  contrail topic set orders --team payments --runbook https://wiki.example.com/orders\n"+
				"  contrail topic set clicks --keep-for 1d --dry-run\n  contrail topic set payments --keep-for 1y --dedup-window 5m\n"+
				"  contrail topic set orders --id-fields orderCode,buyer.id"), "groups"))
	return c
}

func (w *brokerClient) updateTopic(out io.Writer, name string, q admin.Queues) error {
	if q.Read < 0 || q.Write < 0 || q.Read == 0 && q.Write == 0 {
		return fmt.Errorf("invalid --read-queues %d, --write-queues %d: pass a positive number for at least one of them",
			q.Read, q.Write)
	}
	done, err := w.UpdateTopic(name, q)
	if r, ok := errors.AsType[*admin.BrokerError](err); ok && r.Code == service.CodeNoPermission {
		return fmt.Errorf("%w; contrail topic set needs permission only for the topic", err)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "updated topic %s in %s; clients will see the change at their next route refresh, within 30s\n", name,
		strings.Join(done, ", "))
	return nil
}
