package remoting

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
)

const (
	broadcasting      = "BROADCASTING"
	maxHeartbeatBytes = 1 << 20 // bytes
	// maxHeartbeatGroups limits the consumer groups in one heartbeat, because each may have to be created.
	maxHeartbeatGroups = 1000
)

// heartbeat handles HEART_BEAT, whose body is a HeartbeatData. It registers the connection in its
// producer and consumer groups. The leader also creates missing consumer groups and their retry
// topics, if auto-creation is enabled. The broker does not advertise version 2 heartbeats, which
// carry only a fingerprint, so clients always send full ones.
func heartbeat(c *conn, call *rpc.Call, f *wire.Frame) {
	var hb group.Heartbeat
	c.markHeartbeat()
	if n := len(f.Body); n > maxHeartbeatBytes {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "heartbeat of %d bytes exceeds the limit of %d", n,
			maxHeartbeatBytes))
		return
	}
	if err := wire.Unmarshal(f.Body, &hb); err != nil {
		c.reject(call, service.Reject(service.CodeSystemError, "cannot parse heartbeat: %v", err))
		return
	}
	if n := len(hb.ClientID); n == 0 || n > maxClientIDBytes {
		c.reject(call, service.Reject(service.CodeSystemError, "clientID has %d bytes: must have 1 to %d", n,
			maxClientIDBytes))
		return
	}
	if n := len(hb.Consumers); n > maxHeartbeatGroups {
		c.reject(call, service.Reject(service.CodeInvalidParameter,
			"heartbeat with %d consumer groups exceeds the limit of %d", n, maxHeartbeatGroups))
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
	defer cancel()
	for i := range hb.Consumers {
		if err := c.ensureConsumerGroup(ctx, &hb.Consumers[i]); err != nil && !err.NotLeader() {
			c.reject(call, err)
			return
		}
	}
	for i := range hb.Consumers {
		c.resume(hb.Consumers[i].Group, hb.ClientID)
	}
	changed, notifyOthers := c.s.clients.Heartbeat(time.Now().UnixMilli(), c, c.identify(hb.ClientID), &hb)
	value := "false"
	if changed {
		value = "true"
	}
	call.OK(nil, rpc.Field{Name: "IS_SUPPORT_HEART_BEAT_V2", Value: "false"},
		rpc.Field{Name: "IS_SUB_CHANGE", Value: value})
	c.markHeartbeat()
	notifyOthers()
}

// ensureConsumerGroup creates the group and its retry topic if they do not exist. It does nothing
// on a follower: consumers send heartbeats to all replicas, so the leader gets one too.
func (c *conn) ensureConsumerGroup(ctx context.Context, d *group.ConsumerData) *service.Error {
	if !c.s.isLeader() {
		return nil
	}
	g, err := c.s.svc.Admin.EnsureGroup(ctx, d.Group)
	if err != nil {
		return err
	}
	return c.s.svc.Admin.EnsureRetryTopic(ctx, g)
}
