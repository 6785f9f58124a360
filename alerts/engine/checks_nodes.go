package engine

import (
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// nodeChecks implements the rules about processes, disks, broker groups and the trail.
var nodeChecks = []Check{
	{Rule: "node-down", leaderless: true, find: nodeDown},
	{Rule: "log-failed", leaderless: true, find: logFailed},
	{Rule: "no-leader", leaderless: true, find: noLeader},
	{Rule: "member-out-of-sync", find: outOfSync},
	{Rule: "disk-nearly-full", leaderless: true, find: diskFull},
	{Rule: "disk-filling", leaderless: true, find: diskFilling,
		window: diskWindow / slopeWindowDivisor},
	{Rule: "log-store-down", leaderless: true, find: logStoreDown},
	{Rule: "clock-jumped", leaderless: true, find: clockJumped},
	{Rule: "certificate-expiring", Below: true, leaderless: true, find: certificateExpiring},
	{Rule: "certificate-reload-failed", leaderless: true, find: certificateReloadFailed},
	{Rule: "limit-near", leaderless: true, find: limitNear},
	{Rule: "files-near-limit", leaderless: true, find: filesNear},
	{Rule: "clients-refused", leaderless: true, find: clientsRejected, window: rateWindow},
	{Rule: "backup-old", find: backupOld},
	{Rule: "backup-failed", find: backupFailed},
	{Rule: "trail-down", leaderless: true, find: trailDown},
	{Rule: "trail-behind", leaderless: true, find: trailBehind},
	{Rule: "trail-lossy", leaderless: true, find: trailLossy, window: lossyWindow},
}

// instanceLabels labels a node with "instance", to match the Prometheus rules that cannot use node_id.
func instanceLabels(name string) map[string]string { return map[string]string{"instance": name} }

func nodeLabels(name string) map[string]string { return map[string]string{"node_id": name} }

// nodeDown finds unreachable nodes. A node cannot report its own failure, so this never fires on a
// standalone node.
func nodeDown(l *evaluation, _ float64) (found []Finding) {
	for i := range l.Nodes {
		if n := &l.Nodes[i]; n.Away {
			found = append(found,
				Finding{Labels: instanceLabels(n.Name),
					evidence: freezeFacts(Fact{Name: "heard", Value: millis(n.At), Unit: UnitTime})})
		}
	}
	return found
}

func millis(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli())
}

// forEachNode collects the findings of f for every node, and marks them as uncertain if the node's
// report is stale.
func forEachNode(l *evaluation, f func(*Node) []Finding) (found []Finding) {
	for i := range l.Nodes {
		n := &l.Nodes[i]
		for _, one := range f(n) {
			one.Unsure = !l.isCurrent(n)
			found = append(found, one)
		}
	}
	return found
}

func logFailed(l *evaluation, _ float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.Stopped == "" {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name),
			evidence: freezeFacts(Fact{Name: "why", Unit: UnitText, Text: n.Stopped})}}
	})
}

func logStoreDown(l *evaluation, _ float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.StoreFailure == "" {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name),
			evidence: freezeFacts(Fact{Name: "why", Unit: UnitText, Text: n.StoreFailure})}}
	})
}

func clockJumped(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		seconds := float64(n.ClockJump) / 1000
		if seconds <= limit {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name), Value: seconds,
			evidence: freezeFacts(Fact{Name: "heard", Value: millis(n.At), Unit: UnitTime})}}
	})
}

// forEachCertificate returns a finding for each certificate that match selects, with the value that it returns. It skips
// generated certificates, which need no renewal.
func forEachCertificate(l *evaluation, match func(*inspect.Certificate) (float64, bool)) []Finding {
	return forEachNode(l, func(n *Node) (found []Finding) {
		for i := range n.Certificates {
			c := &n.Certificates[i]
			if value, ok := match(c); ok && !c.Generated {
				found = append(found, Finding{Labels: map[string]string{"node_id": n.Name, "certificate": c.Use},
					Value: value, evidence: certificateFacts(c)})
			}
		}
		return found
	})
}

