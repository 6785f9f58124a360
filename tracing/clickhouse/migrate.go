package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Migrations use a table as their lock: CREATE TABLE without IF NOT EXISTS succeeds for only one
// process. Every statement is idempotent, so it is safe to break a lock left by a dead process.
const (
	lockTable       = "migrating"
	lockStale       = 2 * ddlTimeout
	lockRetry       = 200 * time.Millisecond
	migrationsTable = "migrations"
)

// alterRetry is the pause before a statement is repeated because a replica has not applied the previous ALTER yet.
const alterRetry = 250 * time.Millisecond

// exec runs a statement that returns no rows. It repeats an ALTER that comes too early for a replica, until ctx is done.
func (s *Store) exec(ctx context.Context, format string, args ...any) error {
	for {
		err := s.conn.Exec(ctx, fmt.Sprintf(format, args...))
		if !hasCode(err, codeCannotAssignAlter) {
			return err
		}
		select {
		case <-time.After(alterRetry):
		case <-ctx.Done():
			return err
		}
	}
}

// inBackground is the suffix that makes a mutation asynchronous. By default some versions wait for it, which can take as long as the
// merges before it, and the trail is unavailable until migrate returns.
const inBackground = " SETTINGS alter_sync = 0, mutations_sync = 0"

// migrate brings the tables and their TTLs up to date. It runs no DDL if they already are, because ON CLUSTER
// statements wait for every server.
func (s *Store) migrate(ctx context.Context) error {
	applied, err := s.applied(ctx)
	if isMissing(err) {
		err = s.createDatabase(ctx)
	}
	if err != nil {
		return err
	}
	if err := s.check(applied); err != nil {
		return err
	}
	incomplete := s.checkColumns(ctx)
	if incomplete != nil && !errors.Is(incomplete, errIncomplete) {
		return incomplete
	}
	if len(s.missing(applied)) > 0 || incomplete != nil {
		if err := s.locked(ctx, s.apply); err != nil {
			return err
		}
	}
	if err := s.addAttempts(ctx); err != nil {
		return err
	}
	if err := s.addSummary(ctx); err != nil {
		s.o.Log.Warn("cannot add the summary of ship_log; lookups will get slower as it grows", "err", err)
	}
	if err := s.avoidRebuilds(ctx); err != nil {
		s.o.Log.Warn("cannot prepare the tables for DELETE FROM; use ALTER TABLE … DELETE on this server", "err", err)
	}
	if err := s.keepTokensInCloud(ctx); err != nil {
		s.o.Log.Warn("cannot extend the deduplication window in ClickHouse Cloud; a write that is retried after a long outage can be "+
			"stored twice", "err", err)
	}
	return s.updateTTL(ctx)
}

// isMissing reports whether err means that a database or table does not exist.
func isMissing(err error) bool {
	return hasCode(err, codeUnknownTable, codeUnknownDatabase)
}

// createDatabase creates the database and its table of applied migrations.
func (s *Store) createDatabase(ctx context.Context) error {
	if err := s.checkMacros(ctx); err != nil {
		return err
	}
	if err := s.checkNoReplicaHas(ctx, migrationsTable); err != nil {
		return err
	}
	engine := "ReplacingMergeTree"
	if s.o.Cluster != "" {
		engine = "ReplicatedReplacingMergeTree"
	}
	ctx = s.ddl(ctx)
	if err := s.exec(ctx, "CREATE DATABASE IF NOT EXISTS %s %s", s.o.Database, onCluster(&s.o)); err != nil {
		return err
	}
	return s.exec(ctx, "CREATE TABLE IF NOT EXISTS %s.%s %s (number UInt32, name String, sum String, at DateTime)"+
		" ENGINE = %s ORDER BY number", s.o.Database, migrationsTable, onCluster(&s.o), engine)
}

// applied returns the checksums of the applied migrations, by number.
func (s *Store) applied(ctx context.Context) (map[int]string, error) {
	rows, err := s.conn.Query(ctx,
		fmt.Sprintf("SELECT number, argMax(sum, at) FROM %s.%s GROUP BY number", s.o.Database, migrationsTable))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	sums := map[int]string{}
	for rows.Next() {
		var n uint32
		var sum string
		if err := rows.Scan(&n, &sum); err != nil {
			return nil, err
		}
		sums[int(n)] = sum
	}
	return sums, rows.Err()
}

