package wiring

import (
	"maps"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail"
)

// RecordLeaderChange records an event for a leadership change. The shard's loop calls it.
func RecordLeaderChange(b *groups.Replica, r *groups.Layout, st shard.Status) {
	own := r.NodeName(st.ID)
	record := func(code, state, leader string, term uint64) {
		e := journal.NewEvent(code, "node", own)
		maps.Copy(e.Detail, trail.LeaderChange(b.Name, state, leader, term))
		b.RecordAt(e, st.Micros) // a failed leader's gap must reach to its last message
	}
	if b.LedTerm != 0 && (!st.Leads || st.Term != b.LedTerm) {
		record(journal.LeaderSteppedDown, trail.StateStops, own, b.LedTerm)
	}
	b.LedTerm = 0
	switch {
	case st.Leads:
		b.LedTerm = st.Term
		record(journal.LeaderElected, trail.StateLeads, own, st.Term)
	case st.Lead == st.ID: // elected, but not ready to serve yet
	case st.Lead == 0:
		record(journal.LeaderUnknown, trail.StateNoLeader, "", st.Term)
	default:
		record(journal.LeaderFollowed, trail.StateFollows, r.NodeName(st.Lead), st.Term)
	}
}
