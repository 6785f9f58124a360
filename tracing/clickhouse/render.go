package clickhouse

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"text/template"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

//go:embed sql/*.sql sql/views/*.sql sql/additions/*.sql
var sqlFiles embed.FS

// migration is one numbered SQL file.
type migration struct {
	number     int
	name       string
	sum        string   // checksum of the file before rendering
	statements []string // rendered SQL
}

// viewsNumber is the migration number under which the views are recorded. Views hold no data, so
// they are simply recreated when their definition changes.
const viewsNumber = 0

// legacySums holds the former checksums of migrations that were edited in a compatible way.
var legacySums = map[int]string{3: "0653c5b4d9106a57"} // migration 3 used to create the views

// views renders the views.
func views(o *Options) (migration, error) {
	const name = "sql/views/otel.sql"
	b, err := sqlFiles.ReadFile(name)
	if err != nil {
		return migration{}, err
	}
	statements, err := render(name, string(b), o)
	if o.sharded() {
		all := distributedViews(o)
		statements, b = append(statements, all...), append(b, strings.Join(all, ";")...)
	}
	return migration{viewsNumber, "views", sumOf(b), statements}, err
}

func sumOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:8])
}

// migrations renders all migration files, in order.
func migrations(o *Options) ([]migration, error) {
	names, err := fs.Glob(sqlFiles, "sql/*.sql")
	if err != nil {
		return nil, err
	}
	var all []migration
	for _, name := range names { // Glob sorts
		b, err := sqlFiles.ReadFile(name)
		if err != nil {
			return nil, err
		}
		base := strings.TrimSuffix(path.Base(name), ".sql")
		digits, _, _ := strings.Cut(base, "_")
		n, err := strconv.Atoi(digits)
		if err != nil || n != len(all)+1 {
			return nil, fmt.Errorf("migration %s is out of sequence: expected number %d", name, len(all)+1)
		}
		statements, err := render(base, string(b), o)
		if err != nil {
			return nil, err
		}
		all = append(all, migration{n, base, sumOf(b), statements})
	}
	return all, nil
}

// render executes a file's template and splits the result into statements. A statement ends with a
// semicolon at the end of a line.
func render(name, text string, o *Options) ([]string, error) {
	t, err := template.New(name).Option("missingkey=error").Funcs(functions(o)).Parse(text)
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	if err := t.Execute(&b, struct{ DB, OnCluster string }{o.Database, onCluster(o)}); err != nil {
		return nil, err
	}
	var statements []string
	for s := range strings.SplitSeq(b.String(), ";\n") {
		s = strings.TrimSpace(withoutComments(s))
		if s != "" {
			statements = append(statements, s)
		}
	}
	return statements, nil
}

// onCluster returns the ON CLUSTER clause, or "" for a single server.
func onCluster(o *Options) string {
	if o.Cluster == "" {
		return ""
	}
	if !identifier.MatchString(o.Cluster) {
		return "ON CLUSTER '" + o.Cluster + "'"
	}
	return "ON CLUSTER " + o.Cluster
}

