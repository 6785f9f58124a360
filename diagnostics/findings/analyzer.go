package findings

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Input holds the data for one bucket.
type Input struct {
	EndMicros int64
	Brokers   []string       // all broker groups of the cluster
	Frames    []ledger.Frame // one for each node; some may be missing
	Problems  []inspect.ClusterProblem
	Quotas    []inspect.QuotaState
	ReadOnly  func(topic string) bool // may be nil
	// HasOwnRetention reports whether a topic's own retention replaces the cluster's. It may be nil.
	HasOwnRetention func(topic string) bool
	// ManyDeadLetters holds the groups for which the alert many-dead-letters is firing. Operators can tune its rate.
	ManyDeadLetters map[string]bool
	// DeadLetters holds the counts of the firing alerts of the rule dead-letters, by group.
	DeadLetters map[string]DeadLetterCount
	// OldHalfMessage reports that the alert half-message-old is firing.
	OldHalfMessage bool
	// Groups and Topics hold what their owners have declared, by name.
	Groups, Topics map[string]Expectation
	// Use holds the registry's records of whether groups are in use, by name.
	Use map[string]registry.GroupUse
	// Applications holds the inferred applications. It may be nil.
	Applications *applications.Directory
}

// An Expectation holds an owner's declarations about a consumer group or a topic.
type Expectation struct {
	// DeadlineMillis is the longest that the group's messages should wait. If it is absent, the deadline is learned.
	DeadlineMillis int64 `json:"deadlineMillis,omitempty"`
	// Idle reports that the group is not expected to consume, so that its backlog is not a problem.
	Idle bool `json:"idle,omitempty"`
	// Normal holds, by kind, the level of a finding that was marked as normal. Findings of that kind are reported only
	// if their level is more than 1.5 times as high.
	Normal map[string]float64 `json:"normal,omitempty"`
	// MarkedMicros holds, by kind, when that was done. A dropped subscription or a read-only topic is excused only if it
	// began earlier.
	MarkedMicros map[string]int64 `json:"markedMicros,omitempty"`
}

// An Analyzer derives findings from consecutive buckets of the ledger.
type Analyzer struct {
	state
	missing []string        // broker groups that no frame, or more than one, covered in the newest bucket
	seen    map[string]bool // broker groups that some frame has covered
	others  []Period        // the recent periods that other nodes have watched, sorted by their start

	hasOwnRetention func(topic string) bool // see Input
	applicationOf   map[string]*application // by group
	directory       *applications.Directory // of the newest bucket
	running         []runningApplication    // of directory
	unrecorded      []string                // see Report.Unrecorded

	began, watched int64     // the start of the first bucket, and of the current run of complete buckets
	saved          int64     // the end of the last bucket of the history that was loaded
	base           int64     // like saved, for the last Save
	unsaved        []Finding // the episodes that have been added to Ended since then
	raised         int64     // the last bucket in which an episode began to notify
	limited        int64     // when a limit was last reached
	retriesBehind  int64     // when a node last had not counted all retries
	parts          int       // in all topics
}

// NewAnalyzer returns an Analyzer without history.
func NewAnalyzer() *Analyzer {
	return &Analyzer{seen: map[string]bool{},
		state: state{Groups: map[string]*group{}, Topics: map[string]*topic{}, Open: map[string]*episode{},
			Shortened: map[string]ledger.Change{}, Applications: map[string]*application{}}}
}

