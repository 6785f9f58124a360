package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/stops"
	"github.com/contrailmq/contrail/broker/cluster/controls"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/reports"
	"github.com/contrailmq/contrail/broker/cluster/retention"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/migrate"
	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/broker/replica/identity"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/reported"
	"github.com/contrailmq/contrail/tracing/idindex"
	"github.com/contrailmq/contrail/tracing/replicas"
	"github.com/contrailmq/contrail/ui/bodies"
)

// Version and Revision identify the build. Set them before calling Serve.
var Version, Revision = "dev", "unknown"

// shutdownTimeout is how long shutdown waits for requests in flight.
const shutdownTimeout = 10 * time.Second

// node holds the components of a server process. They stop in reverse start order.
type node struct {
	conf             config.Config
	budget           config.MemoryBudget
	memory           *memory.Limits
	log              *slog.Logger
	stops            stops.List
	groups           groups.Set
	hosts            *groups.Hosts
	view             *view.Broker
	reports          reports.Exchange
	controls         controls.Sharing
	retention        retention.Setting
	retentionChanges retention.Manager
	identity         *identity.Identity           // nil on a single node
	sharedTrail      atomic.Pointer[replicas.Set] // lets other nodes reach this node's trail engine
	names            *namesrv.Server
	gateway          atomic.Pointer[remoting.Gateway] // nil without an external listener
	reach            reach.Tracker
	missing          missingTopics
	guide            *wrongport.Guide
	rejectedSends    migrate.RejectionLog
	latency          metrics.RPCLatency
	trail            *replicas.Set
	idKey            *idindex.Key // nil unless business IDs are indexed
	layouts          *bodies.Layouts
	reported         *reported.Notes // nil without a trail
	trailBackup      replicas.BackupSource
	registry         *prometheus.Registry     // metrics of the process's own telemetry
	objects          meta.Registry            // alert rules, receivers and descriptions
	audit            *meta.Audit              // nil without the broker role
	guard            *access.Guard            // nil if access control is off
	users            *meta.Users              // nil without a guard
	certs            map[string]*certs.Source // by use; the map does not change after startTLS
	hangups          chan os.Signal           // receives SIGHUP
	tls              *tls.Config              // for the remoting ports; nil if TLS is disabled
	diagnosis        diagnosis
	applications     applications.Tracker
	backups          backupStatus
	alerts           atomic.Pointer[alertSource] // nil until alerting has started
	linger           time.Duration               // how long the shipper buffers a block of trail rows; 0 means its default
	consoleURL       string                      // console URL; empty without the console role
	blocks           *tiered.Cache               // cache for offloaded segments; nil without log.store

	site         *site.Agent             // nil without site settings
	cancel       context.CancelCauseFunc // ends run
	consoleAddr  atomic.Pointer[string]  // nil until the console listens
	mapping      portMapping
	keys         keyState
	provisioning atomic.Bool // set until definitionsFile has been applied
	trailReports replicas.Reports
	hadLog       bool // whether any broker group already had a log when the node started

	life          lifecycle
	grpc          *grpcapi.Server // nil if gRPC is off
	closeExternal func() error    // moves the external clients away, once; nil without an external listener

	flushTimeout time.Duration // limits the final trail flush at shutdown; 0 means its default
}

// newNode builds the parts that need no I/O.
func newNode(c config.Config, log *slog.Logger) *node {
	n := &node{conf: c, log: log}
	n.groups = groups.Set{Layout: c.Layout(), Dir: c.Dir, SegmentBytes: int64(c.Log.SegmentBytes), Mapped: c.Remoting.Advertise != "", Log: log}
	n.hosts = groups.NewHosts(n.groups.Nodes)
	n.view = &view.Broker{Groups: &n.groups, GRPC: c.ClientGRPC(), External: n.externalStats}
	n.reports = reports.Exchange{Groups: &n.groups, Version: fullVersion(), Format: min(shard.Format, cmp.Or(c.Log.MaxFormat, shard.Format)),
		Status: n.ownStatus, Trail: &n.trailReports}
	n.controls = controls.Sharing{Groups: &n.groups, Registry: &n.objects}
	n.retention = retention.Setting{File: c.RetentionLimits(), IgnoreStored: c.Log.IgnoreStored, Tiered: c.Log.Store != "",
		Check: c.CheckRetention, Registry: &n.objects}
	n.retentionChanges = retention.Manager{Setting: &n.retention, Groups: &n.groups, Nodes: n.reports.Nodes}
	n.layouts = bodies.NewLayouts(n.objects.Current)
	n.diagnosis.readFlows = groups.Offer(&n.groups, "flows", n.diagnosis.serveFlows)
	return n
}

// Serve runs a node until ctx is canceled, and returns once it has shut down. SIGHUP reloads its certificates.
func Serve(ctx context.Context, c config.Config) error { return ServeUntil(ctx, c, nil) }

