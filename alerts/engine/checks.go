package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// Check is a rule of alerts/rules that the engine evaluates.
type Check struct {
	Rule      string // rule ID
	Unit      string
	Threshold float64 // the rule's default
	Below     bool    // the rule matches below the threshold instead of above it

	definition *rules.Rule
	leaderless bool // can be evaluated without a meta group leader
	// warmup is how long the trends must have run, for example after a restart, before the rule's alerts can resolve.
	warmup time.Duration
}

// evaluation is the input of a check: a snapshot and the trends of earlier ones.
type evaluation struct {
	*Snapshot
	trends   *Trends
	settings []Setting
}

// checks has every rule that is not marked PrometheusOnly.
var checks = func() (all []Check) {
	for _, r := range rules.All() {
		if r.PrometheusOnly {
			continue
		}
		c := Check{Rule: r.ID, Unit: r.Unit, Threshold: r.Threshold, Below: r.Below, definition: &r,
			leaderless: readers[r.Value].leaderless}
		if r.Value == nil {
			all = append(all, c)
			continue
		}
		for _, part := range r.Condition(r.Threshold) {
			if m := part.Measure; !readers[m].windowedAtSource {
				c.warmup = max(c.warmup, cmp.Or(m.History, m.Window))
			}
		}
		all = append(all, c)
	}
	return all
}()

// Checks returns all checks.
func Checks() []Check { return slices.Clone(checks) }

// CheckOf returns the check for a rule ID.
func CheckOf(rule string) (Check, bool) {
	i := slices.IndexFunc(checks, func(c Check) bool { return c.Rule == rule })
	if i < 0 {
		return Check{}, false
	}
	return checks[i], true
}

// Defaults returns the default settings of all checks.
func Defaults() []Setting {
	var out []Setting
	for _, c := range checks {
		out = append(out, Setting{Rule: c.Rule, Hold: c.definition.Hold, Threshold: c.Threshold})
	}
	return out
}

// Evaluate applies the enabled built-in rules to a snapshot. Pass the same trends with each successive snapshot.
func Evaluate(s *Snapshot, trends *Trends, settings []Setting) []Result {
	trends.begin(s.At)
	l := &evaluation{s, trends, settings}
	var out []Result
	for _, set := range settings {
		c, ok := CheckOf(set.Rule)
		if !ok || set.disabled() {
			continue
		}
		if s.Leaderless && !c.leaderless {
			out = append(out, Result{Rule: set.Rule, Unknown: true, NoData: NoDataLeader})
			continue
		}
		trends.rule = set.Rule
		found := l.narrow(l.find(c.definition, set.widest(c.Below)), &set, &c)
		if c.definition.InUse {
			found = slices.DeleteFunc(found, func(f Finding) bool { return l.isExempt(&f, &set) })
		}
		if c.definition.Assessed {
			found = l.assess(found, &set, &c)
		} else if c.definition.Value == rules.DeadLetters || c.definition.Value == rules.DeadLetterRate {
			found = l.assessDeadLetters(found, &set)
		}
		worstFirst(found, c.Below)
		result := Result{Rule: set.Rule, Partial: s.At.Sub(trends.started) < c.warmup, Findings: found, diagnosis: s}
		if s.Remote && slices.Contains(measuresOfReplicas, c.definition.Value) {
			result.Partial, result.NoData = true, NoDataRemote
		}
		if s.Partial && !c.leaderless {
			result.Partial, result.NoData = true, NoDataNodes
		}
		if c.definition.Assessed && !s.SignalsComplete && (s.Assessed || c.definition.Value == nil) {
			result.Partial = true // diagnosis may not have found its episodes again yet
		}
		out = append(out, result)
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; s.isCurrent(n) {
			trends.lastReport[n.Name] = s.At
		}
	}
	return out
}

// isExempt reports whether a match is about an unused group. An operator who has tuned the rule has asked for its plain condition,
// which then gives way only to a mark.
func (l *evaluation) isExempt(f *Finding, set *Setting) bool {
	reason := l.Unused[f.Labels["consumer_group"]].Reason
	return reason == findings.Marked || reason == findings.NeverSeen && !cmp.Or(f.setting, set).Tuned
}

func worstFirst(found []Finding, below bool) {
	slices.SortStableFunc(found, func(a, b Finding) int {
		if below {
			a, b = b, a
		}
		return cmp.Compare(b.Value, a.Value)
	})
}

func groupLabels(name string) map[string]string { return map[string]string{"consumer_group": name} }

func groupTopicLabels(name, topic string) map[string]string {
	return map[string]string{"consumer_group": name, "topic": topic}
}

// secondsSince returns the seconds from a Unix ms time to the snapshot, or 0 if that time is later.
func (s *Snapshot) secondsSince(millis int64) float64 {
	return max(0, s.At.Sub(time.UnixMilli(millis)).Seconds())
}

// secondsUntil returns the seconds from the snapshot to a Unix ms time, or 0 if that time has passed.
func (s *Snapshot) secondsUntil(millis int64) float64 {
	return max(0, time.UnixMilli(millis).Sub(s.At).Seconds())
}
