package messages

import (
	"time"

	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// addOmitted adds a gap to c for each broker group that omitted returns. This node reaches none of their replicas, so
// their current state is unknown here. omitted may be nil.
func addOmitted(omitted func() []string, c *trail.Coverage) {
	if omitted == nil {
		return
	}
	for _, name := range omitted() {
		c.Add(trail.Gap{Code: trail.GapOmitted, Broker: name, Source: trail.SourceState})
	}
}

// addUnrecorded adds a gap for a message that is in the log but not in the trail, since its other
// records may be missing too.
func addUnrecorded(l *trail.Lifecycle, m *trail.Message) {
	gap := trail.Gap{Code: trail.GapUnrecorded, Broker: m.Broker}
	if time.Since(time.UnixMicro(m.AppendedMicros)) < trail.UsualLag {
		gap.Code = trail.GapBehind
	}
	l.Coverage.FromMicros = min(l.Coverage.FromMicros, m.AppendedMicros)
	l.Coverage.Add(gap)
}

// gapsOf describes the gaps that affect a lifecycle, other than the usual lag.
func gapsOf(l *trail.Lifecycle) (all []verdict.Evidence) {
	seen := map[string]bool{}
	for _, source := range []string{"", trail.SourceState} {
		for i := range l.Messages {
			m := &l.Messages[i]
			for _, g := range l.Coverage.Missing(trail.Need{Broker: m.Broker, Source: source,
				FromMicros: m.AppendedMicros, Lag: trail.UsualLag}) {
				if !seen[g.Code] {
					seen[g.Code], all = true, append(all, verdict.GapEvidence(g))
				}
			}
		}
	}
	return all
}
