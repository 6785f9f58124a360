package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/member"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/starts"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/backend"
)

func (n *node) startBrokers(ctx context.Context) error {
	if n.site == nil { // otherwise openSite has locked it
		if err := n.lockDir(); err != nil {
			return err
		}
	}
	n.audit.LoadQueue(n.conf.Dir, n.log)
	n.stops.AddFunc(n.audit.Close) // saves the queue after the broker ports have closed
	if n.conf.Replication.On() {
		return n.startMembers(ctx)
	}
	if err := n.groups.Topo.Load(n.conf.Dir); err != nil { // only the restore of a cluster leaves one
		n.log.Warn("cannot read which broker groups were removed before the restore", "err", err)
	}
	advertised, store, err := n.conf.Advertised()
	if err != nil {
		return err
	}
	b := &groups.Replica{Name: n.conf.Broker, Dir: filepath.Join(n.conf.Dir, n.conf.Broker), Listen: n.conf.Remoting.Listen,
		Advertised: advertised, Store: store, Observer: &n.diagnosis.Inbox}
	n.groups.Add(b)
	n.stops.Add(n.groups.Stop)
	if err := n.openBroker(ctx, b, n.witnessed(n.serviceOptions(b))); err != nil {
		return err
	}
	if err := errors.Join(n.openRegistry(), n.users.Load(ctx, n.groups.Replicated())); err != nil {
		return err
	}
	n.controls.Apply()
	return n.startRemoting(b)
}

// openBroker opens a broker group's delivery journal and recovers its log.
func (n *node) openBroker(ctx context.Context, b *groups.Replica, o service.Options) error {
	var err error
	n.hadLog = n.hadLog || !noLog(o.Dir)
	b.Reserve = n.groups.Reserve()
	if groups.SameFileSystem(n.conf.Dir, b.Dir, o.Dir) { // otherwise the replica keeps a reserve of its own
		o.Reserve = b.Reserve
	}
	b.Journal, err = journal.Open(journal.Options{FS: vfs.OS{}, Dir: filepath.Join(b.Dir, "notes")})
	if err != nil {
		return err
	}
	b.Stops.AddCloser(b.Journal.Close)
	err = n.configureTieredStorage(b, &o)
	if err != nil {
		return err
	}
	start := time.Now()
	b.Opened = start
	b.Stops.Add(func(context.Context) error { b.Pool.Close(); return nil })
	b.Svc, err = service.Open(ctx, o)
	if errors.Is(err, shard.ErrForked) {
		n.log.Warn("discarding the log, which is then copied again", "broker", b.Name, "cause", err)
		if err = site.Discard(o.Dir); err == nil {
			b.Svc, err = service.Open(ctx, o)
		}
	}
	if err != nil {
		telemetry.Recovered(start, o.Dir, 0, err)
		return withRecoveryStep(err, o.Dir)
	}
	telemetry.Recovered(start, o.Dir, b.Svc.Shard().Applied(), nil)
	b.JournalStart = b.Journal.Flushed()
	b.Stops.AddCloser(b.Svc.Close)
	n.log.Info("log recovered", "dir", o.Dir, "took", time.Since(start).Round(time.Millisecond),
		"entry", b.Svc.Shard().Applied())
	return nil
}

// withRecoveryStep adds recovery instructions to an error about a damaged file that the node cannot repair.
func withRecoveryStep(err error, dir string) error {
	if damage := new(seglog.CorruptError); errors.As(err, &damage) {
		return fmt.Errorf("%w; no other replica has this log: check it with `contrail log verify %s`, and restore a "+
			"backup (docs/recovery.md)", err, dir)
	}
	if errors.Is(err, statefile.ErrDamaged) {
		return fmt.Errorf("%w; its copy is lost too: replace this node under a new id, or restore a backup "+
			"(docs/recovery.md)", err)
	}
	return err
}

