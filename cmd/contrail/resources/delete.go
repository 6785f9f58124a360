package resources

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

func (w *client) deleteTopicCommand() *cobra.Command {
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

func (w *client) deleteGroupCommand() *cobra.Command {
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

func (w *client) deleteTopic(out io.Writer, name string, apply, force bool) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	if _, err := w.findTopic(in, name); err != nil {
		return err
	}
	loss, err := w.delete(in, manage.DeleteDefinitions{Topics: []string{name}, DryRun: !apply, Force: force})
	if err != nil {
		return err
	}
	what := fmt.Sprintf("topic %s with %s", name, format.Plural(loss.Messages, "message"))
	if groups := readers(loss.Groups, loss.HiddenGroups); len(groups) > 0 {
		what += ", read by " + strings.Join(groups, ", ")
	}
	return printDeletion(out, what, describeParked(loss.Parked, name), apply)
}

func (w *client) deleteGroup(out io.Writer, name string, apply bool) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	if _, err := w.findGroup(in, name); err != nil {
		return err
	}
	loss, err := w.delete(in, manage.DeleteDefinitions{Groups: []string{name}, DryRun: !apply})
	if err != nil {
		return err
	}
	backlog := format.Plural(loss.Backlog, "message") + " waiting"
	if loss.BacklogUnknown {
		backlog = "backlog unknown, because it broadcasts"
	}
	what := fmt.Sprintf("consumer group %s with its offsets (%s) and %s", name, backlog, format.Plural(loss.DeadLetters, "dead letter"))
	return printDeletion(out, what, describeParked(loss.Parked, message.RetryPrefix+name), apply)
}

// delete returns the loss that a deletion causes. It previews the deletion first, because a preview reports an obstacle in fields.
func (w *client) delete(in transport.Selection, r manage.DeleteDefinitions) (*manage.ResourceLoss, error) {
	preview := r
	preview.DryRun = true
	change, err := w.Cluster.Delete(in, &preview)
	if err == nil && !r.DryRun {
		if change.NeedsForce && !r.Force {
			return nil, fmt.Errorf("topic %s has online consumers; stop them first, or pass --force", change.Name)
		}
		change, err = w.Cluster.Delete(in, &r)
	}
	return cmp.Or(change.Loss, &manage.ResourceLoss{}), err // there is none if only a description was left
}

func printDeletion(out io.Writer, what, warning string, applied bool) error {
	text := "would delete %s. This was a dry run; pass --yes to apply it.\n%s"
	if applied {
		text = "deleted %s\n%s"
	}
	_, err := fmt.Fprintf(out, text, what, warning)
	return err
}

// describeParked returns a warning about the parked messages of a topic, or "" if there are none.
func describeParked(p *inspect.ParkedMessages, topic string) string {
	if p == nil {
		return ""
	}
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
