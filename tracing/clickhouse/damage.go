package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Names that the owner of an embedded engine's files needs to know.
const (
	DefaultDatabase = "contrail"
	MigrationsTable = migrationsTable
	RollupTable     = "rollup_minute"
)

// AddedColumns holds the columns of sql/additions/business_ids.sql, exactly as the engine writes them to messages.sql.
const AddedColumns = "    `id_hashes` Array(Int64) CODEC(T64, ZSTD(1)),\n    `id_shape` LowCardinality(String),\n"

// Permanent reports whether a table or view is part of the schema, rather than a lock or a staging table.
func Permanent(name string) bool {
	return name == migrationsTable || name == "ship_cuts" || name == "ship_log" || hasRows(name) ||
		name == PlacesTable || slices.Contains(placesViews, name) || name == RollupTable || slices.Contains(rollupViews, name) || strings.HasPrefix(name, "otel_traces")
}

// Retention returns how long a table keeps its rows with a given Options.KeepFor, or 0 if they never expire.
func Retention(table string, keepFor time.Duration) time.Duration {
	for _, t := range ttlTables {
		if t.table == table && t.long {
			return keepFor + keepLonger
		} else if t.table == table {
			return keepFor
		}
	}
	return 0
}

func hasRows(table string) bool {
	return slices.ContainsFunc(refillKeys, func(t refillKey) bool { return t.table == table })
}

// MissingAfterLoss returns the evidence that is missing once a table has lost its rows of a time range: the sources, and
// the start of the gap. There are no sources if the table can be rebuilt.
func MissingAfterLoss(table string, fromMicros int64) (sources []string, since int64) {
	both := []string{trail.SourceLog, trail.SourceJournal}
	switch table {
	case "messages", "settlements", "steps":
		return both[:1], fromMicros
	case "deliveries", "happenings":
		return both[1:], fromMicros
	case "ship_log": // its rows may have reported a gap at any earlier time
		return both, 0
	}
	return nil, 0
}

// readingPart is in ClickHouse's message for any error that interrupts the reading of a part.
const readingPart = "while reading from part"

// notDamage lists the errors that can interrupt the reading of a part that is intact.
var notDamage = []int32{codeMemory, codeTimeout, codeCanceled, codeAborted, codeTooManyRows, codeTooManyBytes}

// damagedPart reports whether err means that the server cannot read a file of the trail.
func damagedPart(err error) bool {
	e, ok := errors.AsType[*clickhouse.Exception](err)
	return ok && !slices.Contains(notDamage, e.Code) && strings.Contains(strings.ToLower(e.Message), readingPart)
}

// definitionErrors lists the errors with which ClickHouse rejects the contents of the files that define a table.
var definitionErrors = []int32{
	6, 25, 26, 27, 72, // text that cannot be parsed
	codeNoSuchColumn, 46, codeUnknownName, 50, 56, codeUnknownTable, codeUnknownDatabase, 336, // unknown names
	62, 79, 80, // SYNTAX_ERROR, INCORRECT_FILE_NAME, INCORRECT_QUERY
	231, 342, // TOO_MANY_UNEXPECTED_DATA_PARTS, METADATA_MISMATCH
}

// loadErrors lists the errors that only wrap the reason why a table was not loaded.
var loadErrors = []int32{695, 696, 722}

var errorCode = regexp.MustCompile(`\b[Cc]ode: (\d+)[.,]`)

// Unloadable reports whether err shows that the server cannot load a table because its files are damaged. It returns
// false for operating system errors, exhausted resources and unknown errors. It parses the error's text, because nested
// exceptions and those from an engine that failed to start are available only as text.
func Unloadable(err error) bool {
	text, damage := err.Error(), false
	for _, m := range errorCode.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseInt(m[1], 10, 32)
		if code := int32(n); slices.Contains(definitionErrors, code) || slices.Contains(readErrors, code) {
			damage = true
		} else if !slices.Contains(loadErrors, code) {
			return false
		}
	}
	return damage && !strings.Contains(text, "errno:") && !strings.Contains(text, "filesystem error")
}

