package engine

import (
	"iter"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// A target is the subject of a built-in rule. Only the fields for its kind are set, and none for the cluster.
type target struct {
	name        string       // of the consumer group
	group       *Group       // nil if no node has reported the group's state
	counts      []groupCount // of the consumer group, by node
	topic       string
	node        *Node
	certificate *inspect.Certificate
	limit       Limit
	broker      *inspect.BrokerGroup
	replica     *inspect.BrokerMember
	stale       bool // the report that describes it is old
}

// A reading is the value of a measure for one target. The zero reading means that the target has no value.
type reading struct {
	value float64
	known bool
	// unsure makes a comparison that holds uncertain, and atLeast one that does not.
	unsure, atLeast bool
	present         present // set for a measure over a window
}

func valueOf[T int | int64 | float64](v T) reading { return reading{value: float64(v), known: true} }

// with returns r with the newest part of its window.
func (r reading) with(p present) reading {
	r.present = p
	return r
}

func yesIf(yes bool) reading {
	if yes {
		return valueOf(1)
	}
	return valueOf(0)
}

// A kind is a kind of target.
type kind struct {
	targets func(l *evaluation) iter.Seq[*target]
	labels  func(t *target) map[string]string
}

// A reader reads a measure from a snapshot. Only read is needed for a measure that is not the Value of a rule.
type reader struct {
	kind
	read func(l *evaluation, t *target, m *rules.Measure) reading
	// evidence returns a function that captures the evidence. It is called for the targets that match.
	evidence   func(l *evaluation, t *target) func() Frozen
	leaderless bool // can be read without a meta group leader
	// windowedAtSource is set if the snapshot holds the value for the measure's window, so that it needs no trends.
	windowedAtSource bool
}

var readers = func() map[*rules.Measure]reader {
	all := maps.Clone(groupReaders)
	maps.Copy(all, clusterReaders)
	maps.Copy(all, nodeReaders)
	return all
}()

// find returns a finding for each target that matches the rule's condition at a threshold, or may match it.
func (l *evaluation) find(r *rules.Rule, threshold float64) (found []Finding) {
	if r.Value == nil {
		return nil
	}
	condition, source := r.Condition(threshold), readers[r.Value]
	for t := range source.targets(l) {
		f, matches := Finding{Unsure: t.stale}, true
		for i := range condition { // all of them, because reading a measure updates its trend
			got, holds := l.compare(t, &condition[i])
			matches = matches && (holds || got.atLeast)
			f.Unsure = f.Unsure || got.unsure || !holds
			if i == 0 && !r.Value.YesNo {
				f.Value, f.present = got.value, got.present
			}
		}
		if matches {
			f.Labels, f.evidence = source.labels(t), source.evidence(l, t)
			found = append(found, f)
		}
	}
	return found
}

// compare reads the comparison's measure, and reports whether the comparison holds.
func (l *evaluation) compare(t *target, c *rules.Comparison) (got reading, holds bool) {
	got, factor := readers[c.Measure].read(l, t, c.Measure), valueOf(1)
	if c.Times != nil {
		factor = readers[c.Times].read(l, t, c.Times)
	}
	return got, got.known && factor.known && c.Op.Holds(got.value, c.Number*factor.value)
}

// Matches reports whether the condition of a built-in rule holds for a subject of s, whatever the rule's hold time. It uses the
// threshold in v, or the default one if v is nil. The rule must not need a trend.
func (v *View) Matches(rule string, s *Snapshot) bool {
	c, _ := CheckOf(rule)
	if v != nil {
		if i := slices.IndexFunc(v.Rules, func(s RuleState) bool { return s.Rule == rule }); i >= 0 {
			c.Threshold = v.Rules[i].Threshold
		}
	}
	return len((&evaluation{Snapshot: s}).find(c.definition, c.Threshold)) > 0
}
