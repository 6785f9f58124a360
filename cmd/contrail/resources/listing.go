package resources

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

// client runs the commands that list, show, create and delete topics and consumer groups.
type client struct{ cli.ClusterClient }

func (w *client) listTopicsCommand() *cobra.Command {
	all := false
	c := &cobra.Command{
		Use: "list", Short: "List topics with their message counts and consumer groups", Args: cli.ArgsFromUse,
		Example: "  contrail topic list --all",
		RunE:    func(cmd *cobra.Command, _ []string) error { return w.listTopics(cmd.OutOrStdout(), all) },
	}
	w.OutputFlag(c.Flags())
	c.Flags().BoolVar(&all, "all", false, "include system, retry and dead-letter topics")
	return c
}

func (w *client) showTopicCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "show TOPIC", Short: "Show a topic's queues with their offsets and the time of their last message", Args: cli.ArgsFromUse,
		Example: "  contrail topic show orders",
		RunE:    func(cmd *cobra.Command, args []string) error { return w.showTopic(cmd.OutOrStdout(), args[0]) },
	}
	w.OutputFlag(c.Flags())
	return c
}

func (w *client) listGroupsCommand() *cobra.Command {
	all := false
	c := &cobra.Command{
		Use: "list", Short: "List consumer groups, largest backlog first", Args: cli.ArgsFromUse,
		Example: "  contrail group list --output json",
		RunE:    func(cmd *cobra.Command, _ []string) error { return w.listGroups(cmd.OutOrStdout(), all) },
	}
	w.OutputFlag(c.Flags())
	c.Flags().BoolVar(&all, "all", false, "include system groups")
	return c
}

func (w *client) showGroupCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "show GROUP", Short: "Show a consumer group's offset, backlog and consumer for each queue", Args: cli.ArgsFromUse,
		Example: "  contrail group show billing",
		RunE:    func(cmd *cobra.Command, args []string) error { return w.showGroup(cmd.OutOrStdout(), args[0]) },
	}
	w.OutputFlag(c.Flags())
	return c
}

// findTopic returns the named topic, or an error if it does not exist.
func (w *client) findTopic(in transport.Selection, name string) (inspect.Topic, error) {
	if name == "" {
		return inspect.Topic{}, errors.New("the topic name is empty")
	}
	found, err := w.Cluster.Topics(in, name)
	if err != nil {
		return inspect.Topic{}, err
	}
	if len(found) == 0 {
		return inspect.Topic{}, fmt.Errorf("topic %.127q %s; see contrail topic list", name, w.missing())
	}
	return found[0], nil
}

// findGroup returns the named consumer group with its queues, or an error if it does not exist.
func (w *client) findGroup(in transport.Selection, name string) (inspect.Group, error) {
	if name == "" {
		return inspect.Group{}, errors.New("the consumer group name is empty")
	}
	found, err := w.Cluster.ConsumerGroups(in, name)
	if err != nil {
		return inspect.Group{}, err
	}
	if len(found) == 0 {
		return inspect.Group{}, fmt.Errorf("consumer group %.127q %s; see contrail group list", name, w.missing())
	}
	return found[0], nil
}

// missing explains why a name was not found. To a team user, a hidden name looks the same.
func (w *client) missing() string {
	if w.Cluster.IsTeamUser() {
		return "does not exist, or you have no permission on it"
	}
	return "does not exist"
}

// readers returns the consumer groups that read a topic. A single placeholder replaces those that the user may not see.
func readers(visible []string, hasHidden bool) []string {
	if hasHidden {
		return append(slices.Clip(visible), "(groups of other teams)")
	}
	return visible
}

func (w *client) listTopics(out io.Writer, all bool) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	found, err := w.Cluster.Topics(in, "")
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
	head := fmt.Sprintf("%s; %s hidden (--all shows them)", format.Plural(len(found), "topic"),
		format.Plural(count-len(found), "system, retry or dead-letter topic"))
	return w.Show(out, append([]inspect.Topic{}, found...), head, func(out io.Writer) {
		terminal.WriteRow(out, "TOPIC", "MESSAGES KEPT", "LAST STORED", "READ BY", "SETTINGS (QUEUES OF ALL BROKER GROUPS)")
		for _, t := range found {
			terminal.WriteRow(out, t.Name, strconv.FormatInt(t.Messages, 10), terminal.FormatTime(t.LastStored),
				cmp.Or(strings.Join(readers(t.Groups, t.HiddenGroups), ","), "-"), DescribeTopic(settingsOf(&t))+describeShrunk(&t))
		}
	})
}

func (w *client) showTopic(out io.Writer, name string) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	t, err := w.findTopic(in, name)
	if err != nil {
		return err
	}
	has, err := w.Cluster.TopicSettings(in, name)
	if err != nil {
		return err
	}
	head := fmt.Sprintf("%s holds %s; read by %s\nin %s", t.Name, format.Plural(t.Messages, "message"),
		cmp.Or(strings.Join(readers(t.Groups, t.HiddenGroups), ", "), "no consumer group"), describeByBrokerGroup(has, DescribeTopic)+describeShrunk(&t))
	return w.Show(out, t, head, func(out io.Writer) {
		terminal.WriteRow(out, "BROKER GROUP", "QUEUE", "FIRST", "NEXT", "LAST STORED")
		for _, q := range t.Queues {
			terminal.WriteRow(out, q.Broker, strconv.Itoa(int(q.ID)), strconv.FormatInt(q.Min, 10), strconv.FormatInt(q.Max, 10),
				terminal.FormatTime(q.LastStored))
		}
	})
}

