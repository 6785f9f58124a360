package clickhouse

import (
	"regexp"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2"

	"github.com/contrailmq/contrail/tracing/trail"
)

// keyedTopics matches the rows of the given topics, and those of the topics that can hold any topic's keys.
const keyedTopics = "topic IN $topics OR topic = 'RMQ_SYS_TRACE_TOPIC' OR startsWith(topic, 'rmq_sys_TRACE_DATA_')"

// withoutKeys holds the subquery that replaces each table with keys. The messages are a union rather than one expression,
// so that a search for a key can still use the index.
var withoutKeys = func() map[string]string {
	hidden := "(" + keyedTopics + " OR real_topic IN $topics OR origin_topic IN $topics" +
		" OR origin_topic = '' AND (startsWith(topic, '%') OR startsWith(real_topic, '%')))"
	return map[string]string{
		"messages": "(SELECT * FROM $table WHERE NOT " + hidden +
			" UNION ALL SELECT * REPLACE (emptyArrayString() AS keys) FROM $table WHERE " + hidden + ")",
		"happenings": "(SELECT * REPLACE (if(" + keyedTopics + " OR startsWith(topic, '%'), mapFilter((k, v) -> k != '" +
			trail.DetailKeys + "', detail), detail) AS detail) FROM $table)",
	}
}()

// hideKeys rewrites a query so that it sees no keys of the given topics. Like restrict, it does so in one place, so that
// no query can forget it.
func (s *Store) hideKeys(topics []string, sql string, settings clickhouse.Settings) string {
	if !strings.Contains(sql, "keys") && !strings.Contains(sql, "detail") && !strings.Contains(sql, "SELECT *") {
		return sql
	}
	settings["asterisk_include_materialized_columns"], settings["asterisk_include_alias_columns"] = 1, 1
	list := sqlList(topics)
	return regexp.MustCompile(`\b`+s.o.Database+`\.(messages|happenings)\b`).ReplaceAllStringFunc(sql, func(table string) string {
		return strings.NewReplacer("$table", table, "$topics", list).Replace(withoutKeys[table[len(s.o.Database)+1:]])
	})
}