func certificateFacts(c *inspect.Certificate) func() Frozen {
	facts := []Fact{{Name: "certificateSubject", Unit: UnitText, Text: c.Subject},
		{Name: "certificateFile", Unit: UnitText, Text: c.File},
		{Name: "certificateExpiry", Unit: UnitTime, Value: float64(c.ExpiresAt)}}
	if c.ExpiringCA != "" {
		facts = append(facts, Fact{Name: "expiringCA", Unit: UnitText, Text: c.ExpiringCA})
	}
	if c.ReloadError != "" {
		facts = append(facts, Fact{Name: "why", Unit: UnitText, Text: c.ReloadError})
	}
	return freezeFacts(facts...)
}

// certificateExpiring finds certificates that expire within limit and are in the last quarter of their lifetime.
// Without the second condition, a short-lived certificate that is renewed on schedule would always match.
func certificateExpiring(l *evaluation, limit float64) []Finding {
	return forEachCertificate(l, func(c *inspect.Certificate) (float64, bool) {
		left, lifetime := max(0, float64(c.ExpiresAt-l.At.UnixMilli())/1000), float64(c.ExpiresAt-c.ValidFrom)/1000
		return left, left < min(limit, lifetime/4)
	})
}

func certificateReloadFailed(l *evaluation, _ float64) []Finding {
	return forEachCertificate(l, func(c *inspect.Certificate) (float64, bool) { return 0, c.ReloadError != "" })
}

func brokerGroupLabels(name string) map[string]string { return map[string]string{"broker_group": name} }

func noLeader(l *evaluation, _ float64) (found []Finding) {
	for _, g := range l.Brokers {
		if g.Leader == 0 {
			found = append(found, Finding{Labels: brokerGroupLabels(g.Name), evidence: freezeBroker(g)})
		}
	}
	return found
}

// maxReplicaLag is the number of log entries by which a replica may trail the leader and still count as in sync.
const maxReplicaLag = 1000

// outOfSync finds replicas that are unreachable or lag behind. Only a leader knows that, so the
// findings are uncertain if there is none.
func outOfSync(l *evaluation, _ float64) (found []Finding) {
	for _, g := range l.Brokers {
		for i := range g.Members {
			m := &g.Members[i]
			if noLeader := g.Leader == 0; noLeader || !m.Active || m.LagEntries < 0 || m.LagEntries > maxReplicaLag {
				labels := brokerGroupLabels(g.Name)
				labels["member"] = strconv.FormatUint(m.ID, 10)
				found = append(found, Finding{Labels: labels, Unsure: noLeader, evidence: freezeBroker(g)})
			}
		}
	}
	return found
}

const (
	diskWindow   = 6 * time.Hour
	diskForecast = 24 * time.Hour
)

func diskFacts(n *Node) func() Frozen {
	return freezeFacts(Fact{Name: "diskFree", Value: float64(n.DiskFree), Unit: UnitBytes},
		Fact{Name: "diskTotal", Value: float64(n.DiskTotal), Unit: UnitBytes})
}

func diskFilling(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.DiskTotal == 0 || !l.isCurrent(n) {
			return nil
		}
		slope, known := l.trends.slope("disk/"+n.Name, diskWindow, float64(n.DiskFree))
		if used := 1 - float64(n.DiskFree)/float64(n.DiskTotal); known && used > limit &&
			float64(n.DiskFree)+slope*diskForecast.Seconds() < 0 {
			return []Finding{{Labels: nodeLabels(n.Name), Value: used, evidence: diskFacts(n)}}
		}
		return nil
	})
}

func diskFull(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.DiskTotal == 0 {
			return nil
		}
		if used := 1 - float64(n.DiskFree)/float64(n.DiskTotal); used > limit {
			return []Finding{{Labels: nodeLabels(n.Name), Value: used, evidence: diskFacts(n)}}
		}
		return nil
	})
}

