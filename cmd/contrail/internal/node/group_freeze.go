package node

import (
	"context"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/service"
)

// A broker group is frozen through its log before the last check of its removal, so that no leader acknowledges a message
// that the check has not seen. If the removal is then not committed, the group's leader ends the freeze. The node that asked
// for it cannot do that: it may have stopped, and a commit that timed out may still take effect.

// freezeLimit is well above the time that it takes to commit a removal, and for the group's leader to learn of it.
const freezeLimit = 30 * time.Second

// removalFreeze is a leader's state of such a freeze.
type removalFreeze struct {
	mu    sync.Mutex // held while the freeze begins or ends
	since time.Time  // when a removal last relied on it, or when this leader found it
}

// freezeIfFinished is like unfinishedIn, but leaves the group frozen if nothing is unfinished. b must be the leader.
func freezeIfFinished(ctx context.Context, b *broker, a readArgs) ([]string, *service.Error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	b.freeze.mu.Lock()
	defer b.freeze.mu.Unlock()
	replica := b.svc.Shard()
	byOtherRemoval := replica.Frozen()
	if err := replica.Freeze(ctx, true); err != nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "cannot stop the writes to %s: %v", b.name, err)
	}
	unfinished, rejected := unfinishedIn(b.svc, a.Readers, a.From)
	if len(unfinished) == 0 && rejected == nil {
		b.freeze.since = time.Now()
	} else if !byOtherRemoval {
		_ = replica.Freeze(ctx, false) // thawAbandoned tries again
	}
	return unfinished, rejected
}

// thawAbandoned lets the broker groups that this node leads accept writes again if their removal was not committed.
func (n *node) thawAbandoned(ctx context.Context, now time.Time) {
	if n.conf.Site.Name != "" { // the freeze belongs to a switch of sites
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	meta := n.groupState(n.metaBroker())
	hearsOfRemovals := meta.Leader != 0 && (meta.Elsewhere || meta.CaughtUp(meta.Member, meta.Repairing))
	for _, b := range n.brokers.all() {
		b.freeze.mu.Lock()
		switch {
		case !b.svc.Leads() || !b.svc.Shard().Frozen():
			b.freeze.since = time.Time{}
		case b.freeze.since.IsZero() || !hearsOfRemovals:
			b.freeze.since = now
		case now.Sub(b.freeze.since) > freezeLimit:
			err := b.svc.Shard().Freeze(ctx, false)
			n.log.Warn("the removal of a broker group did not finish; resuming its writes", "broker", b.name, "err", err)
		}
		b.freeze.mu.Unlock()
	}
}
