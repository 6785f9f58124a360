package member

import (
	"context"
	"net"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/cluster/change"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const changeCall peer.Call[inspect.ClusterChange, []byte] = wire.BrokerClusterChange

// closeTimeout is how long the port of a removed broker group waits for the requests in flight.
const closeTimeout = 10 * time.Second

// host implements change.Host.
type host struct{ m *Member }

func (host) Now() time.Time                             { return time.Now() }
func (host) Sleep(ctx context.Context, d time.Duration) { sleep(ctx, d) }
func (h host) Disk() vfs.FS                             { return h.m.Groups.ReservedDisk() }
func (h host) Nodes() []inspect.NodeHealth              { return h.m.Nodes() }
func (h host) CopyShared(node uint64)                   { h.m.CopyShared(h.metaAddr(node)) }

func (h host) metaAddr(node uint64) string { return h.m.Groups.Addr(h.m.Groups.Meta().Name, node) }

func (h host) Send(ctx context.Context, node uint64, timeout time.Duration, c inspect.ClusterChange) ([]byte, *service.Error) {
	if node == h.m.Groups.Self {
		return h.m.executor.Handle(ctx, c)
	}
	body, err := changeCall.Once(h.metaAddr(node), timeout, c)
	if c.Relayed {
		return body, peer.ForwardedChange(err)
	}
	return body, peer.Forwarded(err)
}

func (h host) Replicas() (all []change.Replica) {
	for _, b := range h.m.Groups.All() {
		all = append(all, replica{h.m.Groups, b})
	}
	return all
}

func (host) CanListen(addr string) error {
	l, err := net.Listen("tcp", hostport.Listen(addr))
	if err != nil {
		return err
	}
	return l.Close()
}

func (h host) Open(ctx context.Context, g topology.Group) error { return h.m.OpenReplica(ctx, g) }

// Close leaves the log open, because requests on the gRPC and external ports may still refer to it. Its files stay on the disk.
func (h host) Close(ctx context.Context, group string) {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	set := h.m.Groups
	b := set.Find(group)
	b.Svc.Shard().Fence()
	set.Remove(b)
	if err := b.Stops.StopAllBut(ctx, b.LogStops); err != nil {
		set.Log.Warn("the port of a removed broker group did not close cleanly", "broker", group, "err", err)
	}
	h.m.Closed(ctx, group)
	set.Log.Info("broker group removed; its files are kept", "broker", group, "dir", b.Dir)
}

// replica implements change.Replica.
type replica struct {
	set *groups.Set
	b   *groups.Replica
}

func (r replica) Name() string               { return r.b.Name }
func (r replica) Addr() string               { return r.b.Advertised }
func (r replica) Service() *service.Service  { return r.b.Svc }
func (r replica) State() inspect.BrokerGroup { return r.set.State(r.b) }
func (r replica) Record(e journal.Event)     { r.b.Record(e) }
func (r replica) Transfer(to uint64)         { r.b.Svc.Shard().Transfer(to) }

func (r replica) Topics(ctx context.Context) ([]inspect.Topic, error) {
	return groups.ReadTopics.From(ctx, r.set, r.b, groups.Args{})
}

func (r replica) Route(retired bool) {
	r.b.Svc.SetRetired(retired)
	if reg := r.b.Registrar.Load(); reg != nil { // a standby has no routes
		reg.Refresh()
	}
}

func (r replica) Barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, change.StepTimeout)
	defer cancel()
	return r.b.Svc.Shard().Barrier(ctx)
}

func (r replica) ChangeMembership(ctx context.Context, c shard.MemberChange) error {
	return inTime(ctx, r.b.Svc.Shard().ChangeMembership, c)
}

func (r replica) RequestMembers(ctx context.Context, request shard.MemberRequest) error {
	return inTime(ctx, r.b.Svc.Shard().RequestMembers, request)
}

func (r replica) ChangeFreeze(ctx context.Context, c shard.FreezeChange) error {
	return inTime(ctx, r.b.Svc.Shard().ChangeFreeze, c)
}

func (r replica) PutTopic(ctx context.Context, t catalog.Topic) *service.Error {
	ctx, cancel := context.WithTimeout(ctx, meta.ChangeTimeout)
	defer cancel()
	return r.b.Svc.Admin.PutTopic(ctx, t)
}

func inTime[T any](ctx context.Context, step func(context.Context, T) error, arg T) error {
	ctx, cancel := context.WithTimeout(ctx, change.StepTimeout)
	defer cancel()
	return step(ctx, arg)
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
