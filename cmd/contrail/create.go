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
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// messageTypes are those that a topic may take; 5.x clients refuse to send others, and so does the gRPC port.
var messageTypes = []string{"NORMAL", "FIFO", "DELAY", "TRANSACTION", catalog.TypePriority, "MIXED", catalog.TypeLite}

// How long a lite topic may stay without messages (org.apache.rocketmq.common.TopicAttributes,
// BrokerConfig.minLiteTTl).
const (
	liteLeast = 15 * time.Minute
	liteMost  = 30 * 24 * time.Hour
)

// newTopic is what `topic create` is to make.
type newTopic struct {
	*target
	queues int32
	kind   string
	expire time.Duration
	given  func(flag string) bool
}

func (w *target) createTopicCommand() *cobra.Command {
	n := &newTopic{target: w}
	c := &cobra.Command{
		Use: "create TOPIC", Short: "Make a topic in the broker groups that do not have it", Args: asUsed,
		Long: "A topic that is there stays as it is: topic update changes its queues. Where a broker group is without it, it is made with the settings that it has in the others.",
		RunE: func(cmd *cobra.Command, args []string) error {
			n.given = cmd.Flags().Changed
			return n.run(cmd.OutOrStdout(), args[0])
		},
	}
	c.Flags().Int32Var(&n.queues, "queues", 8, "in each broker group")
	c.Flags().StringVar(&n.kind, "type", "NORMAL", "of the messages that 5.x clients may send: "+
		strings.Join(messageTypes, ", "))
	c.Flags().Var((*parse.DurationFlag)(&n.expire), "lite-expires",
		"of type LITE: a lite topic goes when nobody has written to it for so long, from 15m to 720h; 0: it stays")
	return c
}

func (n *newTopic) run(out io.Writer, name string) error {
	kind := strings.ToUpper(n.kind)
	if !slices.Contains(messageTypes, kind) {
		return fmt.Errorf("--type %q: possible are %s", n.kind, strings.Join(messageTypes, ", "))
	}
	if n.expire != 0 && (kind != catalog.TypeLite || n.expire < liteLeast || n.expire > liteMost) {
		return fmt.Errorf("--lite-expires %s: from %s to %s are possible, with --type LITE", n.expire, liteLeast,
			liteMost)
	}
	if n.queues < 1 || n.queues > service.QueuesMax {
		return fmt.Errorf("--queues %d: from 1 to %d are possible", n.queues, service.QueuesMax)
	}
	all, chosen, err := n.AllAnd(n.in)
	if err != nil {
		return err
	}
	has, source, err := admin.TopicSettings(all, name)
	if err != nil {
		return err
	}
	t := catalog.NewTopic(name, n.queues)
	t.Attributes = map[string]string{typeAttribute: kind}
	if n.expire > 0 {
		t.Attributes[catalog.LiteExpiration] = strconv.Itoa(int(n.expire / time.Minute))
	}
	if source != "" {
		t, err = n.asItIs(has[source], kind)
		if err != nil {
			return err
		}
	}
	for i := range chosen {
		if _, there := has[chosen[i].Name]; there {
			continue
		}
		err := n.CopyGroups(all, source, &chosen[i])
		if err == nil {
			err = admin.PutTopic(&chosen[i], t, admin.Queues{})
		}
		if err == nil {
			err = admin.BeginIn(all, source, &chosen[i], &t)
		}
		if err != nil {
			return fmt.Errorf("topic %s in %s: %w", name, chosen[i].Name, err)
		}
		has[chosen[i].Name] = t
	}
	_, err = fmt.Fprintf(out, "topic %s is in %s\n", name, inEach(has, topicWords))
	return err
}

// asItIs is a topic that is there, if it is what was asked for: its messages, and its clients, rely on its type and its
// queues.
func (n *newTopic) asItIs(t catalog.Topic, kind string) (catalog.Topic, error) {
	if was := messageType(&t); n.given("type") && was != kind {
		return t,
			fmt.Errorf("topic %s is there and takes %s messages: --type %s would refuse its clients (mqadmin updateTopic -a +message.type=%s changes it all the same)",
				t.Name, was, kind, kind)
	}
	if n.given("queues") && n.queues != t.WriteQueues {
		return t, fmt.Errorf("topic %s is there with %s: topic update changes them", t.Name,
			plural(int(t.WriteQueues), "queue"))
	}
	return t, nil
}

