package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// Timers configures delayed and scheduled messages.
type Timers struct {
	Levels   string   `yaml:"delayLevels"` // like RocketMQ's messageDelayLevel; empty selects its 18 levels
	MaxDelay Duration `yaml:"maxDelay"`    // how far ahead a message may be scheduled

	Speedup       int      `yaml:"speedup"`       // divides the delays that producers ask for
	MaxRetryDelay Duration `yaml:"maxRetryDelay"` // limits the delay of a retry; 0: no limit

	// Aliases maps alternative message property names to the standard properties that schedule or cancel a message.
	// The default is service.DefaultAliases.
	Aliases map[string]string `yaml:"aliases"`
}

const (
	maxLevels  = 64
	maxAliases = 16
)

func (c *Timers) checkAliases() error {
	if len(c.Aliases) > maxAliases {
		return fmt.Errorf("timers.aliases has %d names: the limit is %d", len(c.Aliases), maxAliases)
	}
	for name, is := range c.Aliases {
		if name == "" || !slices.Contains(service.Aliased, is) {
			return fmt.Errorf("timers.aliases: %q maps to %q, but must map to one of %s", name, is,
				strings.Join(service.Aliased, ", "))
		}
	}
	return nil
}

func (c *Timers) check() error {
	if d := time.Duration(c.MaxDelay); d < time.Second || d > service.MaxDelayDefault {
		return fmt.Errorf("invalid timers.maxDelay %v: must be between %v and %v", d, time.Second, service.MaxDelayDefault)
	}
	if err := c.checkAliases(); err != nil {
		return err
	}
	levels, err := c.Delays()
	if err == nil && len(levels) > maxLevels {
		err = fmt.Errorf("timers.delayLevels has %d levels: the limit is %d", len(levels), maxLevels)
	}
	return err
}

// Delays parses the delay levels. As in RocketMQ, they are durations such as 10s or 2h, separated by spaces.
func (c *Timers) Delays() (out []time.Duration, err error) {
	for word := range strings.FieldsSeq(c.Levels) {
		d, err := parse.Duration(word)
		if err != nil || d < time.Millisecond || d > service.MaxDelayDefault {
			return nil, fmt.Errorf("timers.delayLevels: %q must be a duration between 1ms and one year, such as 10s, 5m, 2h or 1d", word)
		}
		out = append(out, d)
	}
	return out, nil
}

// transactionsConfig configures when the broker asks producers about undecided half messages.
type transactionsConfig struct {
	Timeout   Duration `yaml:"timeout"`       // before the first check
	Interval  Duration `yaml:"checkInterval"` // between checks
	ChecksMax int32    `yaml:"checksMax"`     // number of received checks after which the message goes to TRANS_CHECK_MAX_TIME_TOPIC
}

func defaultTransactions() transactionsConfig {
	d := txn.DefaultSettings()
	return transactionsConfig{Duration(d.TimeoutMillis * 1e6), Duration(d.IntervalMillis * 1e6), d.ChecksMax}
}

func (c *transactionsConfig) check() error {
	for name, d := range map[string]Duration{"transactions.timeout": c.Timeout,
		"transactions.checkInterval": c.Interval} {
		if v := time.Duration(d); v < 100*time.Millisecond || v > 24*time.Hour {
			return fmt.Errorf("invalid %s %v: must be between %v and %v", name, v, 100*time.Millisecond, 24*time.Hour)
		}
	}
	if n := c.ChecksMax; n < 1 || n > 1000 {
		return fmt.Errorf("invalid transactions.checksMax %d: must be between 1 and 1000", n)
	}
	return nil
}

// Settings returns the broker's transaction settings. Half messages older than keepFor are discarded.
func (c *transactionsConfig) Settings(keepFor Duration) txn.Settings {
	millis := func(d Duration) int64 { return time.Duration(d).Milliseconds() }
	return txn.Settings{TimeoutMillis: millis(c.Timeout), IntervalMillis: millis(c.Interval), ChecksMax: c.ChecksMax,
		MaxAgeMillis: millis(keepFor)}
}
