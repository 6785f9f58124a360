package grpcapi

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/h2"
)

// origin is the way that a receive came, and its answer goes. When that way breaks, the answer may be lost while the
// client is still there. Nobody would acknowledge its messages, and renewals would block an ordered queue for hours.
type origin struct {
	conn          *h2.Conn // nil: its end tells nothing
	relayedMicros int64    // when another node handed the receive on; 0: none did
}

// originOf is of a receive that comes now. A client's own connection counts only if its telemetry stream runs over it:
// a proxy may end the connection of each call after the answer.
func (c *client) originOf(conn *h2.Conn, relayed bool) origin {
	if relayed {
		return origin{conn, time.Now().UnixMicro()}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.ContainsFunc(c.streams, func(t *stream) bool { return t.conn == conn }) {
		return origin{conn: conn}
	}
	return origin{}
}

// mayBeLost says that the way broke. Of the way between c and a relaying node, only the end of a mirror tells.
func (o origin) mayBeLost(c *client) bool {
	return o.conn != nil && o.conn.Ended() || o.relayedMicros > 0 && c.mirrorEnded.Load() >= o.relayedMicros
}
