package rules

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Severity says how much an alarm matters.
type Severity string

// Severities.
const (
	Critical Severity = "critical" // messages are refused, lost, or stand still: somebody is woken
	Major    Severity = "major"    // it becomes critical when nobody looks today
	Warning  Severity = "warning"  // worth a look when there is time
)

// Rule is one alarm.
type Rule struct {
	ID       string // kebab-case; also the anchor of its section in docs/runbook.md
	Alert    string // its name in Prometheus
	Severity Severity
	Hold     time.Duration // how long the condition must hold
	// Threshold is what the value is compared with, when it is not 0: seconds, a share, or messages. Expr and Summary
	// have LIMIT in its place.
	Threshold float64
	Expr      string   // PromQL; gives one series for each place where something is wrong
	Where     []string // labels of these series that say where
	Summary   string   // what, where, value against threshold: a template of Prometheus with $labels and $value
	Page      string   // of the console; {label} stands for a label's value
}

// Text is the catalog section with the text of all rules.
const Text = catalog.Section("alerts")

// Title names the problem in a few words.
func (r *Rule) Title(l catalog.Locale) string { return Text.Text(l, r.ID+".title", nil) }

// Meaning explains the usual causes and consequences of the alert.
func (r *Rule) Meaning(l catalog.Locale) string { return Text.Text(l, r.ID+".meaning", nil) }

// FirstStep returns the first thing to check.
func (r *Rule) FirstStep(l catalog.Locale) string { return Text.Text(l, r.ID+".first-step", nil) }

// Description is the English meaning and first step, for Prometheus's annotation of that name.
func (r *Rule) Description() string {
	return r.Meaning(catalog.Locale{}) + " " + r.FirstStep(catalog.Locale{})
}

const minute = time.Minute

var table = filled(slices.Concat(groups, deadLetters, waiting, sends, nodes, trail))

// filled has the thresholds in the texts.
func filled(all []Rule) []Rule {
	for i := range all {
		r := &all[i]
		r.Expr = strings.ReplaceAll(r.Expr, "LIMIT", strconv.FormatFloat(r.Threshold, 'f', -1, 64))
		r.Summary = strings.ReplaceAll(r.Summary, "LIMIT", r.Limit())
	}
	return all
}

// Limit is the threshold as the summary writes values: 5m, 85%, 10.
func (r *Rule) Limit() string {
	switch {
	case strings.Contains(r.Summary, "humanizeDuration"):
		return span(r.Threshold)
	case strings.Contains(r.Summary, "humanizePercentage"):
		return strconv.FormatFloat(r.Threshold*100, 'f', -1, 64) + "%"
	}
	return strconv.FormatFloat(r.Threshold, 'f', -1, 64)
}

// All gives the alarms in the order in which they are to be read. It is the caller's.
func All() []Rule { return slices.Clone(table) }

// Find gives an alarm by its id.
func Find(id string) (Rule, bool) {
	i := slices.IndexFunc(table, func(r Rule) bool { return r.ID == id })
	if i < 0 {
		return Rule{}, false
	}
	return table[i], true
}

// span is a number of seconds in the largest unit that it is a multiple of.
func span(seconds float64) string {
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
