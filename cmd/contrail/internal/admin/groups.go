package admin

import (
	"encoding/json"
	"fmt"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/format"
)

// MaxGroupName is RocketMQ's TopicValidator.GROUP_MAX_LENGTH. The broker still accepts longer names
// from older clients.
const MaxGroupName = 120

// IsReservedGroup reports whether name belongs to a system group or looks like a retry or dead-letter topic.
func IsReservedGroup(name string) bool {
	_, own := message.OwnerOf(name)
	return own || service.IsSystemGroup(name)
}

// PutGroup creates or updates a consumer group in a broker group.
func PutGroup(in *inspect.BrokerGroup, config *catalog.Group, more ...rpc.Field) error {
	body, err := json.Marshal(config)
	if err == nil {
		_, err = RequestGroup(in, wire.UpdateGroup, body, more...)
	}
	return err
}

// CheckGroupDeletion returns an error if g is a system group, or if its consumers would create it again.
func CheckGroupDeletion(g *inspect.Group) error {
	switch {
	case g.System:
		return &BrokerError{Code: service.CodeNoPermission,
			Text: fmt.Sprintf("consumer group %s is a system group and cannot be deleted", g.Name)}
	case len(g.Members) > 0:
		return fmt.Errorf("consumer group %s has %s online, including %q; stop them first, or they will create the group again",
			g.Name, format.Plural(len(g.ClientIDs()), "consumer"), g.Members[0].ClientID)
	case g.Online:
		return fmt.Errorf("consumer group %s had consumers before the broker's recent restart, and they may reconnect; try again in a minute",
			g.Name)
	}
	return nil
}

// DeleteGroupIn deletes a consumer group with its offsets, retries and dead letters from one broker group. It succeeds
// if the group is not there.
func (a *Client) DeleteGroupIn(in *inspect.BrokerGroup, name string) error {
	for _, prefix := range []string{message.RetryPrefix, message.DeadPrefix} { // like mqadmin deleteSubGroup
		if err := a.DeleteTopicIn(in, prefix+name); err != nil {
			return err
		}
	}
	// Delete the group last, so that the deletion can be repeated after a failure.
	_, err := RequestGroup(in, wire.DeleteGroup, nil, rpc.Field{Name: "groupName", Value: name}, a.Actor())
	return err
}
