package config

import (
	"fmt"

	"github.com/contrailmq/contrail/broker/state/priority"
)

// Priorities configures how topics of type PRIORITY are popped.
type Priorities struct {
	ZeroIsHighest   bool `yaml:"zeroIsHighest"`
	RetriesFirst    int  `yaml:"retriesFirst"`    // percentage of pops that read retries before new messages
	SeparateRetries bool `yaml:"separateRetries"` // one retry queue for each priority
}

func (c *Priorities) check() error {
	if n := c.RetriesFirst; n < 0 || n > 100 {
		return fmt.Errorf("invalid priorities.retriesFirst %d: must be a percentage between 0 and 100", n)
	}
	return nil
}

// Settings returns the broker's priority settings.
func (c *Priorities) Settings() priority.Settings {
	return priority.Settings{ZeroFirst: c.ZeroIsHighest, RetriesFirst: c.RetriesFirst,
		SeparateRetries: c.SeparateRetries}
}
