package remoting

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// An external client's route names the load balancer, so no route can move it to another node. Its connection has to end.
const (
	goAwayFor = 500 * time.Millisecond
	// withholdFor and maxWithhold stay below one second, after which Java gives up on a queue lock and closes its connection.
	withholdFor = 700 * time.Millisecond
	maxWithhold = 850 * time.Millisecond
	// codeGoAway makes a Java client after 5.3.1 open a new connection, and repeat the request there.
	codeGoAway = 1500
)

var java531 = wire.VersionOrdinal("V5_3_1")

// Shutdown moves the clients to other nodes, responds to the requests in flight and closes all connections. Call it after
// the external ports have closed, so that no client comes back, and before the Servers shut down.
func (g *Gateway) Shutdown(ctx context.Context) error {
	g.stopping.Store(true)
	g.endPulls()

	g.goAway.Store(true)
	g.serveFor(ctx, goAwayFor)
	g.goAway.Store(false)

	g.rpc.Withhold(maxWithhold) // for the clients that do not know GO_AWAY
	g.serveFor(ctx, withholdFor)
	return g.rpc.Shutdown(ctx)
}

// serveFor waits for d, unless there is no client.
func (g *Gateway) serveFor(ctx context.Context, d time.Duration) {
	if g.Stats().Conns.Load() == 0 {
		return
	}
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// turnAway rejects a request during Shutdown if the client will repeat it on another connection. It reports whether it did.
func (k *gatewayConn) turnAway(f *wire.Frame) bool {
	call := k.rpc.Call(f)
	knowsGoAway := f.LanguageName() == "JAVA" && f.Version > java531
	switch {
	case k.g.goAway.Load() && knowsGoAway && !f.Oneway():
		call.Reject(codeGoAway, "this node is shutting down")
	case f.Code == wire.PullMessage || f.Code == wire.LitePull: // see respondPull
		fail(&call, errShuttingDown)
	default:
		return false
	}
	return true
}

// endPulls responds to the waiting pulls at shutdown, for the same reason as Server.endPolls.
func (g *Gateway) endPulls() {
	for key := range g.conns.Range {
		c := key.(*conn)
		if c.s.relay != nil {
			for _, e := range c.s.relay.forget(c) {
				fail(&e.call, errShuttingDown)
			}
		}
		c.s.svc.EndPulls(c.client)
	}
}
