package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/replica/identity"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/transport"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/replicas"
	"github.com/contrailmq/contrail/tracing/trail"
)

// members holds the transport that connects this node's replicas to the other nodes.
type members struct {
	net    *transport.Transport
	groups atomic.Pointer[map[string]*broker] // replicas that receive raft messages
	trail  atomic.Pointer[replicas.Set]       // lets other nodes reach this node's trail engine
	ident  *identity.Identity
}

// startMembers opens this node's replica of every broker group and connects to the other nodes.
func (n *node) startMembers(ctx context.Context) error {
	r := &n.conf.Replication
	keys, err := r.Keys()
	if err != nil {
		return err
	}
	ident, err := identity.Open(vfs.OS{}, n.conf.Dir, r.ID)
	if err != nil {
		return withRecoveryStep(err, n.conf.Dir)
	}
	vet := ident.Vet
	if n.site.Standby() { // a mirror has no vote to lose, so its node may return with an empty disk
		vet = nil
	}
	m := &members{}
	m.groups.Store(&map[string]*broker{})
	n.members = m
	m.net, err = transport.Start(transport.Options{
		Cluster: n.transportName(), Node: r.ID, Incarnation: ident.Incarnation(),
		Listen: hostport.Listen(r.Node(r.ID).Listen), Key: keys.Primary, SecondaryKey: keys.Secondary,
		TLS: n.replicationTLS(), AllowPlaintext: n.conf.Replication.TLS.Mode != config.TLSEnforcing,
		Vet:     vet,
		Message: m.message, PeerMessage: m.peerMessage, Unreachable: m.unreachable, Stream: n.serveStream, Log: n.log,
	})
	if err != nil {
		return fmt.Errorf("%w (replication.nodes: listen)", err)
	}
	n.onStop(func(context.Context) error { return m.net.Close() })
	m.ident = ident
	if err := n.topo.Load(n.conf.Dir); errors.Is(err, statefile.ErrDamaged) {
		n.log.Warn("cannot read the saved topology; fetching it from the cluster", "err", err)
	} else if err != nil {
		return err
	}
	n.onStop(n.stopBrokers)
	for _, name := range r.Groups() {
		if n.topology().Retired[name].Removed {
			continue
		}
		b, err := n.newMember(name, r.Node(r.ID).Brokers[name])
		if err != nil {
			return err
		}
		n.brokers.add(b)
		if err := n.openMember(ctx, b, r.InitialMembers()); err != nil {
			return err
		}
	}
	n.routeRaftMessages(n.brokers.all())
	n.setPeers()
	n.startBalancer()
	if err := errors.Join(n.openRegistry(), n.loadUsers(ctx)); err != nil {
		return err
	}
	n.syncControls(false) // this node may have been down when a group was paused
	for _, b := range n.brokers.all() {
		if err := n.startRemoting(b); err != nil {
			return err
		}
		b.register() // the leader may have changed before the registrar existed
	}
	n.onStop(func(ctx context.Context) error { n.transferLeadership(ctx); return nil })
	return nil
}

func (n *node) newMember(name, addr string) (*broker, error) {
	store, err := hostport.AddrPort(addr, config.OwnIP())
	if err != nil {
		return nil, fmt.Errorf("broker group %s: this node's address: %w", name, err)
	}
	return &broker{inbox: &n.diagnosis.inbox, name: name, dir: filepath.Join(n.conf.Dir, name), listen: hostport.Listen(addr), advertised: addr,
		store: store}, nil
}

// openMember recovers this node's replica of a broker group. initialMembers are the nodes that bootstrap the group.
func (n *node) openMember(ctx context.Context, b *broker, initialMembers []uint64) error {
	o, name, ident := n.serviceOptions(b), b.name, n.members.ident
	o.MemberID, o.Voters = n.conf.Replication.ID, initialMembers
	if n.site != nil {
		if err := n.site.Configure(name, &o); err != nil {
			return err
		}
	}
	if o.Mirror {
		o.Send, o.PeerMessage = func([]*pb.Message) {}, func(uint64, shard.PeerMessageKind, []byte) {}
		return n.openBroker(ctx, b, o)
	}
	if err := ident.Check(name, o.Voters, noLog(o.Dir)); err != nil {
		return fmt.Errorf("%s: %w (replication.founders: %v)", o.Dir, err, initialMembers)
	}
	for _, p := range n.conf.Replication.Nodes {
		o.Nodes = append(o.Nodes, p.ID)
	}
	o.Send = func(ms []*pb.Message) { n.members.net.Send(name, ms) }
	o.PeerMessage = func(to uint64, kind shard.PeerMessageKind, body []byte) {
		n.members.net.PeerMessage(name, to, uint8(kind), body)
	}
	o.SupportsFormat = func(format int, nodes []uint64) bool { return n.flow.supportsFormat(format, o.MemberID, nodes) }
	o.OnLeaderChange = func(st shard.Status) { n.onLeaderChange(b, st) }
	if err := n.openBroker(ctx, b, o); err != nil {
		return err
	}
	return ident.Opened(name, o.Voters)
}