// lockDir locks the data directory against other processes, and rejects a partly restored one.
func (n *node) lockDir() error {
	if err := (vfs.OS{}).MkdirAll(n.conf.Dir); err != nil {
		return fmt.Errorf("dir: %w", err)
	}
	lock, err := vfs.OS{}.Lock(filepath.Join(n.conf.Dir, "LOCK"))
	if err != nil {
		return fmt.Errorf("dir: %s: %w", n.conf.Dir, err)
	}
	n.stops.AddCloser(lock.Close)
	unfinished := filepath.Join(n.conf.Dir, backup.Unfinished)
	_, err = vfs.ReadFile(vfs.OS{}, unfinished, 1<<10)
	if err == nil {
		return fmt.Errorf("dir: the restore into %s did not finish; empty the directory and restore again", n.conf.Dir)
	}
	return nil
}

func (n *node) serviceOptions(b *groups.Replica) service.Options {
	c := &n.conf
	levels, _ := c.Timers.Delays() // validated by Config.Check
	return service.Options{
		DelayLevels: levels, MaxDelay: time.Duration(c.Timers.MaxDelay), Aliases: c.Timers.Aliases,
		Transactions: c.Transactions.Settings(c.Log.KeepFor), Priorities: c.Priorities.Settings(),
		Cluster: c.Cluster, Broker: b.Name, NodeID: c.Node, Version: release.Version, Roles: c.Roles,
		NameServer: c.ClientNameServers(b.Store),
		StoreHost:  b.Store, FS: vfs.OS{}, Dir: b.LogDir(), SegmentBytes: int64(c.Log.SegmentBytes),
		Durable:         c.Log.Ack == "fdatasync",
		Retention:       n.retention.Limits,
		KeepUnfinished:  time.Duration(c.Log.KeepUnfinished),
		IsUnused:        func(g *inspect.Group) bool { return findings.Unused(g, n.objects.Current()) },
		MaxMessage:      int(c.Log.MaxMessage),
		PullMessages:    c.Log.PullMessages,
		AutoCreateTopic: c.Log.AutoTopic, AutoCreateGroup: c.Log.AutoGroup, TraceTopic: c.Log.TraceTopic, Log: n.log,
		CreateOnLookup: c.Log.CreateOnLookup, PollMax: time.Duration(c.Remoting.PollMax),
		Speedup: int64(c.Timers.Speedup), MaxRetryDelay: time.Duration(c.Timers.MaxRetryDelay),
		Delivered: b.RecordDelivery, Times: b.RecordEntryTimes, OnEvent: b.Record,
		Sealed: telemetry.Sealed, Digest: true, Controls: &n.controls.Rules, Layouts: n.layouts, Memory: n.memory,
		Siblings: n.groups.SiblingsOf(b),
		HeldBack: n.reports.HeldBack, GapWait: time.Duration(c.Log.WaitAfterGap),
	}
}