// readErrors lists the errors with which ClickHouse fails on a damaged file: ATTEMPT_TO_READ_AFTER_EOF,
// CANNOT_READ_ALL_DATA, TOO_LARGE_SIZE_COMPRESSED, CHECKSUM_DOESNT_MATCH, ARGUMENT_OUT_OF_BOUND,
// FILE_DOESNT_EXIST, CORRUPTED_DATA, CANNOT_DECOMPRESS and UNKNOWN_CODEC. Some have other causes too.
var readErrors = []int32{32, 33, 39, 40, 69, 107, 246, 271, 432}

// vagueErrors lists the readErrors that an interrupted insert or a mistake in a query causes too.
var vagueErrors = []int32{32, 33, 69, 107}

// SuspectsDamage reports whether a query or a merge has failed since a time with an error that a damaged file can cause.
// Errors that often have another cause count only if vague is set. The server does not record which file it was.
func (s *Store) SuspectsDamage(ctx context.Context, since time.Time, vague bool) (bool, error) {
	codes := slices.DeleteFunc(slices.Clone(readErrors), func(c int32) bool { return !vague && slices.Contains(vagueErrors, c) })
	names, err := collect(forWriter(ctx), s.own(), scanText, "SELECT name FROM system.errors WHERE last_error_time >="+
		" toDateTime({since:Int64}) AND (has({codes:Array(Int32)}, code) OR last_error_message LIKE '%errno: 5,%')",
		arg("since", since.Unix()), arg("codes", codes))
	return len(names) > 0, err
}

// PartIntact reads all of a part and verifies its checksums. A part that no longer exists counts as intact.
func (s *Store) PartIntact(ctx context.Context, table, part string) (bool, error) {
	var intact uint8
	ctx = clickhouse.Context(forWriter(ctx), clickhouse.WithSettings(clickhouse.Settings{"check_query_single_value_result": 1}))
	err := s.conn.QueryRow(ctx, fmt.Sprintf("CHECK TABLE %s.%s PART '%s'", s.o.Database, table, part)).Scan(&intact)
	if hasCode(err, codeNoSuchPart) {
		return true, nil
	}
	if hasCode(err, readErrors...) {
		return false, nil
	}
	return intact == 1, err
}

// RebuildRollup recomputes the per-minute totals of a time range from the rows. It must not run concurrently with writes.
// It returns the start of the range that it rebuilt, which may be after fromMicros because totals outlive their rows.
func (s *Store) RebuildRollup(ctx context.Context, fromMicros, toMicros int64) (since int64, err error) {
	const minute, day = 60, 24 * 3600
	from, to := fromMicros/1e6/minute*minute, (toMicros/1e6/minute+1)*minute
	from = max(from, (time.Now().Add(-s.o.KeepFor).Unix()/minute+1)*minute)
	views, err := collect(forWriter(ctx), s.own(), scanText,
		"SELECT as_select FROM system.tables WHERE database = {db:String} AND name IN "+expr.List(rollupViews), arg("db", s.o.Database))
	ctx = clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"mutations_sync": 1, "insert_deduplicate": 0,
		"max_threads": 1, "max_memory_usage": copyMemory, "max_bytes_before_external_group_by": copyMemory / 2}))
	for at := from; err == nil && at < to; at += day {
		where := fmt.Sprintf("minute >= toDateTime(%d, 'UTC') AND minute < toDateTime(%d, 'UTC')", at, min(to, at+day))
		err = s.exec(ctx, "ALTER TABLE %s.%s DELETE WHERE %s", s.o.Database, RollupTable, where)
		for _, view := range views {
			if err == nil {
				err = s.exec(ctx, "INSERT INTO %s.%s SELECT * FROM (%s) WHERE %s", s.o.Database, RollupTable, view, where)
			}
		}
	}
	return from * 1e6, err
}
