package remoting

import (
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/group"
)

// recollection handles a Contrail extension with which a replica that has just started fetches the
// consumers that are connected to this one. The response body is a group.Snapshot. The request
// fails if the list does not fit in a frame.
func recollection(c *conn, call *rpc.Call, _ *wire.Frame) {
	call.JSON(c.s.Recollect())
}

// Recollect returns a snapshot of the connected consumers, with which a starting replica can seed
// its registry.
func (s *Server) Recollect() *group.Snapshot {
	now := time.Now()
	r := s.clients.Snapshot(now.UnixMilli())
	r.Complete = now.Sub(s.startedAt).Milliseconds() >= group.HeardMillis
	return r
}
