package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

func (w *target) deleteTopicCommand() *cobra.Command {
	apply, force := false, false
	c := &cobra.Command{
		Use: "delete TOPIC", Short: "Show what a topic holds, and with --yes delete it with its messages", Args: asUsed,
		Long: "Without --yes nothing is changed. The trail of its messages is kept. Producers that go on make the topic again where log.autoCreateTopic is on.",
		RunE: func(cmd *cobra.Command, args []string) error {
			return w.deleteTopic(cmd.OutOrStdout(), args[0], apply, force)
		},
	}
	c.Flags().BoolVar(&apply, "yes", false, "do it")
	c.Flags().BoolVar(&force, "force", false,
		"also while consumers are online; when the topic is made again they begin with its first message")
	return c
}

func (w *target) deleteGroupCommand() *cobra.Command {
	apply := false
	c := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Show what a consumer group leaves, and with --yes delete it with offsets, retries and dead letters",
		Args:  asUsed,
		Long:  "Without --yes nothing is changed. Its members must have ended: they would make the group again, somewhere else in its queues.",
		RunE: func(cmd *cobra.Command,
			args []string) error {
			return w.deleteGroup(cmd.OutOrStdout(), args[0], apply)
		},
	}
	c.Flags().BoolVar(&apply, "yes", false, "do it")
	return c
}

func (w *target) deleteTopic(out io.Writer, name string, apply, force bool) error {
	t, err := w.aTopic(name)
	if err != nil {
		return err
	}
	if t.System {
		return &admin.Refusal{Code: service.CodeNoPermission,
			Text: fmt.Sprintf("topic %s is the broker's own and cannot be deleted", name)}
	}
	what := fmt.Sprintf("topic %s with %s", name, plural(int(t.Messages), "message"))
	if len(t.Groups) > 0 {
		what += ", read by " + strings.Join(t.Groups, ", ")
	}
	if online, err := w.onlineAt(&t); err != nil || online != "" && apply && !force {
		return cmp.Or(err, fmt.Errorf("topic %s is read by %s, which is online: end its consumers first, or give --force",
			name, online))
	}
	return w.delete(out, what, apply, func(g *inspect.BrokerGroup) error { return dropTopic(g, name) })
}

// onlineAt is a consumer group with members that subscribe to a topic; "": there is none.
func (w *target) onlineAt(t *inspect.Topic) (string, error) {
	for _, name := range t.Groups {
		g, err := w.aGroup(name)
		if err != nil {
			return "", err
		}
		if g.Online && slices.ContainsFunc(g.Subscriptions,
			func(s inspect.Subscription) bool { return s.Topic == t.Name }) {
			return name, nil
		}
	}
	return "", nil
}

func dropTopic(g *inspect.BrokerGroup, name string) error {
	_, err := admin.AskGroup(g, wire.DeleteTopicInBroker, nil, rpc.Field{Name: "topic", Value: name})
	return err
}

func (w *target) deleteGroup(out io.Writer, name string, apply bool) error {
	g, err := w.aGroup(name)
	if err != nil {
		return err
	}
	if g.System {
		return &admin.Refusal{Code: service.CodeNoPermission,
			Text: fmt.Sprintf("consumer group %s is the cluster's own and cannot be deleted", name)}
	}
	switch {
	case len(g.Members) > 0:
		return fmt.Errorf("consumer group %s has %s online, %q first: end what consumes, or it makes the group again",
			name, plural(len(g.ClientIDs()), "member"), g.Members[0].ClientID)
	case g.Online:
		return fmt.Errorf("consumer group %s had members before its broker started a moment ago, and they may come back: ask again in a minute",
			name)
	}
	dead, err := w.topics(message.DeadPrefix + name)
	if err != nil {
		return err
	}
	letters := int64(0)
	if len(dead) > 0 {
		letters = dead[0].Messages
	}
	what := fmt.Sprintf("consumer group %s with its offsets (%s waiting) and %s", name,
		plural(int(g.LagMessages), "message"), plural(int(letters), "dead letter"))
	return w.delete(out, what, apply, func(b *inspect.BrokerGroup) error {
		for _, own := range []string{message.RetryPrefix, message.DeadPrefix} { // as mqadmin's deleteSubGroup
			if err := dropTopic(b, own+name); err != nil {
				return err
			}
		}
		// last, so that the command can be given again
		_, err := admin.AskGroup(b, wire.DeleteGroup, nil, rpc.Field{Name: "groupName", Value: name})
		return err
	})
}

// delete does it in one broker group after the other; what is gone already is no error, so that it can be given again.
func (w *target) delete(out io.Writer, what string, apply bool, in func(*inspect.BrokerGroup) error) error {
	if !apply {
		_, err := fmt.Fprintf(out, "would delete %s. Nothing is changed: give --yes to do it.\n", what)
		return err
	}
	groups, err := w.chosen()
	if err != nil {
		return err
	}
	for i := range groups {
		if err := in(&groups[i]); err != nil {
			return fmt.Errorf("%s: %w (deleted before: in %d of %d broker groups)", groups[i].Name, err, i, len(groups))
		}
	}
	_, err = fmt.Fprintf(out, "deleted %s\n", what)
	return err
}
