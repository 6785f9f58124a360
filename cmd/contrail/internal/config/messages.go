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

// timersConfig is about delayed and scheduled messages.
type Timers struct {
	Levels   string   `yaml:"delayLevels"` // as RocketMQ's messageDelayLevel; empty: its 18
	MaxDelay Duration `yaml:"maxDelay"`    // how far ahead a message may be scheduled

	// other names of properties that schedule and cancel; absent: service.DefaultAliases
	Aliases map[string]string `yaml:"aliases"`
}

const (
	levelsMax  = 64
	aliasesMax = 16
)

func (c *Timers) checkAliases() error {
	if len(c.Aliases) > aliasesMax {
		return fmt.Errorf("timers.aliases: %d names; up to %d are possible", len(c.Aliases), aliasesMax)
	}
	for name, is := range c.Aliases {
		if name == "" || !slices.Contains(service.Aliased, is) {
			return fmt.Errorf("timers.aliases: %q is %q; possible are %s", name, is,
				strings.Join(service.Aliased, ", "))
		}
	}
	return nil
}

func (c *Timers) check() error {
	if d := time.Duration(c.MaxDelay); d < time.Second || d > service.MaxDelayDefault {
		return fmt.Errorf("timers.maxDelay: %v; from %v to %v are possible", d, time.Second, service.MaxDelayDefault)
	}
	if err := c.checkAliases(); err != nil {
		return err
	}
	levels, err := c.Delays()
	if err == nil && len(levels) > levelsMax {
		err = fmt.Errorf("timers.delayLevels: %d levels; up to %d are possible", len(levels), levelsMax)
	}
	return err
}

// Delays reads RocketMQ's form: numbers with s, m, h or d behind them, a blank between two.
func (c *Timers) Delays() (out []time.Duration, err error) {
	for _, word := range strings.Fields(c.Levels) {
		d, err := parse.Duration(word)
		if err != nil || d < time.Millisecond || d > service.MaxDelayDefault {
			return nil, fmt.Errorf("timers.delayLevels: %q is no delay like 10s, 5m, 2h or 1d of at most a year", word)
		}
		out = append(out, d)
	}
	return out, nil
}

// transactionsConfig says when producers are asked about half messages that are undecided.
type transactionsConfig struct {
	Timeout   Duration `yaml:"timeout"`       // before the first check
	Interval  Duration `yaml:"checkInterval"` // between two
	ChecksMax int32    `yaml:"checksMax"`     // then the message goes to TRANS_CHECK_MAX_TIME_TOPIC
}

func defaultTransactions() transactionsConfig {
	d := txn.DefaultSettings()
	return transactionsConfig{Duration(d.TimeoutMillis * 1e6), Duration(d.IntervalMillis * 1e6), d.ChecksMax}
}

func (c *transactionsConfig) check() error {
	for name, d := range map[string]Duration{"transactions.timeout": c.Timeout,
		"transactions.checkInterval": c.Interval} {
		if v := time.Duration(d); v < 100*time.Millisecond || v > 24*time.Hour {
			return fmt.Errorf("%s: %v; from %v to %v are possible", name, v, 100*time.Millisecond, 24*time.Hour)
		}
	}
	if n := c.ChecksMax; n < 1 || n > 1000 {
		return fmt.Errorf("transactions.checksMax: %d; from 1 to 1000 are possible", n)
	}
	return nil
}

// Settings: what is older than the log keeps messages is given up.
func (c *transactionsConfig) Settings(keepFor Duration) txn.Settings {
	millis := func(d Duration) int64 { return time.Duration(d).Milliseconds() }
	return txn.Settings{TimeoutMillis: millis(c.Timeout), IntervalMillis: millis(c.Interval), ChecksMax: c.ChecksMax,
		MaxAgeMillis: millis(keepFor)}
}
