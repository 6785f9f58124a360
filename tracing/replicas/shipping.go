package replicas

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/ship"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	shipRetryInterval      = time.Minute
	firstEntryPollInterval = 100 * time.Millisecond
)

// A BrokerGroup is this node's source of the rows of one broker group.
type BrokerGroup struct {
	Name      string
	Log       ship.Log
	Journal   *journal.Log
	Restarted bool           // see ship.Options
	IDs       derive.IDIndex // see ship.Options

	// The other fields are used only in a cluster, except for Leads.
	Cluster   string                   // the cluster's name
	Born      func() int64             // identifies the group's log; 0 until that has its first entry
	Leads     func() bool              // reports whether this node leads the group
	LedBy     func(term uint64) uint64 // returns the node that led in a term, or 0
	Inherited ship.Inherited
}

// leaderName returns the function for ship.Options.LedBy.
func (g *BrokerGroup) leaderName(nodeName func(uint64) string) func(term uint64) string {
	return func(term uint64) string {
		if id := g.LedBy(term); id != 0 {
			return nodeName(id)
		}
		return ""
	}
}

// StartShipping ships the rows of the broker groups to every replica until StopShipping is called. tee, which may be
// nil, receives the rows too.
func (t *Set) StartShipping(ctx context.Context, tee trail.Sink, groups ...BrokerGroup) {
	t.shipping, t.stopShipping = context.WithCancel(context.WithoutCancel(ctx)) // shipping continues during shutdown
	if tee != nil {
		t.tee = ship.Shared(tee) // a sink is not safe for concurrent use, and each broker group has its own shipper
	}
	for _, r := range t.embedded() { // an embedded engine has the buffered rows written for other SQL clients
		r.readers = engine.NewReaders(r.dial, r.flushForQuery)
		r.readers.OnEdit = t.distrustMemory
		t.workers.Go(func() { r.readers.Run(t.shipping) })
	}
	for _, g := range groups {
		t.Ship(g)
	}
	for _, r := range t.replicas {
		r.queries.Follow(func() trail.Status { return t.status(r) })
		r.queries.SetHolders(holders{t, r})
	}
	if t.o.Cluster != nil {
		t.watchReplicas()
	}
}

// StopShipping writes the buffered rows and stops the shippers.
func (t *Set) StopShipping(ctx context.Context) {
	if t.o.Cluster != nil {
		t.noteSpare(time.Now())
	}
	var flushed sync.WaitGroup
	for _, r := range t.replicas {
		flushed.Go(func() { r.flushLast(ctx, cmp.Or(t.o.FlushTimeout, defaultFlushTimeout)) })
	}
	flushed.Wait()
	t.announceLeaving(ctx)
	t.stopShipping()
	t.workers.Wait()
}

// Ship adds a broker group after StartShipping. After a failure, shipping is retried every shipRetryInterval, because an
// operator may have fixed the cause, such as a directory that cannot be written.
func (t *Set) Ship(g BrokerGroup) {
	ctx, cancel := context.WithCancel(t.shipping)
	var shippers sync.WaitGroup
	t.stopGroup.Store(g.Name, func() { cancel(); shippers.Wait() })
	release := shareJournal(g.Journal, len(t.replicas))
	for i, r := range t.replicas {
		o := ship.Options{FS: vfs.OS{}, Release: release[i], Restarted: g.Restarted, BlockBytes: t.o.BlockBytes, Recent: t.recentLimits()}
		if i == 0 { // spans are exported once
			o.Tee, o.Shipped = t.tee, telemetry.Shipped
		}
		if t.o.Memory != nil {
			o = t.memoryShipping(&g)
		} else if t.ownsStore() {
			o.Reload = r.store.Reload
		}
		if peer := t.peer(r); peer != nil {
			o.Peer = &ship.Peer{Store: peer.store, Dir: t.shipDir(peer, g.Name)}
		}
		shippers.Go(func() {
			for {
				err := t.ship(ctx, r, &g, o)
				if err == nil || ctx.Err() != nil {
					return
				}
				r.setStopped(g.Name, err)
				t.o.Log.Error("trail shipping failed; will retry", "broker", g.Name, "retry_in", shipRetryInterval, "err", err)
				if !sleep(ctx, shipRetryInterval) {
					return
				}
				r.setStopped(g.Name, nil)
			}
		})
	}
	t.workers.Go(shippers.Wait)
}