func (n *node) startRemoting(b *groups.Replica) error {
	events := groups.NewRejections(b.Journal.AddEvent)
	rejected := func(x remoting.Rejection) {
		n.diagnosis.Inbox.AddRejection(&x)
		if n.witness != nil && x.Stops == remoting.StopsSending {
			n.witness.SendRejected(x.Topic, x.Keys, x.Text)
		}
		if x.Stops == remoting.StopsSending {
			n.migration.Rejected.Add(x.Topic, x.Code, x.Addr, x.Text)
		}
		if x.Denial { // the record's text must not reach the readers of that topic or group
			x.Topic, x.Group = "", ""
		}
		if !x.Repeat {
			events.Add(x)
		}
	}
	srv, err := remoting.Start(b.Svc, remoting.Options{
		Cluster: n.conf.Cluster, Broker: b.Name, Listen: b.Listen, VIP: n.conf.Remoting.VIP, Log: n.log,
		Leader: n.groups.LeaderAddr(b), Reserved: n.reservedAddresses(), Others: func() []string { return n.groups.OtherAddrs(b) }, Reach: &n.reach,
		MissingTopics: n.missing.Own, Guide: n.guide,
		BeforeWrite: b.Journal.Flush, OnResponse: n.latency.ObserveAll, OnEvent: b.Record, OnReject: rejected,
		Address: n.groups.AdvertiserOf(b, &n.objects), Local: n.local,
		Node: n, Console: n.locateConsole, Trail: &n.wiring.Backup, Alerts: n.alerts.Serve, Registry: n.objects.Handle,
		Recall: group.LoadSaved(b.Dir), Guard: n.guard,
		Users: n.remotingUsers(), Signals: n.diagnosis.ServeFrame,
		TLS: n.tls, TLSOnly: n.conf.Remoting.TLS == config.TLSEnforcing, Nodes: n.hosts.Has,
		Peers: n.peerTLS(n.conf.Remoting.TLS), Retention: n.retentionChanges.Serve, RetentionLoss: n.retentionChanges.LossHandler(b),
		Audit: n.remotingAudit(),
		Deleted: func(kind string, names []string, by string) {
			backend.ForgetDeleted(&n.groups, &n.objects, kind, names, by)
		},
		Controls: n.controls.Serve, Site: n.site.Handlers(),
		ReadReplica: n.groups.ReadHandler(b), Siblings: n.groups.RemotingServers, ForwardReply: n.groups.ForwardReply,
		ApacheNameServers: n.migration.ApacheNameServers, RejectedSends: func() any { return n.migration.Rejected.Recent() }, HeldRows: n.wiring.ServeHeld,
	})
	if err != nil {
		return fmt.Errorf("%w (remoting.listen)", err)
	}
	b.Remoting.Store(srv)
	_, ownGRPC := n.conf.GRPCAddresses()
	b.GRPC.Store(n.groups.GRPCMember(b, ownGRPC, rejected))
	b.LogStops = len(b.Stops)
	b.Stops.Add(srv.Shutdown)
	if n.site.Standby() {
		return nil
	}
	n.groups.SaveClients(b)
	n.log.Info("broker listening", "broker", b.Name, "address", srv.Addr(), "clientsDial", b.Advertised,
		"ack", n.conf.Log.Ack)
	if !n.guard.Enforces() && !hostport.IsLoopback(b.Listen) {
		n.log.Warn("any client that can reach the broker port can send and consume (access.mode)", "address", b.Listen,
			"mode", n.conf.Access.Mode)
	}
	m := namesrv.Member{Cluster: n.conf.Cluster, Broker: b.Name, Addr: b.Advertised, ID: b.Svc.BrokerID(),
		Term: b.Svc.Shard().Term()}
	_, retired := n.groups.Topology().Retired[b.Name]
	b.Svc.Members.Retired.Store(retired)
	reg := registrar.Start(m, n.nameServers(), member.RoutedTopics{Svc: b.Svc}, n.log)
	b.Registrar.Store(reg)
	changed := n.migration.Follow(b, reg)
	b.Svc.Admin.OnTopicChange(func(names ...string) { changed.Store(true); reg.Changed(names...) })
	reg.Refresh()                 // a new leader may have created the system topics since the first registration
	first := b == n.groups.Meta() // record start and stop once per node, not once per broker group
	if first {
		b.Record(journal.NewEvent(journal.NodeStarted, "node", n.conf.Node, "version", release.Full(), trail.DetailJournal,
			starts.JournalState(&n.groups, n.hadLog)))
	}
	b.Stops.Add(func(context.Context) error {
		if first {
			b.Record(journal.NewEvent(journal.NodeStopping, "node", n.conf.Node))
		}
		reg.Close()
		return nil
	})
	return nil
}

// reservedAddresses returns the addresses that a VIP port must not use: those in the configuration and those of broker
// groups that were added later.
func (n *node) reservedAddresses() []string {
	all := n.conf.ReservedAddresses()
	for _, g := range n.groups.Topology().Groups {
		all = slices.AppendSeq(all, maps.Values(g.Addrs))
	}
	return all
}

// nameServers returns the name servers that this node's brokers register with.
func (n *node) nameServers() (servers []registrar.NameServer) {
	if n.names != nil {
		servers = append(servers, registrar.Local{Server: n.names})
	}
	for _, a := range n.conf.NameServer.Addresses {
		client := admin.BrokerAt(a, 0)
		if !slices.ContainsFunc(n.conf.Replication.Nodes, func(p config.ReplicationNode) bool { return p.NameServer == a }) {
			client.TLS = n.clientTLS(n.conf.Remoting.TLS) // it does not have the cluster key
		}
		servers = append(servers, registrar.NewRemote(client))
	}
	return servers
}

var errNoBroker = errors.New("this node does not have the broker role")
