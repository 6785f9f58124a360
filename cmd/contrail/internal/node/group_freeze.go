package node

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/service"
)

// A broker group is frozen through its log before the last check of its removal, so that no leader acknowledges a message
// that the check has not seen. If the removal is then not committed, the group's leader ends the freeze. The node that asked
// for it cannot do that: it may have stopped, and a commit that timed out may still take effect.

// freezeLimit is well above the time that it takes to commit a removal, and for the group's leader to learn of it.
const freezeLimit = 30 * time.Second

// freezeIfFinished is like unfinishedIn, but leaves the group frozen if nothing is unfinished. b must be the leader.
func freezeIfFinished(ctx context.Context, b *groups.Replica, a groups.Args) ([]string, *service.Error) {
	ctx, cancel := context.WithTimeout(ctx, groups.ReadTimeout)
	defer cancel()
	b.Freeze.Lock()
	defer b.Freeze.Unlock()
	replica := b.Svc.Shard()
	byOtherRemoval := replica.Frozen()
	if err := replica.Freeze(ctx, true); err != nil {
		return nil, service.Reject(service.CodeServiceNotAvailable, "cannot stop the writes to %s: %v", b.Name, err)
	}
	unfinished, rejected := unfinishedIn(b.Svc, a.Readers, a.From)
	if len(unfinished) == 0 && rejected == nil {
		b.Freeze.Since = time.Now()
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
	ctx, cancel := context.WithTimeout(ctx, groups.ReadTimeout)
	defer cancel()
	meta := n.groups.State(n.groups.Meta())
	hearsOfRemovals := meta.Leader != 0 && (meta.Elsewhere || meta.CaughtUp(meta.Member, meta.Repairing))
	for _, b := range n.groups.All() {
		b.Freeze.Lock()
		switch {
		case !b.Svc.Leads() || !b.Svc.Shard().Frozen():
			b.Freeze.Since = time.Time{}
		case b.Freeze.Since.IsZero() || !hearsOfRemovals:
			b.Freeze.Since = now
		case now.Sub(b.Freeze.Since) > freezeLimit:
			err := b.Svc.Shard().Freeze(ctx, false)
			n.log.Warn("the removal of a broker group did not finish; resuming its writes", "broker", b.Name, "err", err)
		}
		b.Freeze.Unlock()
	}
}

var (
	readUnfinished = groups.NewRead("unfinished", func(ctx context.Context, b *groups.Replica, a groups.Args) ([]string, *service.Error) {
		ctx, cancel := context.WithTimeout(ctx, groups.ReadTimeout)
		defer cancel()
		if err := b.Svc.Shard().Barrier(ctx); err != nil {
			return nil, service.Reject(service.CodeServiceNotAvailable, "cannot confirm the leader of %s: %v", b.Name, err)
		}
		return unfinishedIn(b.Svc, a.Readers, a.From)
	})
	// readAndFreeze is the only read with an effect.
	readAndFreeze = groups.NewRead("freeze-if-finished", freezeIfFinished)
)
