package engine

import (
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// nodeReaders reads the measures of processes, disks, certificates, broker groups and the trail.
var nodeReaders = map[*rules.Measure]reader{
	// A node cannot report its own failure, so a standalone node is never unreachable.
	rules.Unreachable: withoutLeader(kind{allNodes, instanceLabels}, heardFacts,
		func(t *target) reading { return yesIf(t.node.Away) }),
	rules.LogFailed:       ofFailure(func(n *Node) string { return n.Stopped }),
	rules.Unfit:           ofFailure((*Node).shortage),
	rules.LogStoreFailing: ofFailure(func(n *Node) string { return n.StoreFailure }),
	rules.MessagesMissing: ofFailure(func(n *Node) string { return n.MissingMessages }),
	rules.DeletedEarly:    ofFailure(func(n *Node) string { return n.DeletedEarly }),
	rules.Leaderless: withoutLeader(eachBrokerGroup, brokerEvidence,
		func(t *target) reading { return yesIf(t.broker.Leader == 0) }),
	rules.OutOfSync: {kind: eachReplica, read: outOfSync,
		evidence: func(_ *evaluation, t *target) func() Frozen { return brokerEvidence(t) }},
	rules.DiskUsed: withoutLeader(eachNode, diskFacts, func(t *target) reading {
		return shareOf(float64(t.node.DiskTotal-t.node.DiskFree), float64(t.node.DiskTotal))
	}),
	rules.DiskFreeTomorrow: {read: diskFreeTomorrow},
	rules.ClockJump: withoutLeader(eachNode, heardFacts,
		func(t *target) reading { return valueOf(float64(t.node.ClockJump) / 1000) }),

	rules.CertificateLeft: {kind: eachCertificate, leaderless: true, read: certificateLeft,
		evidence: func(_ *evaluation, t *target) func() Frozen { return certificateFacts(t) }},
	rules.CertificateLifetime: {read: func(_ *evaluation, t *target, _ *rules.Measure) reading {
		return valueOf(float64(t.certificate.ExpiresAt-t.certificate.ValidFrom) / 1000)
	}},
	rules.CertificateReloadFailing: withoutLeader(eachCertificate, certificateFacts,
		func(t *target) reading { return yesIf(t.certificate.ReloadError != "") }),

	rules.LimitUsed: withoutLeader(eachLimit, limitFacts, limitUsed),
	rules.FilesUsed: withoutLeader(eachFileLimit, limitFacts, limitUsed),
	rules.ClosedConnections: {kind: eachNode, leaderless: true,
		read: func(l *evaluation, t *target, m *rules.Measure) reading {
			rate := l.closedConnections(t.node) / m.Window.Seconds()
			p := l.trends.present("closed/" + t.node.Name)
			p.value /= currentWindow.Seconds()
			return valueOf(rate).with(p)
		},
		evidence: func(l *evaluation, t *target) func() Frozen {
			return freezeFacts(Fact{Name: "closed", Value: l.closedConnections(t.node), Unit: UnitCount})
		}},

	rules.TrailDown: withoutLeader(eachTrail, trailFacts,
		func(t *target) reading { return yesIf(!t.node.Trail.StoreUp || t.node.Trail.Stopped != "") }),
	rules.TrailLag: withoutLeader(eachTrail, trailFacts,
		func(t *target) reading { return valueOf(float64(t.node.Trail.LagMicros) / 1e6) }),
	rules.TrailRowsLost: {kind: eachTrail, leaderless: true, read: trailRowsLost,
		evidence: func(_ *evaluation, t *target) func() Frozen { return trailFacts(t) }},
}

// withoutLeader returns the reader of a measure that depends only on its target, and needs no meta group leader.
func withoutLeader(k kind, evidence func(*target) func() Frozen, read func(*target) reading) reader {
	return reader{kind: k, leaderless: true,
		read:     func(_ *evaluation, t *target, _ *rules.Measure) reading { return read(t) },
		evidence: func(_ *evaluation, t *target) func() Frozen { return evidence(t) }}
}

// instanceLabels labels a node with "instance", to match the Prometheus series that have no node_id.
func instanceLabels(t *target) map[string]string { return map[string]string{"instance": t.node.Name} }

func nodeLabels(t *target) map[string]string { return map[string]string{"node_id": t.node.Name} }

// allNodes does not mark old reports as stale, because it is for the measure of their absence.
func allNodes(l *evaluation) iter.Seq[*target] {
	var all []*target
	for i := range l.Nodes {
		all = append(all, &target{node: &l.Nodes[i]})
	}
	return slices.Values(all)
}

// partsOfNodes lists the targets that parts returns for each node.
func partsOfNodes(parts func(l *evaluation, n *Node) []target) func(*evaluation) iter.Seq[*target] {
	return func(l *evaluation) iter.Seq[*target] {
		var all []*target
		for i := range l.Nodes {
			n := &l.Nodes[i]
			for _, t := range parts(l, n) {
				t.node, t.stale = n, !l.isCurrent(n)
				all = append(all, &t)
			}
		}
		return slices.Values(all)
	}
}

var (
	eachNode = kind{partsOfNodes(func(*evaluation, *Node) []target { return []target{{}} }), nodeLabels}

	eachTrail = kind{partsOfNodes(func(_ *evaluation, n *Node) []target {
		if n.Trail == nil {
			return nil
		}
		return []target{{}}
	}), nodeLabels}

	// eachCertificate skips generated certificates, which need no renewal.
	eachCertificate = kind{partsOfNodes(func(_ *evaluation, n *Node) (all []target) {
		for i := range n.Certificates {
			if c := &n.Certificates[i]; !c.Generated {
				all = append(all, target{certificate: c})
			}
		}
		return all
	}), func(t *target) map[string]string {
		return map[string]string{"node_id": t.node.Name, "certificate": t.certificate.Use}
	}}

	eachLimit = kind{partsOfNodes(func(l *evaluation, n *Node) (all []target) {
		for _, limit := range n.Limits {
			all = append(all, target{limit: limit})
		}
		if n.Name == l.Coordinator {
			all = append(all, target{limit: l.trends.fullest()})
		}
		return all
	}), func(t *target) map[string]string {
		return map[string]string{"node_id": t.node.Name, "limit": t.limit.Name}
	}}

	eachFileLimit = kind{partsOfNodes(func(_ *evaluation, n *Node) []target { return []target{{limit: n.Files}} }),
		instanceLabels}

	eachBrokerGroup = kind{func(l *evaluation) iter.Seq[*target] {
		var all []*target
		for i := range l.Brokers {
			all = append(all, &target{broker: &l.Brokers[i]})
		}
		return slices.Values(all)
	}, func(t *target) map[string]string { return map[string]string{"broker_group": t.broker.Name} }}

	eachReplica = kind{func(l *evaluation) iter.Seq[*target] {
		var all []*target
		for t := range eachBrokerGroup.targets(l) {
			for i := range t.broker.Members {
				all = append(all, &target{broker: t.broker, replica: &t.broker.Members[i]})
			}
		}
		return slices.Values(all)
	}, func(t *target) map[string]string {
		return map[string]string{"broker_group": t.broker.Name, "member": strconv.FormatUint(t.replica.ID, 10)}
	}}
)

func millis(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli())
}

