package resources

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

// topicCreator runs "topic create".
type topicCreator struct {
	*client
	settings func() manage.Values
}

func (w *client) createTopicCommand() *cobra.Command {
	n := &topicCreator{client: w}
	c := &cobra.Command{
		Use: "create TOPIC", Short: "Create a topic in the broker groups that do not have it", Args: cli.ArgsFromUse,
		Long:    "Create a topic. An existing topic is not modified; use \"topic set\" to change it. If only some broker groups have the topic, it is created in the others with the same settings.",
		Example: "  contrail topic create orders --queues 16 --type FIFO",
		RunE: func(cmd *cobra.Command, args []string) error {
			return n.run(cmd, args[0])
		},
	}
	n.settings = addSettingFlags(c, setting.Topics, setting.Topics.Values(new(setting.Topics.Default(""))))
	return c
}

func (n *topicCreator) run(cmd *cobra.Command, name string) error {
	given := n.settings()
	t, err := withFlags(setting.Topics, setting.Topics.Default(name), given)
	if err != nil {
		return err
	}
	t.ReadQueues = t.WriteQueues
	in, err := n.Selection()
	if err != nil {
		return err
	}
	has, err := n.Cluster.TopicSettings(in.Widened(), name)
	if err != nil {
		return err
	}
	if len(has) == 0 {
		// A merge also succeeds if a client or another command has just created the topic.
		_, err = n.apply(in, manage.ApplyDefinitions{Mode: manage.ModeMerge}, manage.KindTopic, name, given)
	} else {
		source := slices.Min(slices.Collect(maps.Keys(has)))
		t, err = checkExisting(cmd, has[source], &t, given)
		if err != nil {
			return err
		}
		err = n.extend(in, has, name)
	}
	if err != nil {
		return err
	}
	for _, code := range setting.TopicWarnings(nil, &t, given) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", setting.Explain(code))
	}
	has, err = n.Cluster.TopicSettings(in.Widened(), name)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "topic %s is in %s\n", name, describeByBrokerGroup(has, DescribeTopic))
	return err
}

// extend creates an existing topic in the selected broker groups that lack it, unless that could reorder its keys.
func (n *topicCreator) extend(in transport.Selection, has map[string]catalog.Topic, name string) error {
	lacking := slices.DeleteFunc(manage.GroupNames(in.Chosen), func(brokerGroup string) bool {
		_, exists := has[brokerGroup]
		return exists
	})
	if len(lacking) == 0 {
		return nil
	}
	preview, err := n.apply(in, manage.ApplyDefinitions{Mode: manage.ModeUpdate, DryRun: true}, manage.KindTopic, name, nil)
	if err != nil {
		return err
	}
	if preview.NeedsForce {
		return fmt.Errorf("topic %s is not in %s yet: %s, or run contrail topic set %[1]s --extend-to %[2]s --force", name,
			strings.Join(lacking, ","), preview.ForceReason())
	}
	_, err = n.apply(in, manage.ApplyDefinitions{Mode: manage.ModeUpdate}, manage.KindTopic, name, nil)
	return err
}

// apply changes the settings of a topic or consumer group, and creates it in the selected broker groups that lack it.
func (w *client) apply(in transport.Selection, r manage.ApplyDefinitions, kind, name string,
	given setting.Values) (manage.ResourceChange, error) {
	values := setting.Values{"brokerGroups": strings.Join(manage.GroupNames(in.Chosen), ",")}
	maps.Copy(values, given)
	if err := define(&r, kind, name, values); err != nil {
		return manage.ResourceChange{}, err
	}
	return w.Cluster.Apply(in, &r)
}

// checkExisting returns the existing topic t, or an error if a given setting differs from that in wanted. Clients and
// stored messages depend on the settings, so "topic create" never changes them.
func checkExisting(cmd *cobra.Command, t catalog.Topic, wanted *catalog.Topic, given setting.Values) (catalog.Topic, error) {
	for _, s := range setting.Topics.Settings {
		switch _, ok := given[s.Name]; {
		case !ok || s.Get(&t) == s.Get(wanted):
		case s.Name == "type":
			return t, typeConflict(t.Name, s.Get(&t), s.Get(wanted))
		case s.Name == "queues":
			return t, fmt.Errorf("topic %s already exists with %s; use topic set to change the number", t.Name,
				format.Plural(t.WriteQueues, "queue"))
		case s.Name == "liteExpires":
			connect.NoEffect(cmd, "on an existing topic; change it with topic set", flagName(s.Name))
		default:
			return t, fmt.Errorf("topic %s already exists (%s); use topic set to change it", t.Name, DescribeTopic(&t))
		}
	}
	return t, nil
}

// typeConflict returns the error for a topic that exists with another type than the wanted one.
func typeConflict(topic, has, wanted string) error {
	rejected := setting.RejectedProducers([]string{has}, wanted)
	if rejected == "" {
		return fmt.Errorf("topic %s already exists with type %s; use topic set to change it", topic, has)
	}
	return fmt.Errorf("topic %s already exists with type %s, and --type %s would reject %s; to change it anyway, use topic set with --force",
		topic, has, wanted, rejected)
}

// groupCreator runs "group create".
type groupCreator struct {
	*client
	settings func() manage.Values
}

func (w *client) createGroupCommand() *cobra.Command {
	g := &groupCreator{client: w}
	c := &cobra.Command{
		Use: "create GROUP", Short: "Create a consumer group",
		Args:    cli.ArgsFromUse,
		Long:    "Create a consumer group. By default a group is also created automatically when its first consumer connects (log.autoCreateGroup), so you only need this command for settings that differ from the defaults. If the group exists, it gets the given settings, as with \"group set\".",
		Example: "  contrail group create billing --max-retries 5 --backoff 1s,10s,1m",
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.run(cmd.OutOrStdout(), args[0])
		},
	}
	g.settings = addSettingFlags(c, setting.Groups, setting.Groups.Values(new(setting.Groups.Default(""))))
	return c
}

func (g *groupCreator) run(out io.Writer, name string) error {
	if manage.IsReservedGroup(name) { // the brokers have settings for their system groups, which must not change
		return fmt.Errorf("invalid consumer group %s: the name is reserved", name)
	}
	given := g.settings()
	if _, err := withFlags(setting.Groups, setting.Groups.Default(name), given); err != nil {
		return err
	}
	in, err := g.Selection()
	if err != nil {
		return err
	}
	has, err := g.Cluster.GroupSettings(in.Widened(), name)
	if err != nil {
		return err
	}
	mode := manage.ModeUpdate // a merge would take a stated default for no choice
	if len(has) == 0 {
		mode = manage.ModeCreate
	}
	if _, err := g.apply(in, manage.ApplyDefinitions{Mode: mode}, manage.KindGroup, name, given); err != nil {
		return err
	}
	has, err = g.Cluster.GroupSettings(in.Widened(), name)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "consumer group %s is in %s\n", name, describeByBrokerGroup(has, DescribeGroup))
	return err
}
