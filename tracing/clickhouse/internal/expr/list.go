package expr

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/recent"
)

// A TextList is an expression of type Array(String). The result of its Eval must not be modified.
type TextList struct {
	SQL  string
	Eval Eval[[]string]
}

// A Predicate is a condition on an element of a TextList, which its SQL calls k.
type Predicate struct {
	SQL   string
	Holds func(string) bool // nil if only the server can evaluate it
}

// List returns the expression for the column.
func (t Texts) List() TextList {
	return TextList{string(t), func(s *recent.Segment) func(int) []string {
		v := s.Column(string(t))
		return func(row int) []string {
			from, to := v.Range(row)
			texts := make([]string, to-from)
			for i := range texts {
				texts[i] = v.Items.Text(from + i)
			}
			return texts
		}
	}}
}

// Words splits the text at each space.
func (t Text) Words() TextList {
	return TextList{"splitByChar(' ', " + t.SQL + ")", apply(t.Eval, func(text string) []string { return strings.Split(text, " ") })}
}

// Filter returns the elements for which a predicate holds.
func (l TextList) Filter(p Predicate) TextList {
	kept := TextList{SQL: "arrayFilter(k -> " + p.SQL + ", " + l.SQL + ")"}
	if p.Holds != nil {
		fails := func(text string) bool { return !p.Holds(text) }
		kept.Eval = apply(l.Eval, func(all []string) []string { return slices.DeleteFunc(slices.Clone(all), fails) })
	}
	return kept
}

// To returns the output that stores the elements in dest, as a new slice that is never nil.
func (l TextList) To(dest *[]string) Output {
	return Output{SQL: l.SQL, Dest: dest, Load: load(l.Eval, func(all []string) { *dest = all })}
}

// Each is like To, but the server returns a row for each element, and can therefore group by it.
func (l TextList) Each(dest *[]string) Output {
	o := l.To(dest)
	o.SQL = "[arrayJoin(" + l.SQL + ")]"
	return o
}
