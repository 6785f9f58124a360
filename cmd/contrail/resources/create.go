package resources

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

// topicCreator runs "topic create".
type topicCreator struct {
	*brokerClient
	settings func() manage.Values
}

func (w *brokerClient) createTopicCommand() *cobra.Command {
	n := &topicCreator{brokerClient: w}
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
	all, chosen, err := n.AllAndSelected()
	if err != nil {
		return err
	}
	has, source, err := n.topicSettings(all, name)
	if err != nil {
		return err
	}
	if source != "" {
		if t, err = checkExisting(cmd, has[source], &t, given); err != nil {
			return err
		}
	}
	isChecked := source == "" // a new topic has no keys to move
	for i := range chosen {
		if _, exists := has[chosen[i].Name]; exists {
			continue
		}
		if source != "" && n.View.Active() { // its consumer groups have to be copied, which may be other teams'
			return fmt.Errorf("topic %s exists, but not in %s; add it there with contrail topic set %[1]s --extend-to %[2]s", name, chosen[i].Name)
		}
		if !isChecked {
			if err := n.checkOrder(all, has, name, chosen[i].Name); err != nil {
				return err
			}
			isChecked = true
		}
		if n.View.Token() {
			if has, err = createInConsole(n.brokerClient, api.ModeMerge, api.KindTopic, name, given, n.topicSettings); err != nil {
				return err
			}
			break
		}
		if err := n.CreateTopicIn(all, source, &chosen[i], &t); err != nil {
			return fmt.Errorf("topic %s in %s: %w", name, chosen[i].Name, err)
		}
		has[chosen[i].Name] = t
	}
	for _, code := range setting.TopicWarnings(nil, &t, given) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", setting.Explain(code))
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "topic %s is in %s\n", name, describeByBrokerGroup(has, DescribeTopic))
	return err
}

// checkOrder returns an error if extending a topic to another broker group could reorder its keys.
func (n *topicCreator) checkOrder(all []inspect.BrokerGroup, has map[string]catalog.Topic, name, to string) error {
	risks, err := manage.OrderRisks(&n.Client, all, slices.Sorted(maps.Keys(has)), name)
	if err != nil || len(risks) == 0 {
		return err
	}
	return fmt.Errorf("topic %s is not in %s yet: %s, or run contrail topic set %[1]s --extend-to %[2]s --force", name, to,
		inspect.DescribeOrderRisks(risks))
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
	*brokerClient
	settings func() manage.Values
}

func (w *brokerClient) createGroupCommand() *cobra.Command {
	g := &groupCreator{brokerClient: w}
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
	if err := g.check(name); err != nil {
		return err
	}
	all, chosen, err := g.AllAndSelected()
	if err != nil {
		return err
	}
	has, source, err := g.groupSettings(all, name)
	if err != nil {
		return err
	}
	for i := range chosen {
		old, exists := has[chosen[i].Name]
		switch {
		case exists:
		case source != "":
			old = has[source]
		default:
			old = catalog.NewGroup(name)
		}
		next, err := withFlags(setting.Groups, old, g.settings())
		if err = cmp.Or(err, setting.Groups.Check(&old, &next)); err != nil {
			return fmt.Errorf("consumer group %s: %w", name, err)
		}
		if isNoted := setting.NoteChoices(&next, g.settings()); exists && !isNoted && maps.Equal(setting.Groups.Values(&old), setting.Groups.Values(&next)) {
			continue
		}
		if g.View.Token() {
			mode := api.ModeMerge
			if source == "" { // a merge would take a stated default for no choice
				mode = api.ModeCreate
			}
			if has, err = createInConsole(g.brokerClient, mode, api.KindGroup, name, g.settings(), g.groupSettings); err != nil {
				return err
			}
			break
		}
		request := next
		request.Attributes = setting.AttributeChanges(old.Attributes, next.Attributes)
		if err := admin.PutGroup(&chosen[i], &request); err != nil {
			return fmt.Errorf("consumer group %s in %s: %w", name, chosen[i].Name, err)
		}
		has[chosen[i].Name] = next
	}
	_, err = fmt.Fprintf(out, "consumer group %s is in %s\n", name, describeByBrokerGroup(has, DescribeGroup))
	return err
}

func (g *groupCreator) check(name string) error {
	if manage.IsReservedGroup(name) {
		return fmt.Errorf("invalid consumer group %s: the name is reserved", name)
	}
	if len(name) > manage.MaxGroupName {
		return fmt.Errorf("invalid consumer group %.40s…: the name has %d bytes, and RocketMQ clients accept at most %d",
			name, len(name), manage.MaxGroupName)
	}
	_, err := withFlags(setting.Groups, setting.Groups.Default(name), g.settings())
	return err
}
