package admin

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// requestModePrefix starts the topic attributes in which a broker stores the request modes of consumer groups. The
// broker keeps them when a topic is updated, and rejects an update that includes them.
const requestModePrefix = "message.request.mode."

// CreateTopicIn creates a topic in one broker group. If source names a broker group that already has the topic, the
// consumer groups are copied from there, and those that read the topic start at the first message of the new queues.
func (a *Client) CreateTopicIn(all []inspect.BrokerGroup, source string, in *inspect.BrokerGroup, t *catalog.Topic) error {
	err := a.CopyGroups(all, source, in)
	if err == nil {
		err = PutTopic(in, *t, Queues{Force: true}, a.Actor()) // the caller has checked the order
	}
	if err == nil {
		err = InitOffsets(all, source, in, t)
	}
	return err
}

// DeleteTopicIn deletes a topic and its messages from one broker group. It succeeds if the topic is not there.
func (a *Client) DeleteTopicIn(in *inspect.BrokerGroup, name string) error {
	_, err := RequestGroup(in, wire.DeleteTopicInBroker, nil, a.deletion("topic", name)...)
	return err
}