// ServeUntil is like Serve, but also stops after a signal, once the node's clients have moved to other nodes. A second
// signal ends that wait.
func ServeUntil(ctx context.Context, c config.Config, signals <-chan os.Signal) error {
	return serve(ctx, c, signals, func() {})
}

// ServeAndTell is like Serve, but calls listening once, when all of the node's ports are open.
func ServeAndTell(ctx context.Context, c config.Config, listening func()) error {
	return serve(ctx, c, nil, sync.OnceFunc(listening))
}

func serve(ctx context.Context, c config.Config, signals <-chan os.Signal, listening func()) error {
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
	for {
		running, cancel := context.WithCancelCause(ctx)
		n := newNode(c, log)
		n.hangups, n.cancel, n.life.terminate = hangups, cancel, terminate
		err := n.run(running, listening)
		cancel(nil)
		if ctx.Err() != nil || n.life.terminated() || !errors.Is(context.Cause(running), errRestart) {
			return err
		}
		if err != nil {
			log.Warn("a component did not stop cleanly", "err", err)
		}
		c.Replication = n.conf.Replication // with the loaded keys
	}
}

// run starts the components, and stops them when ctx is canceled.
func (n *node) run(ctx context.Context, listening func()) error {
	n.divideMemory()
	governing, stopGoverning := context.WithCancel(context.WithoutCancel(ctx))
	defer stopGoverning()
	go memory.Govern(governing, n.memory, n.log)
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
	case <-n.life.terminate:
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

func (n *node) start(ctx context.Context) error {
	if n.conf.Is(config.RoleBroker) && n.conf.Replication.On() {
		if err := n.conf.Replication.LoadKeys(); err != nil {
			return err
		}
	}
	if err := n.startTelemetry(ctx); err != nil {
		return err
	}
	if err := n.startDebug(); err != nil {
		return err
	}
	n.newAudit()
	if err := errors.Join(n.startAccess(), n.startTLS()); err != nil {
		return err
	}
	n.startGuide()
	if err := n.openSite(ctx); err != nil {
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
		start := n.startServing
		if n.site.Standby() {
			start = n.startStandby
		}
		if err := start(ctx); err != nil {
			return err
		}
		n.startSite()
	}
	n.startWatchingLookups(ctx)
	if n.conf.Is(config.RoleConsole) {
		return n.startConsole()
	}
	return nil
}

// startServing starts the rest of the broker role, once the replicas are open.
func (n *node) startServing(ctx context.Context) error {
	n.stops.AddFunc(n.controls.Follow())
	n.stops.AddFunc(n.controls.FollowIDRules(ctx))
	n.startAudit()
	if err := n.startGRPC(); err != nil {
		return err
	}
	if err := n.startTrail(ctx); err != nil {
		return err
	}
	if err := n.startOTLP(ctx); err != nil {
		return err
	}
	n.recordStartChanges()
	n.startReconciler(ctx)
	n.followUsers(ctx)
	n.startStatements(ctx)
	n.followSharing()
	n.stops.AddFunc(n.retentionChanges.Follow())
	if err := n.followKeys(ctx); err != nil {
		return err
	}
	n.life.settles = time.Now().Add(n.settleTime())
	n.life.markRouted() // its own name server lists it as the leader until the real one has registered
	n.groups.Started.Store(true)
	n.stops.AddFunc(n.reports.Poll())
	n.startDefinitions(ctx)
	n.startApplications(ctx)
	n.startDiagnosis(ctx)
	n.startWatchingFlows(ctx)
	n.stops.AddFunc(n.groups.FollowCatalogs())
	n.startReplays(ctx)
	if err := n.startExternal(); err != nil {
		return err
	}
	return n.startAlerts()
}

func (n *node) startNameServer() error {
	accept := !n.conf.Is(config.RoleBroker)
	if n.conf.NameServer.AcceptBrokers != nil {
		accept = *n.conf.NameServer.AcceptBrokers
	}
	o := namesrv.Options{Listen: n.conf.NameServer.Listen, Log: n.log, AcceptBrokers: accept,
		Guard: n.guard, Cluster: n.conf.Cluster, TLS: n.tls, TLSOnly: n.conf.Remoting.TLS == config.TLSEnforcing,
		Nodes: n.hosts.Has, OwnBroker: n.groups.IsOwnAddr, Audit: n.auditRecorder(), Memory: n.memory,
		Local: n.localBroker(), Reach: &n.reach, TopicMissing: n.topicMissing, Guide: n.guide, MissingRoutes: n.missingRoutes}
	if n.conf.Log.CreateOnLookup {
		o.BeforeRoute = n.groups.CreateOnLookup
	}
	if n.site.Standby() {
		o.Primary, o.Dial = n.site.PrimaryNameServers, admin.BrokerAt
	}
	var err error
	if n.names, err = namesrv.Start(o); err != nil {
		return fmt.Errorf("%w (nameServer.listen)", err)
	}
	n.stops.Add(n.names.Shutdown)
	n.log.Info("name server listening", "address", n.names.Addr(), "acceptsBrokers", accept)
	return nil
}
