package cluster

import (
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

const (
	// RouteRefresh is the time within which clients with default settings learn a new route. They ask every 30 s.
	RouteRefresh = 35 * time.Second
	// NameRefresh is the time within which they learn a host name's new address. Kubernetes' DNS server and Java each
	// cache the old one for 30 s.
	NameRefresh = 65 * time.Second
	// quietFor is how long no client may have used a node as the leader before all of them count as moved.
	quietFor = 5 * time.Second
	// newsDelay is how long nodes that get a signal together may take to learn of each other's.
	newsDelay = 2 * time.Second
)

// A Drain is the state of a node that has been told to stop.
type Drain struct {
	Elapsed        time.Duration // since the signal
	SinceRouted    time.Duration // since a route may last have named the node as a leader
	SinceForwarded time.Duration // since the node last forwarded a client's request to a leader
	Clients        int           // connections of clients
	OthersTakeOver bool          // see health.Stop
	Needed         bool          // a broker group's majority depends on the node
}

// A Wait is the reason for which a stopping node keeps running.
type Wait string

// Values of Wait.
const (
	NoWait          Wait = ""
	WaitForMajority Wait = "another replica to return, because a broker group would lose its majority"
	WaitForBalancer Wait = "the load balancer to notice"
	WaitForClients  Wait = "clients to move to other nodes"
	WaitForNews     Wait = "the other nodes' status"
)

// Wait returns the reason to keep running, within the limits of c.
func (d Drain) Wait(c config.Shutdown) Wait {
	keepsMajority := d.Elapsed < time.Duration(c.KeepMajorityFor)
	drains := d.Elapsed < time.Duration(c.DrainFor) && d.OthersTakeOver
	switch {
	case drains && d.InUse():
		return WaitForClients
	case drains && d.Elapsed < time.Duration(c.BalancerDelay):
		return WaitForBalancer
	case keepsMajority && d.OthersTakeOver && d.Elapsed < newsDelay:
		return WaitForNews
	case keepsMajority && d.Needed: // last, because it also holds for a moment after each change of leader
		return WaitForMajority
	}
	return NoWait
}

// InUse reports whether a client may still send to the node. Open connections alone do not show that, because clients
// keep them for minutes after they have moved.
func (d Drain) InUse() bool {
	mayHaveOldRoute := d.Clients > 0 && d.SinceRouted < RouteRefresh
	missedRefresh := d.SinceForwarded < quietFor
	return mayHaveOldRoute || missedRefresh
}
