package dev

import (
	"slices"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/replicas"
)

// always holds the settings of every temporary node, apart from its directory and its addresses.
var always = [][2]string{
	{"log.createOnLookup", "true"},
	// A remoting consumer sends its offset with each pull, and otherwise only every five seconds.
	{"remoting.pollMax", "250ms"},
	// The data is deleted at the end, so it need not survive a power failure, and should take little space.
	{"log.ack", "page-cache"},
	{"log.segmentBytes", "32MiB"},
	{"shutdown.drainFor", "0s"},
	{"logging.level", "error"},
}

// fast holds the settings of Options.Fast.
var fast = [][2]string{
	{"timers.speedup", "1000"},
	{"timers.maxRetryDelay", "50ms"},
	// An earlier check would often find the producer's own transaction still running, and get a rollback.
	{"transactions.timeout", "1s"},
	{"transactions.checkInterval", "500ms"},
	{"grpc.invisibleMin", "100ms"},
}

// configure returns a node's settings. It reads no variables, because those of a real node could name its bucket or its cluster.
func configure(o *Options, dir string, at addresses) (config.Config, error) {
	own := slices.Concat(always, [][2]string{{"dir", dir}, {"nameServer.listen", at.nameServer}, {"remoting.listen", at.broker},
		{"grpc.listen", at.grpc}, {"console.listen", at.console}, {"otlp.listen", at.otlp}})
	if o.Fast {
		own = append(own, fast...)
	}
	var overrides []config.Override
	for _, s := range own {
		overrides = append(overrides, config.Override{Name: s[0], Value: s[1], Source: "contrail dev"})
	}
	c := config.Default()
	if err := c.Override(nil, append(overrides, o.Settings...)...); err != nil {
		return c, err
	}
	// The trail in memory needs no download and starts at once. A directory that has the engine's data would seem to have lost it.
	if c.Source("trail.engine") == "" && !replicas.HasEngineData(c.TrailDir()) {
		c.Trail.Engine = config.TrailMemory
	}
	if c.Trail.Engine == config.TrailOff { // errors would have nowhere to go
		c.OTLP.Listen = ""
	}
	return c, c.Check()
}