func heardFacts(t *target) func() Frozen {
	return freezeFacts(Fact{Name: "heard", Value: millis(t.node.At), Unit: UnitTime})
}

// ofFailure returns the reader of a measure that is 1 if why returns a reason.
func ofFailure(why func(*Node) string) reader {
	return withoutLeader(eachNode,
		func(t *target) func() Frozen {
			return freezeFacts(Fact{Name: "why", Unit: UnitText, Text: why(t.node)})
		},
		func(t *target) reading { return yesIf(why(t.node) != "") })
}

// shortage returns why a node is unfit, unless the alert about its failed log covers that.
func (n *Node) shortage() string {
	if n.Unfit == inspect.UnfitLogFailed {
		return ""
	}
	return n.Unfit
}

func brokerEvidence(t *target) func() Frozen { return freezeBroker(*t.broker) }

// outOfSync is uncertain without a leader, because only a leader knows the state of its replicas.
func outOfSync(_ *evaluation, t *target, _ *rules.Measure) reading {
	if t.broker.Leader == 0 {
		return reading{atLeast: true}
	}
	return yesIf(!t.replica.InStep())
}

func diskFacts(t *target) func() Frozen {
	return freezeFacts(Fact{Name: "diskFree", Value: float64(t.node.DiskFree), Unit: UnitBytes},
		Fact{Name: "diskTotal", Value: float64(t.node.DiskTotal), Unit: UnitBytes})
}

func diskFreeTomorrow(l *evaluation, t *target, m *rules.Measure) reading {
	if t.node.DiskTotal == 0 || t.stale {
		return reading{}
	}
	slope, known := l.trends.slope("disk/"+t.node.Name, m.Window, m.History, float64(t.node.DiskFree))
	return reading{value: float64(t.node.DiskFree) + slope*(24*time.Hour).Seconds(), known: known}
}

func certificateLeft(l *evaluation, t *target, _ *rules.Measure) reading {
	return valueOf(l.secondsUntil(t.certificate.ExpiresAt))
}

func certificateFacts(t *target) func() Frozen {
	c := t.certificate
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

func limitUsed(t *target) reading { return shareOf(float64(t.limit.Used), float64(t.limit.Max)) }

func limitFacts(t *target) func() Frozen {
	return freezeFacts(Fact{Name: "used", Value: float64(t.limit.Used), Unit: UnitCount},
		Fact{Name: "max", Value: float64(t.limit.Max), Unit: UnitCount})
}

func (l *evaluation) closedConnections(n *Node) float64 {
	return l.trends.increase("closed/"+n.Name, rules.ClosedConnections.Window, float64(n.Closed), false)
}

func trailRowsLost(l *evaluation, t *target, m *rules.Measure) reading {
	series := "lossy/" + t.node.Name
	return valueOf(l.trends.increase(series, m.Window, float64(t.node.Trail.RowsNotRecorded), false)).with(l.trends.present(series))
}

func trailFacts(of *target) func() Frozen {
	t := of.node.Trail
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
