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
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/identity"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/transport"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	balanceEvery = time.Second
	handOverFor  = 3 * time.Second // that a stop waits for others to lead
)

// members is this node's part in the cluster.
type members struct {
	net    *transport.Transport
	groups atomic.Pointer[map[string]*broker] // that take messages
	trail  atomic.Pointer[trailStore]         // whose engine other nodes may use
	who    *identity.Identity
}

// startMembers opens this node's member of every broker group, then lets the nodes talk.
func (n *node) startMembers(ctx context.Context) error {
	r := &n.conf.Replication
	key, err := r.ClusterKey()
	if err != nil {
		return err
	}
	who, err := identity.Open(vfs.OS{}, n.conf.Dir, r.ID)
	if err != nil {
		return err
	}
	m := &members{}
	m.groups.Store(&map[string]*broker{})
	n.members = m
	m.net, err = transport.Start(transport.Options{
		Cluster: n.conf.Cluster, Node: r.ID, Incarnation: who.Incarnation(),
		Listen: hostport.Listen(r.Node(r.ID).Listen), Key: key,
		Vet:     who.Vet,
		Message: m.message, PeerMessage: m.peerMessage, Unreachable: m.unreachable, Stream: n.serveStream, Log: n.log,
	})
	if err != nil {
		return fmt.Errorf("%w (replication.nodes: listen)", err)
	}
	n.onStop(func(context.Context) error { return m.net.Close() })
	m.who = who
	if err := n.agreed.Load(n.conf.Dir); err != nil {
		return err
	}
	n.onStop(n.stopBrokers)
	for _, name := range r.Groups() {
		b, err := n.newMember(name, r.Node(r.ID).Brokers[name])
		if err != nil {
			return err
		}
		n.brokers.add(b)
		if err := n.openMember(ctx, b, r.InitialMembers()); err != nil {
			return err
		}
	}
	n.hear(n.brokers.all())
	n.meet()
	n.balance()
	if err := n.knowUsers(ctx); err != nil {
		return err
	}
	for _, b := range n.brokers.all() {
		if err := n.startFront(b); err != nil {
			return err
		}
		b.register() // it may have changed before there was somebody to tell
	}
	n.onStop(n.handOver)
	return nil
}

func (n *node) newMember(name, addr string) (*broker, error) {
	store, err := hostport.At(addr, config.OwnIP())
	if err != nil {
		return nil, fmt.Errorf("broker group %s: this node's address: %w", name, err)
	}
	return &broker{name: name, dir: filepath.Join(n.conf.Dir, name), listen: hostport.Listen(addr), told: addr,
		store: store}, nil
}

// openMember recovers this node's member of a group that founders began.
func (n *node) openMember(ctx context.Context, b *broker, founders []uint64) error {
	o, name, who := n.serviceOptions(b), b.name, n.members.who
	if err := who.Check(name, founders, noLog(o.Dir)); err != nil {
		return fmt.Errorf("%s: %w (replication.founders: %v)", o.Dir, err, founders)
	}
	o.MemberID, o.Voters = n.conf.Replication.ID, founders
	for _, p := range n.conf.Replication.Nodes {
		o.Nodes = append(o.Nodes, p.ID)
	}
	o.Send = func(ms []*pb.Message) { n.members.net.Send(name, ms) }
	o.PeerMessage = func(to uint64, kind shard.PeerMessageKind, body []byte) {
		n.members.net.PeerMessage(name, to, uint8(kind), body)
	}
	o.Understood = func(format int, nodes []uint64) bool { return n.flow.understand(format, o.MemberID, nodes) }
	o.Led = func(st shard.Status) { n.led(b, st) }
	if err := n.openBroker(ctx, b, o); err != nil {
		return err
	}
	return who.Opened(name, founders)
}

// noLog says that a member's folder has neither a log nor the note that a damaged one was put aside.
func noLog(dir string) bool {
	names, err := vfs.OS{}.List(dir)
	return err != nil && errors.Is(err, fs.ErrNotExist) || err == nil &&
		!slices.ContainsFunc(names, func(name string) bool {
			return strings.HasSuffix(name, ".seg") || name == "repair"
		})
}

// hear lets messages to these members in.
func (n *node) hear(brokers []*broker) {
	groups := map[string]*broker{}
	for _, b := range brokers {
		groups[b.name] = b
	}
	n.members.groups.Store(&groups)
}

