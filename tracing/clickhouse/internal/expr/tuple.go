package expr

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/recent"
)

// A Tuple has the values of some texts and numbers. Its unused elements are zero.
type Tuple struct {
	Texts   [2]string
	Numbers [3]int64
}

// TupleIn matches the rows in which the expressions, of which there must be at least two, have the values of one of the tuples.
func TupleIn(texts []Text, numbers []Number, tuples map[Tuple]bool) Bool {
	if len(tuples) == 0 {
		return False
	}
	var names, fromList []string
	for _, t := range texts {
		names = append(names, t.SQL)
		fromList = append(fromList, fmt.Sprintf("unhex(p[%d])", len(names)))
	}
	for _, n := range numbers {
		names = append(names, n.SQL)
		fromList = append(fromList, n.cast(fmt.Sprintf("toInt64(p[%d])", len(names))))
	}
	// format returns the tuples in a fixed order, so that the server's caches recognize a repeated query.
	format := func(text func(string) string, separator string) (all []string) {
		for tuple := range tuples {
			var values []string
			for _, t := range tuple.Texts[:len(texts)] {
				values = append(values, text(t))
			}
			for _, n := range tuple.Numbers[:len(numbers)] {
				values = append(values, itoa(n))
			}
			all = append(all, strings.Join(values, separator))
		}
		slices.Sort(all)
		return all
	}
	c := Bool{SQL: "(" + strings.Join(names, ", ") + ") IN ", Eval: evalTupleIn(texts, numbers, tuples)}
	if len(tuples) <= maxListed {
		c.SQL += "((" + strings.Join(format(Quote, ","), "),(") + "))"
		return c
	}
	inHex := func(text string) string { return hex.EncodeToString([]byte(text)) }
	c.SQL += fmt.Sprintf("(SELECT %s FROM (SELECT splitByChar('_', arrayJoin(%s)) AS p))", strings.Join(fromList, ", "), Array(format(inHex, "_")))
	return c
}

func evalTupleIn(texts []Text, numbers []Number, tuples map[Tuple]bool) Eval[bool] {
	return func(s *recent.Segment) func(int) bool {
		textOf, numberOf := make([]func(int) string, len(texts)), make([]func(int) int64, len(numbers))
		for i, t := range texts {
			textOf[i] = t.Eval(s)
		}
		for i, n := range numbers {
			numberOf[i] = n.Eval(s)
		}
		return func(row int) bool {
			var tuple Tuple
			for i, of := range textOf {
				tuple.Texts[i] = of(row)
			}
			for i, of := range numberOf {
				tuple.Numbers[i] = of(row)
			}
			return tuples[tuple]
		}
	}
}