// check rejects a database that has a migration that this version does not know, or one whose checksum differs.
func (s *Store) check(applied map[int]string) error {
	for n := range applied {
		if n > len(s.migrations) {
			return fmt.Errorf("database %s was created by a newer version: it has migration %d, but this version has only %d",
				s.o.Database, n, len(s.migrations))
		}
	}
	for _, m := range s.migrations {
		if sum, ok := applied[m.number]; ok && sum != m.sum && sum != legacySums[m.number] {
			return fmt.Errorf("migration %s changed after it was applied to database %s: checksum was %s, is now %s", m.name, s.o.Database,
				sum, m.sum)
		}
	}
	return nil
}

// missing returns the migrations that have not been applied.
func (s *Store) missing(applied map[int]string) (out []migration) {
	for _, m := range s.migrations {
		if _, ok := applied[m.number]; !ok {
			out = append(out, m)
		}
	}
	return out
}

// apply runs the missing migrations, and adds the columns of business IDs. If the tables are incomplete even then, a migration was recorded although it had
// failed, as earlier releases could do. It then runs them all again.
func (s *Store) apply(ctx context.Context) error {
	applied, err := s.applied(ctx) // check again, now that the lock is held
	if err != nil {
		return err
	}
	run := func(all []migration) error {
		for _, m := range all {
			if err := s.run(ctx, m); err != nil {
				return err
			}
		}
		if err := s.checkColumns(ctx); !errors.Is(err, errIncomplete) {
			return err
		}
		if err := s.runAddition(ctx, "business_ids"); err != nil {
			return err
		}
		return s.checkColumns(ctx)
	}
	err = run(s.missing(applied))
	if len(applied) > 0 && (errors.Is(err, errIncomplete) || isMissing(err)) {
		s.o.Log.Warn("repeating the trail's migrations", "database", s.o.Database, "err", err)
		err = s.withGapForLostTables(ctx, func() error { return run(s.migrations) })
	}
	return err
}

// withGapForLostTables calls migrate, and records a gap up to now if that creates a table again. Otherwise the empty table
// would pass for proof that nothing had happened.
func (s *Store) withGapForLostTables(ctx context.Context, migrate func() error) error {
	var present, lost []string
	err := s.conn.QueryRow(ctx, "SELECT groupArray(name) FROM system.tables WHERE database = {db:String}",
		arg("db", s.o.Database)).Scan(&present)
	for _, t := range ttlTables {
		if err == nil && !slices.Contains(present, t.table) && t.table != AttemptsTable {
			err = s.checkNoReplicaHas(ctx, t.table)
			if t.table != PlacesTable { // its migration marks the unindexed period itself
				lost = append(lost, t.table)
			}
		}
	}
	if err != nil {
		return err
	}
	record := func() error {
		return s.exec(ctx, "INSERT INTO %s.ship_log (at, source, to_time, not_recorded, reason) SELECT now64(6), arrayJoin(['%s', '%s']),"+
			" now64(6), 1, 'a table of the trail was lost (%s)'", s.o.Database, trail.SourceLog, trail.SourceJournal, strings.Join(lost, ", "))
	}
	switch {
	case len(lost) == 0:
		return migrate()
	case slices.Contains(lost, "ship_log"):
		return errors.Join(migrate(), record())
	}
	if err := record(); err != nil { // first, in case the migration is interrupted
		return err
	}
	return migrate()
}

var errIncomplete = errors.New("the trail's tables are incomplete")

// rollupViews lists the materialized views that fill the rollup.
var rollupViews = []string{"rollup_minute_store", "rollup_minute_deliver", "rollup_minute_ack", "rollup_minute_steps"}

// writtenColumns returns the columns that inserts write to, as TABLE.COLUMN. For the materialized views and their
// tables, it lists only the minute column.
func writtenColumns() (all []string) {
	for _, t := range append(NewBlock().tables[:], &newShipped().table, &newCuts().table) {
		for _, f := range t.fields {
			all = append(all, t.name+"."+f.name)
		}
	}
	for _, name := range slices.Concat(rollupViews, placesViews, []string{RollupTable, PlacesTable}) {
		all = append(all, name+".minute")
	}
	return all
}

