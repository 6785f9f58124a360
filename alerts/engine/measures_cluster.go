package engine

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// clusterReaders reads the measures of transactions, scheduled messages, sends, backups and the standby.
var clusterReaders = map[*rules.Measure]reader{
	rules.HalfMessageAge:        {kind: theCluster, read: halfMessageAge, evidence: halfMessageEvidence},
	rules.DiscardedTransactions: {kind: theCluster, read: discardedTransactions, evidence: discardedEvidence},
	rules.ScheduledDelay:        {kind: theCluster, read: scheduledDelay, evidence: scheduledEvidence},
	rules.Sends: {read: func(l *evaluation, _ *target, _ *rules.Measure) reading {
		return valueOf(l.countSends("sends", func(s *Sends) uint64 { return s.All }))
	}},
	rules.FailedShare: ofSends("failed", func(s *Sends) uint64 { return s.Failed }),
	rules.SlowShare:   ofSends("slow", func(s *Sends) uint64 { return s.Slow }),
	rules.BackupAge: ofBackups(func(l *evaluation, b inspect.Backups) reading {
		return reading{value: l.secondsSince(b.Succeeded), known: b.Succeeded != 0}
	}),
	rules.StandbyLag:   {kind: theCluster, read: standbyLag, evidence: standbyEvidence},
	rules.BackupFailed: ofBackups(func(_ *evaluation, b inspect.Backups) reading { return yesIf(b.LastFailed()) }),
}

// measuresOfReplicas are incomplete if Snapshot.Remote is set.
var measuresOfReplicas = []*rules.Measure{rules.HalfMessageAge, rules.DiscardedTransactions, rules.ScheduledDelay}

var theCluster = kind{
	targets: func(*evaluation) iter.Seq[*target] { return slices.Values([]*target{{}}) },
	labels:  func(*target) map[string]string { return map[string]string{} },
}

func halfMessageAge(l *evaluation, _ *target, _ *rules.Measure) reading {
	if len(l.Halves.Halves) == 0 {
		return reading{}
	}
	return valueOf(l.secondsSince(l.Halves.Halves[0].Stored))
}

func halfMessageEvidence(l *evaluation, _ *target) func() Frozen {
	return func() Frozen {
		f := Frozen{Facts: []Fact{{Name: "open", Value: float64(l.Halves.Open), Unit: UnitCount}}}
		for _, h := range l.Halves.Halves[:min(len(l.Halves.Halves), MaxExamples)] {
			f.Examples = append(f.Examples,
				Example{ID: h.UniqKey, Topic: h.Topic, Keys: h.Keys, Broker: h.Broker, Offset: h.Offset,
					Stored: h.Stored})
		}
		return f
	}
}

func discardedTransactions(l *evaluation, _ *target, m *rules.Measure) reading {
	if l.Remote { // a partial total would look like a reset, and the next complete one like an increase
		return reading{}
	}
	series := fmt.Sprint("given-up/", len(l.Brokers)) // the total also falls when a broker group is removed
	return valueOf(l.trends.increase(series, m.Window, float64(l.Halves.GivenUp), false)).with(l.trends.present(series))
}

func discardedEvidence(l *evaluation, _ *target) func() Frozen {
	return freezeFacts(Fact{Name: "givenUp", Value: float64(l.Halves.GivenUp), Unit: UnitCount},
		Fact{Name: "open", Value: float64(l.Halves.Open), Unit: UnitCount})
}

func scheduledDelay(l *evaluation, _ *target, _ *rules.Measure) reading {
	if len(l.Scheduled.Messages) == 0 {
		return reading{}
	}
	return valueOf(l.secondsSince(l.Scheduled.Messages[0].Due))
}

func scheduledEvidence(l *evaluation, _ *target) func() Frozen {
	return func() Frozen {
		f := Frozen{Facts: []Fact{{Name: "pending", Value: float64(l.Scheduled.Pending), Unit: UnitCount}}}
		for _, m := range l.Scheduled.Messages[:min(len(l.Scheduled.Messages), MaxExamples)] {
			f.Examples = append(f.Examples, exampleDue(&m))
		}
		return f
	}
}

func exampleDue(m *inspect.Scheduled) Example {
	return Example{ID: m.UniqKey, Topic: m.Topic, Keys: m.Keys, Broker: m.Broker, QueueID: m.QueueID, Stored: m.Stored,
		Due: m.Due}
}

// countSends returns how many of the sends that count selects the cluster had within the window of rules.Sends.
func (l *evaluation) countSends(name string, count func(*Sends) uint64) (sum float64) {
	for i := range l.Nodes {
		n := &l.Nodes[i]
		sum += l.trends.increase(name+"/"+n.Name, rules.Sends.Window, float64(count(&n.Sends)), false)
	}
	return sum
}

// presentSends is like countSends for currentWindow, and must be called after it.
func (l *evaluation) presentSends(name string) present {
	names := make([]string, len(l.Nodes))
	for i := range l.Nodes {
		names[i] = name + "/" + l.Nodes[i].Name
	}
	return l.trends.present(names...)
}

// ofSends returns the reader of the share of all sends that count selects.
func ofSends(name string, count func(*Sends) uint64) reader {
	counts := func(l *evaluation) (some, all float64) {
		return l.countSends(name, count), l.countSends("sends", func(s *Sends) uint64 { return s.All })
	}
	return reader{
		kind: theCluster,
		read: func(l *evaluation, _ *target, _ *rules.Measure) reading {
			share := shareOf(counts(l))
			return share.with(l.presentSends(name).shareOf(l.presentSends("sends")))
		},
		evidence: func(l *evaluation, _ *target) func() Frozen {
			some, all := counts(l)
			return freezeFacts(Fact{Name: "sends", Value: all, Unit: UnitCount}, Fact{Name: name, Value: some, Unit: UnitCount})
		},
	}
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

func ofBackups(read func(*evaluation, inspect.Backups) reading) reader {
	return reader{kind: theCluster, evidence: backupEvidence, read: func(l *evaluation, _ *target, _ *rules.Measure) reading {
		b, unsure := l.backups()
		r := read(l, b)
		r.unsure = unsure
		return r
	}}
}

func backupEvidence(l *evaluation, _ *target) func() Frozen {
	b, _ := l.backups()
	facts := []Fact{{Name: "backup", Value: float64(b.Succeeded), Unit: UnitTime}}
	if b.LastFailed() {
		facts = append(facts, Fact{Name: "backupFailed", Value: float64(b.Failed), Unit: UnitTime},
			Fact{Name: "why", Unit: UnitText, Text: b.Why})
	}
	return freezeFacts(facts...)
}

// site returns the current report with the largest lag of the standby, or nil.
func (l *evaluation) site() (worst *inspect.Site) {
	for i := range l.Nodes {
		if n := &l.Nodes[i]; n.Site != nil && l.isCurrent(n) && (worst == nil || n.Site.LagMillis > worst.LagMillis) {
			worst = n.Site
		}
	}
	return worst
}

func standbyLag(l *evaluation, _ *target, _ *rules.Measure) reading {
	if s := l.site(); s != nil {
		return valueOf(float64(s.LagMillis) / 1000)
	}
	return reading{}
}

func standbyEvidence(l *evaluation, _ *target) func() Frozen {
	s := l.site()
	if s == nil {
		return freezeFacts()
	}
	return freezeFacts(Fact{Name: "why", Unit: UnitText, Text: cmp.Or(s.Problem, "unknown")})
}