// noLog reports whether dir holds neither a log nor anything that lets the replica repair one.
func noLog(dir string) bool {
	names, err := vfs.OS{}.List(dir)
	return err != nil && errors.Is(err, fs.ErrNotExist) || err == nil &&
		!slices.ContainsFunc(names, func(name string) bool {
			return strings.HasSuffix(name, ".seg") || name == seglog.WatermarkFile || strings.HasPrefix(name, "repair")
		})
}

// routeRaftMessages routes incoming raft messages to the given replicas.
func (n *node) routeRaftMessages(brokers []*broker) {
	if n.site.Standby() {
		return
	}
	groups := map[string]*broker{}
	for _, b := range brokers {
		groups[b.name] = b
	}
	n.members.groups.Store(&groups)
}

// setPeers gives the transport the addresses of the other nodes.
func (n *node) setPeers() {
	peers := map[uint64]string{}
	for _, p := range n.conf.Replication.Nodes {
		if p.ID != n.conf.Replication.ID {
			peers[p.ID] = p.Listen
		}
	}
	n.members.net.SetPeers(peers)
}

func (m *members) message(group string, msg *pb.Message) {
	if b := (*m.groups.Load())[group]; b != nil {
		b.svc.Shard().Receive(msg)
	}
}

func (m *members) peerMessage(group string, from uint64, kind uint8, body []byte) {
	if b := (*m.groups.Load())[group]; b != nil {
		b.svc.Shard().PeerMessage(from, shard.PeerMessageKind(kind), body)
	}
}

// connected reports whether another node is reachable.
func (m *members) connected(node uint64) bool { return m.link(node).Connected }

// link returns the state of the connection to another node.
func (m *members) link(node uint64) transport.PeerStatus {
	for _, p := range m.net.Peers() {
		if p.ID == node {
			return p
		}
	}
	return transport.PeerStatus{}
}

func (m *members) unreachable(group string, node uint64) {
	if b := (*m.groups.Load())[group]; b != nil {
		b.svc.Shard().Unreachable(node)
	}
}

// leaderOf returns a function that looks up the address of the leader of b's group, or nil on a
// single node.
func (n *node) leaderOf(b *broker) func() (string, bool) {
	r := &n.conf.Replication
	if !r.On() {
		return nil
	}
	return func() (string, bool) {
		addr := n.memberAddr(b.name, n.leader(b))
		return addr, addr != ""
	}
}

// onLeaderChange handles a leadership change. The shard's loop calls it.
func (n *node) onLeaderChange(b *broker, st shard.Status) {
	// Without a leader, routes name a follower in its place.
	if b.ledTerm != 0 || st.Lead == 0 {
		n.life.markRouted()
	}
	b.register()
	n.leaveRoutesIfStopping(b)
	b.terms.Record(st.Term, st.Lead)
	if st.Leads {
		n.log.Info("this member leads", "broker", b.name, "term", st.Term)
	}
	b.recordLeaderChange(&n.conf.Replication, st)
}

// recordLeaderChange records an event for a leadership change. The shard's loop calls it.
func (b *broker) recordLeaderChange(r *config.Replication, st shard.Status) {
	own := r.NodeName(st.ID)
	record := func(code, state, leader string, term uint64) {
		e := journal.NewEvent(code, "node", own)
		maps.Copy(e.Detail, trail.LeaderChange(b.name, state, leader, term))
		b.recordAt(e, st.Micros) // a failed leader's gap must reach to its last message
	}
	if b.ledTerm != 0 && (!st.Leads || st.Term != b.ledTerm) {
		record(journal.LeaderSteppedDown, trail.StateStops, own, b.ledTerm)
	}
	b.ledTerm = 0
	switch {
	case st.Leads:
		b.ledTerm = st.Term
		record(journal.LeaderElected, trail.StateLeads, own, st.Term)
	case st.Lead == st.ID: // elected, but not ready to serve yet
	case st.Lead == 0:
		record(journal.LeaderUnknown, trail.StateNoLeader, "", st.Term)
	default:
		record(journal.LeaderFollowed, trail.StateFollows, r.NodeName(st.Lead), st.Term)
	}
}

// serveStream connects another node to this node's trail engine.
func (n *node) serveStream(_ uint64, c net.Conn) {
	defer c.Close()
	if t := n.members.trail.Load(); t != nil {
		if err := t.ServeStream(context.Background(), c); err != nil {
			n.log.Debug("trail stream ended", "err", err)
		}
	}
}

// register updates this replica's broker ID at the name servers; the leader has ID 0. Concurrent
// calls are safe because each reads the current status under the lock.
func (b *broker) register() {
	reg := b.registrar.Load()
	if reg == nil {
		return
	}
	b.registering.Lock()
	defer b.registering.Unlock()
	st := b.svc.Shard().Status()
	id := int64(st.ID)
	if st.Leads {
		id = 0
	}
	reg.SetID(id, st.Term)
}
