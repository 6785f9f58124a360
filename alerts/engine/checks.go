package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/rules"
)

// Units of a rule's values and thresholds.
const (
	UnitSeconds   = "seconds"
	UnitMessages  = "messages"
	UnitPerSecond = "messages/s"
	UnitPerMinute = "messages/min"
	UnitClosed    = "connections/s"
	UnitShare     = "share" // a fraction from 0 to 1
	UnitRows      = "rows"
	UnitNone      = "" // the rule is a yes-or-no condition without a threshold
)

// Check implements one rule of alerts/rules.
type Check struct {
	Rule       string // rule ID
	Unit       string
	Threshold  float64 // the rule's default
	Below      bool    // the rule matches below the threshold instead of above it
	find       func(l *evaluation, limit float64) []Finding
	leaderless bool // can be evaluated without a meta group leader
	// window is how far back the rule looks. Until the trends cover that much time, for example
	// after a restart, the rule's alerts cannot resolve.
	window time.Duration
}

// evaluation is the input of a check: a snapshot and the trends of earlier ones.
type evaluation struct {
	*Snapshot
	trends *Trends
}

// PrometheusOnly lists the rules that the engine does not evaluate. They need an outside observer,
// days of history, or history from before the current coordinator took over.
var PrometheusOnly = []string{
	"cluster-down", "node-restarts", "leaders-change", "send-objective-burns", "send-objective-leaks", "topic-quiet",
	"metrics-cut",
}

// checks implements every rule that is not in PrometheusOnly, which a test verifies.
var checks = withThresholds(slices.Concat(groupChecks, messageChecks, nodeChecks))

func withThresholds(all []Check) []Check {
	for i := range all {
		r, _ := rules.Find(all[i].Rule)
		all[i].Threshold = r.Threshold
	}
	return all
}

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
		r, _ := rules.Find(c.Rule)
		out = append(out, Setting{Rule: c.Rule, Hold: r.Hold, Threshold: c.Threshold})
	}
	return out
}

// Evaluate applies the enabled rules to a snapshot. Pass the same trends with each successive snapshot.
func Evaluate(s *Snapshot, trends *Trends, settings []Setting) []Result {
	trends.begin(s.At)
	l := &evaluation{s, trends}
	var out []Result
	for _, set := range settings {
		c, ok := CheckOf(set.Rule)
		if !ok || set.Off {
			continue
		}
		if s.Leaderless && !c.leaderless {
			out = append(out, Result{Rule: set.Rule, Unknown: true})
			continue
		}
		trends.rule = set.Rule
		found := c.find(l, set.Threshold)
		worstFirst(found, c.Below)
		out = append(out, Result{Rule: set.Rule, Partial: s.Partial && !c.leaderless || s.At.Sub(trends.started) < c.window,
			Findings: found})
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; s.isCurrent(n) {
			trends.lastReport[n.Name] = s.At
		}
	}
	return out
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
