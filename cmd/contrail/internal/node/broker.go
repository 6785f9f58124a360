package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/backups"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// broker is this node's replica of one broker group.
type broker struct {
	name     string
	dir      string
	listen   string
	svc      *service.Service
	remoting atomic.Pointer[remoting.Server] // nil until the port is open; requests may arrive earlier
	grpc     atomic.Pointer[grpcapi.Member]  // nil until the port is open
	// catalogCopy holds the topic and consumer group settings that were copied from the leader. It is nil if this node
	// holds a replica. See remote_groups.go.
	catalogCopy atomic.Pointer[catalogCopy]
	reads       remoteReads  // see group_reads.go
	counts      remoteCounts // see group_counts.go
	opened      time.Time    // when the replica's counters started
	journal     *journal.Log
	inbox       *inbox
	advertised  string         // address that clients dial
	store       netip.AddrPort // the same address with an IP, used in message IDs
	registrar   atomic.Pointer[registrar.Registrar]

	registering sync.Mutex
	stops       []func(context.Context) error // cleanup functions, in start order
	logStops    int                           // how many of them precede that of the port

	journalStart uint64 // sequence number of the next journal record at the time the replica was opened

	reserve *reserve.Reserve // of the data directory; all replicas have the same
	terms   cluster.Terms
	ledTerm uint64 // last recorded term in which this replica led; owned by the shard's loop

	freeze removalFreeze
}

func (n *node) startBrokers(ctx context.Context) error {
	if n.site == nil { // otherwise openSite has locked it
		if err := n.lockDir(); err != nil {
			return err
		}
	}
	n.loadAuditQueue()
	if n.conf.Replication.On() {
		return n.startMembers(ctx)
	}
	advertised, store, err := n.conf.Advertised()
	if err != nil {
		return err
	}
	b := &broker{name: n.conf.Broker, dir: filepath.Join(n.conf.Dir, n.conf.Broker), listen: n.conf.Remoting.Listen,
		advertised: advertised, store: store, inbox: &n.diagnosis.inbox}
	n.brokers.add(b)
	n.onStop(n.stopBrokers)
	if err := n.openBroker(ctx, b, n.serviceOptions(b)); err != nil {
		return err
	}
	if err := errors.Join(n.openRegistry(), n.loadUsers(ctx)); err != nil {
		return err
	}
	n.applyControls()
	return n.startRemoting(b)
}

// openBroker opens a broker group's delivery journal and recovers its log.
func (n *node) openBroker(ctx context.Context, b *broker, o service.Options) error {
	var err error
	n.hadLog = n.hadLog || !noLog(o.Dir)
	b.reserve = n.diskReserve()
	if sameFileSystem(n.conf.Dir, b.dir, o.Dir) { // otherwise the replica keeps a reserve of its own
		o.Reserve = b.reserve
	}
	b.journal, err = journal.Open(journal.Options{FS: vfs.OS{}, Dir: filepath.Join(b.dir, "notes")})
	if err != nil {
		return err
	}
	b.onStop(func(context.Context) error { return b.journal.Close() })
	err = n.configureTieredStorage(b, &o)
	if err != nil {
		return err
	}
	start := time.Now()
	b.opened = start
	b.onStop(func(context.Context) error { b.reads.pool.Close(); return nil })
	b.svc, err = service.Open(ctx, o)
	if errors.Is(err, shard.ErrForked) {
		n.log.Warn("discarding the log, which is then copied again", "broker", b.name, "cause", err)
		if err = site.Discard(o.Dir); err == nil {
			b.svc, err = service.Open(ctx, o)
		}
	}
	if err != nil {
		telemetry.Recovered(start, o.Dir, 0, err)
		return withRecoveryStep(err, o.Dir)
	}
	telemetry.Recovered(start, o.Dir, b.svc.Shard().Applied(), nil)
	b.journalStart = b.journal.Flushed()
	b.onStop(func(context.Context) error { return b.svc.Close() })
	n.log.Info("log recovered", "dir", o.Dir, "took", time.Since(start).Round(time.Millisecond),
		"entry", b.svc.Shard().Applied())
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
	n.onStop(func(context.Context) error { return lock.Close() })
	unfinished := filepath.Join(n.conf.Dir, backups.Unfinished)
	_, err = vfs.ReadFile(vfs.OS{}, unfinished, 1<<10)
	if err == nil {
		return fmt.Errorf("dir: the restore into %s did not finish; empty the directory and restore again", n.conf.Dir)
	}
	return nil
}

