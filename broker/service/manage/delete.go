package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// maxListedClients limits the client IDs in the preview of one deletion.
const maxListedClients = 10

// maxInspections is the number of topics up to which a plan asks for each, instead of listing all. Each request looks at
// the offsets of all consumer groups.
const maxInspections = 10

// contents holds topics and consumer groups of all broker groups, with their messages and consumers.
type contents struct {
	client       Brokers
	brokerGroups []inspect.BrokerGroup
	topics       map[string]*inspect.TopicPreview
	topicIn      map[string][]string // broker groups, by topic
	groups       map[string]*inspect.Group
}

// PlanDelete is like PlanApply, for deletions.
func (m Manager) PlanDelete(r *DeleteDefinitions) (steps []Step, err error) {
	topics := slices.Clone(r.Topics)
	for _, name := range r.Groups {
		topics = append(topics, message.DeadPrefix+name, message.RetryPrefix+name)
	}
	c, err := m.contents(topics)
	if err != nil {
		return nil, err
	}
	add := func(kind string, names []string, plan func(*Step) error,
		remove func(*inspect.BrokerGroup, string) error) {
		for i, name := range names {
			step := Step{
				ResourceChange: ResourceChange{Kind: kind, Name: name, Index: i, Action: ActionDelete},
				Apply:          func(in string) error { return remove(named(c.brokerGroups, in), name) },
			}
			if err := plan(&step); err != nil {
				step.Error, step.Pending, step.Missing = err.Error(), nil, errors.Is(err, errMissing)
			}
			steps = append(steps, step)
		}
	}
	add(KindGroup, r.Groups, c.planGroup, m.Brokers.DeleteGroupIn)
	add(KindTopic, r.Topics, c.planTopic, m.Brokers.DeleteTopicIn)
	rejectRepeats(steps)
	return steps, nil
}

// contents reads at least the named topics.
func (m Manager) contents(names []string) (*contents, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > maxInspections || slices.ContainsFunc(names, func(name string) bool { return service.CheckTopicName(name) != nil }) {
		names = []string{""}
	}
	all, err := m.Brokers.Groups(nil)
	if err != nil {
		return nil, err
	}
	c := &contents{m.Brokers, all, map[string]*inspect.TopicPreview{}, map[string][]string{}, map[string]*inspect.Group{}}
	for i := range all {
		var topics []inspect.TopicPreview
		for _, name := range names {
			found, err := m.previewDeletion(&all[i], name)
			if err != nil {
				return nil, err
			}
			topics = append(topics, found...)
		}
		for _, t := range topics {
			c.topicIn[t.Name] = append(c.topicIn[t.Name], all[i].Name)
			if known := c.topics[t.Name]; known != nil {
				AddTopic(&known.Topic, &t.Topic)
			} else {
				c.topics[t.Name] = &inspect.TopicPreview{Topic: t.Topic, Parked: &inspect.ParkedMessages{}}
			}
			c.topics[t.Name].Parked.Add(t.Parked)
		}
	}
	return c, nil
}

// previewDeletion spares the broker its scan of scheduled messages and transactions for a dead-letter topic, which has none.
func (m Manager) previewDeletion(in *inspect.BrokerGroup, name string) (out []inspect.TopicPreview, err error) {
	if !strings.HasPrefix(name, message.DeadPrefix) {
		return m.Brokers.PreviewDeletion(in, name)
	}
	found, err := m.Brokers.InspectTopics(in, name)
	for _, t := range found {
		out = append(out, inspect.TopicPreview{Topic: t, Parked: &inspect.ParkedMessages{}})
	}
	return out, err
}

// group returns a consumer group with its queues in all broker groups. Its name is empty if it does not exist.
func (c *contents) group(name string) (*inspect.Group, error) {
	if g := c.groups[name]; g != nil {
		return g, nil
	}
	g := &inspect.Group{}
	for i := range c.brokerGroups {
		part, err := c.client.InspectGroup(&c.brokerGroups[i], name)
		switch {
		case err != nil:
			return nil, err
		case g.Name == "":
			*g = part
		case part.Name != "":
			AddGroup(g, &part)
		}
	}
	c.groups[name] = g
	return g, nil
}

