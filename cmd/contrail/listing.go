package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

func (w *target) listTopicsCommand() *cobra.Command {
	all := false
	c := &cobra.Command{
		Use: "list", Short: "All topics, with what they keep and who reads them", Args: asUsed,
		RunE: func(cmd *cobra.Command, _ []string) error { return w.listTopics(cmd.OutOrStdout(), all) },
	}
	w.form(c.Flags())
	c.Flags().BoolVar(&all, "all", false, "also the broker's own, and consumer groups' retry and dead-letter topics")
	return c
}

func (w *target) showTopicCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "show TOPIC", Short: "A topic's queues: what each keeps, and when it got its last message", Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error { return w.showTopic(cmd.OutOrStdout(), args[0]) },
	}
	w.form(c.Flags())
	return c
}

func (w *target) listGroupsCommand() *cobra.Command {
	all := false
	c := &cobra.Command{
		Use: "list", Short: "All consumer groups, those with the most waiting messages first", Args: asUsed,
		RunE: func(cmd *cobra.Command, _ []string) error { return w.listGroups(cmd.OutOrStdout(), all) },
	}
	w.form(c.Flags())
	c.Flags().BoolVar(&all, "all", false, "also the cluster's own")
	return c
}

func (w *target) showGroupCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "show GROUP", Short: "Where a consumer group is in each queue, and who has it", Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error { return w.showGroup(cmd.OutOrStdout(), args[0]) },
	}
	w.form(c.Flags())
	return c
}

// topics asks for all topics, or for one with its queues.
func (w *target) topics(name string) ([]inspect.Topic, error) {
	var all []inspect.Topic
	err := gather(w, wire.InspectTopics, func(part []inspect.Topic) { all = append(all, part...) },
		rpc.Field{Name: "topic", Value: name})
	return admin.Merged(all, func(t *inspect.Topic) string { return t.Name }, admin.AddTopic), err
}

// aTopic is one that exists.
func (w *target) aTopic(name string) (inspect.Topic, error) {
	if name == "" {
		return inspect.Topic{}, &admin.Refusal{Code: service.CodeInvalidParameter, Text: "the topic's name is empty"}
	}
	found, err := w.topics(name)
	if err == nil && len(found) == 0 {
		err = &admin.Refusal{Code: service.CodeTopicNotExist,
			Text: fmt.Sprintf("no broker group has a topic %.127q; topic list tells them", name)}
	}
	if err != nil {
		return inspect.Topic{}, err
	}
	return found[0], nil
}

func (w *target) listTopics(out io.Writer, all bool) error {
	found, err := w.topics("")
	if err != nil {
		return err
	}
	count := len(found)
	if !all {
		found = slices.DeleteFunc(found, func(t inspect.Topic) bool {
			_, owned := message.OwnerOf(t.Name)
			return t.System || owned
		})
	}
	head := fmt.Sprintf("%s; %d others are the broker's or a consumer group's own (--all)", plural(len(found), "topic"),
		count-len(found))
	return w.show(out, append([]inspect.Topic{}, found...), head, func(out io.Writer) {
		line(out, "TOPIC", "MESSAGES KEPT", "LAST STORED", "READ BY", "SETTINGS (QUEUES OF ALL BROKER GROUPS)")
		for _, t := range found {
			line(out, t.Name, strconv.FormatInt(t.Messages, 10), millis(t.LastStored),
				cmp.Or(strings.Join(t.Groups, ","), "-"), topicWords(settingsOf(&t)))
		}
	})
}

func (w *target) showTopic(out io.Writer, name string) error {
	t, err := w.aTopic(name)
	if err != nil {
		return err
	}
	groups, err := w.chosen()
	if err != nil {
		return err
	}
	has, _, err := admin.TopicSettings(groups, name)
	if err != nil {
		return err
	}
	head := fmt.Sprintf("%s keeps %s; read by %s\nin %s", t.Name, plural(int(t.Messages), "message"),
		cmp.Or(strings.Join(t.Groups, ", "), "nobody"), inEach(has, topicWords))
	return w.show(out, t, head, func(out io.Writer) {
		line(out, "BROKER GROUP", "QUEUE", "FIRST", "NEXT", "LAST STORED")
		for _, q := range t.Queues {
			line(out, q.Broker, strconv.Itoa(int(q.ID)), strconv.FormatInt(q.Min, 10), strconv.FormatInt(q.Max, 10),
				millis(q.LastStored))
		}
	})
}

