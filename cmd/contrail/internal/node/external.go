package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/external"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startExternal opens the external ports, if there are any.
func (n *node) startExternal() error {
	e := &n.conf.External
	if e.Listen == "" {
		return nil
	}
	gateway := remoting.NewGateway(remoting.GatewayOptions{Names: n.names, Servers: n.groups.RemotingServers,
		OneGroup:  func() bool { return len(n.groups.All()) == 1 && len(n.groups.Topology().Groups) == 0 },
		Addresses: n.externalAddresses, ApplicationsOnly: e.ApplicationsOnly,
		OnResponse: n.latency.ObserveAll, Memory: n.memory, Log: n.log})
	n.gateway.Store(gateway)
	var ports []*external.Port
	n.closeExternal = sync.OnceValue(func() error { return n.dismissExternalClients(ports) })
	n.stops.AddCloser(n.closeExternal)
	var serveGRPC func(net.Conn)
	if n.grpc != nil {
		serveGRPC = n.grpc.Serve
	}
	protocol := func(serve func(net.Conn), mode string) external.Protocol {
		mode = cmp.Or(e.TLS, mode)
		return external.Protocol{Serve: serve, Plaintext: mode != config.TLSEnforcing, TLS: mode != config.TLSDisabled}
	}
	o := external.Options{Remoting: protocol(gateway.Serve, n.conf.Remoting.TLS), GRPC: protocol(serveGRPC, n.conf.GRPC.TLS),
		Log: n.log, Admit: n.admitExternal}
	o.Proxies, _ = e.Proxies() // validated by Config.Check
	if o.Remoting.TLS || o.GRPC.TLS {
		o.TLS = n.certs.ByUse[inspect.UseClients].ServerConfig("h2")
	}
	open := func(setting, listen, broker string) error {
		o.Listen, o.Broker = listen, broker
		p, err := external.Listen(o)
		if err != nil {
			return fmt.Errorf("%w (%s)", err, setting)
		}
		ports = append(ports, p)
		n.log.Info("external port listening", "address", p.Addr(), "broker", cmp.Or(broker, "all"))
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(e.Brokers)) {
		if err := open("external.brokers."+name+".listen", e.Brokers[name].Listen, name); err != nil {
			return err
		}
	}
	if !n.guard.Enforces() {
		n.log.Warn("any client that can reach the external port can send and consume (access.mode)", "address", e.Listen,
			"mode", n.conf.Access.Mode)
	}
	return open("external.listen", e.Listen, "")
}

// dismissExternalClients closes the external ports, and then makes their clients reconnect through the load balancer.
func (n *node) dismissExternalClients(ports []*external.Port) (err error) {
	for _, p := range ports {
		err = errors.Join(err, p.Close())
	}
	if n.grpc != nil {
		n.grpc.DismissExternal()
	}
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	return errors.Join(err, n.gateway.Load().Shutdown(ctx))
}

// admitExternal implements external.Options.Admit.
func (n *node) admitExternal() bool {
	ok := n.memory.AdmitExternal()
	if !ok {
		n.externalStats().Refused.Add(1)
	}
	return ok
}

// externalAddresses implements remoting.GatewayOptions.Addresses.
func (n *node) externalAddresses(local external.Addr, broker string) (shared, own string) {
	if _, planned := n.groups.Topology().Group(broker); !planned && n.groups.Find(broker) == nil {
		return "", ""
	}
	e := &n.conf.External
	return e.SharedAddress(local.AddrPort, local.Broker), e.BrokerAddress(local.AddrPort, broker)
}

// externalStats returns the counters of the external remoting connections, or nil if there is no external listener.
func (n *node) externalStats() *rpc.Stats {
	if g := n.gateway.Load(); g != nil {
		return g.Stats()
	}
	return nil
}

// localBroker implements namesrv.Options.Local.
func (n *node) localBroker() *namesrv.LocalBroker {
	_, at, err := n.conf.Advertised()
	if err != nil || !n.conf.RoutesByInterface() {
		return nil
	}
	return &namesrv.LocalBroker{Name: n.conf.Broker, Port: func() uint16 { return n.groups.Mapping.InterfacePort(at.Port()) }}
}
