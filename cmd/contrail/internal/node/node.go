package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/contrailmq/contrail/alerts/source"
	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/nodetls"
	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/broker/base/stops"
	"github.com/contrailmq/contrail/broker/cluster/controls"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/member"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/migration"
	"github.com/contrailmq/contrail/broker/cluster/reports"
	"github.com/contrailmq/contrail/broker/cluster/retention"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/operations/admin"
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
	"github.com/contrailmq/contrail/cmd/contrail/internal/keyring"
	"github.com/contrailmq/contrail/cmd/contrail/internal/provision"
	"github.com/contrailmq/contrail/cmd/contrail/internal/starts"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/live"
	"github.com/contrailmq/contrail/diagnostics/reported"
	"github.com/contrailmq/contrail/tracing/replicas"
	"github.com/contrailmq/contrail/tracing/wiring"
	"github.com/contrailmq/contrail/ui/bodies"
)

// node holds the parts of a server process. newNode builds them, start starts them, and they stop in reverse order.
type node struct {
	local *namesrv.LocalBroker // nil unless the name server has routes by interface

	// The process.
	conf      config.Config
	log       *slog.Logger
	budget    config.MemoryBudget
	memory    *memory.Limits
	registry  *prometheus.Registry // metrics of the process's own telemetry
	terminate <-chan struct{}      // closed when the node is told to drain and stop
	stops     stops.List
	cancel    context.CancelCauseFunc // ends run
	hangups   chan os.Signal          // receives SIGHUP
	witness   Witness                 // nil unless contrail dev runs a command
	created   time.Time
	hadLog    bool // whether any broker group already had a log when the node started

	// Security.
	keys    keyring.Ring
	certs   certs.Set
	nodeTLS *nodetls.Identity // nil on a single node
	tls     *tls.Config       // for the remoting ports; nil if they accept no TLS
	guard   *access.Guard     // nil if access control is off
	users   *meta.Users       // nil without a guard
	audit   *meta.Audit       // nil without the broker role

	// The cluster.
	groups           groups.Set
	view             *view.Broker
	hosts            *groups.Hosts
	identity         *identity.Identity             // nil on a single node
	network          atomic.Pointer[groups.Network] // groups.Net, for goroutines that start before it is set
	reports          reports.Exchange
	member           *member.Member
	backups          reports.Backups
	objects          meta.Registry // alert rules, receivers and descriptions
	layouts          *bodies.Layouts
	controls         controls.Sharing
	retention        retention.Setting
	retentionChanges retention.Manager
	definitions      provision.Starter
	migration        migration.Node
	site             *site.Agent   // nil without site settings
	blocks           *tiered.Cache // cache for offloaded segments; nil without log.store

	// The ports, besides those of the broker groups.
	names         *namesrv.Server
	grpc          *grpcapi.Server                  // nil if gRPC is off
	gateway       atomic.Pointer[remoting.Gateway] // nil without an external listener
	closeExternal func() error                     // moves the external clients away, once; nil without an external listener
	consoleAddr   atomic.Pointer[string]           // nil until the console listens
	consoleURL    string                           // empty without the console role
	guide         *wrongport.Guide
	reach         reach.Tracker
	latency       metrics.RPCLatency

	// The trail.
	wiring       wiring.Trail
	trail        *replicas.Set   // nil if it is off
	reported     *reported.Notes // nil without a trail
	linger       time.Duration   // how long the shipper buffers a block of trail rows; 0 means its default
	flushTimeout time.Duration   // limits the final trail flush at shutdown; 0 means its default

	// Diagnosis and alerts.
	diagnosis    live.Diagnosis
	missing      live.MissingTopics
	flows        live.Flows
	applications applications.Tracker
	alerts       source.Source
}

