package config

import (
	"errors"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/broker/service"
)

const (
	maxSpeedup = 1_000_000
	minPollMax = 10 * time.Millisecond
)

// checkTestSettings validates the settings that make a node suit tests.
func (c *Config) checkTestSettings() error {
	poll, retry := time.Duration(c.Remoting.PollMax), time.Duration(c.Timers.MaxRetryDelay)
	standsAlone := !c.Replication.On() && c.Site.Peer == "" && c.Is(RoleNamesrv) && c.Is(RoleBroker)
	switch {
	case poll < minPollMax || poll > service.PollMaxDefault:
		return fmt.Errorf("invalid remoting.pollMax %v: must be between %v and %v", poll, minPollMax, service.PollMaxDefault)
	case c.Timers.Speedup < 1 || c.Timers.Speedup > maxSpeedup:
		return fmt.Errorf("invalid timers.speedup %d: must be between 1 and %d", c.Timers.Speedup, maxSpeedup)
	case retry != 0 && retry < time.Millisecond:
		return fmt.Errorf("invalid timers.maxRetryDelay %v: must be 0 (no limit) or at least 1ms", retry)
	case c.Timers.Speedup > 1 && !standsAlone:
		return errors.New("timers.speedup delivers messages early, so it is only for a single node in tests")
	case c.Log.CreateOnLookup && !standsAlone:
		return errors.New("log.createOnLookup is only for a single node that has the roles namesrv and broker")
	case c.Log.CreateOnLookup && c.Access.On():
		return errors.New("log.createOnLookup lets every client create topics, so it requires access.mode: off")
	}
	return nil
}
