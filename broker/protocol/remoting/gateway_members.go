package remoting

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
)

// leaderHeartbeatWait is how long the response to a heartbeat waits for the leaders. Clients time out after 3 s.
const leaderHeartbeatWait = time.Second

// admitToAll authorizes f, and returns the client's state at each broker group that its port serves. It returns nil if it
// has rejected f.
func (k *gatewayConn) admitToAll(f *wire.Frame) (all []*conn) {
	if port := k.local.Broker; port != "" {
		c, err := k.connByName(port)
		if err != nil {
			k.reject(f, err)
			return nil
		}
		all = []*conn{c}
	} else {
		for _, s := range k.g.opts.Servers() {
			all = append(all, k.connTo(s))
		}
	}
	if !all[0].admit(f) {
		return nil
	}
	for _, c := range all[1:] {
		c.account.Store(all[0].account.Load())
		c.introduce(f)
	}
	return all
}

// heartbeat registers the client at every replica of the broker groups that its port serves. It responds once the leaders
// know the client, because they would reject its pulls until then. It fails only if all broker groups reject the heartbeat.
func (k *gatewayConn) heartbeat(f *wire.Frame) {
	if k.local.Broker == "" && !k.g.opts.OneGroup() && !namesBrokers(f) && hasConsumers(f) {
		k.reject(f, errUnnamed(f)) // otherwise the consumer would be assigned queues that it cannot read
		return
	}
	conns := k.admitToAll(f)
	call := k.rpc.Call(f)
	if conns == nil || !k.admitMirrors(conns) || !conns[0].admitCall(&call) {
		return
	}
	results := make(chan *service.Error, len(conns))
	var notices []func()
	changed := false
	for _, c := range conns {
		different, notify, err := c.register(f)
		if err != nil {
			results <- err
			continue
		}
		changed, notices = changed || different, append(notices, notify)
		c.mirror(f, results)
	}
	k.rpc.AddPending(1)
	go func() {
		defer k.rpc.AddPending(-1)
		if err := unanimousError(results, len(conns)); err != nil {
			fail(&call, err)
		} else {
			respondHeartbeat(&call, changed)
		}
		for _, notify := range notices {
			notify()
		}
	}()
}

// admitMirrors closes the connection of a new client if there is no memory for its mirrors, which take more than the
// connection itself.
func (k *gatewayConn) admitMirrors(conns []*conn) bool {
	c := conns[0]
	if c.s.relay == nil || slices.ContainsFunc(conns, func(c *conn) bool { return len(c.mirrors) > 0 }) ||
		len(c.s.opts.Others()) == 0 || c.s.svc.Memory().AdmitExternal() {
		return true
	}
	c.s.warnings.Warn("mirror memory", lostLogInterval, "connection closed: no memory to register another external client",
		"client", c.client.AddrText(), "limit", c.s.svc.Memory().Connections.Name)
	k.g.Stats().Refused.Add(1)
	k.rpc.End()
	return false
}

// unanimousError waits up to leaderHeartbeatWait for n results. If all of them are errors, it returns one.
func unanimousError(results <-chan *service.Error, n int) (last *service.Error) {
	ctx, cancel := context.WithTimeout(context.Background(), leaderHeartbeatWait)
	defer cancel()
	accepted := false
	for range n {
		select {
		case last = <-results:
			accepted = accepted || last == nil
		case <-ctx.Done():
			return nil
		}
	}
	if accepted {
		return nil
	}
	return last
}

func hasConsumers(f *wire.Frame) bool {
	var hb group.Heartbeat
	return len(f.Body) <= maxHeartbeatBytes && wire.Unmarshal(f.Body, &hb) == nil && len(hb.Consumers) > 0
}

// unregister removes the client from a group wherever heartbeat has registered it.
func (k *gatewayConn) unregister(f *wire.Frame) {
	conns := k.admitToAll(f)
	if conns == nil || !k.admitMirrors(conns) {
		return
	}
	for _, c := range conns {
		c.unregister(f)
		c.mirror(f, make(chan *service.Error, 1))
	}
	call := k.rpc.Call(f)
	call.OK(nil)
}
