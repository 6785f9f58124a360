package resources

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/ui/api"
)

func (w *brokerClient) deleteTopicCommand() *cobra.Command {
	apply, force := false, false
	c := &cobra.Command{
		Use: "delete TOPIC", Short: "Delete a topic and its messages; a dry run unless --yes is given", Args: cli.ArgsFromUse,
		Long: "Delete a topic and its messages. Without --yes, the command only shows what would be deleted. The trail of the messages is kept. If log.autoCreateTopic is on, a producer that is still running will create the topic again.\n\n" +
			"The manual (docs/managing.md) explains what a deletion removes.",
		Example: "  contrail topic delete orders --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			return w.deleteTopic(cmd.OutOrStdout(), args[0], apply, force)
		},
	}
	c.Flags().BoolVar(&apply, "yes", false, "delete the topic instead of doing a dry run")
	c.Flags().BoolVar(&force, "force", false,
		"delete the topic even if it has online consumers; if it is created again, they start at its first message")
	return c
}

func (w *brokerClient) deleteGroupCommand() *cobra.Command {
	apply := false
	c := &cobra.Command{
		Use:     "delete GROUP",
		Short:   "Delete a consumer group with its offsets, retries and dead letters; a dry run unless --yes is given",
		Args:    cli.ArgsFromUse,
		Long:    "Delete a consumer group with its offsets, retries and dead letters. Without --yes, the command only shows what would be deleted. Stop the group's consumers first, or they would create the group again at different offsets.",
		Example: "  contrail group delete billing --yes",
		RunE: func(cmd *cobra.Command,
			args []string) error {
			return w.deleteGroup(cmd.OutOrStdout(), args[0], apply)
		},
	}
	c.Flags().BoolVar(&apply, "yes", false, "delete the group instead of doing a dry run")
	return c
}

func (w *brokerClient) deleteTopic(out io.Writer, name string, apply, force bool) error {
	t, err := w.findTopic(name)
	if err != nil {
		return err
	}
	if t.System {
		return &admin.BrokerError{Code: service.CodeNoPermission,
			Text: fmt.Sprintf("topic %s is a system topic and cannot be deleted", name)}
	}
	what := fmt.Sprintf("topic %s with %s", name, format.Plural(t.Messages, "message"))
	if readers := readersOf(&t); len(readers) > 0 {
		what += ", read by " + strings.Join(readers, ", ")
	}
	if apply && !force {
		if err := w.checkOffline(&t); err != nil {
			return err
		}
	}
	if w.View.Token() {
		return w.deleteInConsole(out, what, name, api.DeleteDefinitions{Topics: []string{name}, DryRun: !apply, Force: force})
	}
	return w.delete(out, what, name, apply, func(g *inspect.BrokerGroup) error { return w.DeleteTopicIn(g, name) })
}

// checkOffline returns an error if a consumer group is online and subscribes to t.
func (w *brokerClient) checkOffline(t *inspect.Topic) error {
	for _, name := range t.Groups {
		g, err := w.findGroup(name)
		if err != nil {
			return err
		}
		if manage.SubscribesOnline(&g, t.Name) {
			return fmt.Errorf("topic %s has online consumers in group %s; stop them first, or pass --force", t.Name, name)
		}
	}
	if !w.View.Team() {
		return nil
	}
	var plan api.ResourceChanges // it covers the groups that the user may not see
	err := w.View.Post(deletePath, api.DeleteDefinitions{Topics: []string{t.Name}, DryRun: true}, &plan)
	if err != nil {
		return fmt.Errorf("cannot check whether other teams are consuming topic %s: %w", t.Name, err)
	}
	if slices.ContainsFunc(plan.Changes, func(c api.ResourceChange) bool { return c.NeedsForce }) {
		return fmt.Errorf("topic %s has online consumers; stop them first, or pass --force", t.Name)
	}
	return nil
}

func (w *brokerClient) deleteGroup(out io.Writer, name string, apply bool) error {
	g, err := w.findGroup(name)
	if err != nil {
		return err
	}
	if err := manage.CheckGroupDeletion(&g); err != nil {
		return err
	}
	dead, err := w.Topics(message.DeadPrefix + name)
	if err != nil {
		return err
	}
	letters := int64(0)
	if len(dead) > 0 {
		letters = dead[0].Messages
	}
	backlog := format.Plural(g.LagMessages, "message") + " waiting"
	if g.Broadcasts() {
		backlog = "backlog unknown, because it broadcasts"
	}
	what := fmt.Sprintf("consumer group %s with its offsets (%s) and %s", name, backlog, format.Plural(letters, "dead letter"))
	if w.View.Token() {
		return w.deleteInConsole(out, what, message.RetryPrefix+name, api.DeleteDefinitions{Groups: []string{name}, DryRun: !apply})
	}
	return w.delete(out, what, message.RetryPrefix+name, apply, func(b *inspect.BrokerGroup) error { return w.DeleteGroupIn(b, name) })
}

// delete calls deleteIn for each selected broker group, or only prints what would be deleted if
// apply is false. Deleting something that is already gone succeeds, so the command can be run again
// after a failure. It also names the parked messages whose destination is topic.
func (w *brokerClient) delete(out io.Writer, what, topic string, apply bool, deleteIn func(*inspect.BrokerGroup) error) error {
	groups, err := w.SelectedGroups()
	if err != nil {
		return err
	}
	parked := w.countParked(groups, topic)
	for i := 0; apply && i < len(groups); i++ {
		if err := deleteIn(&groups[i]); err != nil {
			return fmt.Errorf("%s: %w (already deleted in %d of %d broker groups)", groups[i].Name, err, i, len(groups))
		}
	}
	return printDeletion(out, what, describeParked(parked, topic), apply)
}

func printDeletion(out io.Writer, what, warning string, applied bool) error {
	text := "would delete %s. This was a dry run; pass --yes to apply it.\n%s"
	if applied {
		text = "deleted %s\n%s"
	}
	_, err := fmt.Fprintf(out, text, what, warning)
	return err
}

// countParked counts the messages that outlast the deletion of a topic.
func (w *brokerClient) countParked(groups []inspect.BrokerGroup, topic string) (p inspect.ParkedMessages) {
	for i := range groups {
		if found, err := w.PreviewDeletion(&groups[i], topic); err != nil {
			p.Incomplete = true
		} else if len(found) > 0 {
			p.Add(found[0].Parked)
		}
	}
	return p
}

// describeParked returns a warning about the parked messages of a topic, or "" if there are none.
func describeParked(p inspect.ParkedMessages, topic string) string {
	var kinds []string
	if p.Scheduled > 0 {
		kinds = append(kinds, format.Plural(p.Scheduled, "scheduled message"))
	}
	if p.Transactions > 0 {
		kinds = append(kinds, format.Plural(p.Transactions, "open transaction"))
	}
	if p.Incomplete {
		kinds = append(kinds, "any scheduled messages and open transactions that could not be counted")
	}
	if len(kinds) == 0 {
		return ""
	}
	return fmt.Sprintf("warning: the deletion does not cancel %s; each is delivered if %s exists again by then, and is otherwise dropped\n",
		strings.Join(kinds, " and "), topic)
}
