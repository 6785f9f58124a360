package plan

import "time"

const (
	// quietFor is how long no client may have used a node as the leader before all of them count as moved.
	quietFor = 5 * time.Second
	// newsDelay is how long nodes that get a signal together may take to learn of each other's.
	newsDelay = 2 * time.Second
)

// A Shutdown is the state of a node that has been told to stop.
type Shutdown struct {
	Elapsed        time.Duration // since the signal
	SinceRouted    time.Duration // since a route may last have named the node as a leader
	SinceForwarded time.Duration // since the node last forwarded a client's request to a leader
	Clients        int           // connections of clients
	OthersTakeOver bool          // see Stop
	Needed         bool          // a broker group's majority depends on the node
}

// ShutdownLimits holds the settings below shutdown.
type ShutdownLimits struct{ DrainFor, BalancerDelay, KeepMajorityFor time.Duration }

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
func (d Shutdown) Wait(c ShutdownLimits) Wait {
	keepsMajority := d.Elapsed < c.KeepMajorityFor
	drains := d.Elapsed < c.DrainFor && d.OthersTakeOver
	switch {
	case drains && d.InUse():
		return WaitForClients
	case drains && d.Elapsed < c.BalancerDelay:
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
func (d Shutdown) InUse() bool {
	mayHaveOldRoute := d.Clients > 0 && d.SinceRouted < RouteRefresh
	missedRefresh := d.SinceForwarded < quietFor
	return mayHaveOldRoute || missedRefresh
}
