package rules

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Measure is a quantity that each subject of one kind has, such as the backlog of a consumer group. Prometheus reads it
// with Query, and the nodes with the function that alerts/engine registers for it. A subject that has no value for a
// measure, such as the idle time of a group without consumers, matches no comparison with it.
type Measure struct {
	Where []string // labels that identify a subject
	// Query is PromQL that returns a series for each subject, and can be the operand of a comparison. In it, BY groups
	// by subject, ON matches by subject, and WINDOW and HISTORY stand for Window and History.
	Query  string
	Window time.Duration // the period over which it is measured, if any
	// History is how much of Window must have been observed before a trend has a value.
	History time.Duration
	YesNo   bool // it is 1 or 0, so an alert has no value to show
}

// PromQL returns Query without its placeholders.
func (m *Measure) PromQL() string {
	return strings.NewReplacer("BY", "by "+m.labelList(), "ON", "on "+m.labelList(),
		"WINDOW", formatSeconds(m.Window.Seconds()), "HISTORY", formatSeconds(m.History.Seconds())).Replace(m.Query)
}

func (m *Measure) labelList() string {
	return "(" + strings.Join(slices.Concat([]string{"cluster"}, m.Where), ", ") + ")"
}

// An Op is a comparison operator, as PromQL writes it.
type Op string

// The operators.
const (
	Above   Op = ">"
	AtLeast Op = ">="
	Below   Op = "<"
	Equal   Op = "=="
)

// Holds reports whether a compares to b in this way.
func (op Op) Holds(a, b float64) bool {
	switch op {
	case Above:
		return a > b
	case AtLeast:
		return a >= b
	case Below:
		return a < b
	}
	return a == b
}

// A Comparison is one part of a rule's condition.
type Comparison struct {
	Measure *Measure
	Op      Op
	Number  float64
	Times   *Measure // if set, Number is multiplied by this measure of the same subject
}

func (c *Comparison) promQL() string {
	bound := strconv.FormatFloat(c.Number, 'f', -1, 64)
	if c.Times != nil {
		bound += " * " + c.Times.PromQL()
	}
	return c.Measure.PromQL() + " " + string(c.Op) + " " + bound
}

// Condition returns the comparisons that must all hold for a subject, given a threshold. The first is that of Value.
func (r *Rule) Condition(threshold float64) []Comparison {
	first := Comparison{Measure: r.Value, Op: Above, Number: threshold}
	if r.Below {
		first.Op = Below
	}
	if r.Unit == UnitNone {
		first.Number = 0
	}
	return append([]Comparison{first}, r.If...)
}

// promQL returns the rule's condition at its default threshold.
func (r *Rule) promQL() string {
	var parts []string
	for _, c := range r.Condition(r.Threshold) {
		parts = append(parts, c.promQL())
	}
	expr := strings.Join(parts, "\nand on "+r.Value.labelList()+"\n")
	if r.InUse {
		expr += "\nunless on " + r.Value.labelList() + "\ncontrail_group_unused == 1"
	}
	return expr
}