func withoutComments(s string) string {
	var kept []string
	for line := range strings.SplitSeq(s, "\n") {
		if !strings.HasPrefix(line, "--") {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "\n")
}

// Limits on how long a table remembers deduplication tokens. Replicated tables also expire them by
// age, which must allow for a shipper that retries after an outage of days.
const (
	dedupBlocks  = 10_000
	dedupSeconds = 7 * 24 * 3600
)

var replicatedWindow = fmt.Sprintf("replicated_deduplication_window = %d, replicated_deduplication_window_seconds = %d",
	dedupBlocks, dedupSeconds)

// functions returns the template functions: clauses that differ between a single server and a
// cluster, and expressions that several statements share.
func functions(o *Options) template.FuncMap {
	return template.FuncMap{
		"engine": func(family string) string {
			if o.Cluster != "" {
				return "Replicated" + family
			}
			return family
		},
		"settings":      func() string { return "SETTINGS ttl_only_drop_parts = 1, " + window(o) },
		"settingsNoAge": func() string { return "SETTINGS " + window(o) },
		"ttl":           func(column string) string { return "TTL " + ttl(column, o, false) },
		"ttlLong":       func(column string) string { return "TTL " + ttl(column, o, true) },
		"bucketSize":    func() string { return strconv.Itoa(bucketSize) },
		"cell":          cellOf,
		"nameHash":      nameHash,
		"idHash":        idHash,
		"blockOf":       blockOf,
		"stateMarks":    func() int64 { return stateMarks },
		"headBytes":     func() int { return headBytes },
		"sharded":       o.sharded,
		"start":         func() string { return startOf("received", "appended") },
		"bucket":        durationBucket,
		// Without identity, the planner moves parts of the condition below the join. It then cannot estimate the
		// number of deliveries, and builds the hash table from them even for a single trace.
		"received":    func() string { return "identity(" + fate.ReceivedSQL + ")" },
		"span":        span,
		"owner":       owner,
		"destination": destination,
		"stored":      stored,
		"committed":   committed,
		"parking":     func() string { return parkingTopics },
		"hiding":      func() string { return hiddenTopics },
		"attributes":  attributes,
		"peer":        peer,
		"noEvents": func() string {
			return "CAST([], 'Array(DateTime64(9))') AS `Events.Timestamp`,\n    CAST([], 'Array(LowCardinality(String))') AS `Events.Name`,\n" +
				"    CAST([], 'Array(Map(LowCardinality(String), String))') AS `Events.Attributes`"
		},
		"noLinks": func() string {
			return "CAST([], 'Array(String)') AS `Links.TraceId`,\n    CAST([], 'Array(String)') AS `Links.SpanId`,\n    CAST([], 'Array(String)') AS `Links.TraceState`,\n" +
				"    CAST([], 'Array(Map(LowCardinality(String), String))') AS `Links.Attributes`"
		},
	}
}

// window returns the settings for how many deduplication tokens a table remembers.
func window(o *Options) string {
	if o.Cluster != "" {
		return replicatedWindow
	}
	return fmt.Sprintf("non_replicated_deduplication_window = %d", dedupBlocks)
}

// ttl returns a table's TTL expression.
func ttl(column string, o *Options, long bool) string {
	keep := o.KeepFor
	if long {
		keep += keepLonger
	}
	return fmt.Sprintf("toDateTime(%s) + toIntervalSecond(%d)", column, int64(keep.Seconds()))
}

// startOf returns the SQL for a span's start time in the exporter's type: the first column, or the
// other if the first was not recorded. It avoids a cast, which would keep the column's time zone.
func startOf(first, other string) string {
	return "fromUnixTimestamp64Nano(toUnixTimestamp64Nano(if(toUnixTimestamp64Micro(" + first + ") > 0, " + first +
		", " + other + ")))"
}

// span returns the SQL equivalent of trail.DeriveSpanID. It hashes a single string, because
// ClickHouse computes a different hash for multiple arguments.
func span(id, group, attempt, step string) string {
	return fmt.Sprintf("lower(hex(reinterpretAsFixedString(sipHash64Keyed((toUInt64(%d), toUInt64(%d)), concat(%s, char(0), %s, char(0), toString(%s), char(0), %s)))))",
		uint64(trail.SpanKey0), uint64(trail.SpanKey1), id, group, attempt, step)
}

// owner returns the SQL equivalent of trail.Message.Owner.
func owner(table string) string {
	to := destination(table)
	return fmt.Sprintf("multiIf(%[1]spop_group != '', %[1]spop_group, startsWith(%[2]s, '%%RETRY%%'), substring(%[2]s, 8), startsWith(%[2]s, '%%DLQ%%'), substring(%[2]s, 6), '')", table, to)
}

// destination returns the SQL equivalent of trail.Message.Destination.
func destination(table string) string {
	return fmt.Sprintf("if(%[1]stiming IN ('parked', 'rolled', 'half', 'discarded'), %[1]sreal_topic, %[1]stopic)",
		table)
}

// stored returns the SQL for the name of the step that stored a copy. The name keeps the span IDs
// of half, fired and ordinary copies distinct.
func stored(table string) string {
	return "if(" + table + "timing IN ('half', 'discarded'), toString(" + table + "timing), if(" + table +
		"timing = 'fired', 'fire', 'store'))"
}

// committed returns the SQL equivalent of trail.Message.Committed.
func committed(table string) string {
	return fmt.Sprintf("(bitAnd(%[1]ssys_flag, %[2]d) = %[3]d AND %[4]s = '')", table, message.FlagTxMask,
		message.FlagTxCommit, owner(table))
}

// attributes returns the SQL for an attribute map in the exporter's type, without empty values.
func attributes(pairs string) string {
	return "CAST(mapFilter((k, v) -> v != '', map(" + pairs + ")), 'Map(LowCardinality(String), String)')"
}

// peer returns the SQL for the attributes of a client's address and, if the column has one, its port.
func peer(column string) string {
	const port = `'^(?:\\[.*\\]|[^:]*):([0-9]+)$'`
	return fmt.Sprintf(`'network.peer.address', if(match(%[1]s, %[2]s), replaceRegexpOne(toString(%[1]s), '^\\[?(.*?)\\]?:[0-9]+$', '\\1'), toString(%[1]s)), `+
		`'network.peer.port', extract(%[1]s, %[2]s)`, column, port)
}
