package main

import (
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/format"
)

// topicCreator runs "topic create".
type topicCreator struct {
	*brokerClient
	queues   int32
	kind     string
	expire   time.Duration
	settings func() manage.Values
	flagSet  func(flag string) bool
}

func (w *brokerClient) createTopicCommand() *cobra.Command {
	n := &topicCreator{brokerClient: w}
	c := &cobra.Command{
		Use: "create TOPIC", Short: "Create a topic in the broker groups that do not have it", Args: argsFromUse,
		Long: "Create a topic. An existing topic is not modified; use \"topic update\" to change its queues. If only some broker groups have the topic, it is created in the others with the same settings.",
		RunE: func(cmd *cobra.Command, args []string) error {
			n.flagSet = cmd.Flags().Changed
			return n.run(cmd, args[0])
		},
	}
	c.Flags().Int32Var(&n.queues, "queues", manage.DefaultQueues, "number of queues in each broker group")
	c.Flags().StringVar(&n.kind, "type", "NORMAL", "message type that RocketMQ 5 clients may send: "+
		strings.Join(manage.MessageTypes, ", "))
	c.Flags().Var((*parse.DurationFlag)(&n.expire), "lite-expires",
		"with --type LITE: delete a lite topic after this long without writes, 15m to 720h (default never)")
	n.settings = addSettingFlags(c, manage.KindTopic)
	return c
}

func (n *topicCreator) run(cmd *cobra.Command, name string) error {
	kind := strings.ToUpper(n.kind)
	if !slices.Contains(manage.MessageTypes, kind) {
		return fmt.Errorf("invalid --type %q: must be one of %s", n.kind, strings.Join(manage.MessageTypes, ", "))
	}
	if n.expire != 0 && (kind != catalog.TypeLite || n.expire < manage.MinLiteExpiry || n.expire > manage.MaxLiteExpiry) {
		return fmt.Errorf("invalid --lite-expires %s: must be between %s and %s, and requires --type LITE", n.expire, manage.MinLiteExpiry,
			manage.MaxLiteExpiry)
	}
	if n.queues < 1 || n.queues > service.QueuesMax {
		return fmt.Errorf("invalid --queues %d: must be between 1 and %d", n.queues, service.QueuesMax)
	}
	all, chosen, err := n.SelectGroups(n.brokerGroups)
	if err != nil {
		return err
	}
	has, source, err := admin.TopicSettings(all, name)
	if err != nil {
		return err
	}
	t := catalog.NewTopic(name, n.queues)
	t.Attributes = map[string]string{catalog.MessageType: kind}
	if n.expire > 0 {
		t.Attributes[catalog.LiteExpiration] = strconv.Itoa(int(n.expire / time.Minute))
	}
	if t, err = manage.WithSettings(t, n.settings()); err != nil {
		return err
	}
	if source != "" {
		if has[source].Attributes[catalog.LiteExpiration] != t.Attributes[catalog.LiteExpiration] {
			connect.NoEffect(cmd, "on an existing topic; change it with contrail apply", "lite-expires")
		}
		t, err = n.checkExisting(has[source], kind)
		if err != nil {
			return err
		}
	}
	for i := range chosen {
		if _, exists := has[chosen[i].Name]; exists {
			continue
		}
		if err := n.CreateTopicIn(all, source, &chosen[i], &t); err != nil {
			return fmt.Errorf("topic %s in %s: %w", name, chosen[i].Name, err)
		}
		has[chosen[i].Name] = t
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "topic %s is in %s\n", name, describeByBrokerGroup(has, describeTopic))
	return err
}

// checkExisting returns the existing topic t, or an error if the flags ask for a different type or
// queue count. Clients and stored messages depend on both, so "topic create" never changes them.
func (n *topicCreator) checkExisting(t catalog.Topic, kind string) (catalog.Topic, error) {
	if was := manage.MessageType(&t); n.flagSet("type") && was != kind {
		return t,
			fmt.Errorf("topic %s already exists with type %s, and --type %s would reject its producers; to change it anyway, run mqadmin updateTopic -a +message.type=%s",
				t.Name, was, kind, kind)
	}
	if n.flagSet("queues") && n.queues != t.WriteQueues {
		return t, fmt.Errorf("topic %s already exists with %s; use topic update to change the number", t.Name,
			format.Plural(t.WriteQueues, "queue"))
	}
	if next, _ := manage.WithSettings(t, n.settings()); describeTopic(&next) != describeTopic(&t) {
		return t, fmt.Errorf("topic %s already exists (%s); use topic set to change it", t.Name, describeTopic(&t))
	}
	return t, nil
}