// newNode builds the parts that need no I/O.
func newNode(c config.Config, log *slog.Logger) *node {
	n := &node{created: time.Now(), conf: c, log: log}
	set, objects := &n.groups, &n.objects
	n.keys = keyring.Ring{Conf: &n.conf, Log: log}
	n.certs = certs.Set{Log: log}

	n.groups = groups.Set{Layout: c.Layout(), Dir: c.Dir, SegmentBytes: int64(c.Log.SegmentBytes), Mapped: c.Remoting.Advertise != "",
		HasStandby: c.Site.Name != "", Log: log}
	n.view = &view.Broker{Groups: set, GRPC: c.ClientGRPC(), External: n.externalStats}
	n.hosts = groups.NewHosts(set.Nodes)
	n.reports = reports.Exchange{Groups: set, Version: release.Full(), Format: min(shard.Format, cmp.Or(c.Log.MaxFormat, shard.Format)),
		Status: n.ownStatus, Trail: &n.wiring.Reports}
	n.layouts = bodies.NewLayouts(objects.Current)
	n.member = n.newClusterMember()
	n.controls = controls.Sharing{Groups: set, Registry: objects}
	n.retention = retention.Setting{File: c.RetentionLimits(), IgnoreStored: c.Log.IgnoreStored, Tiered: c.Log.Store != "",
		Check: c.CheckRetention, Registry: objects}
	n.retentionChanges = retention.Manager{Setting: &n.retention, Groups: set, Nodes: n.reports.Nodes}
	n.migration = migration.Node{Groups: set, Registry: objects, Cluster: c.Cluster, NameServers: c.ClientNameServers}

	n.wiring = wiring.Trail{Groups: set, Registry: objects, Cluster: c.Cluster}

	n.diagnosis = live.Diagnosis{Groups: set, Registry: objects}
	n.missing = live.MissingTopics{Groups: set, Names: func() *namesrv.Server { return n.names }}
	n.flows = live.Flows{Groups: set, View: n.view, Diagnosis: &n.diagnosis, Console: c.Is(config.RoleConsole), Alerts: c.Alerts.Enabled}
	n.flows.Offer()
	n.alerts = source.Source{Groups: set}
	return n
}

// start starts the parts that the node's roles need.
func (n *node) start(ctx context.Context) error {
	bodyEncoding, err := charset.Lookup(n.conf.Log.BodyEncoding)
	if err != nil {
		return err
	}
	charset.DeclareBodies(bodyEncoding)
	if n.conf.Replication.On() {
		if err := n.conf.Replication.LoadKeys(); err != nil {
			return err
		}
	}
	if err := n.startTelemetry(ctx); err != nil {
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
		if err := n.backups.Open(n.conf.Dir); err != nil {
			n.log.Warn("cannot read the time of the last backup; it is unknown until the next one", "err", err)
		}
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
		n.watchFitness()
	}
	n.stops.Go(ctx, func(ctx context.Context) { n.missing.Run(ctx, n.conf.Is(config.RoleConsole)) })
	if n.conf.Is(config.RoleConsole) {
		return n.startConsole()
	}
	return nil
}

// startServing starts the rest of the broker role, once the replicas are open.
func (n *node) startServing(ctx context.Context) error {
	n.stops.AddFunc(n.controls.Follow())
	n.stops.AddFunc(n.controls.FollowIDRules(ctx))
	n.stops.Add(n.audit.Start(n.log))
	if err := n.startGRPC(); err != nil {
		return err
	}
	if err := n.startTrail(ctx); err != nil {
		return err
	}
	starts.Record(&n.groups, n.conf, release.Full())
	n.stops.AddFunc(n.member.Follow(ctx))
	n.stops.AddFunc(n.users.Follow(ctx))
	n.stops.AddFunc(n.wiring.FollowSharing())
	n.stops.AddFunc(n.retentionChanges.Follow())
	if err := n.keys.Follow(ctx, &n.objects, n.users, n.newUsers, &n.stops); err != nil {
		return err
	}
	n.member.Serving(n.hadLog)
	n.groups.Started.Store(true)
	n.stops.AddFunc(n.reports.Poll())
	n.startDefinitions(ctx)
	n.startDiagnosis(ctx)
	n.stops.AddFunc(n.groups.FollowCatalogs())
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
	n.local = n.localBroker()
	o := namesrv.Options{Listen: n.conf.NameServer.Listen, Log: n.log, AcceptBrokers: accept,
		Guard: n.guard, Cluster: n.conf.Cluster, TLS: n.tls, TLSOnly: n.conf.Remoting.TLS == config.TLSEnforcing,
		Nodes: n.hosts.Has, OwnBroker: n.groups.IsOwnAddr, Audit: n.auditRecorder(), Memory: n.memory,
		Local: n.local, Reach: &n.reach, TopicMissing: n.missing.Record, Guide: n.guide, MissingRoutes: n.missingRoutes,
		OrderRisks: n.groups.OrderRisks}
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

func (n *node) startDefinitions(ctx context.Context) {
	client := n.groups.OwnClient()
	client.By = provision.Actor
	s := &n.definitions
	s.Job = provision.Job{Definitions: n.conf.Definitions, Manager: client.Manager(), Registry: &n.objects}
	s.File, s.Audit, s.Log = n.conf.DefinitionsFile, n.audit.Add, n.log
	n.stops.AddFunc(s.Start(ctx, !n.groups.Replicated(), n.hadLog))
}
