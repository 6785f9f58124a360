package server

import (
	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
)

// unblock moves the message that blocks an ordered queue to the group's dead-letter queue.
func (s *controlService) unblock(c echo.Context) error {
	var b api.UnblockQueue
	if err := s.read(c, &b); err != nil {
		return err
	}
	g, err := groupParam(c, s.broker)
	if err == nil {
		err = required("topic", b.Topic)
	}
	if err == nil {
		err = s.perms.mayChange(c, changeOffsets, b.Topic)
	}
	if err == nil && !b.DryRun && (b.Offset == nil || *b.Offset < 0) {
		err = badParam("offset", "", "the offset of the blocking message, which a request with dryRun returns")
	}
	switch {
	case err != nil:
	case message.IsLite(b.QueueID): // the group does not list its lite topics
		err = required("brokerGroup", b.Broker)
	default:
		b.Broker, err = brokerOfQueue(&g, b.Topic, b.Broker, b.QueueID)
	}
	if err != nil {
		return err
	}
	u, err := s.controls.Unblock(g.Name, actor(c), &b)
	if !b.DryRun {
		s.gate.audit(c, "unblock queue", err, "group", g.Name, "topic", b.Topic, "brokerGroup", b.Broker,
			"queueId", b.QueueID, "offset", *b.Offset, "message", u.UniqKey)
	}
	if err != nil {
		return changeProblem(err)
	}
	if s.perms.mayReadNamed(c, b.Topic) != nil {
		u.Keys = ""
	} else if maskOf(c.Request().Context()).HidesKeys(b.Topic) {
		u.Keys = masking.Mask
	}
	return writeJSON(c, api.QueueUnblocked{Broker: b.Broker, Unblock: u})
}
