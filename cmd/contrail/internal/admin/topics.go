package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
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

// requestModePrefix starts the topic attributes in which a broker stores the request modes of consumer groups. The
// broker keeps them when a topic is updated, and rejects an update that includes them.
const requestModePrefix = "message.request.mode."

// MessageType returns the topic's message type. A missing type counts as NORMAL, and so does
// UNSPECIFIED, which RocketMQ's dashboard sets by default.
func MessageType(t *catalog.Topic) string {
	if kind := t.Attributes[catalog.MessageType]; kind != "UNSPECIFIED" {
		return cmp.Or(kind, "NORMAL")
	}
	return "NORMAL"
}

// CreateTopicIn creates a topic in one broker group. If source names a broker group that already has the topic, the
// consumer groups are copied from there, and those that read the topic start at the first message of the new queues.
func (a *Client) CreateTopicIn(all []inspect.BrokerGroup, source string, in *inspect.BrokerGroup, t *catalog.Topic) error {
	err := a.CopyGroups(all, source, in)
	if err == nil {
		err = PutTopic(in, *t, Queues{}, a.Actor())
	}
	if err == nil {
		err = InitOffsets(all, source, in, t)
	}
	return err
}

// DeleteTopicIn deletes a topic and its messages from one broker group. It succeeds if the topic is not there.
func (a *Client) DeleteTopicIn(in *inspect.BrokerGroup, name string) error {
	_, err := RequestGroup(in, wire.DeleteTopicInBroker, nil, rpc.Field{Name: "topic", Value: name}, a.Actor())
	return err
}

// SubscribesOnline reports whether a consumer group is online and subscribes to the topic.
func SubscribesOnline(g *inspect.Group, topic string) bool {
	return g.Online && slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic })
}
