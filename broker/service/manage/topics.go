package manage

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// subscribesOnline reports whether a consumer group is online and subscribes to the topic.
func subscribesOnline(g *inspect.Group, topic string) bool {
	return g.Online && slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic })
}

// Names of the queue counts.
const (
	queues     = "queues"
	readQueues = "readQueues"
)

// isQueueCount reports whether a setting is a queue count. A count changes only if it is given, because a change moves
// keys to other queues and cannot simply be undone.
func isQueueCount(name string) bool { return name == queues || name == readQueues }

func (s *snapshot) topicKind() kind[catalog.Topic] {
	return kind[catalog.Topic]{
		name: KindTopic, Table: setting.Topics, limit: service.TopicsMax, checkName: s.checkTopicName,
		protect: s.protectRetention, review: s.reviewTopic, guard: s.guardTopic,
		put: func(in *inspect.BrokerGroup, source string, old, next *catalog.Topic) error {
			if old == nil {
				return s.client.CreateTopicIn(s.brokerGroups, source, in, next)
			}
			return s.client.PutTopicIn(in, next)
		},
	}
}

// isReservedTopic reports whether a name belongs to a system topic, or to a consumer group's retry or dead-letter topic.
// Some system topics exist only if a feature is enabled.
func (s *snapshot) isReservedTopic(name string) bool {
	_, owned := message.OwnerOf(name)
	if owned {
		return !s.seesGroupTopics
	}
	return s.systemTopics[name] || strings.HasPrefix(name, "rmq_sys_") || name == "RMQ_SYS_TRACE_TOPIC" || name == "CHECKPOINT_TOPIC"
}

func (s *snapshot) checkTopicName(name string) error {
	if s.isReservedTopic(name) {
		return errors.New("the name is reserved for a system, retry or dead-letter topic")
	}
	if service.CheckTopicName(name) != nil {
		return invalidName(name, service.TopicMax)
	}
	return nil
}

func invalidName(name string, limit int) error {
	if name != "" && len(name) <= limit {
		return errors.New("invalid name: must have only the characters A-Z, a-z, 0-9, _, -, % and |")
	}
	return fmt.Errorf("invalid name of %d bytes: must have 1 to %d of the characters A-Z, a-z, 0-9, _, -, %% and |",
		len(name), limit)
}

// reviewTopic rejects the queue counts that service.Admin.CheckQueues would.
func (s *snapshot) reviewTopic(step *Step, given Values, brokerGroup string, old, next *catalog.Topic) error {
	if _, ok := given[readQueues]; !ok && old == nil {
		next.ReadQueues = next.WriteQueues
	}
	if next.ReadQueues < next.WriteQueues {
		return parse.InField(readQueues, fmt.Errorf("with %d read and %d write queues, some messages would never be read; reduce queues first",
			next.ReadQueues, next.WriteQueues))
	}
	if err := setting.Topics.Check(old, next); err != nil {
		return err
	}
	warn(step, setting.TopicWarnings(old, next, given)...)
	if old == nil {
		if step.Action == ActionUpdate {
			warn(step, setting.WarnKeysMove)
		}
		return nil
	}
	step.NeedsForce = step.NeedsForce || slices.Contains(step.Warnings, setting.WarnTypeChanges)
	if err := s.reviewRetention(step, brokerGroup, old, next); err != nil {
		return err
	}
	switch {
	case next.ReadQueues >= old.ReadQueues:
		return nil
	case next.ReadQueues < old.WriteQueues:
		return parse.InField(readQueues, fmt.Errorf("%d queues are still writable; set queues to %d first, and readQueues once the others are drained",
			old.WriteQueues, next.ReadQueues))
	}
	return s.checkDrained(step, named(s.brokerGroups, brokerGroup), next)
}

// checkDrained returns an error if a consumer group has a backlog beyond the read queues of t.
func (s *snapshot) checkDrained(step *Step, in *inspect.BrokerGroup, t *catalog.Topic) error {
	found, err := s.client.InspectTopics(in, t.Name)
	if err != nil || len(found) == 0 {
		return err
	}
	for _, name := range found[0].Groups {
		g, err := s.client.InspectGroup(in, name)
		if err != nil {
			return err
		}
		for _, q := range g.Queues {
			if q.Topic == t.Name && q.QueueID >= t.ReadQueues && q.Lag > 0 {
				step.BlockedBy = name
				return fmt.Errorf("group %s still has a backlog of %d in queue %d of %s; wait until it is consumed", name,
					q.Lag, q.QueueID, in.Name)
			}
		}
	}
	return nil
}