func (n *node) serviceOptions(b *broker) service.Options {
	c := &n.conf
	levels, _ := c.Timers.Delays() // validated by Config.Check
	return service.Options{
		DelayLevels: levels, MaxDelay: time.Duration(c.Timers.MaxDelay), Aliases: c.Timers.Aliases,
		Transactions: c.Transactions.Settings(c.Log.KeepFor), Priorities: c.Priorities.Settings(),
		Cluster: c.Cluster, Broker: b.name, NodeID: c.Node, Version: Version, Roles: c.Roles,
		NameServer: c.ClientNameServers(b.store),
		StoreHost:  b.store, FS: vfs.OS{}, Dir: filepath.Join(b.dir, "log"), SegmentBytes: int64(c.Log.SegmentBytes),
		Durable:         c.Log.Ack == "fdatasync",
		Retention:       n.retention.Limits,
		MaxMessage:      int(c.Log.MaxMessage),
		PullMessages:    c.Log.PullMessages,
		AutoCreateTopic: c.Log.AutoTopic, AutoCreateGroup: c.Log.AutoGroup, TraceTopic: c.Log.TraceTopic, Log: n.log,
		CreateOnLookup: c.Log.CreateOnLookup, PollMax: time.Duration(c.Remoting.PollMax),
		Speedup: int64(c.Timers.Speedup), MaxRetryDelay: time.Duration(c.Timers.MaxRetryDelay),
		Delivered: b.recordDelivery, Times: b.recordEntryTimes, OnEvent: b.record,
		Sealed: telemetry.Sealed, Digest: true, Controls: &n.controls, Layouts: n.layouts, Memory: n.memory,
		Siblings: siblings{n, b.name},
		HeldBack: n.heldBack, GapWait: time.Duration(c.Log.WaitAfterGap),
	}
}

// portStats returns the port's counters, which are zero until it is open.
func (b *broker) portStats() *rpc.Stats {
	if srv := b.remoting.Load(); srv != nil {
		return srv.Stats()
	}
	return new(rpc.Stats)
}

