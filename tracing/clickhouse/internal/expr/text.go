package expr

import (
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/tracing/recent"
)

// A Text is an expression of type String.
type Text struct {
	SQL  string
	Eval Eval[string]

	column   string  // set if the expression is just this column
	constant *string // set if it is just this value
}

// TextColumn returns the expression for a column.
func TextColumn(name string) Text {
	return Text{SQL: name, Eval: func(s *recent.Segment) func(int) string { return s.Column(name).Text }, column: name}
}

// Constant returns the expression for a text.
func Constant(text string) Text { return Text{SQL: Quote(text), Eval: constant(text), constant: &text} }

// IfText returns yes for the rows that match a condition, and no for the others.
func IfText(c Bool, yes, no Text) Text {
	return Text{SQL: "if(" + c.SQL + ", " + yes.SQL + ", " + no.SQL + ")", Eval: choose(c.Eval, yes.Eval, no.Eval)}
}

// Test returns the condition that an SQL template and a function both describe. In a template, $1 stands for the expression.
func (t Text) Test(template string, holds func(string) bool) Bool {
	if t.constant != nil {
		return Holds(holds(*t.constant))
	}
	return Bool{SQL: fill(template, t.SQL), Eval: byWord(t, holds)}
}

// byWord applies a function to a text. For a column with a dictionary, it calls the function once for each word.
func byWord[T any](t Text, f func(string) T) Eval[T] {
	byRow := apply(t.Eval, f)
	if t.column == "" || byRow == nil {
		return byRow
	}
	return func(s *recent.Segment) func(int) T {
		v := s.Column(t.column)
		if v.Kind != recent.Dictionary {
			return byRow(s)
		}
		results := make([]T, len(v.Words))
		for i, word := range v.Words {
			results[i] = f(word)
		}
		return func(row int) T { return results[v.Number(row)] }
	}
}

// Map is like Test, but the template and the function yield a string.
func (t Text) Map(template string, f func(string) string) Text {
	return Text{SQL: fill(template, t.SQL), Eval: apply(t.Eval, f)}
}

// With is like Map for two expressions. $2 stands for the other one.
func (t Text) With(other Text, template string, f func(a, b string) string) Text {
	return Text{SQL: fill(template, t.SQL, other.SQL), Eval: combine(t.Eval, other.Eval, f)}
}

// Measure is like Test, but the template and the function yield a number.
func (t Text) Measure(template string, f func(string) int64) Number {
	return Number{SQL: fill(template, t.SQL), Eval: byWord(t, f)}
}

// Is matches one value.
func (t Text) Is(value string) Bool {
	return t.among(t.Test("$1 = "+Quote(value), func(s string) bool { return s == value }), values{list: []string{value}})
}

// IsNot matches all values but one.
func (t Text) IsNot(value string) Bool {
	return t.among(t.Test("$1 != "+Quote(value), func(s string) bool { return s != value }), values{[]string{value}, true})
}

// IsIfSet is like Is, but matches everything if value is empty.
func (t Text) IsIfSet(value string) Bool {
	if value == "" {
		return True
	}
	return t.Is(value)
}

// In matches any of the values.
func (t Text) In(list ...string) Bool {
	if len(list) == 0 {
		return False
	}
	return t.among(t.Test("$1 IN "+List(list), member(list)), values{list: list})
}

// HasPrefix matches the values that start with a prefix.
func (t Text) HasPrefix(prefix string) Bool {
	return t.Test("startsWith($1, "+Quote(prefix)+")", func(s string) bool { return strings.HasPrefix(s, prefix) })
}

// Equals matches the rows in which two expressions have the same value.
func (t Text) Equals(other Text) Bool {
	return Bool{SQL: t.SQL + " = " + other.SQL, Eval: combine(t.Eval, other.Eval, func(a, b string) bool { return a == b })}
}

// member returns the test for the elements of a list. It builds its index only if a row in memory needs it.
func member[T comparable](list []T) func(T) bool {
	const short = 4
	if len(list) <= short {
		return func(v T) bool { return slices.Contains(list, v) }
	}
	index := sync.OnceValue(func() map[T]bool {
		set := make(map[T]bool, len(list))
		for _, v := range list {
			set[v] = true
		}
		return set
	})
	return func(v T) bool { return index()[v] }
}

// Texts is a column of type Array(String).
type Texts string

// Any is like Text.Test, for the rows in which any element passes the test.
func (t Texts) Any(template string, holds func(string) bool) Bool {
	return Bool{SQL: fill(template, string(t)), Eval: func(s *recent.Segment) func(int) bool {
		v := s.Column(string(t))
		return func(row int) bool {
			for i, end := v.Range(row); i < end; i++ {
				if holds(v.Items.Text(i)) {
					return true
				}
			}
			return false
		}
	}}
}

// Has matches the rows that have an element.
func (t Texts) Has(value string) Bool {
	return t.Any("has($1, "+Quote(value)+")", func(s string) bool { return s == value })
}

// Details is a column of type Map(String, String).
type Details string

// Of returns the value for a key, which is empty if the key is missing.
func (d Details) Of(key string) Text {
	return Text{SQL: string(d) + "[" + Quote(key) + "]", Eval: func(s *recent.Segment) func(int) string {
		v := s.Column(string(d))
		return func(row int) string {
			for i, end := v.Range(row); i < end; i++ {
				if string(v.Items.Bytes(i)) == key {
					return v.Values.Text(i)
				}
			}
			return ""
		}
	}}
}