// groupCreator runs "group create".
type groupCreator struct {
	*brokerClient
	ordered  bool
	retries  int32
	backoff  []time.Duration
	lite     string
	settings func() manage.Values
	flagSet  func(flag string) bool
}

func (w *brokerClient) createGroupCommand() *cobra.Command {
	g := &groupCreator{brokerClient: w}
	c := &cobra.Command{
		Use: "create GROUP", Short: "Create a consumer group, or update the given settings of an existing one",
		Args: argsFromUse,
		Long: "Create a consumer group, or update the given settings of an existing one. By default a group is also created automatically when its first consumer connects (log.autoCreateGroup), so you only need this command for settings that differ from the defaults.",
		RunE: func(cmd *cobra.Command, args []string) error {
			g.flagSet = cmd.Flags().Changed
			return g.run(cmd.OutOrStdout(), args[0])
		},
	}
	g.settings = addSettingFlags(c, manage.KindGroup)
	f := c.Flags()
	f.BoolVar(&g.ordered, "ordered", false,
		"deliver the messages of each message group to RocketMQ 5 consumers in order")
	f.Int32Var(&g.retries, "max-retries", 16, "number of retries before a message is dead-lettered")
	f.StringVar(&g.lite, "lite-topic", "",
		"bind the group to this topic of type LITE; implies --ordered unless --ordered=false is given")
	f.DurationSliceVar(&g.backoff, "backoff", nil,
		"delays before retries, such as 1s,5s,1m; the last one repeats (default RocketMQ's 10s, 30s, 1m … 2h)")
	return c
}

func (g *groupCreator) run(out io.Writer, name string) error {
	if err := g.check(name); err != nil {
		return err
	}
	all, chosen, err := g.SelectGroups(g.brokerGroups)
	if err != nil {
		return err
	}
	has, source, err := admin.ConsumerSettings(all, name)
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
		next := g.applyFlags(old)
		if exists && reflect.DeepEqual(old, next) {
			continue
		}
		if err := manage.CheckOrderByKey(&old, &next); err != nil {
			return fmt.Errorf("consumer group %s: %w", name, err)
		}
		if err := admin.PutGroup(&chosen[i], &next); err != nil {
			return fmt.Errorf("consumer group %s in %s: %w", name, chosen[i].Name, err)
		}
		has[chosen[i].Name] = next
	}
	_, err = fmt.Fprintf(out, "consumer group %s is in %s\n", name, describeByBrokerGroup(has, describeGroup))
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
	if g.retries < 0 {
		return fmt.Errorf("invalid --max-retries %d: must not be negative", g.retries)
	}
	for _, d := range g.backoff {
		if d < time.Millisecond {
			return fmt.Errorf("invalid --backoff %s: must be at least 1ms", d)
		}
	}
	return nil
}

// applyFlags returns old, updated with the flags that were set on the command line.
func (g *groupCreator) applyFlags(old catalog.Group) catalog.Group {
	if g.flagSet("ordered") {
		old.ConsumeMessageOrderly = g.ordered
	}
	if byKey, given := g.settings()["orderByKey"]; given && byKey == "true" != old.OrdersByKey() {
		old.Attributes = maps.Collect(maps.All(old.Attributes))
		old.Attributes[catalog.OrderByKey] = byKey
		old.ConsumeMessageOrderly = old.ConsumeMessageOrderly || old.OrdersByKey() && !g.flagSet("ordered")
	}
	if g.flagSet("max-retries") {
		old.RetryMaxTimes = g.retries
	}
	if g.flagSet("lite-topic") {
		old.Attributes = maps.Clone(old.Attributes)
		if old.Attributes == nil {
			old.Attributes = map[string]string{}
		}
		old.Attributes[lite.BindTopic] = g.lite
		// Clients process a lite topic's messages concurrently unless their group is ordered, so binding a group makes
		// it ordered by default.
		if g.lite != "" && !g.flagSet("ordered") {
			old.ConsumeMessageOrderly = true
		}
	}
	if g.flagSet("backoff") {
		var next []int64
		for _, d := range g.backoff {
			next = append(next, d.Milliseconds())
		}
		old.RetryPolicy = &catalog.RetryPolicy{Type: "CUSTOMIZED",
			Customized: &catalog.CustomizedRetryPolicy{NextMillis: next}}
	}
	return old
}