func (c *contents) planTopic(step *Step) error {
	t := c.topics[step.Name]
	if t == nil {
		return errMissing
	}
	if _, owned := message.OwnerOf(t.Name); owned {
		return errors.New("it holds a consumer group's retries or dead letters, and is deleted with that group; " +
			"to let dead letters expire, mark them as handled (contrail dlq mark)")
	}
	if t.System {
		return errors.New("it is a system topic")
	}
	step.Loss, step.Pending = &ResourceLoss{Messages: t.Messages, Groups: t.Groups, Parked: t.Parked}, c.topicIn[t.Name]
	var clients []string
	for _, name := range t.Groups {
		g, err := c.group(name)
		if err != nil {
			return err
		}
		step.Loss.BacklogUnknown = step.Loss.BacklogUnknown || g.Broadcasts()
		step.Loss.Backlog += BacklogIn(g, t.Name)
		if subscribesOnline(g, t.Name) {
			clients, step.NeedsForce = Union(clients, g.ClientIDs()), true
			warn(step, setting.WarnConsumersOnline)
		}
	}
	setClients(step.Loss, clients)
	return nil
}

// BacklogIn returns the unconsumed messages that a group loses with a topic, including those in its pop retry topic.
func BacklogIn(g *inspect.Group, topic string) (n int64) {
	retries := message.RetryPrefix + g.Name + string(message.PopRetryMark) + topic
	for i := range g.Queues {
		if q := &g.Queues[i]; q.Topic == topic || q.Topic == retries {
			n += q.Lag
		}
	}
	return n
}

func (c *contents) planGroup(step *Step) error {
	if service.CheckGroupName(step.Name) != nil {
		return errMissing
	}
	g, err := c.group(step.Name)
	if err != nil {
		return err
	}
	if g.Name == "" {
		return errMissing
	}
	step.Loss = &ResourceLoss{Backlog: g.LagMessages, BacklogUnknown: g.Broadcasts()}
	step.Pending = GroupNames(c.brokerGroups)
	if dead := c.topics[message.DeadPrefix+g.Name]; dead != nil {
		step.Loss.DeadLetters = dead.Messages
	}
	if retries := c.topics[message.RetryPrefix+g.Name]; retries != nil {
		step.Loss.Parked = retries.Parked
	}
	setClients(step.Loss, g.ClientIDs())
	return checkGroupDeletion(g)
}

func setClients(loss *ResourceLoss, ids []string) {
	loss.Consumers, loss.Clients = len(ids), slices.Clone(ids[:min(len(ids), maxListedClients)])
}

// checkGroupDeletion returns an error if g is a system group, or if its consumers would create it again.
func checkGroupDeletion(g *inspect.Group) error {
	switch {
	case g.System:
		return service.Reject(service.CodeNoPermission, "consumer group %s is a system group and cannot be deleted", g.Name)
	case len(g.Members) > 0:
		consumers := "1 consumer"
		if n := len(g.ClientIDs()); n != 1 {
			consumers = fmt.Sprint(n, " consumers")
		}
		return fmt.Errorf("consumer group %s has %s online, including %q; stop them first, or they will create the group again",
			g.Name, consumers, g.Members[0].ClientID)
	case g.Online:
		return fmt.Errorf("consumer group %s had consumers before the broker's recent restart, and they may reconnect; try again in a minute",
			g.Name)
	}
	return nil
}

// Forget deletes the descriptions and expectations of those topics or consumer groups that no broker group has any
// more. It follows each deletion in a single broker group, which is how RocketMQ's tools delete.
func (m Manager) Forget(ctx context.Context, r Registry, kind string, names []string, by string) error {
	state, change := r.Current(), registry.Change{By: by}
	var all []inspect.BrokerGroup
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		edits := forgetting(state, kind, name)
		if len(edits) == 0 {
			continue
		}
		var err error
		if all == nil {
			if all, err = m.Brokers.Groups(nil); err != nil {
				return err
			}
		}
		exists, err := m.exists(all, kind, name)
		if err != nil {
			return err
		}
		if !exists {
			change.Edits = append(change.Edits, edits...)
		}
	}
	if len(change.Edits) == 0 {
		return nil
	}
	return r.Change(ctx, &change)
}

func (m Manager) exists(all []inspect.BrokerGroup, kind, name string) (bool, error) {
	for i := range all {
		if kind == KindTopic {
			if found, err := m.Brokers.InspectTopics(&all[i], name); err != nil || len(found) > 0 {
				return true, err
			}
		} else if g, err := m.Brokers.InspectGroup(&all[i], name); err != nil || g.Name != "" {
			return true, err
		}
	}
	return false, nil
}

// forgetting returns the edits that delete the objects that end with a topic or consumer group.
//
// The other objects that have its name remain. A masking rule and a schema also apply to the trail and to dead letters,
// which outlive the topic. A pause, rate limit or quota must still hold if a client creates the name again.
func forgetting(state *registry.State, kind, name string) (edits []registry.Edit) {
	for _, stored := range append(historyKinds(kind), InfoKinds[kind]) {
		if o, ok := state.Get(stored, name); ok {
			edits = append(edits, registry.Edit{Kind: stored, Name: name, IfVersion: &o.Version})
		}
	}
	return edits
}
