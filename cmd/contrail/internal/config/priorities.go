package config

import (
	"fmt"

	"github.com/contrailmq/contrail/broker/state/priority"
)

// Priorities say how the queues of topics of type PRIORITY are popped.
type Priorities struct {
	ZeroIsHighest   bool `yaml:"zeroIsHighest"`
	RetriesFirst    int  `yaml:"retriesFirst"`    // percentage of pops
	SeparateRetries bool `yaml:"separateRetries"` // a queue for each priority
}

func (c *Priorities) check() error {
	if n := c.RetriesFirst; n < 0 || n > 100 {
		return fmt.Errorf("priorities.retriesFirst: %d; a percentage from 0 to 100 is possible", n)
	}
	return nil
}

// Settings are the broker's.
func (c *Priorities) Settings() priority.Settings {
	return priority.Settings{ZeroFirst: c.ZeroIsHighest, RetriesFirst: c.RetriesFirst,
		SeparateRetries: c.SeparateRetries}
}