func (n *node) startRemoting(b *broker) error {
	events := newRejectionAggregator(b.journal.AddEvent)
	rejected := func(x remoting.Rejection) {
		n.diagnosis.inbox.addRejection(&x)
		if x.Stops == remoting.StopsSending {
			n.rejectedSends.Add(x.Topic, x.Code, x.Addr, x.Text)
		}
		if x.Denial { // the record's text must not reach the readers of that topic or group
			x.Topic, x.Group = "", ""
		}
		if !x.Repeat {
			events.rejected(x)
		}
	}
	srv, err := remoting.Start(b.svc, remoting.Options{
		Cluster: n.conf.Cluster, Broker: b.name, Listen: b.listen, VIP: n.conf.Remoting.VIP, Log: n.log,
		Leader: n.leaderOf(b), Reserved: n.reservedAddresses(), Others: func() []string { return n.otherReplicas(b) }, Reach: &n.reach,
		MissingTopics: n.ownMissingTopics, Guide: n.guide,
		BeforeWrite: b.journal.Flush, OnResponse: n.latency.ObserveAll, OnEvent: b.record, OnReject: rejected,
		Address: advertiser{n, b},
		Node:    n, Console: n.locateConsole, Trail: &n.trailBackup, Alerts: n.handleAlertSync, Registry: n.objects.Handle,
		Recall: group.LoadSaved(b.dir), Guard: n.guard,
		Users: n.remotingUsers(), Signals: n.diagnosis.serveFrame,
		TLS: n.tls, TLSOnly: n.conf.Remoting.TLS == config.TLSEnforcing, Nodes: n.peers.has,
		Peers: n.peerTLS(), Retention: n.changeRetention, RetentionLoss: n.retentionLossHandler(b),
		Audit: n.remotingAudit(), Deleted: n.forgetDeleted, Controls: n.serveControls, Site: n.site.Handlers(),
		ReadReplica: n.readHandler(b), Siblings: n.remotingServers, ForwardReply: n.forwardReply,
		ApacheNameServers: n.apacheNameServers, RejectedSends: func() any { return n.rejectedSends.Recent() }, HeldRows: n.serveHeldRows,
	})
	if err != nil {
		return fmt.Errorf("%w (remoting.listen)", err)
	}
	b.remoting.Store(srv)
	b.grpc.Store(n.grpcMember(b, rejected))
	b.logStops = len(b.stops)
	b.onStop(srv.Shutdown)
	if n.site.Standby() {
		return nil
	}
	n.startRegistrySaver(b)
	n.log.Info("broker listening", "broker", b.name, "address", srv.Addr(), "clientsDial", b.advertised,
		"ack", n.conf.Log.Ack)
	if !n.guard.Enforces() && !strings.HasPrefix(b.listen, "127.") {
		n.log.Warn("any client that can reach the broker port can send and consume (access.mode)", "address", b.listen,
			"mode", n.conf.Access.Mode)
	}
	m := namesrv.Member{Cluster: n.conf.Cluster, Broker: b.name, Addr: b.advertised, ID: b.svc.BrokerID(),
		Term: b.svc.Shard().Term()}
	_, retired := n.topology().Retired[b.name]
	b.svc.Members.Retired.Store(retired)
	reg := registrar.Start(m, n.nameServers(), routedTopics{b.svc}, n.log)
	b.registrar.Store(reg)
	changed := n.followMigration(b, reg)
	b.svc.Admin.OnTopicChange(func(names ...string) { changed.Store(true); reg.Changed(names...) })
	reg.Refresh()                   // a new leader may have created the system topics since the first registration
	first := b == n.brokers.first() // record start and stop once per node, not once per broker group
	if first {
		b.record(journal.NewEvent(journal.NodeStarted, "node", n.conf.Node, "version", Version, trail.DetailJournal,
			n.journalState()))
	}
	b.onStop(func(context.Context) error {
		if first {
			b.record(journal.NewEvent(journal.NodeStopping, "node", n.conf.Node))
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
	for _, g := range n.topology().Groups {
		all = slices.AppendSeq(all, maps.Values(g.Addrs))
	}
	return all
}

// isOwnBroker reports whether addr is the address of a replica in this node's cluster.
func (n *node) isOwnBroker(addr string) bool {
	var all []string
	for _, p := range n.conf.Replication.Nodes {
		all = slices.AppendSeq(all, maps.Values(p.Brokers))
	}
	for _, g := range n.topology().Groups {
		all = slices.AppendSeq(all, maps.Values(g.Addrs))
	}
	return slices.Contains(all, addr)
}

// nameServers returns the name servers that this node's brokers register with.
func (n *node) nameServers() (servers []registrar.NameServer) {
	if n.names != nil {
		servers = append(servers, registrar.Local{Server: n.names})
	}
	for _, a := range n.conf.NameServer.Addresses {
		servers = append(servers, registrar.NewRemote(admin.BrokerAt(a, 0)))
	}
	return servers
}

// recordDelivery adds a delivery to the journal. The protocol server flushes the journal before it writes the
// response.
func (b *broker) recordDelivery(d service.Delivery) {
	n := journal.Delivery{
		Topic: d.Topic, Group: d.Group, Client: d.Identity.ClientID, Language: d.Identity.Language,
		Version:      d.Identity.Version,
		Subscription: d.Subscription, QueueID: d.QueueID, From: d.From, To: d.To, RequestedMicros: d.RequestedMicros,
		SentMicros: d.SentMicros, WaitedMicros: d.WaitedMicros, Messages: uint32(d.Messages),
		Filtered: uint32(d.Filtered),
		Bytes:    uint64(d.Bytes), Attempt: 1, Skipped: d.Skipped,
	}
	n.SentMicros = b.svc.Shard().LogTime(d.SentMicros)
	n.RequestedMicros += n.SentMicros - d.SentMicros
	if d.Client != nil {
		n.Addr, n.Protocol = d.Client.AddrText(), d.Client.Protocol
	}
	b.journal.AddDelivery(&n)
}

func (b *broker) recordEntryTimes(index uint64, appended, synced, committed, acked int64, slowest uint64) {
	b.journal.AddEntryTimes(journal.EntryTimes{
		Index: index, AppendedMicros: appended, SyncedMicros: synced, CommittedMicros: committed, AckedMicros: acked,
		Slowest: slowest,
	})
}

// record writes an event to the journal, with the current time and its English text.
func (b *broker) record(e journal.Event) { b.recordAt(e, time.Now().UnixMicro()) }

func (b *broker) recordAt(e journal.Event, micros int64) {
	e.AtMicros = micros
	e.Text = changes.EventText(catalog.Locale{}, &trail.Event{Kind: e.Kind, Text: e.Text, Detail: e.Detail})
	b.journal.AddEvent(&e)
	b.inbox.addEvent(&e)
}

var errNoBroker = errors.New("this node does not have the broker role")
