package node

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

const (
	retentionPollInterval = 500 * time.Millisecond
	// retentionWait is how long after its start a replica of the meta group waits for a leader before it trusts its own
	// copy of the stored limits. Without this bound, a meta group without a leader would fill the disk.
	retentionWait = 5 * time.Minute
)

// followRetention keeps the stored retention limits in effect until the node stops.
func (n *node) followRetention() {
	started, confirmed, lastError := time.Now(), false, ""
	poll := func(now time.Time) {
		confirmed = confirmed || n.confirmRegistry(now.Sub(started))
		err := n.refreshRetention()
		if err == nil && confirmed {
			n.retention.Resume()
		}
		if err != nil && err.Error() != lastError {
			lastError = err.Error()
			n.log.Error("cannot apply the stored retention", "err", err)
		}
	}
	if n.members == nil {
		poll(started)
	}
	stop := rpc.Repeat(retentionPollInterval, poll)
	n.onStop(func(context.Context) error {
		go stop() // do not delay shutdown for an unresponsive leader
		return nil
	})
}

// confirmRegistry tries to bring this node's copy of the registry up to date, and reports whether it can be trusted.
// waited is the time since the first attempt.
func (n *node) confirmRegistry(waited time.Duration) bool {
	meta := n.meta()
	if n.members == nil || meta.Svc.Leads() || n.site.Confirmed() {
		return true
	}
	if addr := meta.LeaderAddr(); addr != "" && n.objects.Confirm(addr) {
		return true
	}
	st := meta.Svc.Shard().Status()
	return waited >= retentionWait && slices.Contains(st.Members.Voters, st.ID)
}

func (n *node) refreshRetention() error {
	changed, err := n.retention.Refresh()
	if changed {
		l := n.retention.Limits()
		n.log.Info("retention limits changed", "keepFor", l.Age, "keepBytes", l.Bytes, "keepDeadLettersFor", l.Letters)
	}
	return err
}
