package rules

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Severity is the urgency of an alert.
type Severity string

// Severities.
const (
	Critical Severity = "critical" // messages are rejected, lost or stuck; page someone now
	Major    Severity = "major"    // may become critical unless it is handled the same day
	Warning  Severity = "warning"  // can wait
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

// Rule is an alert rule.
type Rule struct {
	ID       string // kebab-case; also the anchor of its section in docs/runbook.md
	Alert    string // alert name in Prometheus
	Severity Severity
	Hold     time.Duration // how long the condition must last before the alert fires
	// PrometheusOnly marks a rule that the nodes do not evaluate. It needs an outside observer, days of history, or
	// history from before the current coordinator took over.
	PrometheusOnly bool
	// Assessed marks a rule that the nodes fire for the findings that name it, so that each group's own deadline applies.
	// They use its condition only where an operator has set a threshold or a hold time, and while diagnosis is impaired.
	// A rule without a condition has no Prometheus equivalent.
	Assessed bool
	// InUse limits a rule about consumer groups to those that are not unused.
	InUse bool
	Unit  string // of Threshold; not set if PrometheusOnly is
	// Threshold replaces the word LIMIT in Summary.
	Threshold float64
	// The rule matches a subject whose Value is above the threshold, or below it if Below is set, and for which all
	// comparisons in If hold. A PrometheusOnly rule has none of these, and states Expr and Where itself.
	Value *Measure
	Below bool
	If    []Comparison

	Expr    string   // PromQL that returns one series for each affected subject; generated from the condition
	Where   []string // labels that identify the subject; those of Value
	Summary string   // Prometheus template for the summary annotation
	Page    string   // console path, in which {label} stands for a label's value
}

// Text is the catalog section with the text of all rules.
const Text = catalog.Section("alerts")

// Title names the problem in a few words.
func (r *Rule) Title(l catalog.Locale) string { return Text.Text(l, r.ID+".title", nil) }

// Meaning explains the usual causes and consequences of the alert.
func (r *Rule) Meaning(l catalog.Locale) string { return Text.Text(l, r.ID+".meaning", nil) }

// FirstStep returns the first thing to check.
func (r *Rule) FirstStep(l catalog.Locale) string { return Text.Text(l, r.ID+".first-step", nil) }

// Description returns the English meaning and first step, for the Prometheus annotation "description".
func (r *Rule) Description() string {
	return r.Meaning(catalog.Locale{}) + " " + r.FirstStep(catalog.Locale{})
}

const minute = time.Minute

var table = complete(slices.Concat(groups, incidents, deadLetters, deferred, sends, nodes, trail))

var byID = func() map[string]Rule {
	m := map[string]Rule{}
	for i := range table {
		m[table[i].ID] = table[i]
	}
	return m
}()

// complete fills in the fields that are derived from others.
func complete(all []Rule) []Rule {
	for i := range all {
		r := &all[i]
		if r.Value != nil {
			r.Expr, r.Where = r.promQL(), r.Value.Where
		}
		r.Expr = PerRelease(r.Expr)
		r.Summary = strings.ReplaceAll(r.Summary, "LIMIT", r.Limit())
	}
	return all
}

// Limit formats the threshold in the same unit as the summary's value, for example 5m, 85% or 10.
func (r *Rule) Limit() string {
	switch {
	case strings.Contains(r.Summary, "humanizeDuration"):
		return formatSeconds(r.Threshold)
	case strings.Contains(r.Summary, "humanizePercentage"):
		return strconv.FormatFloat(r.Threshold*100, 'f', -1, 64) + "%"
	}
	return strconv.FormatFloat(r.Threshold, 'f', -1, 64)
}

// All returns a copy of the rules, in display order.
func All() []Rule { return slices.Clone(table) }

// Find returns the rule with the given ID.
func Find(id string) (Rule, bool) {
	r, ok := byID[id]
	return r, ok
}

// formatSeconds formats a duration in the largest of s, m and h that divides it evenly.
func formatSeconds(seconds float64) string {
	unit := "s"
	for _, u := range []struct {
		name string
		of   float64
	}{{"m", 60}, {"h", 60}} {
		if seconds < u.of || math.Mod(seconds, u.of) != 0 {
			break
		}
		seconds, unit = seconds/u.of, u.name
	}
	return strconv.FormatFloat(seconds, 'f', -1, 64) + unit
}