// Step analyzes one bucket. If it does not follow the previous one, the time between them is a gap.
func (a *Analyzer) Step(in Input) {
	start := before(in.EndMicros, ledger.Step)
	jumped := a.Now != start || a.began == 0
	if jumped {
		a.watched = start
	}
	a.Now, a.hasOwnRetention = in.EndMicros, in.HasOwnRetention
	if a.began == 0 {
		a.began = start
	}
	a.cover(&in)
	a.followApplications(in.Applications)
	for i := range in.Frames {
		a.ingest(&in.Frames[i])
	}
	// The queues of a broker group that was never seen are unknown, so any group may have some there.
	unknown := slices.ContainsFunc(a.missing, func(name string) bool { return !a.seen[name] })
	a.unrecorded = nil
	orphans := map[*group][]*Finding{} // the groups whose application is down, with their findings
	for name, g := range a.Groups {
		g.close(a, jumped, unknown || g.reads(a.missing))
		g.expected, g.manyDead = in.Groups[name], in.ManyDeadLetters[name]
		if g.judgeUse(in.Use[name]) {
			a.unrecorded = append(a.unrecorded, name)
		}
		found, app := g.evaluate(a), a.applicationOf[name]
		if app != nil && app.Down {
			app.Outage = app.Outage || app.ranSteadily() && g.followsApplication() && slices.ContainsFunc(found, notifiesOffline)
			orphans[g] = found
			continue
		}
		a.shareStall(found, app)
		a.trackGroup(g, found, &in)
	}
	for g, found := range orphans { // an outage raises all of them in the same bucket, so that one notification lists them
		for _, f := range found {
			g.blameApplication(f, a.applicationOf[g.name])
		}
		a.trackGroup(g, found, &in)
	}
	for name, t := range a.Topics {
		t.now, t.watched, t.expected = a.Now, a.watched, in.Topics[name]
		a.track(t.expected, t.evaluate(a, &in))
	}
	a.track(Expectation{}, a.clusterFindings(&in))
	a.closeEpisodes()
	a.forget()
}

// HasNewAlerts reports whether a finding has begun to notify in the newest bucket.
func (a *Analyzer) HasNewAlerts() bool { return a.raised == a.Now }

func (a *Analyzer) trackGroup(g *group, found []*Finding, in *Input) {
	nameApplication(found, a.applicationOf[g.name])
	a.track(g.expected, found)
	a.reconcileDeadLetters(g, in.DeadLetters[g.name])
}

// cover records which broker groups the frames cover, and which are missing.
func (a *Analyzer) cover(in *Input) {
	covered := map[string]int{}
	a.others = nil
	for i := range in.Frames {
		a.others = append(a.others, in.Frames[i].Watched...)
		for _, name := range in.Frames[i].Brokers {
			covered[name]++
			a.seen[name] = true
		}
	}
	slices.SortFunc(a.others, func(p, q Period) int { return cmp.Compare(p.FromMicros, q.FromMicros) })
	// Two nodes cover one broker group only if one of them has not noticed that it was deposed.
	a.missing = slices.DeleteFunc(slices.Clone(in.Brokers), func(name string) bool { return covered[name] == 1 })
	if len(a.missing) > 0 {
		a.watched = a.Now
		return
	}
	// A short gap hides nothing that lasts, because the findings on both sides of it rest on offsets.
	start := before(a.Now, ledger.Step)
	if n := len(a.Periods); n > 0 && span(a.Periods[n-1].ToMicros, start) <= shortGap && a.Periods[n-1].ToMicros <= start {
		a.Periods[n-1].ToMicros = a.Now
	} else {
		a.Periods = append(a.Periods[max(0, n+1-maxPeriods):], Period{FromMicros: start, ToMicros: a.Now})
	}
}

// served returns how much of the time since from other nodes have watched. The brokers were working then, even if this
// node was down or cut off.
func (a *Analyzer) served(from int64) time.Duration {
	d := span(from, a.Now)
	for _, gap := range uncovered(a.others, from, a.Now) {
		d -= span(gap.FromMicros, gap.ToMicros)
	}
	return d
}

func (a *Analyzer) ingest(f *ledger.Frame) {
	if f.Untracked > 0 {
		a.limited = a.Now
	}
	if f.RetriesBehind {
		a.retriesBehind = a.Now
	}
	for i := range f.Groups {
		if g := a.group(f.Groups[i].Name); g != nil {
			// A group with retries is in every frame.
			if absent := span(g.Active, a.Now); absent > lookBack && absent-a.served(g.Active) > lookBack {
				g.Held = before(a.Now, ledger.Step)
			}
			g.add(&f.Groups[i], a.Now)
		}
	}
	for i := range f.Topics {
		if t := a.topic(f.Topics[i].Name); t != nil {
			t.add(&f.Topics[i], a)
		}
	}
	for i := range f.Reports {
		if g := a.Groups[f.Reports[i].Group]; g != nil && g.consumers[f.Reports[i].Consumer] != nil {
			g.consumers[f.Reports[i].Consumer].addReport(&f.Reports[i])
		}
	}
	for i := range f.Totals {
		a.adoptTotal(&f.Totals[i])
	}
	for _, c := range f.Changes {
		a.addChange(c)
	}
}