// meet tells the transport where the other nodes are.
func (n *node) meet() {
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

// connected says that another node answers this one.
func (m *members) connected(node uint64) bool {
	for _, p := range m.net.Peers() {
		if p.ID == node {
			return p.Connected
		}
	}
	return false
}

func (m *members) unreachable(group string, node uint64) {
	if b := (*m.groups.Load())[group]; b != nil {
		b.svc.Shard().Unreachable(node)
	}
}

// leaderOf gives the address of the member that leads b's group.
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

// led tells of changes of leadership. It is called by the shard's loop.
func (n *node) led(b *broker, st shard.Status) {
	b.register()
	b.terms.Note(st.Term, st.Lead)
	if st.Leads {
		n.log.Info("this member leads", "broker", b.name, "term", st.Term)
	}
	b.leaderChanged(&n.conf.Replication, st)
}

// leaderChanged notes what this member sees: who leads, or that nobody does. The shard's loop calls it.
func (b *broker) leaderChanged(r *config.Replication, st shard.Status) {
	own := r.NodeName(st.ID)
	if b.ledTerm != 0 && (!st.Leads || st.Term != b.ledTerm) {
		b.noteLeader(journal.LeaderSteppedDown, trail.StateStops, own, own, b.ledTerm)
	}
	b.ledTerm = 0
	switch {
	case st.Leads:
		b.ledTerm = st.Term
		b.noteLeader(journal.LeaderElected, trail.StateLeads, own, own, st.Term)
	case st.Lead == st.ID: // voted in, and not there yet
	case st.Lead == 0:
		b.noteLeader(journal.LeaderUnknown, trail.StateNobody, own, "", st.Term)
	default:
		b.noteLeader(journal.LeaderFollowed, trail.StateFollows, own, r.NodeName(st.Lead), st.Term)
	}
}

func (b *broker) noteLeader(code, state, node, leader string, term uint64) {
	e := journal.NewEvent(code, "node", node)
	maps.Copy(e.Detail, trail.LeaderChange(b.name, state, leader, term))
	b.record(e)
}

// serveStream gives another node this node's trail engine.
func (n *node) serveStream(_ uint64, c net.Conn) {
	defer c.Close()
	if t := n.members.trail.Load(); t != nil {
		if e := t.engine.Load(); e != nil {
			if err := e.ServeStream(context.Background(), c); err != nil {
				n.log.Debug("trail stream ended", "err", err)
			}
		}
	}
}

// register tells the name servers under which id this member is. Its start and the shard's loop may call it at once:
// each looks at what is true now, and who looks later tells later.
func (b *broker) register() {
	roll := b.roll.Load()
	if roll == nil {
		return
	}
	b.registering.Lock()
	defer b.registering.Unlock()
	st := b.svc.Shard().Status()
	id := int64(st.ID)
	if st.Leads {
		id = 0
	}
	roll.SetID(id, st.Term)
}

// balance gives groups back to the nodes that shall lead them, once those have what this node has.
func (n *node) balance() {
	since, silent := map[string]*cluster.Wish{}, &cluster.Watch{}
	stop := rpc.Repeat(balanceEvery, func(now time.Time) {
		n.tellSilent(silent)
		for _, b := range n.brokers.all() {
			st := b.svc.Shard().Status()
			if !st.Leads {
				delete(since, b.name)
				continue
			}
			if since[b.name] == nil {
				since[b.name] = &cluster.Wish{}
			}
			want := n.leaderFor(b.name, st.Members.Voters)
			settled := cluster.SettledFor
			if n.drained() {
				settled = 0
			}
			if since[b.name].Due(now, settled, st.CanLead(want)) {
				n.log.Info("the group's leader moves", "broker", b.name, "to", want)
				b.svc.Shard().Transfer(want)
			}
		}
	})
	n.onStop(func(context.Context) error { stop(); return nil })
}

// handOver lets other nodes lead before this one stops, so that no request fails.
func (n *node) handOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, handOverFor)
	defer cancel()
	for _, b := range n.brokers.all() {
		st := b.svc.Shard().Status()
		if to := cluster.Successor(n.plan(), &st, n.heirs(b.name, st.ID, st.Members.Voters)); to != 0 {
			b.svc.Shard().Transfer(to)
		}
	}
	for n.leadsAny() && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}

func (n *node) leadsAny() bool {
	for _, b := range n.brokers.all() {
		if st := b.svc.Shard().Status(); st.Leads && len(st.Peers) > 0 {
			return true
		}
	}
	return false
}