// checkColumns returns errIncomplete unless the server has all of s.columns.
func (s *Store) checkColumns(ctx context.Context) error {
	var present []string
	err := s.conn.QueryRow(ctx, "SELECT groupArray(concat(table, '.', name)) FROM system.columns WHERE database = {db:String}",
		arg("db", s.o.Database)).Scan(&present)
	if err != nil {
		return err
	}
	for _, column := range s.columns {
		if !slices.Contains(present, column) {
			return fmt.Errorf("%w: column %s.%s is missing", errIncomplete, s.o.Database, column)
		}
	}
	return nil
}

// run runs one migration, or creates the views, and records it as applied.
func (s *Store) run(ctx context.Context, m migration) error {
	for _, statement := range m.statements {
		err := s.exec(s.ddl(ctx), "%s", statement)
		// Version 24.8 does not know the table setting of migration 15. Only operators' DELETE FROM statements need it.
		if hasCode(err, codeUnknownSetting) && strings.Contains(statement, "MODIFY SETTING") {
			s.o.Log.Warn("this version of ClickHouse lacks a table setting", "migration", m.name, "err", err)
		} else if err != nil {
			return fmt.Errorf("migration %s: %w", m.name, err)
		}
	}
	insert := fmt.Sprintf("INSERT INTO %s.%s SELECT {number:UInt32}, {name:String}, {sum:String}, now()", s.o.Database,
		migrationsTable)
	if err := s.conn.Exec(ctx, insert, arg("number", m.number), arg("name", m.name), arg("sum", m.sum)); err != nil {
		return fmt.Errorf("migration %s: %w", m.name, err)
	}
	s.o.Log.Info("trail store migrated", "database", s.o.Database, "migration", m.name)
	return nil
}

// runAddition runs a file in sql/additions. Unlike a migration, an addition is not recorded, so the previous release can still write to the database.
func (s *Store) runAddition(ctx context.Context, name string) error {
	text, err := sqlFiles.ReadFile("sql/additions/" + name + ".sql")
	if err != nil {
		return err
	}
	statements, err := render(name, string(text), &s.o)
	if err != nil {
		return err
	}
	for _, statement := range statements {
		if err := s.exec(s.ddl(ctx), "%s", statement); err != nil {
			return fmt.Errorf("add %s: %w", name, err)
		}
	}
	return nil
}

// locked runs f while holding the migration lock. It skips the lock if no other process uses the store.
func (s *Store) locked(ctx context.Context, f func(context.Context) error) error {
	if s.o.Alone {
		return f(ctx)
	}
	for {
		err := s.exec(s.ddl(ctx), "CREATE TABLE %s.%s %s (at DateTime) ENGINE = Memory",
			s.o.Database, lockTable, onCluster(&s.o))
		if err == nil {
			break
		}
		if !hasCode(err, codeTableExists) {
			return err
		}
		if err := s.waitForLock(ctx); err != nil {
			return err
		}
	}
	err := f(ctx)
	if ctx.Err() != nil { // release the lock anyway, so that others need not wait for it to go stale
		late, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
		defer cancel()
		ctx = late
	}
	return errors.Join(err, s.unlock(ctx))
}

func (s *Store) unlock(ctx context.Context) error {
	return s.exec(s.ddl(ctx), "DROP TABLE IF EXISTS %s.%s %s", s.o.Database, lockTable, onCluster(&s.o))
}

// waitForLock sleeps briefly before the next attempt to lock, or removes the lock if it is stale.
func (s *Store) waitForLock(ctx context.Context) error {
	var age uint64
	row := s.conn.QueryRow(ctx,
		"SELECT toUInt64(ifNull(max(dateDiff('second', metadata_modification_time, now())), 0)) FROM system.tables WHERE database = {db:String} AND name = {name:String}",
		arg("db", s.o.Database), arg("name", lockTable))
	if err := row.Scan(&age); err != nil {
		return err
	}
	if time.Duration(age)*time.Second > lockStale {
		s.o.Log.Warn("removing a stale trail migration lock", "seconds", age)
		return s.unlock(ctx)
	}
	select {
	case <-time.After(lockRetry):
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for another process to migrate database %s: %w", s.o.Database, ctx.Err())
	}
}