func (a *Analyzer) addChange(c ledger.Change) {
	a.followRetention(c)
	switch {
	case c.Code == trail.GroupDeleted:
		delete(a.Groups, c.Group)
	case c.Code == trail.TopicDeleted:
		a.dropTopic(c.Topic)
		for _, g := range a.Groups {
			g.Queues = slices.DeleteFunc(g.Queues, func(q *queue) bool { return q.Topic == c.Topic })
			g.byRef = nil
			delete(g.Work, c.Topic)
		}
	case c.Group != "":
		if g := a.Groups[c.Group]; g != nil {
			g.addChange(c)
			if c.Rewound {
				g.Excused = a.Now
			}
			g.helped = a.Now
		}
	case c.Topic != "":
		if t := a.Topics[c.Topic]; t != nil {
			t.addChange(c)
		}
	}
}

// group returns nil at the limit.
func (a *Analyzer) group(name string) *group {
	if a.Groups[name] == nil {
		if len(a.Groups) >= maxGroups {
			a.limited = a.Now
			return nil
		}
		start := before(a.Now, ledger.Step)
		a.Groups[name] = &group{subject: subject{name: name, watched: start}, resumed: a.watched, covered: start,
			Excused: start}
	}
	return a.Groups[name]
}

// topic returns nil at the limit.
func (a *Analyzer) topic(name string) *topic {
	if a.Topics[name] == nil {
		if len(a.Topics) >= ledger.MaxTopics {
			a.limited = a.Now
			return nil
		}
		a.Topics[name] = &topic{subject: subject{name: name}, born: a.Now}
	}
	return a.Topics[name]
}

func (a *Analyzer) dropTopic(name string) {
	if t := a.Topics[name]; t != nil {
		a.parts -= len(t.parts)
		delete(a.Topics, name)
	}
}

// forget drops the subjects whose history has run out. Close to a limit, it also drops those that are merely quiet, so
// that short-lived names cannot crowd out the others.
func (a *Analyzer) forget() {
	maps.DeleteFunc(a.Shortened, func(_ string, c ledger.Change) bool { return !explainsDeletion(&c, before(a.Now, memory)) })
	keep := historyDays * day
	if a.limited == a.Now {
		keep = memory
	}
	maps.DeleteFunc(a.Groups, func(_ string, g *group) bool {
		return span(g.Active, a.Now) > keep && (a.limited != a.Now || len(a.Groups) >= maxGroups*mostly)
	})
	for name, t := range a.Topics {
		if span(t.Active, a.Now) > keep && (a.limited != a.Now || len(a.Topics) >= ledger.MaxTopics*mostly) {
			a.dropTopic(name)
		}
	}
}

// clusterFindings returns the problems of nodes and of the trail, and the quotas that senders exceed. While a node is
// starting, it has not reached its peers, the leaders or the trail yet, which is no reason to start an episode.
func (a *Analyzer) clusterFindings(in *Input) (found []*Finding) {
	for _, p := range in.Problems {
		subject := p.Code + " " + p.Group + " " + strconv.FormatUint(p.Node, 10)
		early := span(a.began, a.Now) < window && (p.Severity == inspect.Warning || p.Code == "no-leader") &&
			a.Open[episodeKey(ClusterProblem, "", "", subject)] == nil
		if p.Severity != inspect.Critical && p.Severity != inspect.Warning || p.Code == inspect.AlertFiring || early {
			continue
		}
		f := newFinding(ClusterProblem, "cluster-problem", 0).advise("cluster-next", "/cluster")
		maps.Copy(f.Values, p.Values)
		f.set("problem", p.Code, "subject", subject)
		if p.Severity == inspect.Critical || p.AlertSeverity == string(Critical) {
			f.harms(clusterFails, "")
		} else if p.AlertSeverity == string(Major) {
			f.harms(clusterAtRisk, "")
		}
		found = append(found, f)
	}
	for i := range in.Quotas {
		if in.Quotas[i].Over > 0 {
			found = append(found, quotaFinding(&in.Quotas[i]))
		}
	}
	return found
}
