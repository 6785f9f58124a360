package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/starts"
)

// shutdownTimeout is how long shutdown waits for requests in flight.
const shutdownTimeout = 10 * time.Second

// Serve runs a node until ctx is canceled, and returns once it has shut down. SIGHUP reloads its certificates.
func Serve(ctx context.Context, c config.Config) error { return ServeUntil(ctx, c, nil) }

// ServeUntil is like Serve, but also stops after a signal, once the node's clients have moved to other nodes. A second
// signal ends that wait.
func ServeUntil(ctx context.Context, c config.Config, signals <-chan os.Signal) error {
	return serve(ctx, c, signals, Host{MinGarbage: memory.ServerGarbage, Listening: func(Handle) {}})
}

// A Host is the program in whose process a node runs.
type Host struct {
	MinGarbage int64        // see memory.Govern
	Witness    Witness      // may be nil
	Listening  func(Handle) // called once, when all of the node's ports are open
}

// ServeIn is like Serve, for a program that does more than run the node.
func ServeIn(ctx context.Context, c config.Config, host Host) error { return serve(ctx, c, nil, host) }

func serve(ctx context.Context, c config.Config, signals <-chan os.Signal, host Host) error {
	if err := starts.Confine(&c); err != nil {
		return err
	}
	log := c.Logging.Logger(os.Stderr)
	slog.SetDefault(log)                   // for packages without a logger of their own
	slog.SetLogLoggerLevel(slog.LevelWarn) // net/http reports its errors through package log
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	terminate := watchSignals(ctx, signals, stop)
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	for _, warning := range c.Warnings() {
		log.Warn("questionable configuration", "problem", warning)
	}
	for _, note := range c.Notes() {
		log.Info(note)
	}
	if used := c.Variables(); len(used) > 0 {
		log.Info("using settings from the environment", "variables", used)
	}
	if c.Access.Mode == "" {
		log.Info("serving only this machine; set access.mode to serve others (docs/access.md)")
	}
	var first sync.Once
	for {
		running, cancel := context.WithCancelCause(ctx)
		n := newNode(c, log)
		n.hangups, n.cancel, n.terminate, n.witness = hangups, cancel, terminate, host.Witness
		err := n.run(running, host.MinGarbage, func() { first.Do(func() { host.Listening(Handle{n}) }) })
		cancel(nil)
		if ctx.Err() != nil || n.terminated() || !errors.Is(context.Cause(running), errRestart) {
			return err
		}
		if err != nil {
			log.Warn("a component did not stop cleanly", "err", err)
		}
		c.Replication = n.conf.Replication // with the loaded keys
	}
}

// run starts the components, and stops them when ctx is canceled.
func (n *node) run(ctx context.Context, minGarbage int64, listening func()) error {
	n.divideMemory()
	governing, stopGoverning := context.WithCancel(context.WithoutCancel(ctx))
	defer stopGoverning()
	go memory.Govern(governing, n.memory, minGarbage, n.log)
	err := n.startUnlessTerminated(ctx)
	if err == nil {
		n.logReady()
		listening()
		n.reportStarted(ctx)
		n.awaitStop(ctx)
	}
	stopping, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	return errors.Join(err, n.stops.Stop(stopping))
}

// awaitStop returns when the components should stop, and cancels ctx.
func (n *node) awaitStop(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-n.terminate:
	}
	if cause := context.Cause(ctx); errors.Is(cause, errRestart) {
		n.log.Info(cause.Error())
		return
	}
	n.log.Info("stopping")
	n.notifySystemd(daemon.SdNotifyStopping)
	if ctx.Err() == nil {
		n.drain(ctx)
		n.cancel(nil)
	}
}

// logReady logs the addresses that a new user needs.
func (n *node) logReady() {
	if n.site.Standby() {
		n.log.Info("ready as a standby", "primary", n.conf.Site.Peer, "page", n.consoleURL, "data", n.conf.Dir)
	} else if n.conf.Is(config.RoleBroker) {
		n.log.Info("ready: point clients at the name server", "nameServer", n.conf.ClientNameServers(n.groups.Meta().Store),
			"page", n.consoleURL, "data", n.conf.Dir)
	}
}

// divideMemory sets the node's memory budget and the limits that follow from it.
func (n *node) divideMemory() {
	b := n.conf.MemoryBudget()
	n.budget, n.memory = b, memory.NewLimits(int64(b.Broker))
	n.log.Info("memory budget", "total", b.Total, "from", b.Source, "broker", b.Broker, "engine", b.Engine)
	if b.Overcommitted {
		n.log.Warn("the broker and the trail engine may together need more than the memory budget; "+
			config.OvercommittedAdvice, "total", b.Total, "broker", b.Broker, "engine", b.Engine)
	}
}