// near returns a finding if more than the given fraction of the limit is in use.
func (m Limit) near(share float64, labels map[string]string) []Finding {
	if m.Max <= 0 || float64(m.Used)/float64(m.Max) <= share {
		return nil
	}
	return []Finding{{
		Labels: labels, Value: float64(m.Used) / float64(m.Max),
		evidence: freezeFacts(Fact{Name: "used", Value: float64(m.Used), Unit: UnitCount},
			Fact{Name: "max", Value: float64(m.Max), Unit: UnitCount}),
	}}
}

func limitNear(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) (found []Finding) {
		limits := n.Limits
		if n.Name == l.Coordinator {
			limits = append(slices.Clone(limits), l.trends.fullest())
		}
		for _, m := range limits {
			found = append(found, m.near(limit, map[string]string{"node_id": n.Name, "limit": m.Name})...)
		}
		return found
	})
}

func filesNear(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding { return n.Files.near(limit, instanceLabels(n.Name)) })
}

func clientsRejected(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		closed := l.trends.increase("closed/"+n.Name, rateWindow, float64(n.Closed), false)
		if closed/rateWindow.Seconds() <= limit {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name), Value: closed / rateWindow.Seconds(),
			evidence: freezeFacts(Fact{Name: "closed", Value: closed, Unit: UnitCount})}}
	})
}

// backups merges the backup results of all nodes, including the last reports of unreachable ones. unsure is
// set if a reachable node has not reported recently, because it may know of a newer backup.
func (l *evaluation) backups() (b inspect.Backups, unsure bool) {
	for i := range l.Nodes {
		n := &l.Nodes[i]
		b, unsure = b.Newest(n.Backups), unsure || !n.Away && !l.isCurrent(n)
	}
	return b, unsure
}

func backupFacts(b inspect.Backups) func() Frozen {
	facts := []Fact{{Name: "backup", Value: float64(b.Succeeded), Unit: UnitTime}}
	if b.LastFailed() {
		facts = append(facts, Fact{Name: "backupFailed", Value: float64(b.Failed), Unit: UnitTime},
			Fact{Name: "why", Unit: UnitText, Text: b.Why})
	}
	return freezeFacts(facts...)
}

func backupOld(l *evaluation, limit float64) []Finding {
	b, unsure := l.backups()
	age := l.At.Sub(time.UnixMilli(b.Succeeded)).Seconds()
	if b.Succeeded == 0 || age <= limit {
		return nil
	}
	return []Finding{{Labels: map[string]string{}, Value: age, Unsure: unsure, evidence: backupFacts(b)}}
}

func backupFailed(l *evaluation, _ float64) []Finding {
	b, unsure := l.backups()
	if !b.LastFailed() {
		return nil
	}
	return []Finding{{Labels: map[string]string{}, Unsure: unsure, evidence: backupFacts(b)}}
}

func trailFacts(n *Node) func() Frozen {
	t := n.Trail
	return func() Frozen {
		f := Frozen{Facts: []Fact{{Name: "trailEntries", Value: float64(t.LagEntries), Unit: UnitCount},
			{Name: "store", Unit: UnitText, Text: t.StoreText}}}
		for name, text := range map[string]string{"why": t.Stopped, "lastError": t.LastError} {
			if text != "" {
				f.Facts = append(f.Facts, Fact{Name: name, Unit: UnitText, Text: text})
			}
		}
		return f
	}
}

func trailDown(l *evaluation, _ float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.Trail == nil || n.Trail.StoreUp && n.Trail.Stopped == "" {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name), evidence: trailFacts(n)}}
	})
}

func trailBehind(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.Trail == nil || float64(n.Trail.LagMicros)/1e6 <= limit {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name), Value: float64(n.Trail.LagMicros) / 1e6, evidence: trailFacts(n)}}
	})
}

const lossyWindow = 15 * time.Minute

func trailLossy(l *evaluation, limit float64) []Finding {
	return forEachNode(l, func(n *Node) []Finding {
		if n.Trail == nil {
			return nil
		}
		rows := l.trends.increase("lossy/"+n.Name, lossyWindow, float64(n.Trail.RowsNotRecorded), false)
		if rows <= limit {
			return nil
		}
		return []Finding{{Labels: nodeLabels(n.Name), Value: rows, evidence: trailFacts(n)}}
	})
}
