package namesrv

import (
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	routeHold = 2 * time.Second // below the clients' timeout of 3 s
	routePoll = 20 * time.Millisecond
)

// awaitRoutes holds a client's route query while the node is starting, and returns why f may still not be served, or "". With a
// partial route, ordered producers would choose other queues for 30 s.
func (s *Server) awaitRoutes(f *wire.Frame) (missing string) {
	if f.Code != wire.RouteInfo || s.opts.MissingRoutes == nil || !willUseRoute(f) {
		return ""
	}
	for end := time.Now().Add(routeHold); ; time.Sleep(routePoll) {
		if missing = s.opts.MissingRoutes(); missing == "" || time.Now().After(end) {
			return missing
		}
	}
}
