package config

import (
	"fmt"
	"time"
)

// Shutdown configures how a node stops.
type Shutdown struct {
	// DrainFor is the longest time for which a node keeps serving after SIGTERM while its clients move to other nodes.
	// With 0, it only hands over leadership.
	DrainFor Duration `yaml:"drainFor"`
}

const (
	defaultDrain = Duration(75 * time.Second)
	maxDrain     = Duration(10 * time.Minute)
)

func (s *Shutdown) check() error {
	if s.DrainFor < 0 || s.DrainFor > maxDrain {
		return fmt.Errorf("invalid shutdown.drainFor %v: must be between 0 and %v", s.DrainFor, maxDrain)
	}
	return nil
}
