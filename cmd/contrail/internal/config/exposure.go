package config

import (
	"fmt"
	"net"
	"slices"

	"github.com/contrailmq/contrail/broker/base/hostport"
)

// Without access.mode, a node serves only its own machine. Its default ports move to loopback, and any setting that
// implies clients elsewhere is an error, so that nobody opens a node or loses its clients by accident.

// defaultPorts returns the settings that have their default value, which is a port on all interfaces.
func (c *Config) defaultPorts() map[string]*string {
	all, defaults := map[string]*string{}, Default()
	add := func(setting string, addr *string, byDefault string) {
		if !c.Replication.On() && *addr == byDefault && c.Source(setting) == "" {
			all[setting] = addr
		}
	}
	add("nameServer.listen", &c.NameServer.Listen, defaults.NameServer.Listen)
	add("remoting.listen", &c.Remoting.Listen, defaults.Remoting.Listen)
	add("grpc.listen", &c.GRPC.Listen, defaults.GRPC.Listen)
	return all
}

// Confine moves the default ports to loopback unless access.mode is set. It returns the names of the settings that it
// has changed.
func (c *Config) Confine() (changed []string) {
	if c.Access.Mode != "" {
		return nil
	}
	for setting, addr := range c.defaultPorts() {
		_, port, _ := net.SplitHostPort(*addr)
		*addr, changed = net.JoinHostPort("127.0.0.1", port), append(changed, setting)
	}
	slices.Sort(changed)
	return changed
}

// checkExposure rejects settings that are meant for other machines, unless access.mode is set.
func (c *Config) checkExposure() error {
	if c.Access.Mode != "" {
		return nil
	}
	confined := c.defaultPorts()
	for _, l := range c.listeners() {
		hasOwnCheck := l.setting == "debug.listen"
		if confined[l.setting] == nil && !hasOwnCheck && !hostport.IsLoopback(l.addr) {
			return c.NeedsMode(fmt.Sprintf("%s (%q) is open to other machines", l.setting, l.addr))
		}
	}
	if !c.Is(RoleBroker) {
		if confined["nameServer.listen"] != nil { // it has no data that would show whether it has had clients
			return c.NeedsMode("a name server without a broker is for other machines, unless nameServer.listen is on loopback")
		}
		return nil
	}
	type need struct{ setting, addr, port string }
	needs := []need{{"remoting.advertise", c.Remoting.Advertise, "remoting.listen"}, {"grpc.advertise", c.GRPC.Advertise, "grpc.listen"}}
	for _, addr := range c.NameServer.Addresses {
		needs = append(needs, need{"nameServer.addresses", addr, "remoting.listen"})
	}
	for _, n := range needs {
		if confined[n.port] != nil && hostport.Check(n.addr) == nil && !hostport.IsLoopback(n.addr) {
			return c.NeedsMode(fmt.Sprintf("%s (%q) is for other machines", n.setting, n.addr))
		}
	}
	return nil
}

// NeedsMode returns the error for a node that lacks access.mode although, for the given reason, it needs one.
func (c *Config) NeedsMode(reason string) error {
	advice := `add the line "access.mode: off" to let anyone who can connect do anything, as releases up to 0.7.0 did`
	if c.Is(RoleBroker) {
		advice += `, or "access.mode: enforce" to require credentials`
	}
	return fmt.Errorf("%s, but without access.mode a node serves only its own machine: %s (docs/access.md)", reason, advice)
}
