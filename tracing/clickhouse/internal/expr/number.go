package expr

import (
	"cmp"
	"strconv"

	"github.com/contrailmq/contrail/tracing/recent"
)

// A Number is an expression of an integer type. Go computes it as an int64.
type Number struct {
	SQL  string
	Eval Eval[int64]
	// Cast is the SQL template that converts an Int64 to the expression's type, if that is another one. An index is used for a
	// subquery's values only if their types match.
	Cast string
}

// NumberColumn returns the expression for a column.
func NumberColumn(name string) Number {
	return Number{SQL: name, Eval: func(s *recent.Segment) func(int) int64 { return s.Column(name).Number }}
}

// Int returns the expression for a number.
func Int(n int64) Number { return Number{SQL: itoa(n), Eval: constant(n)} }

func itoa(n int64) string { return strconv.FormatInt(n, 10) }

// If returns yes for the rows that match a condition, and no for the others.
func If(c Bool, yes, no Number) Number {
	return Number{SQL: "if(" + c.SQL + ", " + yes.SQL + ", " + no.SQL + ")", Eval: choose(c.Eval, yes.Eval, no.Eval)}
}

// Test returns the condition that an SQL template and a function both describe. In a template, $1 stands for the expression.
func (n Number) Test(template string, holds func(int64) bool) Bool {
	return Bool{SQL: fill(template, n.SQL), Eval: apply(n.Eval, holds)}
}

// TestWith is like Test for two expressions. $2 stands for the other one.
func (n Number) TestWith(other Number, template string, holds func(a, b int64) bool) Bool {
	return Bool{SQL: fill(template, n.SQL, other.SQL), Eval: combine(n.Eval, other.Eval, holds)}
}

// Map is like Test, but the template and the function yield a number.
func (n Number) Map(template string, f func(int64) int64) Number {
	return Number{SQL: fill(template, n.SQL), Eval: apply(n.Eval, f)}
}

// With is like TestWith, but the template and the function yield a number.
func (n Number) With(other Number, template string, f func(a, b int64) int64) Number {
	return Number{SQL: fill(template, n.SQL, other.SQL), Eval: combine(n.Eval, other.Eval, f)}
}

// Is matches one value.
func (n Number) Is(value int64) Bool {
	return n.Test("$1 = "+itoa(value), func(v int64) bool { return v == value })
}

// In matches any of the values.
func (n Number) In(values ...int64) Bool {
	if len(values) == 0 {
		return False
	}
	return n.Test("$1 IN "+NumberList(values), member(values))
}

// AtLeast matches the values that are greater than or equal to the argument.
func (n Number) AtLeast(value int64) Bool {
	return n.Test("$1 >= "+itoa(value), func(v int64) bool { return v >= value })
}

// Below matches the values that are less than the argument.
func (n Number) Below(value int64) Bool {
	return n.Test("$1 < "+itoa(value), func(v int64) bool { return v < value })
}

// Above matches the values that are greater than the argument.
func (n Number) Above(value int64) Bool {
	return n.Test("$1 > "+itoa(value), func(v int64) bool { return v > value })
}

// Exceeds matches the rows in which n is greater than another expression.
func (n Number) Exceeds(other Number) Bool {
	return n.TestWith(other, "$1 > $2", func(a, b int64) bool { return a > b })
}

// Plus adds another expression.
func (n Number) Plus(other Number) Number {
	return n.With(other, "($1 + $2)", func(a, b int64) int64 { return a + b })
}

// Minus subtracts another expression.
func (n Number) Minus(other Number) Number {
	return n.With(other, "($1 - $2)", func(a, b int64) int64 { return a - b })
}

// Over divides by a positive number, and drops the remainder.
func (n Number) Over(divisor int64) Number {
	if divisor == 1 {
		return n
	}
	return n.Map("intDiv($1, "+itoa(divisor)+")", func(v int64) int64 { return v / divisor })
}

// Times multiplies by a number.
func (n Number) Times(factor int64) Number {
	return n.Map("($1 * "+itoa(factor)+")", func(v int64) int64 { return v * factor })
}

func (n Number) cast(sql string) string { return fill(cmp.Or(n.Cast, "$1"), sql) }

// A Time is a column of type DateTime64(6). Its values in Go are in Unix microseconds.
type Time string

// Raw returns the column without a conversion. It can be sorted, aggregated and read, but SQL cannot compute with it.
func (t Time) Raw() Number { return NumberColumn(string(t)) }

// Micros returns the time as a number.
func (t Time) Micros() Number {
	return Number{SQL: "toUnixTimestamp64Micro(" + string(t) + ")", Eval: t.Raw().Eval}
}

// Minute returns the start of the time's minute, in Unix seconds.
func (t Time) Minute() Number { return t.start("toStartOfMinute($1)", 60) }

// TenMinutes is like Minute for periods of ten minutes.
func (t Time) TenMinutes() Number { return t.start("toStartOfTenMinutes($1)", 600) }

func (t Time) start(template string, seconds int64) Number {
	n := t.Raw().Map(template, func(micros int64) int64 { return micros / 1e6 / seconds * seconds })
	n.Cast = "toDateTime($1, 'UTC')"
	return n
}

// From matches a time and all later ones.
func (t Time) From(micros int64) Bool {
	if micros <= 0 {
		return True
	}
	return t.Raw().Test("$1 >= "+Micros(micros), func(v int64) bool { return v >= micros })
}

// Before matches the times that are earlier than the argument.
func (t Time) Before(micros int64) Bool {
	if micros == recent.Never {
		return True
	}
	return t.Raw().Test("$1 < "+Micros(micros), func(v int64) bool { return v < micros })
}

// Between matches the times from one up to, but not including, another.
func (t Time) Between(from, to int64) Bool {
	if from >= to {
		return False
	}
	return And(t.From(from), t.Before(to))
}
