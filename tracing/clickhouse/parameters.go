package clickhouse

import (
	"slices"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
)

// maxParameterBytes is the size of the largest value that is sent as a query parameter. Parameters are part of the URL. By
// default a server accepts 128 KiB for each and 1 MiB in all, and escaping can make a value several times as long.
const maxParameterBytes = 16 << 10

// inlineLarge moves large values from a query's parameters into its text.
func inlineLarge(sql string, args []any) (string, []any) {
	args = slices.DeleteFunc(slices.Clone(args), func(a any) bool {
		named, _ := a.(driver.NamedValue)
		values, isList := named.Value.([]string)
		if text, ok := named.Value.(string); ok {
			values = []string{text}
		}
		size := 0
		for _, v := range values {
			size += len(v) + len("'', ")
		}
		if size <= maxParameterBytes {
			return false
		}
		literal, kind := expr.List(values), "String"
		if isList {
			literal, kind = "["+literal[1:len(literal)-1]+"]", "Array(String)"
		}
		sql = strings.ReplaceAll(sql, "{"+named.Name+":"+kind+"}", literal)
		return true
	})
	return sql, args
}

// microsParam is like expr.Micros for a parameter, whose value must be an int64.
func microsParam(name string) string { return "{" + name + ":Micros}" }

// typedTime converts the result of expr.Micros or microsParam for use in arithmetic.
func typedTime(text string) string { return "toDateTime64(" + text + ", 6, 'UTC')" }

// inlineTimes replaces each result of microsParam with its value.
func inlineTimes(sql string, args []any) string {
	for _, a := range slices.Backward(args) { // as in the driver, the last value of a name applies
		named, _ := a.(driver.NamedValue)
		if at, ok := named.Value.(int64); ok {
			sql = strings.ReplaceAll(sql, microsParam(named.Name), expr.Micros(at))
		}
	}
	return sql
}

func between(column string, from, to int64) string {
	return column + " >= " + expr.Micros(from) + " AND " + column + " < " + expr.Micros(to)
}

// inTimeRange is like between for the parameter named from and the parameter "to".
func inTimeRange(column, from string) string {
	return column + " >= " + microsParam(from) + " AND " + column + " < " + microsParam("to")
}
