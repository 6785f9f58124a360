package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
)

// brokerList holds this node's replicas: first the configured broker groups, then those added at run time.
type brokerList struct {
	mu      sync.Mutex
	list    atomic.Pointer[[]*broker] // copy on write
	removed []*broker                 // their logs stay open until the node stops; guarded by mu
}

func (l *brokerList) all() []*broker {
	if p := l.list.Load(); p != nil {
		return *p
	}
	return nil
}

func (l *brokerList) first() *broker {
	if all := l.all(); len(all) > 0 {
		return all[0]
	}
	return nil
}

func (l *brokerList) find(name string) *broker {
	for _, b := range l.all() {
		if b.name == name {
			return b
		}
	}
	return nil
}

// add inserts b at its place in the topology's added groups, even if it starts late. gRPC sends choose the queue of a message
// group by this order, so it must be the same on all nodes.
func (l *brokerList) add(b *broker, added ...topology.Group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rank := func(b *broker) int {
		return slices.IndexFunc(added, func(g topology.Group) bool { return g.Name == b.name })
	}
	grown := append(slices.Clone(l.all()), b)
	slices.SortStableFunc(grown, func(x, y *broker) int { return rank(x) - rank(y) })
	l.list.Store(&grown)
}

func (l *brokerList) remove(b *broker) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(l.all()), func(other *broker) bool { return other == b })
	l.list.Store(&rest)
	l.removed = append(l.removed, b)
}

func (l *brokerList) withRemoved() []*broker {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.all(), l.removed)
}

func (b *broker) onStop(f func(context.Context) error) { b.stops = append(b.stops, f) }

func (b *broker) stop(ctx context.Context) error { return b.stopAllBut(ctx, 0) }

// stopAllBut runs the cleanup functions in reverse order, except for the first keep.
func (b *broker) stopAllBut(ctx context.Context, keep int) (err error) {
	for i := len(b.stops) - 1; i >= keep; i-- {
		err = errors.Join(err, b.stops[i](ctx))
	}
	b.stops = b.stops[:keep]
	return err
}

// stopBrokers stops the replicas in reverse start order.
func (n *node) stopBrokers(ctx context.Context) (err error) {
	all := n.brokers.withRemoved()
	for i := len(all) - 1; i >= 0; i-- {
		err = errors.Join(err, all[i].stop(ctx))
	}
	return err
}

// recordProgress records the progress of a change to the cluster.
func (b *broker) recordProgress(p inspect.ChangeProgress) {
	e := journal.NewEvent(p.Code, "broker", b.name, "state", p.State, "percent", p.Percent)
	maps.Copy(e.Detail, p.Values)
	b.record(e)
}

// describe sets the code, the values and the English text of p. fields holds alternating names and values, as in
// journal.NewEvent.
func describe(p *inspect.ChangeProgress, code string, fields ...any) {
	p.Code, p.Values = code, catalog.Values(append(fields, "subject", p.Subject)...)
	p.Text = changes.Events.Text(catalog.Locale{}, code, p.Values)
}