func (w *client) listGroups(out io.Writer, all bool) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	found, err := w.Cluster.ConsumerGroups(in, "")
	if err != nil {
		return err
	}
	if !all {
		found = slices.DeleteFunc(found, func(g inspect.Group) bool { return g.System })
	}
	slices.SortStableFunc(found, func(a, b inspect.Group) int { return cmp.Compare(b.LagMessages, a.LagMessages) })
	reads, err := w.topicsByGroup(in)
	if err != nil {
		return err
	}
	return w.Show(out, append([]inspect.Group{}, found...), format.Plural(len(found), "consumer group"), func(out io.Writer) {
		terminal.WriteRow(out, "GROUP", "WAITING", "RETRYING", "OLDEST SINCE", "MEMBERS", "LAST SEEN", "TOPICS")
		for _, g := range found {
			terminal.WriteRow(out, g.Name, backlogOf(&g, g.LagMessages), strconv.FormatInt(g.WaitingRetries, 10), terminal.FormatTime(g.OldestWaiting),
				strconv.Itoa(len(g.ClientIDs())+g.Awaited), lastSeen(&g), strings.Join(reads[g.Name], ","))
		}
	})
}

// topicsByGroup returns the topics that each consumer group reads, including offline groups.
func (w *client) topicsByGroup(in transport.Selection) (map[string][]string, error) {
	found, err := w.Cluster.Topics(in, "")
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

func lastSeen(g *inspect.Group) string {
	if g.Online {
		return "online"
	}
	return terminal.FormatTime(g.LastSeen)
}

func (w *client) showGroup(out io.Writer, name string) error {
	in, err := w.Selection()
	if err != nil {
		return err
	}
	g, err := w.findGroup(in, name)
	if err != nil {
		return err
	}
	head := fmt.Sprintf("%s: %s waiting", g.Name, format.Plural(g.LagMessages, "message"))
	if g.Broadcasts() {
		head = g.Name + ": backlog unknown, because broadcasting consumers keep their own offsets"
	}
	if g.OldestWaiting > 0 {
		head += ", the oldest since " + terminal.FormatTime(g.OldestWaiting)
	}
	head += filterNote(&g)
	if g.WaitingRetries > 0 {
		head += fmt.Sprintf("; %s waiting for a retry", format.Plural(g.WaitingRetries, "more message"))
	}
	if g.Online {
		head += "; " + format.Plural(len(g.ClientIDs()), "consumer")
	} else {
		head += "; no consumers are online"
	}
	if g.HiddenTopics {
		head += "; it also reads topics that you may not see, which count toward its backlog"
	}
	has, err := w.Cluster.GroupSettings(in, name)
	if err != nil {
		return err
	}
	if len(has) > 0 { // a group can have offsets but no settings
		head += "\nin " + describeByBrokerGroup(has, DescribeGroup)
	}
	for _, line := range describeRelease(&g) {
		head += "\n" + string(terminal.AppendEscaped(nil, []byte(line)))
	}
	whole := struct {
		inspect.Group
		Settings map[string]catalog.Group `json:"settings"` // by broker group
	}{g, has}
	return w.Show(out, whole, head, func(out io.Writer) {
		terminal.WriteRow(out, "BROKER GROUP", "TOPIC", "QUEUE", "COMMITTED", "NEXT", "WAITING", "LAST COMMIT", "CLIENT")
		for _, q := range g.Queues {
			committed := "-"
			if q.Committed >= 0 {
				committed = strconv.FormatInt(q.Committed, 10)
			}
			terminal.WriteRow(out, q.Broker, q.Topic, queueName(q.QueueID), committed, strconv.FormatInt(q.Max, 10),
				backlogOf(&g, q.Lag), terminal.FormatTime(q.LastCommit), q.Client)
		}
	})
}

// describeRelease returns lines about consumers that subscribe differently, the messages that wait for them, and evictions.
func describeRelease(g *inspect.Group) (lines []string) {
	for _, s := range g.Subscriptions {
		var ids []string
		for _, m := range g.Members {
			isSame := func(o inspect.Subscription) bool { return o.Topic == s.Topic && o.Expression == s.Expression }
			if slices.ContainsFunc(m.Subscriptions, isSame) {
				ids = append(ids, m.ClientID)
			}
		}
		if len(ids) > 0 && len(ids) < len(g.Members) {
			lines = append(lines, fmt.Sprintf("subscribed to %s with %q: %s", s.Topic, s.Expression, strings.Join(ids, ", ")))
		}
	}
	for _, w := range g.Waiting {
		count, whom := format.Plural(w.Messages, "message"), strings.Join(w.Consumers, ", ")
		if w.AtLeast {
			count = "at least " + count
		}
		lines = append(lines, fmt.Sprintf("%s of %s kept for %s", count, w.Topic, cmp.Or(whom, "a consumer that has left, and soon dead-lettered")))
	}
	for i := range g.Evictions {
		lines = append(lines, describeEviction(&g.Evictions[i]))
	}
	return lines
}

// filterNote explains why a group's backlog is less than the distance between its offsets, or returns "".
func filterNote(g *inspect.Group) string {
	var filtered int64
	estimated := false
	for i := range g.Queues {
		filtered += g.Queues[i].Filtered
		estimated = estimated || g.Queues[i].Estimated
	}
	switch {
	case filtered == 0:
		return ""
	case estimated:
		return fmt.Sprintf("; its tag filter rejects %d more, and both figures are estimates", filtered)
	}
	return fmt.Sprintf("; its tag filter rejects %d more", filtered)
}

// queueName returns the text for a table's queue column.
func queueName(id int32) string {
	if id == inspect.AllLite {
		return "lite topics"
	}
	return strconv.Itoa(int(id))
}

// backlogOf formats a backlog of g, or returns a dash if it is unknown.
func backlogOf(g *inspect.Group, messages int64) string {
	if g.Broadcasts() {
		return "-"
	}
	return strconv.FormatInt(messages, 10)
}
