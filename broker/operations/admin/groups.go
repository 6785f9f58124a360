package admin

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// PutGroup creates or updates a consumer group in a broker group.
func PutGroup(in *inspect.BrokerGroup, config *catalog.Group, more ...rpc.Field) error {
	body, err := json.Marshal(config)
	if err == nil {
		_, err = RequestGroup(in, wire.UpdateGroup, body, append(more, checked)...)
	}
	return err
}

// DeleteGroupIn deletes a consumer group with its offsets, retries and dead letters from one broker group. It succeeds
// if the group is not there.
func (a *Client) DeleteGroupIn(in *inspect.BrokerGroup, name string) error {
	for _, prefix := range []string{message.RetryPrefix, message.DeadPrefix} {
		if err := a.DeleteTopicIn(in, prefix+name); err != nil {
			return err
		}
	}
	// Delete the group last, so that the deletion can be repeated after a failure.
	_, err := RequestGroup(in, wire.DeleteGroup, nil, a.deletion("groupName", name)...)
	return err
}