// newGroup is what `group create` is to make or to change.
type newGroup struct {
	*target
	ordered bool
	retries int32
	backoff []time.Duration
	lite    string
	given   func(flag string) bool
}

func (w *target) createGroupCommand() *cobra.Command {
	g := &newGroup{target: w}
	c := &cobra.Command{
		Use: "create GROUP", Short: "Make a consumer group, or change those of its settings that are given",
		Args: asUsed,
		Long: "Groups are also made by themselves when their first consumer comes (log.autoCreateGroup); what differs from the defaults is set here.",
		RunE: func(cmd *cobra.Command, args []string) error {
			g.given = cmd.Flags().Changed
			return g.run(cmd.OutOrStdout(), args[0])
		},
	}
	f := c.Flags()
	f.BoolVar(&g.ordered, "ordered", false,
		"5.x consumers get the messages of a message group in order, one after the other")
	f.Int32Var(&g.retries, "max-retries", 16, "after which a message is a dead letter")
	f.StringVar(&g.lite, "lite-topic", "",
		"bind the group to this topic of type LITE; implies --ordered unless --ordered=false is given")
	f.DurationSliceVar(&g.backoff, "backoff", nil,
		"waits before the retries, such as 1s,5s,1m; the last one for all further ones (default RocketMQ's 10s, 30s, 1m … 2h)")
	return c
}

func (g *newGroup) run(out io.Writer, name string) error {
	if err := g.check(name); err != nil {
		return err
	}
	all, chosen, err := g.AllAnd(g.in)
	if err != nil {
		return err
	}
	has, source, err := admin.ConsumerSettings(all, name)
	if err != nil {
		return err
	}
	for i := range chosen {
		old, there := has[chosen[i].Name]
		switch {
		case there:
		case source != "":
			old = has[source]
		default:
			old = catalog.NewGroup(name)
		}
		next := g.change(old)
		if there && reflect.DeepEqual(old, next) {
			continue
		}
		if err := admin.PutGroup(&chosen[i], &next); err != nil {
			return fmt.Errorf("consumer group %s in %s: %w", name, chosen[i].Name, err)
		}
		has[chosen[i].Name] = next
	}
	_, err = fmt.Fprintf(out, "consumer group %s is in %s\n", name, inEach(has, groupWords))
	return err
}

const groupMax = 120 // TopicValidator.GROUP_MAX_LENGTH; brokers take longer ones of older clients

func (g *newGroup) check(name string) error {
	if _, own := message.OwnerOf(name); own || service.IsSystemGroup(name) {
		return fmt.Errorf("consumer group %s: the name has a meaning of its own to brokers", name)
	}
	if len(name) > groupMax {
		return fmt.Errorf("consumer group %.40s…: the name has %d bytes, and RocketMQ's clients accept %d at most",
			name, len(name), groupMax)
	}
	if g.retries < 0 {
		return fmt.Errorf("--max-retries %d: from 0 on are possible", g.retries)
	}
	for _, d := range g.backoff {
		if d < time.Millisecond {
			return fmt.Errorf("--backoff %s: from 1ms on are possible", d)
		}
	}
	return nil
}

// change is old with what was given.
func (g *newGroup) change(old catalog.Group) catalog.Group {
	if g.given("ordered") {
		old.ConsumeMessageOrderly = g.ordered
	}
	if g.given("max-retries") {
		old.RetryMaxTimes = g.retries
	}
	if g.given("lite-topic") {
		old.Attributes = maps.Clone(old.Attributes)
		if old.Attributes == nil {
			old.Attributes = map[string]string{}
		}
		old.Attributes[lite.BindTopic] = g.lite
		// Clients process a lite topic's messages concurrently unless their group is ordered.
		if g.lite != "" && !g.given("ordered") {
			old.ConsumeMessageOrderly = true
		}
	}
	if g.given("backoff") {
		var next []int64
		for _, d := range g.backoff {
			next = append(next, d.Milliseconds())
		}
		old.RetryPolicy = &catalog.RetryPolicy{Type: "CUSTOMIZED",
			Customized: &catalog.CustomizedRetryPolicy{NextMillis: next}}
	}
	return old
}
