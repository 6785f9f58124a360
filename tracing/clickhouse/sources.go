package clickhouse

import (
	"fmt"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2"
)

// A query names each table with a parameter. The Reader's scope decides which rows, columns and shards the
// parameter stands for, so a query cannot forget a restriction or a masking rule.
const (
	messagesTable   = "{messages:Table}"
	deliveriesTable = "{deliveries:Table}"
	eventsTable     = "{happenings:Table}"
	shipLogTable    = "{ship_log:Table}"
	minutesTable    = "{" + RollupTable + ":Table}"
)

func tableParam(name string) string { return "{" + name + ":Table}" }

// source returns the SQL for a table as the scope shows it. ClickHouse pushes conditions into the subqueries and
// drops their unused columns, so indexes and projections still apply.
func (s *snapshot) source(table string) string {
	from := s.o.Database + "." + table
	if s.shards != nil {
		from += allShards
	}
	return hideKeys(restrict(from, table, s.scope.Restriction()), table, s.scope.HiddenKeys)
}

// bindTables replaces the table parameters of a query with their sources, and adds the settings that those need.
func (s *snapshot) bindTables(sql string, settings clickhouse.Settings) (string, error) {
	var sources []string
	for table := range visibleRows {
		if param := tableParam(table); strings.Contains(sql, param) {
			sources = append(sources, param, s.source(table))
		}
	}
	bound, r := strings.NewReplacer(sources...).Replace(sql), s.scope.Restriction()
	switch {
	case r == nil && len(s.scope.HiddenKeys) == 0:
		return bound, nil
	case r != nil && sources == nil || strings.Contains(sql, " "+s.o.Database+"."):
		return "", fmt.Errorf("trail store: a restricted query must name its tables with parameters: %.200s", sql)
	case r != nil && len(bound) > maxSQL:
		return "", fmt.Errorf("trail store: the names of your %d topics and %d consumer groups make the query %d bytes "+
			"long, and the limit is %d", len(r.Topics), len(r.Groups), len(bound), maxSQL)
	}
	settings["asterisk_include_materialized_columns"], settings["asterisk_include_alias_columns"] = 1, 1
	return bound, nil
}
