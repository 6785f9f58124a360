package controls

import (
	"context"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

const (
	idRulesInterval = time.Second
	// idRulesTimeout is below controlsTimeout, because another node may be waiting. A sync that is cut short continues later.
	idRulesTimeout = 700 * time.Millisecond
)

// FollowIDRules keeps the topics' rules for business IDs in step with their schemas until stop is called. It runs even if
// this node indexes nothing, because another node may derive the trail from the same log.
func (s *Sharing) FollowIDRules(ctx context.Context) (stop func()) {
	var last time.Time
	return rpc.Repeat(idRulesInterval, func(now time.Time) {
		if err := s.syncIDRules(ctx, meta.ChangeTimeout); err != nil && ctx.Err() == nil && now.Sub(last) > time.Minute {
			last = now
			s.Groups.Log.Warn("cannot update the rules for business IDs; will retry", "err", err)
		}
	})
}

// syncIDRules calls service.Admin.SyncIDRules for each broker group.
func (s *Sharing) syncIDRules(ctx context.Context, timeout time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, b := range s.Groups.All() {
		if rejected := b.Svc.Admin.SyncIDRules(ctx); rejected != nil && !rejected.NotLeader() {
			err = fmt.Errorf("broker group %s: %s", b.Name, rejected.Text)
		}
	}
	return err
}
