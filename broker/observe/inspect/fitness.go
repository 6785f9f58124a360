package inspect

import "slices"

// Values of Node.Unfit.
const (
	UnfitLogFailed   = "log-failed" // see Node.Stopped
	UnfitDisk        = "disk"       // the data directory cannot be written
	UnfitStuck       = "stuck"      // a replica or the disk hangs
	UnfitInodes      = "inodes"
	UnfitFiles       = "files" // file descriptors
	UnfitMemory      = "memory"
	UnfitConnections = "connections"
	UnfitPorts       = "ports" // ephemeral ones
)

// Fitness grades a node's fault. A greater value is worse.
type Fitness int

// Values of Fitness.
const (
	Fit Fitness = iota
	// Short means that the node may turn away new clients, but serves those that it has, and stores and votes like any other. Load
	// causes that, so all nodes can be short at once.
	Short
	// CannotStore means that the node's logs have stopped, or may do so with the next write.
	CannotStore
)

// FitnessOf grades a value of Node.Unfit.
func FitnessOf(cause string) Fitness {
	switch cause {
	case "":
		return Fit
	case UnfitLogFailed, UnfitDisk, UnfitStuck, UnfitInodes:
		return CannotStore
	}
	return Short
}

// Fitness grades the node. One that has reported no status has no known fault.
func (s *NodeStatus) Fitness() Fitness {
	switch {
	case s == nil:
		return Fit
	case s.Stopped != "": // earlier releases report no cause
		return CannotStore
	}
	return FitnessOf(s.Unfit)
}

// AnyFitter reports whether one of nodes is known to be a better place for the clients of a node with the given fitness. A check that
// fails only then cannot take all nodes out of service.
func AnyFitter(nodes []NodeHealth, than Fitness) bool {
	return slices.ContainsFunc(nodes, func(n NodeHealth) bool {
		return n.Status != nil && n.Status.StoppingSince == 0 && n.Status.Fitness() < than
	})
}
