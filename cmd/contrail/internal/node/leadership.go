package node

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cluster"
)

const (
	balanceInterval = time.Second
	transferTimeout = 3 * time.Second // how long shutdown waits for leadership transfers
	never           = time.Duration(math.MaxInt64)
)

// startBalancer starts a loop that transfers each group that this node leads to the node that should lead it, once that
// replica has caught up.
func (n *node) startBalancer() {
	since, silent := map[string]*cluster.TransferBackoff{}, &cluster.Reachability{}
	stop := rpc.Repeat(balanceInterval, func(now time.Time) {
		if n.site.Standby() {
			return
		}
		n.recordReachability(silent)
		for _, b := range n.groups.All() {
			st := b.Svc.Shard().Status()
			if !st.Leads {
				delete(since, b.Name)
				continue
			}
			if since[b.Name] == nil {
				since[b.Name] = &cluster.TransferBackoff{}
			}
			want, settled := n.nextLeader(b, &st)
			if since[b.Name].Due(now, settled, want != 0) {
				n.log.Info("transferring leadership", "broker", b.Name, "to", want)
				b.Svc.Shard().Transfer(want)
			}
		}
	})
	n.stops.AddFunc(stop)
}

// nextLeader returns the node that should and can take over a group from this one, or 0, and for how long it must have
// been able to.
func (n *node) nextLeader(b *groups.Replica, st *shard.Status) (id uint64, settled time.Duration) {
	usable := func(id uint64) bool { return st.CanLead(id) && n.usableIn(id) == 0 }
	if n.life.isStopping() {
		return n.successor(b, st), 0
	}
	if n.drained() { // any usable node is better than this one
		others := slices.DeleteFunc(slices.Clone(st.Members.Voters), func(id uint64) bool { return !usable(id) })
		return n.leaderFor(b.Name, others), 0
	}
	if want := n.leaderFor(b.Name, st.Members.Voters); usable(want) {
		return want, cluster.SettledFor
	}
	return 0, 0
}

// usableIn returns the time until routes may send clients to another node.
func (n *node) usableIn(id uint64) time.Duration {
	switch h := n.reports.HealthOf(id, time.Now()); {
	case h.Status != nil && h.Status.StoppingSince != 0:
		return never
	case h.Status == nil && !h.Outdated: // it is still starting
		return cluster.NameRefresh
	case h.Outdated || !n.hasHostName(id):
		return 0
	default: // clients may have cached its old IP address
		return time.Duration(h.Status.SettlesIn) * time.Millisecond
	}
}

// successor returns the node that takes over a group when this one stops, or 0.
func (n *node) successor(b *groups.Replica, st *shard.Status) uint64 {
	candidates := slices.DeleteFunc(n.successors(b.Name, st.ID, st.Members.Voters), func(id uint64) bool { return n.usableIn(id) == never })
	slices.SortStableFunc(candidates, func(a, b uint64) int { return cmp.Compare(n.usableIn(a), n.usableIn(b)) })
	return cluster.Successor(n.groups.Topology(), st, candidates)
}

// transferLeadership tries to move the leadership of all groups to other nodes before shutdown, so that no request
// fails. It waits for at most transferTimeout.
func (n *node) transferLeadership(ctx context.Context) {
	if n.site.Closed() != nil { // the other nodes are stopping too
		return
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	var moving []*groups.Replica
	for _, b := range n.groups.All() {
		st := b.Svc.Shard().Status()
		if to := n.successor(b, &st); to != 0 {
			b.Svc.Shard().Transfer(to)
			moving = append(moving, b)
		}
	}
	for leadsAny(moving) && ctx.Err() == nil {
		sleep(ctx, 10*time.Millisecond)
	}
}

func leadsAny(replicas []*groups.Replica) bool {
	return slices.ContainsFunc(replicas, func(b *groups.Replica) bool { return b.Svc.Leads() })
}
