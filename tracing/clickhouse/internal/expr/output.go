package expr

import "github.com/contrailmq/contrail/tracing/recent"

// An Output is a column of a result, together with the variable that receives its value for each row.
//
// If an output is an aggregate, the server groups the rows by the other outputs. A row in memory counts as a group of its own, so the
// caller must combine the results that have the same keys.
//
// The zero value stands for a variable that needs no column.
type Output struct {
	SQL       string
	Aggregate bool
	Dest      any
	// Load prepares to set Dest from the rows of a segment. It is nil if only the server can compute the value.
	Load func(*recent.Segment) func(row int)
}

func load[T any](eval Eval[T], set func(T)) func(*recent.Segment) func(int) {
	if eval == nil {
		return nil
	}
	return func(s *recent.Segment) func(int) {
		value := eval(s)
		return func(row int) { set(value(row)) }
	}
}

// As wraps an output in an aggregate function. In the template, $1 stands for o. The aggregate of a single row must
// equal o, because rows in memory are not grouped.
func (o Output) As(template string) Output {
	o.SQL, o.Aggregate = fill(template, o.SQL), true
	return o
}

// Grouped returns an aggregate whose SQL is unrelated to that of o, but whose value for a single row is that of o.
func (o Output) Grouped(sql string) Output {
	o.SQL, o.Aggregate = sql, true
	return o
}

// To returns the output that stores the value in dest.
func (t Text) To(dest *string) Output {
	if t.constant != nil {
		*dest = *t.constant
		return Output{}
	}
	return Output{SQL: t.SQL, Dest: dest, Load: load(t.Eval, func(v string) { *dest = v })}
}

// To returns the output that stores the value in dest, which must be a type that SetNumber knows.
func (n Number) To(dest any) Output {
	if !SetNumber(dest, 0) {
		panic("expr: unsupported destination for " + n.SQL)
	}
	return Output{SQL: n.SQL, Dest: dest, Load: load(n.Eval, func(v int64) { SetNumber(dest, v) })}
}

// To returns the output that stores the time in dest, in Unix microseconds.
func (t Time) To(dest *int64) Output { return t.Raw().To(dest) }

// To returns the output that stores the result of the condition in dest.
func (c Bool) To(dest *bool) Output { return c.Number().To(dest) }

// SetNumber stores a number in an integer or a bool, and reports whether dest is one.
func SetNumber(dest any, n int64) bool {
	switch p := dest.(type) {
	case *int64:
		*p = n
	case *int32:
		*p = int32(n)
	case *uint64:
		*p = uint64(n)
	case *uint32:
		*p = uint32(n)
	case *uint16:
		*p = uint16(n)
	case *uint8:
		*p = uint8(n)
	case *bool:
		*p = n != 0
	default:
		return false
	}
	return true
}

// ToList is like To for a list with the value as its only element. It is for aggregates that collect values.
func (n Number) ToList(dest *[]int64) Output {
	return Output{SQL: n.SQL, Dest: dest, Load: load(n.Eval, func(v int64) { *dest = append((*dest)[:0], v) })}
}

// To returns the output that stores the elements in dest, as a new slice that is never nil.
func (t Texts) To(dest *[]string) Output { return t.List().To(dest) }

// Numbers is a column of type Array(Int64) or Array(UInt64).
type Numbers string

// Any is like Texts.Any.
func (n Numbers) Any(template string, holds func(int64) bool) Bool {
	return n.AnyAt(template, func(_ int, value int64) bool { return holds(value) })
}

// AnyAt is like Any for a test that also gets the element's index, which starts at 0.
func (n Numbers) AnyAt(template string, holds func(index int, value int64) bool) Bool {
	return Bool{SQL: fill(template, string(n)), Eval: func(s *recent.Segment) func(int) bool {
		v := s.Column(string(n))
		return func(row int) bool {
			from, to := v.Range(row)
			for i := from; i < to; i++ {
				if holds(i-from, v.Items.Number(i)) {
					return true
				}
			}
			return false
		}
	}}
}

// To returns the output that stores the elements in dest, as a new slice that is never nil.
func (n Numbers) To(dest *[]int64) Output {
	return Output{SQL: string(n), Dest: dest, Load: func(s *recent.Segment) func(int) {
		v := s.Column(string(n))
		return func(row int) {
			from, to := v.Range(row)
			*dest = make([]int64, to-from)
			for i := range *dest {
				(*dest)[i] = v.Items.Number(from + i)
			}
		}
	}}
}

// To returns the output that stores the entries in dest, as a new map.
func (d Details) To(dest *map[string]string) Output {
	return Output{SQL: string(d), Dest: dest, Load: func(s *recent.Segment) func(int) {
		v := s.Column(string(d))
		return func(row int) {
			*dest = map[string]string{}
			for i, end := v.Range(row); i < end; i++ {
				(*dest)[v.Items.Text(i)] = v.Values.Text(i)
			}
		}
	}}
}

// Count returns the aggregate that counts rows.
func Count(dest any) Output { return Int(1).To(dest).Grouped("count()") }

// CountIf returns the aggregate that counts the rows that match a condition.
func CountIf(c Bool, dest any) Output { return c.Number().To(dest).As("countIf($1)") }

// Sum returns the aggregate that adds the values up.
func (n Number) Sum(dest any) Output { return n.To(dest).As("sum($1)") }

// SumIf is like Sum for the rows that match a condition.
func (n Number) SumIf(c Bool, dest any) Output {
	return If(c, n, Int(0)).To(dest).Grouped("sumIf(" + n.SQL + ", " + c.SQL + ")")
}

// Min returns the aggregate for the least value.
func (n Number) Min(dest any) Output { return n.To(dest).As("min($1)") }

// Max returns the aggregate for the greatest value.
func (n Number) Max(dest any) Output { return n.To(dest).As("max($1)") }

// Min returns the aggregate for the earliest time.
func (t Time) Min(dest *int64) Output { return t.Raw().Min(dest) }

// Max returns the aggregate for the latest time.
func (t Time) Max(dest *int64) Output { return t.Raw().Max(dest) }
