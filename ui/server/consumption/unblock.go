package consumption

import (
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// UnblockQueue moves the message that blocks an ordered queue to the group's dead-letter queue.
func UnblockQueue(c *call.Call, in *call.GroupPath, b *api.UnblockQueue) (*api.QueueUnblocked, error) {
	g, err := c.FindGroup(in.Group)
	if err == nil {
		err = call.Required("topic", b.Topic)
	}
	if err == nil {
		err = c.MayChange(call.ChangeOffsets, b.Topic)
	}
	if err == nil && !b.DryRun && (b.Offset == nil || *b.Offset < 0) {
		err = problem.BadParam("offset", "", "the offset of the blocking message, which a request with dryRun returns")
	}
	switch {
	case err != nil:
	case message.IsLite(b.QueueID): // the group does not list its lite topics
		err = call.Required("brokerGroup", b.Broker)
	default:
		b.Broker, err = manage.BrokerOfQueue(&g, b.Topic, b.Broker, b.QueueID)
	}
	if err != nil {
		return nil, err
	}
	u, err := c.Controls.Unblock(g.Name, c.Actor(), b)
	if !b.DryRun {
		c.LogAction("unblock queue", err, "group", g.Name, "topic", b.Topic, "brokerGroup", b.Broker,
			"queueId", b.QueueID, "offset", *b.Offset, "message", u.UniqKey)
	}
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	if c.MayReadNamed(b.Topic) != nil {
		u.Keys = ""
	} else if masked.MaskOf(c.Ctx).HidesKeys(b.Topic) {
		u.Keys = masking.Mask
	}
	return &api.QueueUnblocked{Broker: b.Broker, Unblock: u}, nil
}
