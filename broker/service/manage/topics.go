package manage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// DefaultQueues is the number of queues of a new topic in each broker group.
const DefaultQueues = 8

// MessageTypes are the valid topic types. RocketMQ 5 clients and the gRPC port reject messages that
// do not match their topic's type.
var MessageTypes = []string{"NORMAL", "FIFO", "DELAY", "TRANSACTION", catalog.TypePriority, "MIXED", catalog.TypeLite}

// Bounds on how long a lite topic may be idle before it expires. See
// org.apache.rocketmq.common.TopicAttributes and BrokerConfig.minLiteTTl.
const (
	MinLiteExpiry = 15 * time.Minute
	MaxLiteExpiry = 30 * 24 * time.Hour
)

// MessageType returns the topic's message type. A missing type counts as NORMAL, and so does
// UNSPECIFIED, which RocketMQ's dashboard sets by default.
func MessageType(t *catalog.Topic) string {
	if kind := t.Attributes[catalog.MessageType]; kind != "UNSPECIFIED" {
		return cmp.Or(kind, "NORMAL")
	}
	return "NORMAL"
}

// SubscribesOnline reports whether a consumer group is online and subscribes to the topic.
func SubscribesOnline(g *inspect.Group, topic string) bool {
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

const readWrite = catalog.PermRead | catalog.PermWrite

var permissions = map[int32]string{readWrite: "read-write", catalog.PermRead: "read-only", catalog.PermWrite: "write-only",
	0: "none"}

var topicSettings = []setting[catalog.Topic]{
	{"type", MessageType, setType},
	number(queues, 1, service.QueuesMax, func(t *catalog.Topic) int32 { return t.WriteQueues },
		func(t *catalog.Topic, n int32) { t.WriteQueues, t.ReadQueues = n, max(n, t.ReadQueues) }),
	number(readQueues, 1, service.QueuesMax, func(t *catalog.Topic) int32 { return t.ReadQueues },
		func(t *catalog.Topic, n int32) { t.ReadQueues = n }),
	{"permission", func(t *catalog.Topic) string { return permissions[t.Perm&readWrite] }, setPermission},
	{"liteExpires", liteExpires, setLiteExpires},
	period("keepFor", catalog.KeepFor, (*catalog.Topic).KeepFor, catalog.MinKeepFor, catalog.MaxKeepFor),
	period("dedupWindow", catalog.DedupWindow, (*catalog.Topic).DedupWindow, catalog.MinDedupWindow, catalog.MaxDedupWindow),
	{"dedupBy", func(t *catalog.Topic) string { return t.Attributes[catalog.DedupBy] }, setDedupBy},
	flag("order", func(t *catalog.Topic) bool { return t.Order }, func(t *catalog.Topic, on bool) { t.Order = on }),
	flag("inherit", func(t *catalog.Topic) bool { return t.Perm&catalog.PermInherit != 0 },
		func(t *catalog.Topic, on bool) {
			if t.Perm &^= catalog.PermInherit; on {
				t.Perm |= catalog.PermInherit
			}
		}),
}

func setType(t *catalog.Topic, text string) error {
	if text = strings.ToUpper(text); !slices.Contains(MessageTypes, text) {
		return fmt.Errorf("must be one of %s", strings.Join(MessageTypes, ", "))
	}
	t.Attributes[catalog.MessageType] = text
	return nil
}

func setDedupBy(t *catalog.Topic, text string) error {
	switch text = strings.TrimSpace(text); strings.ToUpper(text) {
	case "", "DEFAULT", message.PropUniqKey:
		text = ""
	case message.PropKeys:
		text = message.PropKeys
	}
	if text != "" && !service.CanIdentify(text) {
		return errors.New("must be KEYS or the name of a user property, with up to 128 letters, digits and _.:-, or empty for the message ID")
	}
	t.Attributes[catalog.DedupBy] = text
	return nil
}

// setPermission also accepts RocketMQ's numbers, such as 6.
func setPermission(t *catalog.Topic, text string) error {
	for bits, name := range permissions {
		if strings.EqualFold(text, name) || text == strconv.Itoa(int(bits)) {
			t.Perm = t.Perm&^readWrite | bits
			return nil
		}
	}
	return errors.New("must be read-write, read-only, write-only or none")
}

func liteExpires(t *catalog.Topic) string {
	minutes, err := strconv.ParseInt(strings.TrimSpace(t.Attributes[catalog.LiteExpiration]), 10, 32)
	if err != nil || minutes <= 0 || MessageType(t) != catalog.TypeLite {
		return ""
	}
	return formatDuration(time.Duration(minutes) * time.Minute)
}

func setLiteExpires(t *catalog.Topic, text string) error {
	if text == "" {
		t.Attributes[catalog.LiteExpiration] = "-1"
		return nil
	}
	d, err := parse.Duration(text)
	if err != nil || d < MinLiteExpiry || d > MaxLiteExpiry || MessageType(t) != catalog.TypeLite {
		return fmt.Errorf("must be between %s and %s, and requires type LITE", formatDuration(MinLiteExpiry),
			formatDuration(MaxLiteExpiry))
	}
	t.Attributes[catalog.LiteExpiration] = strconv.Itoa(int(d / time.Minute))
	return nil
}

func (s *snapshot) topicKind() kind[catalog.Topic] {
	return kind[catalog.Topic]{
		name: KindTopic, settings: topicSettings, limit: service.TopicsMax, checkName: s.checkTopicName,
		review: s.reviewTopic,
		initial: func(name string) catalog.Topic {
			t := catalog.NewTopic(name, DefaultQueues)
			t.Attributes = map[string]string{catalog.MessageType: "NORMAL"}
			return t
		},
		clone: func(t catalog.Topic) catalog.Topic {
			t.Attributes = cloneAttributes(t.Attributes)
			return t
		},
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
	return owned || s.systemTopics[name] || strings.HasPrefix(name, "rmq_sys_") || name == "RMQ_SYS_TRACE_TOPIC" ||
		name == "CHECKPOINT_TOPIC"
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
	if err := s.reviewRetention(step, brokerGroup, old, next); err != nil {
		return err
	}
	if by := next.Attributes[catalog.DedupBy]; by != "" && next.DedupWindow() == 0 && (old == nil || old.Attributes[catalog.DedupBy] != by) {
		warn(step, WarnNoDedupWindow)
	}
	if old == nil {
		if step.Action == ActionUpdate {
			warn(step, WarnKeysMove)
		}
		return nil
	}
	if MessageType(old) != MessageType(next) {
		step.NeedsForce = true
		warn(step, WarnTypeChanges)
	}
	if old.WriteQueues != next.WriteQueues {
		warn(step, WarnKeysMove)
	}
	if next.WriteQueues < old.WriteQueues {
		warn(step, WarnReadQueuesStay)
	}
	if old.Perm&^next.Perm&readWrite != 0 {
		warn(step, WarnClientsRejected)
	}
	switch {
	case next.ReadQueues >= old.ReadQueues:
		return nil
	case next.ReadQueues < old.WriteQueues:
		return parse.InField(readQueues, fmt.Errorf("%d queues are still writable; set queues to %d first, and readQueues once the others are drained",
			old.WriteQueues, next.ReadQueues))
	}
	return s.checkDrained(named(s.brokerGroups, brokerGroup), next)
}

// checkDrained returns an error if a consumer group has a backlog beyond the read queues of t.
func (s *snapshot) checkDrained(in *inspect.BrokerGroup, t *catalog.Topic) error {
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
				return fmt.Errorf("group %s still has a backlog of %d in queue %d of %s; wait until it is consumed", name,
					q.Lag, q.QueueID, in.Name)
			}
		}
	}
	return nil
}