func (w *target) listGroups(out io.Writer, all bool) error {
	var found []inspect.Group
	if err := gather(w, wire.InspectGroups, func(part []inspect.Group) { found = append(found, part...) }); err != nil {
		return err
	}
	found = admin.Merged(found, func(g *inspect.Group) string { return g.Name }, admin.AddGroup)
	if !all {
		found = slices.DeleteFunc(found, func(g inspect.Group) bool { return g.System })
	}
	slices.SortStableFunc(found, func(a, b inspect.Group) int { return cmp.Compare(b.LagMessages, a.LagMessages) })
	reads, err := w.reads()
	if err != nil {
		return err
	}
	return w.show(out, append([]inspect.Group{}, found...), plural(len(found), "consumer group"), func(out io.Writer) {
		line(out, "GROUP", "WAITING", "OLDEST SINCE", "MEMBERS", "LAST SEEN", "TOPICS")
		for _, g := range found {
			line(out, g.Name, strconv.FormatInt(g.LagMessages, 10), millis(g.OldestWaiting),
				strconv.Itoa(len(g.ClientIDs())+g.Awaited), seen(&g), strings.Join(reads[g.Name], ","))
		}
	})
}

// reads are the topics of each consumer group, of one that is offline, too.
func (w *target) reads() (map[string][]string, error) {
	found, err := w.topics("")
	reads := map[string][]string{}
	for _, t := range found {
		if _, owned := message.OwnerOf(t.Name); owned {
			continue
		}
		for _, g := range t.Groups {
			reads[g] = append(reads[g], t.Name)
		}
	}
	return reads, err
}

func seen(g *inspect.Group) string {
	if g.Online {
		return "online"
	}
	return millis(g.LastSeen)
}

// aGroup is one that exists, with its queues.
func (w *target) aGroup(name string) (inspect.Group, error) {
	var all []inspect.Group
	if err := gather(w, wire.InspectGroup, func(g inspect.Group) { all = append(all, g) },
		rpc.Field{Name: "consumerGroup", Value: name}); err != nil {
		return inspect.Group{}, err
	}
	return admin.Merged(all, func(g *inspect.Group) string { return g.Name }, admin.AddGroup)[0], nil
}

func (w *target) showGroup(out io.Writer, name string) error {
	g, err := w.aGroup(name)
	if err != nil {
		return err
	}
	head := fmt.Sprintf("%s: %s waiting", g.Name, plural(int(g.LagMessages), "message"))
	if g.OldestWaiting > 0 {
		head += ", the oldest since " + millis(g.OldestWaiting)
	}
	if g.Online {
		head += "; " + plural(len(g.ClientIDs()), "member")
	} else {
		head += "; nobody is online"
	}
	groups, err := w.chosen()
	if err != nil {
		return err
	}
	has, _, err := admin.ConsumerSettings(groups, name)
	if err != nil {
		return err
	}
	if len(has) > 0 { // else it has only offsets
		head += "\nin " + inEach(has, groupWords)
	}
	whole := struct {
		inspect.Group
		Settings map[string]catalog.Group `json:"settings"` // by broker group
	}{g, has}
	return w.show(out, whole, head, func(out io.Writer) {
		line(out, "BROKER GROUP", "TOPIC", "QUEUE", "COMMITTED", "NEXT", "WAITING", "LAST COMMIT", "CLIENT")
		for _, q := range g.Queues {
			committed := "-"
			if q.Committed >= 0 {
				committed = strconv.FormatInt(q.Committed, 10)
			}
			line(out, q.Broker, q.Topic, queueName(q.QueueID), committed, strconv.FormatInt(q.Max, 10),
				strconv.FormatInt(q.Lag, 10), millis(q.LastCommit), q.Client)
		}
	})
}

// queueName returns the text for a table's queue column.
func queueName(id int32) string {
	if id == inspect.AllLite {
		return "lite topics"
	}
	return strconv.Itoa(int(id))
}
