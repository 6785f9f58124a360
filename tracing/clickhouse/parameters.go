package clickhouse

import (
	"slices"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"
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
		literal, kind := sqlList(values), "String"
		if isList {
			literal, kind = "["+literal[1:len(literal)-1]+"]", "Array(String)"
		}
		sql = strings.ReplaceAll(sql, "{"+named.Name+":"+kind+"}", literal)
		return true
	})
	return sql, args
}
