package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/txn"
)

// A broker group leaves the cluster in two steps. Retiring makes its routes read-only, but it still stores the messages of
// producers with older routes, so no send fails. Removing it, once it has been consumed, closes its port on every node.

const (
	// quietBeforeRemoval is longer than the 30 s for which clients keep a route.
	quietBeforeRemoval = 40 * time.Second
	maxListedObstacles = 10
)

// routedTopics implements registrar.Topics.
type routedTopics struct{ svc *service.Service }

func (r routedTopics) Topics() []catalog.Topic {
	all := r.svc.Admin.Topics()
	for i := range all {
		all[i] = r.routed(all[i])
	}
	return all
}

func (r routedTopics) Topic(name string) (catalog.Topic, bool) {
	t, ok := r.svc.Admin.Topic(name)
	return r.routed(t), ok
}

func (r routedTopics) routed(t catalog.Topic) catalog.Topic {
	if r.svc.Members.Retired.Load() {
		t.Perm &^= catalog.PermWrite
	}
	return t
}

// applyRetirements updates the routes of retired broker groups, and closes the removed ones.
func (n *node) applyRetirements(ctx context.Context) {
	for _, b := range n.groups.All() {
		r, retired := n.groups.Topology().Retired[b.Name]
		if r.Removed {
			n.closeRemoved(ctx, b)
		} else if was := b.Svc.Members.Retired.Swap(retired); was != retired {
			b.Registrar.Load().Refresh()
		}
	}
}

// awaitRetirement waits until this node knows that a group is retired, so that it judges the next command accordingly.
func (n *node) awaitRetirement(ctx context.Context, group string) {
	for n.groups.Topology().Retired[group].Since == 0 && ctx.Err() == nil {
		time.Sleep(reconcileInterval / 5)
	}
}

// closeRemoved takes a broker group out of service. Its log stays open, because requests on the gRPC and external ports may
// still refer to it, and its files stay on the disk.
func (n *node) closeRemoved(ctx context.Context, b *groups.Replica) {
	ctx, cancel := context.WithTimeout(ctx, shutdownTimeout)
	defer cancel()
	b.Svc.Shard().Fence()
	n.groups.Remove(b)
	if err := b.Stops.StopAllBut(ctx, b.LogStops); err != nil {
		n.log.Warn("the port of a removed broker group did not close cleanly", "broker", b.Name, "err", err)
	}
	if n.trail != nil {
		n.trail.Drop(ctx, b.Name)
	}
	n.log.Info("broker group removed; its files are kept", "broker", b.Name, "dir", b.Dir)
}

// checkRetirement returns an error if c retires or removes a broker group, and that is not safe. If a removal passes the
// checks, the group is frozen.
func (n *node) checkRetirement(c inspect.ClusterChange) error {
	if !slices.Contains([]string{inspect.RetireGroup, inspect.UnretireGroup, inspect.RemoveGroup}, c.Kind) {
		return nil
	}
	p := n.groups.Topology()
	if err := p.CheckRetirable(n.layout(), c.Group); err != nil || c.Kind == inspect.UnretireGroup || p.Retired[c.Group].Removed {
		return err
	}
	if n.conf.Site.Name != "" || n.objects.Current().Migrating() {
		return errors.New("a broker group cannot be retired during a migration, or in a cluster with a standby site")
	}
	if err := n.checkUpgraded(c.Force); err != nil {
		return err
	}
	if c.Force {
		return nil
	}
	obstacles, err := n.obstaclesTo(c, p)
	if err != nil || len(obstacles) == 0 {
		return err
	}
	if more := len(obstacles) - maxListedObstacles; more > 0 {
		obstacles = append(obstacles[:maxListedObstacles], fmt.Sprint("and ", more, " more"))
	}
	return fmt.Errorf("broker group %s is still needed:\n  %s", c.Group, strings.Join(obstacles, "\n  "))
}

// checkUpgraded returns an error if a node may run an older version, which would drop the retirements from the topology.
// force excuses the replicas of broker groups without a leader, because those cannot be replaced.
func (n *node) checkUpgraded(force bool) error {
	for _, peer := range n.groups.Others() {
		hasReplica := slices.ContainsFunc(n.groups.All(), func(b *groups.Replica) bool {
			g := n.groups.State(b)
			return g.HasReplicaOn(peer.ID) && (g.Leader != 0 || !force)
		})
		switch version := n.reports.VersionOf(peer.ID, time.Now()); {
		case version == "" && hasReplica:
			return fmt.Errorf("node %d does not respond, so it may run an older version: start or replace it first", peer.ID)
		case version != "" && version != fullVersion():
			return fmt.Errorf("node %d runs version %s, not %s: finish the upgrade first", peer.ID, version, fullVersion())
		}
	}
	return nil
}

