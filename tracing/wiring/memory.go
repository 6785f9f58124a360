package wiring

import "github.com/contrailmq/contrail/tracing/trail"

// gapsOfOtherNodes returns the gaps of a trail in memory in a cluster. Any node may have delivered a message, and the replica of a
// broker group that this node does not lead may be behind. After a forced promotion, the other site may have stored more.
func (t *Trail) gapsOfOtherNodes() []trail.Gap {
	const reason = "the trail is in memory, and has only this node's records"
	gaps := []trail.Gap{{Code: trail.GapOtherNodes, Source: trail.SourceJournal, Reason: reason}}
	for _, b := range t.Groups.All() {
		if !b.Svc.Leads() {
			gaps = append(gaps, trail.Gap{Code: trail.GapOtherNodes, Source: trail.SourceLog, Broker: b.Name, Reason: reason})
		}
		if p := t.Groups.Site.Promotion(); p.Forced {
			copied := p.Ends[b.Name].Micros
			gaps = append(gaps, trail.Gap{Code: trail.GapLost, Source: trail.SourceLog, Broker: b.Name, FromMicros: copied,
				ToMicros: max(copied, p.At*1000), Reason: trail.ReasonNotCopied})
		}
	}
	return gaps
}
