package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"

	"github.com/spf13/cobra"
)

func topicCommand() *cobra.Command {
	w, q := &target{output: "text"}, &admin.Queues{}
	c := &cobra.Command{Use: "topic",
		Short: "Topics: what they keep, how many queues they have, and in which broker groups"}
	w.place(c.PersistentFlags())
	update := &cobra.Command{
		Use:   "update TOPIC",
		Short: "Change the number of queues, or extend a topic onto broker groups that do not have it", Args: asUsed,
		Long: "Fewer queues take two steps, as in RocketMQ: first --write-queues; then --read-queues, once the groups have read what the queues hold.",
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Groups = w.in
			return w.updateTopic(cmd.OutOrStdout(), args[0], *q)
		},
	}
	update.Flags().Int32Var(&q.Read, "read-queues", 0, "in each broker group; 0: as many as there are")
	update.Flags().Int32Var(&q.Write, "write-queues", 0, "in each broker group; 0: as many as there are")
	var to int32
	add := &cobra.Command{
		Use: "add-queues TOPIC", Short: "Let a topic have more queues; what is stored and read so far stays as it is",
		Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error {
			return w.updateTopic(cmd.OutOrStdout(), args[0],
				admin.Queues{Read: to, Write: to, Grow: true, Groups: w.in})
		},
	}
	add.Flags().Int32Var(&to, "to", 0, "queues in each broker group from now on")
	c.AddCommand(w.listTopicsCommand(), w.showTopicCommand(), w.createTopicCommand(), update, add,
		w.deleteTopicCommand())
	return c
}

func (w *target) updateTopic(out io.Writer, name string, q admin.Queues) error {
	if q.Read < 0 || q.Write < 0 || q.Read == 0 && q.Write == 0 {
		return fmt.Errorf("--read-queues %d, --write-queues %d: numbers from 1 on are possible, one of both at least",
			q.Read, q.Write)
	}
	done, err := w.Topic(name, q)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "topic %s changed in %s; clients take it with their next look at the route, within 30 s\n", name,
		strings.Join(done, ", "))
	return nil
}
