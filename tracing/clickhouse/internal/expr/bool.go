package expr

import (
	"strings"

	"github.com/contrailmq/contrail/tracing/recent"
)

// An Eval prepares the evaluation of an expression for the rows of a segment. It is nil if only the server can evaluate the expression.
type Eval[T any] func(*recent.Segment) func(row int) T

func constant[T any](value T) Eval[T] {
	return func(*recent.Segment) func(int) T { return func(int) T { return value } }
}

func apply[A, T any](a Eval[A], f func(A) T) Eval[T] {
	if a == nil || f == nil {
		return nil
	}
	return func(s *recent.Segment) func(int) T {
		x := a(s)
		return func(row int) T { return f(x(row)) }
	}
}

func combine[A, B, T any](a Eval[A], b Eval[B], f func(A, B) T) Eval[T] {
	if a == nil || b == nil {
		return nil
	}
	return func(s *recent.Segment) func(int) T {
		x, y := a(s), b(s)
		return func(row int) T { return f(x(row), y(row)) }
	}
}

func choose[T any](c Eval[bool], yes, no Eval[T]) Eval[T] {
	if c == nil || yes == nil || no == nil {
		return nil
	}
	return func(s *recent.Segment) func(int) T {
		holds, x, y := c(s), yes(s), no(s)
		return func(row int) T {
			if holds(row) {
				return x(row)
			}
			return y(row)
		}
	}
}

// fill puts the SQL of the operands into a template, in which $1 and $2 stand for them.
func fill(template string, operands ...string) string {
	return strings.NewReplacer("$1", operands[0], "$2", operands[len(operands)-1]).Replace(template)
}

// A Bool is a condition.
type Bool struct {
	SQL  string
	Eval Eval[bool]

	shape func() shape // nil if nothing is known; see Implies
}

// The constant conditions.
var (
	True  = Bool{SQL: "1", Eval: constant(true)}
	False = Bool{SQL: "0", Eval: constant(false)}
)

// Holds converts a Go bool to the constant True or False.
func Holds(value bool) Bool {
	if value {
		return True
	}
	return False
}

// OnServer returns a condition that only the server can evaluate.
func OnServer(sql string) Bool { return Bool{SQL: sql} }

// InGo returns a condition that only Go can evaluate. Its SQL is invalid.
func InGo(eval Eval[bool]) Bool { return Bool{SQL: "<only in Go>", Eval: eval} }

// IsFalse reports whether the condition is known to match no row.
func (c Bool) IsFalse() bool { return c.SQL == False.SQL }

// Not negates a condition.
func Not(c Bool) Bool {
	switch c.SQL {
	case True.SQL:
		return False
	case False.SQL:
		return True
	}
	return Bool{"NOT (" + c.SQL + ")", apply(c.Eval, func(holds bool) bool { return !holds }), func() shape { return shapeOfNot(c) }}
}

// And returns the conjunction of conditions, which Go evaluates in their order.
func And(all ...Bool) Bool { return join(all, " AND ", True, False) }

// Or returns the disjunction of conditions.
func Or(all ...Bool) Bool { return join(all, " OR ", False, True) }

// join combines conditions with AND or OR. It omits operands that equal neutral, and an operand that equals decisive
// is the result.
func join(all []Bool, operator string, neutral, decisive Bool) Bool {
	var terms []string
	var evals []Eval[bool]
	var operands []Bool
	inGo, last := true, neutral
	for _, c := range all {
		if c.SQL == decisive.SQL {
			return decisive
		}
		if c.SQL != neutral.SQL {
			terms, evals, last = append(terms, c.SQL), append(evals, c.Eval), c
			operands, inGo = append(operands, c), inGo && c.Eval != nil
		}
	}
	if len(terms) < 2 {
		return last
	}
	joined := OnServer("(" + strings.Join(terms, operator) + ")")
	joined.shape = func() shape {
		if decisive.SQL == True.SQL {
			return shapeOfOr(operands)
		}
		return shapeOfAnd(operands)
	}
	if inGo {
		joined.Eval = until(decisive.SQL == True.SQL, evals)
	}
	return joined
}

// until evaluates conditions until one has the decisive value, which is then the result.
func until(decisive bool, evals []Eval[bool]) Eval[bool] {
	return func(s *recent.Segment) func(int) bool {
		terms := make([]func(int) bool, len(evals))
		for i, eval := range evals {
			terms[i] = eval(s)
		}
		return func(row int) bool {
			for _, term := range terms {
				if term(row) == decisive {
					return decisive
				}
			}
			return !decisive
		}
	}
}

// Number returns 1 for the rows that match the condition, and 0 for the others.
func (c Bool) Number() Number {
	return Number{SQL: c.SQL, Eval: choose(c.Eval, constant[int64](1), constant[int64](0))}
}
