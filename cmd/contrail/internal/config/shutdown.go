package config

import (
	"errors"
	"fmt"
	"time"
)

// Shutdown configures how a node stops.
type Shutdown struct {
	// DrainFor is the longest time for which a node keeps serving after SIGTERM while its clients move to other nodes.
	// With 0, it only hands over leadership.
	DrainFor Duration `yaml:"drainFor"`
	// BalancerDelay is how long a node keeps accepting connections after its readiness checks have begun to fail. DrainFor
	// limits it.
	BalancerDelay Duration `yaml:"balancerDelay"`
	// KeepMajorityFor is the longest time for which a node keeps running after SIGTERM because a broker group would lose its
	// majority.
	KeepMajorityFor Duration `yaml:"keepMajorityFor"`
}

const (
	defaultDrain    = Duration(75 * time.Second)
	maxDrain        = Duration(10 * time.Minute)
	maxKeepMajority = Duration(24 * time.Hour)
)

func (s *Shutdown) check() error {
	within := func(name string, value, limit Duration) error {
		if value < 0 || value > limit {
			return fmt.Errorf("invalid shutdown.%s %v: must be between 0 and %v", name, value, limit)
		}
		return nil
	}
	return errors.Join(within("drainFor", s.DrainFor, maxDrain), within("balancerDelay", s.BalancerDelay, maxDrain),
		within("keepMajorityFor", s.KeepMajorityFor, maxKeepMajority))
}
