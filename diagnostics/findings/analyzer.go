package findings

import (
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

const (
	// linger is the number of buckets for which a finding stays active after its rule stops matching, so that a value
	// near a threshold does not make it flicker.
	linger = 2
	// relearnAfter is the time after which a change without a backlog is accepted as the new normal.
	relearnAfter = time.Hour
	maxEnded     = 1000
)

// An Analyzer derives findings from consecutive buckets of signals.
type Analyzer struct {
	now, began int64 // µs, the ends of the newest and of the first bucket
	groups     map[string]*group
	topics     map[string]*topic
	checks     map[string]*checks // by producer group
	observed   map[string]bool    // broker groups that were covered by some frame
	missing    []string           // broker groups that no frame, or more than one, covered in the newest bucket

	consumers, queues, parts int   // numbers currently tracked, which are checked against the limits
	limited, interrupted     int64 // µs, when a limit was last reached and when signals were last missing

	active map[string]*tracked // by ID
	ended  []Finding
}

type tracked struct {
	Finding
	seen int64 // µs, when a rule last produced it
}

// NewAnalyzer returns an Analyzer without history.
func NewAnalyzer() *Analyzer {
	return &Analyzer{groups: map[string]*group{}, topics: map[string]*topic{}, checks: map[string]*checks{},
		observed: map[string]bool{}, active: map[string]*tracked{}}
}

// Step analyzes the bucket that ends at endMicros. brokers lists all broker groups of the cluster, and frames holds one
// frame per node, some of which may be missing. If the bucket does not follow the previous one, the time between them
// is a gap.
func (a *Analyzer) Step(endMicros int64, brokers []string, frames []signals.Frame) {
	if a.now == 0 {
		a.began = endMicros
	} else if endMicros != a.now+stepMicros {
		a.interrupted = endMicros
		a.interrupt(func([]string) bool { return true })
	}
	a.now = endMicros
	a.cover(brokers, frames)
	for i := range frames {
		f := &frames[i]
		if f.Untracked > 0 {
			a.limited = a.now
		}
		for j := range f.Groups {
			a.addGroup(&f.Groups[j])
		}
	}
	consumes := a.groupsByProcess()
	for i := range frames {
		for j := range frames[i].Topics {
			a.addTopic(&frames[i].Topics[j], consumes)
		}
		for j := range frames[i].Checks {
			a.addChecks(&frames[i].Checks[j])
		}
	}
	a.closeGroups()
	a.closeTopics()
	a.closeChecks()
	if len(a.missing) > 0 {
		a.interrupted = a.now
		// The queues of a broker group that was never observed are unknown, so any group or topic may be affected.
		unknown := slices.ContainsFunc(a.missing, func(name string) bool { return !a.observed[name] })
		a.interrupt(func(of []string) bool {
			return unknown || slices.ContainsFunc(of,
				func(name string) bool { return slices.Contains(a.missing, name) })
		})
	}
	a.track(a.evaluate())
}

// cover records which broker groups the frames cover, and which are missing.
func (a *Analyzer) cover(brokers []string, frames []signals.Frame) {
	covered := map[string]int{}
	for i := range frames {
		for _, name := range frames[i].Brokers {
			covered[name]++
			a.observed[name] = true
		}
	}
	// Two nodes cover one broker group only if one of them has not noticed that it was deposed.
	a.missing = slices.DeleteFunc(slices.Clone(brokers), func(name string) bool { return covered[name] == 1 })
}

// interrupt erases the recent history of each consumer group, topic and producer group for whose broker groups
// affected returns true.
func (a *Analyzer) interrupt(affected func(brokers []string) bool) {
	for _, g := range a.groups {
		if affected(g.brokers) {
			g.interrupt()
		}
	}
	for _, t := range a.topics {
		if affected(t.brokers) {
			t.interrupt()
		}
	}
	for _, c := range a.checks {
		if affected(c.brokers) {
			c.buckets = c.buckets[:0]
		}
	}
}

// evaluate applies all rules.
func (a *Analyzer) evaluate() (found []*Finding) {
	for _, name := range slices.Sorted(maps.Keys(a.groups)) {
		found = append(found, a.groups[name].evaluate(a.topics)...)
	}
	for _, t := range a.topics {
		found = append(found, t.evaluate(a.groups)...)
	}
	for name, c := range a.checks {
		if f := c.evaluate(name, a.now); f != nil {
			found = append(found, f)
		}
	}
	return found
}

// track starts, updates and ends findings.
func (a *Analyzer) track(found []*Finding) {
	replaced := map[string]bool{} // groups with a new finding, which replaces their older ones immediately
	update := func(f *Finding) {
		f.identify()
		f.DetectedMicros = a.now
		if old := a.active[f.ID]; old != nil {
			f.SinceMicros, f.DetectedMicros = old.SinceMicros, old.DetectedMicros
		} else if len(f.Groups) == 1 {
			replaced[f.Groups[0]] = true
		}
		a.active[f.ID] = &tracked{*f, a.now}
	}
	for _, f := range found {
		update(f)
	}
	for _, f := range correlate(found) {
		update(f)
		// The same incident gets a new ID when another group turns out to be part of it.
		maps.DeleteFunc(a.active, func(_ string, old *tracked) bool {
			return old.Code == SharedDependency && old.seen != a.now &&
				slices.ContainsFunc(old.Groups, func(name string) bool { return slices.Contains(f.Groups, name) })
		})
	}
	for _, id := range slices.Sorted(maps.Keys(a.active)) {
		f := a.active[id]
		if f.seen == a.now {
			continue
		}
		wasStale := f.Stale
		f.Stale = !a.canJudge(&f.Finding)
		if f.Stale && a.now-f.seen < relearnAfter.Microseconds() {
			continue
		}
		if wasStale { // it may have lasted through the gap
			f.seen = a.now - (linger+1)*stepMicros
		}
		if a.now-f.seen > linger*stepMicros || len(f.Groups) == 1 && replaced[f.Groups[0]] {
			f.UntilMicros = f.seen
			a.ended = append(a.ended, f.Finding)
			delete(a.active, id)
		}
	}
	if extra := len(a.ended) - maxEnded; extra > 0 {
		a.ended = slices.Delete(a.ended, 0, extra)
	}
}

// canJudge reports whether a finding's subjects have enough history for its rule to produce it again.
func (a *Analyzer) canJudge(f *Finding) bool {
	for _, name := range f.Groups {
		if g := a.groups[name]; g != nil && len(g.buckets) <= longWindow {
			return false
		}
	}
	for _, name := range f.Topics {
		if t := a.topics[name]; t != nil && len(t.total.buckets) <= longWindow {
			return false
		}
	}
	return f.Code != Undecided || len(a.missing) == 0
}

// addBroker appends name to brokers unless it is already there.
func addBroker(brokers []string, name string) []string {
	if slices.Contains(brokers, name) {
		return brokers
	}
	return append(brokers, name)
}
