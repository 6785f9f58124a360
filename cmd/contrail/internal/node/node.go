package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/storage/far"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// Version and Revision are those of the program, as the node tells them; set before a node is served.
var Version, Revision = "dev", "unknown"

// drainFor is how long a stop waits for answers that are on their way.
const drainFor = 10 * time.Second

// node is what runs in this process; parts are stopped in the opposite order of their start.
type node struct {
	conf      config.Config
	peers     *peers
	log       *slog.Logger
	names     *namesrv.Server
	brokers   brokerList
	members   *members // nil: this node is alone
	latency   metrics.RPCLatency
	trail     *trailStore
	copies    trailCopies
	own       *prometheus.Registry // of the telemetry of this process
	stops     []func(context.Context) error
	agreed    cluster.Agreement // with the other nodes
	guard     *access.Guard     // nil: everybody may do everything
	users     *cluster.Users    // nil without a guard
	pair      tls.Certificate
	tls       *tls.Config // of the ports for remoting clients; nil: without
	flow      flow
	diagnosis diagnosis
	leaders   leaderReports
	backups   backupsKnown
	alarms    atomic.Pointer[alarms] // nil: nothing is looked for, or not yet
	linger    time.Duration          // of a block of the trail; 0: as the shipper has it
	page      string                 // the console's address; "": it does not run here
	blocks    *far.Cache             // of old segments in log.store; nil: there is none

	trailReports trailReports
	hadLog       bool // a broker group's log existed before this start

	flushTimeout time.Duration // for the last trail rows at shutdown; 0 means flushAtEnd
}

func (n *node) onStop(f func(context.Context) error) { n.stops = append(n.stops, f) }

// collectAt is how much the heap may grow between two collections, in per cent: little of it lives long, and what lives
// is small beside the page cache that the log needs anyway.
const collectAt = 300

// ballastBytes is memory that is counted and never touched: a heap that lives of little is not collected again and
// again, and given back to the machine in between, which on a virtual one costs more than all else about it. It lets
// the garbage of a loaded node grow to about 4 x 32 MiB; a large heap does not feel it.
const ballastBytes = 32 << 20

func Serve(ctx context.Context, c config.Config) error {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(collectAt)
		defer runtime.KeepAlive(make([]byte, ballastBytes))
	}
	n := &node{conf: c, peers: peersOf(&c), log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	for _, warning := range c.Warnings() {
		n.log.Warn("questionable configuration", "problem", warning)
	}
	err := n.start(ctx)
	if err == nil {
		n.tellSystemd(daemon.SdNotifyReady)
		n.tellReady()
		<-ctx.Done()
		n.log.Info("stopping")
		n.tellSystemd(daemon.SdNotifyStopping)
	}
	stopping, cancel := context.WithTimeout(context.Background(), drainFor)
	defer cancel()
	for i := len(n.stops) - 1; i >= 0; i-- {
		err = errors.Join(err, n.stops[i](stopping))
	}
	return err
}

// tellReady says what a person wants to know next.
func (n *node) tellReady() {
	if n.conf.Is(config.RoleBroker) {
		n.log.Info("ready: point clients at the name server", "nameServer", n.conf.ToldNameServers(n.home().store),
			"page", n.page, "data", n.conf.Dir)
	}
}

// tellSystemd says how far this process is, if systemd started it and waits for that (Type=notify).
func (n *node) tellSystemd(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		n.log.Warn("systemd is not told", "state", state, "err", err)
	}
}

func (n *node) start(ctx context.Context) error {
	if n.conf.Is(config.RoleBroker) && n.conf.Replication.On() {
		if err := n.conf.Replication.LoadKey(); err != nil {
			return err
		}
	}
	if err := n.startTelemetry(ctx); err != nil {
		return err
	}
	if err := n.startDebug(); err != nil {
		return err
	}
	if err := errors.Join(n.startAccess(), n.startTLS()); err != nil {
		return err
	}
	if n.conf.Is(config.RoleNamesrv) {
		if err := n.startNameServer(); err != nil {
			return err
		}
	}
	if n.conf.Is(config.RoleBroker) {
		n.openBackups()
		if err := n.startBrokers(ctx); err != nil {
			return err
		}
		if err := n.startGRPC(); err != nil {
			return err
		}
		if err := n.startTrail(ctx); err != nil {
			return err
		}
		n.tellStart()
		n.followPlan(ctx)
		n.followUsers(ctx)
		n.askFlows()
		n.startDiagnosis(ctx)
		n.followCatalogs()
		if err := n.startAlarms(); err != nil {
			return err
		}
	}
	if n.conf.Is(config.RoleConsole) {
		return n.startConsole()
	}
	return nil
}

func (n *node) startNameServer() error {
	accept := !n.conf.Is(config.RoleBroker)
	if n.conf.NameServer.AcceptBrokers != nil {
		accept = *n.conf.NameServer.AcceptBrokers
	}
	var err error
	n.names, err = namesrv.Start(namesrv.Options{Listen: n.conf.NameServer.Listen, Log: n.log, AcceptBrokers: accept,
		Guard: n.guard, Cluster: n.conf.Cluster, TLS: n.tls, TLSOnly: n.conf.Remoting.TLS == config.TLSEnforcing,
		Nodes: n.peers.has})
	if err != nil {
		return fmt.Errorf("%w (nameServer.listen)", err)
	}
	n.onStop(n.names.Shutdown)
	n.log.Info("name server listens", "address", n.names.Addr(), "acceptsBrokers", accept)
	return nil
}
