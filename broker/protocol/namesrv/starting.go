package namesrv

import (
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	routeHold = 2 * time.Second // below the clients' timeout of 3 s
	routePoll = 20 * time.Millisecond
)

// awaitRoutes holds a client's route query while the node is starting, and reports whether f may be served. With a partial
// route, ordered producers would choose other queues for 30 s. If the wait is not enough, it closes the connection, which
// makes the client keep its route and try another name server.
func (s *Server) awaitRoutes(c *rpc.Conn, f *wire.Frame) bool {
	if f.Code != wire.RouteInfo || s.opts.MissingRoutes == nil || f.FromContrail() {
		return true
	}
	for end := time.Now().Add(routeHold); s.opts.MissingRoutes() != ""; time.Sleep(routePoll) {
		if time.Now().After(end) {
			c.End()
			return false
		}
	}
	return true
}
