package groups

import (
	"cmp"
	"errors"
	"net"
	"strconv"
	"sync"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
)

// A PortMapping is the address that a single node was configured to advertise after it started. It is not stored, because a
// container gets new ports when it starts again.
type PortMapping struct {
	changing sync.Mutex // keeps the registrations in the order of the changes

	mu   sync.Mutex
	host string // empty if unchanged
	port uint16 // 0 if unchanged
}

func (m *PortMapping) get() (host string, port uint16) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.host, m.port
}

func (m *PortMapping) set(host string, port uint16) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.host, m.port = cmp.Or(host, m.host), cmp.Or(port, m.port)
}

// Apply returns the address that replaces the configured one.
func (m *PortMapping) Apply(configured string) string {
	host, port, _ := net.SplitHostPort(configured)
	mappedHost, mappedPort := m.get()
	if mappedPort != 0 {
		port = strconv.Itoa(int(mappedPort))
	}
	return net.JoinHostPort(cmp.Or(mappedHost, host), port)
}

// InterfacePort implements namesrv.LocalBroker.Port. Once the node has been given a host, all clients get that.
func (m *PortMapping) InterfacePort(configured uint16) uint16 {
	host, port := m.get()
	if host != "" {
		return 0
	}
	return cmp.Or(port, configured)
}

// AdvertiserOf returns what reads and changes the address that clients dial for b.
func (s *Set) AdvertiserOf(b *Replica, objects *meta.Registry) remoting.Advertiser {
	return advertiser{s, objects, b}
}

type advertiser struct {
	set     *Set
	objects *meta.Registry
	b       *Replica
}

func (a advertiser) Advertised() string { return a.set.Mapping.Apply(a.b.Advertised) }

func (a advertiser) Advertise(host string, port uint16) error {
	s, reg := a.set, a.b.Registrar.Load()
	switch {
	case s.Replicated():
		return errors.New("only a single node can change its address at run time, because the nodes of a cluster dial it too; " +
			"set external.advertise for clients behind a port mapping")
	case s.HasStandby:
		return errors.New("a node with a standby site cannot change its address at run time; set remoting.advertise, and restart it")
	case reg == nil:
		return errors.New("the node is starting; try again when it is ready")
	case a.objects.Current().Migrating():
		return errors.New("the address cannot change during a migration, because Apache's name servers have it too")
	}
	s.Mapping.changing.Lock()
	defer s.Mapping.changing.Unlock()
	s.Mapping.set(host, port)
	reg.SetAddr(a.Advertised())
	s.Log.Info("broker address changed until the node stops", "broker", a.b.Name, "clientsDial", a.Advertised())
	return nil
}
