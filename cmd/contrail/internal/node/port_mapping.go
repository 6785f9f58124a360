package node

import (
	"cmp"
	"errors"
	"net"
	"strconv"
	"sync"

	"github.com/contrailmq/contrail/broker/cluster/groups"
)

// A portMapping is the address that a single node was configured to advertise after it started. It is not stored, because a
// container gets new ports when it starts again.
type portMapping struct {
	changing sync.Mutex // keeps the registrations in the order of the changes

	mu   sync.Mutex
	host string // empty if unchanged
	port uint16 // 0 if unchanged
}

func (m *portMapping) get() (host string, port uint16) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.host, m.port
}

func (m *portMapping) set(host string, port uint16) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.host, m.port = cmp.Or(host, m.host), cmp.Or(port, m.port)
}

// apply returns the address that replaces the configured one.
func (m *portMapping) apply(configured string) string {
	host, port, _ := net.SplitHostPort(configured)
	mappedHost, mappedPort := m.get()
	if mappedPort != 0 {
		port = strconv.Itoa(int(mappedPort))
	}
	return net.JoinHostPort(cmp.Or(mappedHost, host), port)
}

// interfacePort implements namesrv.LocalBroker.Port. Once the node has been given a host, all clients get that.
func (m *portMapping) interfacePort(configured uint16) uint16 {
	host, port := m.get()
	if host != "" {
		return 0
	}
	return cmp.Or(port, configured)
}

// advertiser implements remoting.Advertiser.
type advertiser struct {
	n *node
	b *groups.Replica
}

func (a advertiser) Advertised() string { return a.n.mapping.apply(a.b.Advertised) }

func (a advertiser) Advertise(host string, port uint16) error {
	n, reg := a.n, a.b.Registrar.Load()
	switch {
	case n.conf.Replication.On():
		return errors.New("only a single node can change its address at run time, because the nodes of a cluster dial it too; " +
			"set external.advertise for clients behind a port mapping")
	case n.conf.Site.Name != "":
		return errors.New("a node with a standby site cannot change its address at run time; set remoting.advertise, and restart it")
	case reg == nil:
		return errors.New("the node is starting; try again when it is ready")
	case n.objects.Current().Migrating():
		return errors.New("the address cannot change during a migration, because Apache's name servers have it too")
	}
	n.mapping.changing.Lock()
	defer n.mapping.changing.Unlock()
	n.mapping.set(host, port)
	reg.SetAddr(a.Advertised())
	n.log.Info("broker address changed until the node stops", "broker", a.b.Name, "clientsDial", a.Advertised())
	return nil
}
