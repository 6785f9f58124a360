package remoting

import "time"

// This file works around a stall in the Go client after a broker crash. That client waits 30 s for
// a pull response even if the connection is gone, and 3 s more before it pulls again
// (remotingClient.receiveResponse and pushConsumer.pullMessage in rocketmq-client-go 2.1.2).
// However, it starts new pulls for a queue that it releases and is then assigned again.
//
// The broker therefore forces two rebalances on a client that was connected before the crash. It
// notifies the client that its group has changed, briefly withholds the consumer list (as a
// restarted RocketMQ broker does until the next heartbeat), and then notifies it again.
//
// No other consumer takes over the queues in between, because the list is withheld from this
// connection only. Messages that the client was processing are delivered again. Ordered consumers
// are therefore exempt: a message could overtake its predecessor.

const (
	goPullTimeout   = 30 * time.Second // how long the Go client waits for a lost pull
	withholdListFor = time.Second      // long enough for the client to request the list for each topic
)

// resume starts the forced rebalance if this client needs one. It is called for a consumer's offset
// commit or heartbeat, before the heartbeat is registered. clientID is "" if the client has not
// sent a heartbeat yet.
func (c *conn) resume(group, clientID string) {
	now := time.Now()
	if !c.s.crashed || !c.resumed.IsZero() || now.Sub(c.s.startedAt) > goPullTimeout ||
		c.client.Identity().Language != "GO" || !c.s.clients.Awaits(group, clientID) || c.ordered(group) {
		return
	}
	c.resumed = now
	c.Notify(group)
	time.AfterFunc(withholdListFor, func() { c.Notify(group) })
}

// withholdsList reports whether the group's consumer list is currently withheld from this client,
// to make it release its queues.
func (c *conn) withholdsList(group string) bool {
	return !c.resumed.IsZero() && time.Since(c.resumed) < withholdListFor && !c.ordered(group)
}

func (c *conn) ordered(group string) bool {
	shard := c.s.svc.Shard()
	return shard.Locks().Any(shard.LockNow(), group)
}
