package retention

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

const (
	retentionPollInterval = 500 * time.Millisecond
	// retentionWait is how long after its start a replica of the meta group waits for a leader before it trusts its own
	// copy of the stored limits. Without this bound, a meta group without a leader would fill the disk.
	retentionWait = 5 * time.Minute
)

// A Manager keeps a node's Setting current, and previews and stores its changes.
type Manager struct {
	Setting *Setting
	Groups  *groups.Set
	Nodes   func(now time.Time) []inspect.NodeHealth
}

// Follow keeps the stored retention limits in effect until stop is called.
func (m *Manager) Follow() (stop func()) {
	started, confirmed, lastError := time.Now(), false, ""
	poll := func(now time.Time) {
		confirmed = confirmed || m.confirmRegistry(now.Sub(started))
		err := m.refreshRetention()
		if err == nil && confirmed {
			m.Setting.Resume()
		}
		if err != nil && err.Error() != lastError {
			lastError = err.Error()
			m.Groups.Log.Error("cannot apply the stored retention", "err", err)
		}
	}
	if m.Groups.Net == nil {
		poll(started)
	}
	stopPolls := rpc.Repeat(retentionPollInterval, poll)
	return func() { go stopPolls() } // do not delay shutdown for an unresponsive leader
}

// confirmRegistry tries to bring this node's copy of the registry up to date, and reports whether it can be trusted.
// waited is the time since the first attempt.
func (m *Manager) confirmRegistry(waited time.Duration) bool {
	meta := m.Setting.Registry.Meta()
	if m.Groups.Net == nil || meta.Svc.Leads() || m.Groups.Site.Confirmed() {
		return true
	}
	if addr := meta.LeaderAddr(); addr != "" && m.Setting.Registry.Confirm(addr) {
		return true
	}
	st := meta.Svc.Shard().Status()
	return waited >= retentionWait && slices.Contains(st.Members.Voters, st.ID)
}

func (m *Manager) refreshRetention() error {
	changed, err := m.Setting.Refresh()
	if changed {
		l := m.Setting.Limits()
		m.Groups.Log.Info("retention limits changed", "keepFor", l.Age, "keepBytes", l.Bytes, "keepDeadLettersFor", l.Letters)
	}
	return err
}