// obstaclesTo returns what retiring or removing a broker group would break or lose.
func (n *node) obstaclesTo(c inspect.ClusterChange, p topology.Topology) (obstacles []string, err error) {
	var own []inspect.Topic
	inOthers, readers := map[string]bool{}, map[string][]string{}
	for _, b := range n.groups.All() {
		topics, err := groups.ReadTopics.From(context.Background(), &n.groups, b, groups.Args{})
		if err != nil {
			return nil, err
		}
		if b.Name == c.Group {
			own = topics
		}
		_, retired := p.Retired[b.Name]
		for _, t := range topics {
			inOthers[t.Name] = inOthers[t.Name] || b.Name != c.Group && !retired
			readers[t.Name] = manage.Union(readers[t.Name], t.Groups)
		}
	}
	for _, t := range own {
		if _, ofGroup := message.OwnerOf(t.Name); !t.System && !ofGroup && !inOthers[t.Name] {
			obstacles = append(obstacles, fmt.Sprintf("topic %s is in no other broker group: run contrail topic set %[1]s --extend-to %s",
				t.Name, n.groups.Meta().Name))
		}
	}
	if c.Kind == inspect.RetireGroup {
		return obstacles, nil
	}
	if _, err := p.RemoveGroup(c.Group, 0, false); err != nil {
		return nil, err
	}
	b := n.groups.Find(c.Group)
	if b == nil || n.groups.Leader(b) == 0 {
		return nil, fmt.Errorf("broker group %s has no leader, so its backlog is unknown; --force removes it anyway", c.Group)
	}
	args := groups.Args{Readers: readers, From: p.Retired[c.Group].Since}
	unfinished, err := readUnfinished.OnNode(context.Background(), &n.groups, b, n.groups.Leader(b), args)
	obstacles = append(obstacles, unfinished...)
	if err != nil || len(obstacles) > 0 || c.DryRun { // a freeze would disturb a group that is still in use
		return obstacles, err
	}
	return readAndFreeze.OnNode(context.Background(), &n.groups, b, n.groups.Leader(b), args)
}

// unfinishedIn describes the messages that removing a broker group would lose. readers lists the consumer groups of each topic in
// the whole cluster.
func unfinishedIn(svc *service.Service, readers map[string][]string, retiredAt int64) (all []string, rejected *service.Error) {
	if scheduled, _ := svc.Schedule.List(0); scheduled.Pending > 0 { // cannot fail: the counts are in memory
		all = append(all, fmt.Sprintf("scheduled messages and retries that are not due yet: %d; see contrail schedule list", scheduled.Pending))
	}
	if open := svc.Transactions.List("", 0).Open; open > 0 {
		all = append(all, fmt.Sprintf("open transactions: %d; see contrail txn list", open))
	}
	for _, t := range svc.Inspect.Topics() {
		t = withAllQueues(svc, t.Name)
		owner, ofGroup := message.OwnerOf(t.Name)
		switch {
		case t.Messages == 0, t.System && !ofGroup && t.Name != txn.DiscardTopic:
		case strings.HasPrefix(t.Name, service.DeadPrefix):
			resent, rejected := allResent(svc, owner)
			if rejected != nil {
				return nil, rejected
			}
			if !resent {
				all = append(all, fmt.Sprintf("group %s has dead letters that were not resent; see contrail dlq list %[1]s", owner))
			}
		case len(readers[t.Name]) == 0:
			all = append(all, fmt.Sprintf("messages of %s, which no consumer group reads: %d", t.Name, t.Messages))
		default:
			for _, name := range readers[t.Name] {
				if g := withAllOffsets(svc, name, &t); unconsumed(&t, &g) > 0 {
					all = append(all, fmt.Sprintf("messages of %s that group %s has not consumed: %d", t.Name, name, unconsumed(&t, &g)))
				}
			}
		}
	}
	// This comes last, so that it also covers a message that moved to another topic during the checks above.
	last := retiredAt
	for _, t := range svc.Inspect.Topics() {
		last = max(last, t.LastStored)
	}
	if left := quietBeforeRemoval - time.Since(time.UnixMilli(last)); left > 0 {
		all = append(all, fmt.Sprintf("messages may still arrive: try again in %v", left.Truncate(time.Second)+time.Second))
	}
	return all, nil
}

// withAllQueues returns a topic, including the queues and messages beyond a queue count that was reduced.
func withAllQueues(svc *service.Service, name string) inspect.Topic {
	t, _ := svc.Inspect.Topic(name)
	stored := svc.Shard().Index().Lookup(name)
	if stored == nil || t.Attributes[catalog.MessageType] == catalog.TypeLite {
		return t
	}
	for _, q := range stored.QueuesFrom(max(t.ReadQueues, t.WriteQueues)) {
		first, end, _ := q.Bounds()
		t.Queues = append(t.Queues, inspect.Queue{ID: q.ID, Min: first, Max: end})
		t.Messages += end - first
	}
	return t
}

// withAllOffsets returns a consumer group, including its offsets in the queues of t that are no longer readable.
func withAllOffsets(svc *service.Service, name string, t *inspect.Topic) inspect.Group {
	var unreadable []inspect.GroupQueue
	for _, q := range t.Queues[t.ReadQueues:] {
		if c, ok := svc.Shard().Offsets().Get(offset.Key{Group: name, Topic: t.Name, QueueID: q.ID}); ok {
			unreadable = append(unreadable, inspect.GroupQueue{Topic: t.Name, QueueID: q.ID, Committed: c.Offset})
		}
	}
	g, _ := svc.Inspect.Group(name)
	g.Queues = slices.Concat(unreadable, g.Queues)
	return g
}

// unconsumed returns how many messages of t come after g's offsets. Unlike the group's lag, that includes the queues in which it
// has no offset, and a topic to which it does not subscribe at the moment.
func unconsumed(t *inspect.Topic, g *inspect.Group) (n int64) {
	committed, lites := map[int32]int64{}, t.Messages
	for _, q := range g.Queues {
		if q.Topic != t.Name {
			continue
		}
		committed[q.QueueID] = q.Committed
		if q.QueueID == inspect.AllLite {
			lites = q.Lag
		}
	}
	if t.LiteTopics > 0 {
		return lites
	}
	for _, q := range t.Queues {
		n += max(0, q.Max-max(q.Min, committed[q.ID]))
	}
	return n
}

func allResent(svc *service.Service, group string) (bool, *service.Error) {
	for from := int64(0); ; {
		list, rejected := svc.DeadLetters.List(group, from, service.MaxListLength)
		if rejected != nil || len(list.Letters) == 0 {
			return true, rejected
		}
		for _, l := range list.Letters {
			if l.Resent == 0 {
				return false, nil
			}
			from = l.Offset + 1
		}
	}
}
