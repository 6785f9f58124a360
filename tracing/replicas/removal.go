package replicas

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Nothing ships a broker group after its removal, so its leader finishes the trail before the removal is committed. Each node does so
// again when it closes its replica, for its own journal and for a copy of the trail that was down.

const dropTimeout = 6 * time.Second

var errNotShipping = errors.New("this node does not ship the broker group")

// Finish writes the buffered rows of a broker group, and fails if no replica has taken them. ended says that the log cannot grow while
// the topology has that version. The group's leader then records that in each replica that has the rows.
func (t *Set) Finish(ctx context.Context, broker string, version uint64, ended bool) error {
	errs := make([]error, len(t.replicas))
	var finished sync.WaitGroup
	for i, r := range t.replicas {
		finished.Go(func() {
			errs[i] = t.finish(ctx, r, broker, version, ended)
			if err := errs[i]; err != nil && ended && !errors.Is(err, errNotShipping) {
				t.o.Log.Warn("the trail may lack the last records of a broker group", "broker", broker, "trail_node", r.node, "err", err)
			}
		})
	}
	finished.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	return errs[0]
}

func (t *Set) finish(ctx context.Context, r *replica, broker string, version uint64, ended bool) error {
	r.mu.Lock()
	s := r.shippers[broker]
	r.mu.Unlock()
	if s == nil {
		return errNotShipping
	}
	led := s.Status().ShipsLog
	if err := s.Flush(ctx); err != nil || !ended || !led || !s.Status().ShipsLog {
		return err
	}
	return r.store.RecordRemoved(ctx, t.o.Node, broker, version)
}

// Drop finishes a broker group that was removed from a version of the topology, and stops shipping it.
func (t *Set) Drop(ctx context.Context, broker string, version uint64) {
	stop, ok := t.stopGroup.LoadAndDelete(broker)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	_ = t.Finish(ctx, broker, version, true) // it has logged the failures, and queries report the gap
	stop.(func())()
	t.distrustMemory()
	for _, r := range t.replicas {
		r.mu.Lock()
		delete(r.shippers, broker)
		delete(r.stopped, broker)
		r.mu.Unlock()
	}
}
