package fitness

import (
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

const (
	// onset is how long a shortage must last, so that a burst moves no leader.
	onset = 2 * time.Second
	// A node stays unfit for a while after the cause has ended, because losing its clients may be what ended it. The time doubles
	// with each relapse, until the node has been fit for forgetAfter.
	minRecovery, maxRecovery = 10 * time.Second, 5 * time.Minute
	forgetAfter              = 10 * time.Minute
)

// A Sample lists the resources that a node lacks at one moment.
type Sample struct {
	LogFailed   bool // a replica has stopped until the next restart
	Unwritable  bool // the data directory is lost or read-only, or its disk returns errors
	Stuck       bool // a replica's loop or the probe of the disk hangs
	Inodes      bool
	Files       bool
	Connections bool // a port is at its limit, or the memory for connections is used up
	Memory      bool
	Ports       bool
}

// cause returns the value of inspect.Node.Unfit for the gravest fault, or "".
func (s Sample) cause() string {
	switch {
	case s.LogFailed:
		return inspect.UnfitLogFailed
	case s.Unwritable:
		return inspect.UnfitDisk
	case s.Stuck:
		return inspect.UnfitStuck
	case s.Inodes:
		return inspect.UnfitInodes
	case s.Files:
		return inspect.UnfitFiles
	case s.Memory: // it lowers the limit of connections
		return inspect.UnfitMemory
	case s.Connections:
		return inspect.UnfitConnections
	case s.Ports:
		return inspect.UnfitPorts
	}
	return ""
}

// A Judge turns samples into a verdict that does not flap. The zero value is ready to use.
type Judge struct {
	unfit       string
	faultySince time.Time     // the first of the current run of samples with a fault; zero if the last had none
	faultyUntil time.Time     // the last sample with a fault while the node was unfit
	recovery    time.Duration // how long the node stays unfit after that
}

// Step returns why the node is unfit, or "".
func (j *Judge) Step(now time.Time, s Sample) string {
	cause := s.cause()
	if cause == "" {
		j.faultySince = time.Time{}
		if now.Sub(j.faultyUntil) >= j.recovery {
			j.unfit = ""
		}
		return j.unfit
	}
	if j.faultySince.IsZero() {
		j.faultySince = now
	}
	if j.unfit == "" {
		certain := s.LogFailed || s.Stuck
		if !certain && now.Sub(j.faultySince) < onset {
			return ""
		}
		j.recovery = j.nextRecovery(now)
	}
	j.unfit, j.faultyUntil = cause, now
	return j.unfit
}

func (j *Judge) nextRecovery(now time.Time) time.Duration {
	if j.recovery == 0 || now.Sub(j.faultyUntil) > j.recovery+forgetAfter {
		return minRecovery
	}
	return min(2*j.recovery, maxRecovery)
}
