package clickhouse

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// ttlTables lists the tables that have a TTL, with the column that the TTL is based on. long is set for tables whose
// retention is extended by keepLonger.
var ttlTables = []struct {
	table, column string
	long          bool
}{
	{"messages", "appended", false}, {"deliveries", "sent", false}, {"settlements", "at", false},
	{"steps", "recorded", false},
	{"happenings", "at", false}, {"ship_log", "at", true}, {"rollup_minute", "minute", true},
	{PlacesTable, "minute + 60", false}, {AttemptsTable, "recorded", false},
}

// updateTTL alters the tables whose retention differs from Options.KeepFor. The server then recalculates in the background
// when their parts expire, without rewriting them.
func (s *Store) updateTTL(ctx context.Context) error {
	current, err := s.retentions(ctx)
	if err == nil && len(current["messages"]) > 0 {
		err = s.recordRetention(ctx, current["messages"])
	}
	if err != nil {
		return err
	}
	for _, a := range ttlTables {
		has, want := current[a.table], Retention(a.table, s.o.KeepFor).Truncate(time.Second)
		if len(has) == 0 {
			continue
		}
		var changes []string
		if has[0] != want {
			changes = append(changes, "MODIFY TTL "+ttl(a.column, &s.o, a.long))
		}
		if shortens := slices.Max(has) > want+ttlSlack; shortens && !s.o.Guest || !shortens && slices.Min(has) < want-ttlSlack {
			changes = append(changes, "MODIFY SETTING materialize_ttl_recalculate_only = 1", "MATERIALIZE TTL"+inBackground)
		}
		for _, change := range changes {
			if err := s.exec(s.ddl(ctx), "ALTER TABLE %s.%s %s %s", s.o.Database, a.table, onCluster(&s.o), change); err != nil {
				return fmt.Errorf("set the retention of %s to %s: %w", a.table, s.o.KeepFor, err)
			}
		}
		if len(changes) > 0 {
			s.o.Log.Info("trail retention changed", "table", a.table, "keepFor", want)
		}
	}
	return nil
}

const (
	// ttlSlack is the precision with which a part's retention is known.
	ttlSlack = 2 * time.Minute
	// recalculationTime is how long existing rows are assumed to keep their old expiry time after a change.
	recalculationTime = 10 * time.Minute
)

var ttlSeconds = regexp.MustCompile(`TTL .*toIntervalSecond\((\d+)\)`)

// retentions returns the retention of each table, followed by those of its parts. Earlier releases changed only the table's,
// and a restart can interrupt the recalculation. A TTL that an operator has replaced counts as the longest retention.
func (s *Store) retentions(ctx context.Context) (map[string][]time.Duration, error) {
	var tables []struct {
		Name   string `ch:"name"`
		Engine string `ch:"engine_full"`
	}
	database, all := arg("db", s.o.Database), map[string][]time.Duration{}
	if err := s.conn.Select(ctx, &tables, "SELECT name, engine_full FROM system.tables WHERE database = {db:String}", database); err != nil {
		return nil, err
	}
	for _, t := range tables {
		all[t.Name] = []time.Duration{2 * maxKeepFor}
		if match := ttlSeconds.FindStringSubmatch(t.Engine); match != nil {
			seconds, _ := strconv.ParseInt(match[1], 10, 64)
			all[t.Name][0] = time.Duration(seconds) * time.Second
		}
	}
	var parts []struct {
		Table   string `ch:"table"`
		Seconds int64  `ch:"seconds"`
	}
	err := s.conn.Select(ctx, &parts, "SELECT DISTINCT table, toInt64(delete_ttl_info_max) - toInt64(max_time) AS seconds FROM system.parts"+
		" WHERE database = {db:String} AND active AND rows > 0 AND max_time > 0 AND seconds > 0", database)
	if hasCode(err, codeAccessDenied) {
		s.o.Log.Warn("cannot verify when the trail's existing rows expire; grant SELECT on system.parts")
		return all, nil
	}
	for _, p := range parts {
		all[p.Table] = append(all[p.Table], time.Duration(p.Seconds)*time.Second)
	}
	return all, err
}

// recordRetention adds a row to ship_log if the retention of the messages is about to change, or differs from the last such
// row. Otherwise a longer retention would make the rows that have already expired look as if they had never existed.
func (s *Store) recordRetention(ctx context.Context, has []time.Duration) error {
	var recorded int64
	err := s.conn.QueryRow(ctx, fmt.Sprintf("SELECT argMax(to_position, at) FROM %s.ship_log WHERE node = '' AND source = '%s'"+
		" AND to_position > 0", s.o.Database, sourceRetention)).Scan(&recorded)
	next, shortest := int64(s.o.KeepFor.Seconds()), slices.Min(has)
	if err != nil || int64(has[0].Seconds()) == next && shortest > s.o.KeepFor-ttlSlack && (recorded == 0 || recorded == next) {
		return err
	}
	// Nothing has expired if the trail is younger than that.
	cutoff := time.Now().Add(-min(shortest-recalculationTime, s.o.KeepFor)).UnixMicro()
	return s.exec(ctx, "INSERT INTO %[1]s.ship_log (at, source, from_time, to_time, to_position) SELECT now64(6), '%[2]s', t, t, %[3]d"+
		" FROM (SELECT fromUnixTimestamp64Micro(toInt64(if(count() > 0, %[4]d, 0))) AS t FROM %[1]s.ship_log WHERE %[5]s BETWEEN 1 AND %[4]d)",
		s.o.Database, sourceRetention, next, cutoff, micros("to_time"))
}
