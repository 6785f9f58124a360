package engine

import (
	"strconv"
	"strings"
	"time"
)

// The engine has no users, so a read-only session is restricted with readonly = 1. That forbids
// writes, setting changes, and selecting from table functions that read files or the network
// (readonly = 2 allows those). It does not forbid the scalar function file() or DESCRIBE of such a
// table function, so the query text is checked for them here, and the process is also confined
// (confine_linux.go). The settings that a request may choose are applied before readonly.

// readOnlyStatements lists the statements that the read-only socket accepts. This duplicates the
// effect of readonly = 1 as a second line of defense.
var readOnlyStatements = map[string]bool{"SELECT": true, "WITH": true, "SHOW": true, "DESCRIBE": true, "DESC": true,
	"EXPLAIN": true, "EXISTS": true}

// harmless lists the settings that a request on the read-only socket may set freely, because they affect only its own
// result.
var harmless = map[string]bool{
	"session_timezone": true, "extremes": true, "limit": true, "offset": true, "log_comment": true,
	"join_use_nulls":          true,
	"date_time_output_format": true, "result_overflow_mode": true, "timeout_overflow_mode": true,
	"max_rows_to_read": true, "max_bytes_to_read": true,
	"read_overflow_mode": true, "use_query_condition_cache": true, "final": true,
}

// safeTableFunctions lists the table functions that cannot reach outside the engine.
var safeTableFunctions = map[string]bool{
	"numbers": true, "numbers_mt": true, "generateseries": true, "generate_series": true, "zeros": true,
	"zeros_mt": true, "primes": true, "values": true,
	"sqlstandardvalues": true, "view": true, "viewexplain": true, "viewifpermitted": true, "null": true, "merge": true,
	"format": true, "mergetreeindex": true,
	"mergetreeprojection": true, "generaterandom": true, "dictionary": true,
}

// unsafeFunctions returns the lower-case names of the functions that can reach outside the engine.
func (a *admin) unsafeFunctions() (map[string]bool, error) {
	names, err := a.queryText("SELECT lower(name) FROM system.table_functions UNION DISTINCT SELECT lower(name) FROM system.functions WHERE name IN ('file', 'catboostEvaluate') OR name ILIKE 'ai%'")
	if err != nil {
		return nil, err
	}
	outside := map[string]bool{}
	for name := range strings.Lines(names) {
		name = strings.TrimSpace(name)
		if !safeTableFunctions[name] {
			outside[name] = true
		}
	}
	return outside, nil
}

// restrict rejects requests that the read-only socket does not allow, and caps their settings at
// its limits.
func (f *front) restrict(q *request) error {
	if !readOnlyStatements[q.first] {
		return exceptionf(codeReadonly, "%s is not allowed here: this connection only reads", q.first)
	}
	if len(q.external) > 0 {
		return exceptionf(codeReadonly, "external tables are not allowed here: this connection only reads")
	}
	if q.ambiguous {
		return exceptionf(codeReadonly,
			"unquoted non-ASCII characters, quoted function names and nested comments are not allowed here")
	}
	for _, name := range q.calls {
		if f.outside[strings.ToLower(name)] {
			return exceptionf(codeReadonly, "function %s is not allowed here: this connection only reads tables", name)
		}
	}
	allowed := q.settings[:0]
	for _, s := range q.settings {
		if s.name == "readonly" {
			continue // the session is read-only regardless
		}
		if limit, ok := f.limits.of(s.name); ok {
			s.value = atMost(s.value, limit)
		} else if !harmless[s.name] && !strings.HasPrefix(s.name, "output_format_") {
			return exceptionf(codeReadonly, "Cannot modify '%s' setting in readonly mode", s.name)
		}
		allowed = append(allowed, s)
	}
	q.settings = allowed
	return nil
}

// of returns the limit for a setting that a request may lower.
func (l ReadOnlyLimits) of(name string) (limit float64, ok bool) {
	switch name {
	case "max_execution_time":
		return float64(l.ExecutionMax) / float64(time.Second), true
	case "max_memory_usage":
		return float64(l.MemoryBytes), true
	case "max_result_rows":
		return float64(l.ResultRows), true
	}
	return 0, false
}

// atMost caps a value at the limit. An invalid value, or 0 for unlimited, also becomes the limit.
func atMost(value string, limit float64) string {
	v, err := strconv.ParseFloat(value, 64)
	if err != nil || !(v > 0 && v < limit) {
		v = limit
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}