func (t *Set) ship(ctx context.Context, r *replica, g *BrokerGroup, o ship.Options) error {
	c := t.o.Cluster
	o.Log, o.Journal, o.Store, o.Dir = g.Log, g.Journal, r.store.WriterOf(g.Name), t.shipDir(r, g.Name)
	o.Broker, o.Node, o.Logger, o.Linger, o.Hold = g.Name, t.o.Node, t.o.Log, t.o.Linger, t.hold(r)
	o.HeldPoll, o.IDs = heldPoll, g.IDs
	if c != nil {
		for g.Born() == 0 {
			if !sleep(ctx, firstEntryPollInterval) {
				return ctx.Err()
			}
		}
		o.Logger = t.o.Log.With("trail_node", r.node)
		o.Leads, o.Group = g.Leads, fmt.Sprintf("%s/%s/%x", g.Cluster, g.Name, g.Born())
		o.Inherited = g.Inherited
		o.LedBy = g.leaderName(c.NodeName)
	}
	if m := t.o.Memory; m != nil && m.NodeName != nil {
		o.LedBy = g.leaderName(m.NodeName)
	}
	shipper, err := ship.New(o)
	if err != nil {
		return fmt.Errorf("trail: %w", err)
	}
	r.mu.Lock()
	r.shippers[g.Name] = shipper
	r.mu.Unlock()
	return shipper.Run(ctx)
}

func (t *Set) shipDir(r *replica, broker string) string {
	if r.standby {
		return t.o.StandbyShipDir(r.node, broker)
	}
	return t.o.ShipDir(broker)
}

// sleep waits for d, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// status combines the shipping status of all broker groups, using the progress of the slowest.
func (t *replica) status() trail.Status {
	sum, _ := t.progress()
	return sum
}

// progress returns the combined status, and the broker groups whose logs this node ships because it leads them.
func (t *replica) progress() (sum trail.Status, logs []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first := true
	for broker, s := range t.shippers {
		one := s.Status()
		if one.ShipsLog {
			logs = append(logs, broker)
		}
		if first {
			sum, first = one, false
			continue
		}
		sum.ShippedToMicros = min(sum.ShippedToMicros, one.ShippedToMicros)
		sum.LagMicros, sum.LagEntries = max(sum.LagMicros, one.LagMicros), sum.LagEntries+one.LagEntries
		sum.ShipsLog = sum.ShipsLog || one.ShipsLog
		sum.RowsShipped, sum.RowsNotRecorded = sum.RowsShipped+one.RowsShipped, sum.RowsNotRecorded+one.RowsNotRecorded
		if one.LastErrorMicros > sum.LastErrorMicros {
			sum.LastError, sum.LastErrorMicros = one.LastError, one.LastErrorMicros
		}
	}
	for broker, err := range t.stopped {
		sum.Stopped = max(sum.Stopped, fmt.Sprintf("%s: %v", broker, err)) // max makes the choice deterministic
	}
	return sum, logs
}

// setStopped records why shipping stopped for a broker group. A nil err clears it.
func (t *replica) setStopped(broker string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		delete(t.stopped, broker)
		return
	}
	t.stopped[broker] = err
}

// shareJournal returns a ship.Options.Release function for each trail replica. A journal record is dropped once the
// shippers of all replicas have released it.
func shareJournal(j *journal.Log, replicas int) (release []func(uint64)) {
	var mu sync.Mutex
	needed := make([]uint64, replicas)
	for i := range needed {
		release = append(release, func(seq uint64) {
			mu.Lock()
			defer mu.Unlock()
			needed[i] = seq
			j.DropBefore(slices.Min(needed))
		})
	}
	return release
}
