package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A statement is a query in SQL.
type statement struct {
	sql  string
	args []any
	// streams allows a result of any length, which the server sends while it computes it. The query can then fail after it has
	// returned rows.
	streams bool
	// native makes the rows a *nativeRows, which is faster than the driver's but knows fewer types. A stream is always native.
	native bool
	// ignoresHeld is set if the rows that the shippers hold do not matter, or the caller reads them from memory.
	ignoresHeld bool
}

// arg binds a named query parameter.
func arg(name string, value any) any { return clickhouse.Named(name, value) }

// query runs a query and calls f for each row. It returns an error unless the result is complete. The shippers first have to write the
// rows that they hold, so use read unless the server must see all rows at once.
func (s *snapshot) query(ctx context.Context, f func(driver.Rows) error, sql string, args ...any) error {
	return s.run(ctx, statement{sql: sql, args: args}, f)
}

// stream is like query for a result of any length.
func (s *snapshot) stream(ctx context.Context, f func(driver.Rows) error, sql string, args ...any) error {
	return s.run(ctx, statement{sql: sql, args: args, streams: true}, f)
}

// queryStored is like query, but does not flush the shippers first, so it misses their unwritten rows.
func (s *snapshot) queryStored(ctx context.Context, f func(driver.Rows) error, sql string, args ...any) error {
	return s.run(ctx, statement{sql: sql, args: args, ignoresHeld: true}, f)
}

// collect runs a query and scans all its rows. The result is never nil.
func collect[T any](ctx context.Context, s *snapshot, scan func(driver.Rows) (T, error), sql string, args ...any) ([]T, error) {
	all := []T{}
	err := s.query(ctx, scanningInto(&all, scan), sql, args...)
	return all, err
}

// scanningInto returns a function that scans a row and appends it to a list.
func scanningInto[T any](all *[]T, scan func(driver.Rows) (T, error)) func(driver.Rows) error {
	return func(rows driver.Rows) error {
		v, err := scan(rows)
		*all = append(*all, v)
		return err
	}
}

func scanText(rows driver.Rows) (text string, err error) {
	err = rows.Scan(&text)
	return text, err
}

// scanning returns a function that scans a row into fields.
func scanning(fields ...any) func(driver.Rows) error {
	return func(rows driver.Rows) error { return rows.Scan(fields...) }
}

// visiting returns a function that scans a row into fields of v, and then visits v.
func visiting[T any](v *T, fields []any, visit func(*T) error) func(driver.Rows) error {
	return func(rows driver.Rows) error {
		if err := rows.Scan(fields...); err != nil {
			return err
		}
		return visit(v)
	}
}

// appending returns a function that scans a row into fields of v, and appends a copy of v to a list.
func appending[T any](all *[]T, v *T, fields ...any) func(driver.Rows) error {
	return visiting(v, fields, func(v *T) error { *all = append(*all, *v); return nil })
}

// run makes sure that the store has the rows that a statement needs, and runs it.
func (s *snapshot) run(ctx context.Context, st statement, f func(driver.Rows) error) error {
	_, pinned := trail.Began(ctx)
	if isForWriter(ctx) || !pinned { // an embedded engine decides whether to have rows written
		return s.send(ctx, st, f)
	}
	v, err := s.view(ctx)
	if err == nil && !st.ignoresHeld {
		err = v.writeHeld(ctx)
	}
	if err != nil {
		return err
	}
	return s.send(context.WithValue(ctx, flushedKey{}, true), st, f)
}

// send runs a statement on the store to which the context is routed.
func (s *snapshot) send(ctx context.Context, st statement, f func(driver.Rows) error) error {
	if s.route == nil {
		return s.execute(ctx, st, f)
	}
	to, err := s.route(ctx)
	if err == nil {
		err = to.Read(s.scope).snapshot().execute(ctx, st, f)
	}
	if after, _ := s.route(ctx); err == nil && after != to {
		return ErrSwitching
	}
	return err
}

func (st *statement) timeout(ctx context.Context) time.Duration {
	if !st.streams {
		return queryTimeout
	}
	if deadline, ok := ctx.Deadline(); ok {
		return min(time.Until(deadline)+time.Second, longestStream)
	}
	return streamTimeout
}

func (s *snapshot) execute(ctx context.Context, st statement, f func(driver.Rows) error) error {
	timeout := st.timeout(ctx)
	waiting, stopWaiting := context.WithTimeout(ctx, timeout+time.Second)
	defer stopWaiting()
	if err := s.Ready(waiting); err != nil {
		return err
	}
	release, err := s.takeSlot(waiting)
	if err != nil {
		return err
	}
	defer release()
	// Restart the timeout. If it included the wait above, a healthy server could time out and be marked as failed.
	ctx, cancel := context.WithTimeout(ctx, timeout+time.Second)
	defer cancel()
	settings, open := s.limits(), s.conn.Query
	if st.streams {
		settings = s.streamLimits(timeout)
	}
	if st.streams || st.native {
		open = s.queryNative
	}
	sql, err := s.bindTables(st.sql, settings)
	if err != nil {
		return err
	}
	if s.scope.Restriction() != nil {
		ctx = context.WithValue(ctx, usageKey{}, &usage{}) // the number of scanned rows would reveal hidden matches
	}
	rows, err := s.start(ctx, open, settings, sql, st.args)
	if partialOf(ctx).startSkipping(err) {
		rows, err = s.start(ctx, open, settings, sql, st.args)
	}
	if err != nil {
		s.noteFailure(err)
		return queryError(err)
	}
	defer rows.Close()
	for rows.Next() {
		if err := f(rows); err != nil {
			return fmt.Errorf("trail store: %w", err)
		}
	}
	if err := s.asShardDown(rows.Err()); err != nil {
		partialOf(ctx).noteLateError(err)
		return queryError(err)
	}
	return nil
}

// start starts a query on a server that responds.
func (s *Store) start(ctx context.Context, open func(context.Context, string, ...any) (driver.Rows, error),
	settings clickhouse.Settings, sql string, args []any) (driver.Rows, error) {
	if s.shards != nil {
		addShardSettings(ctx, settings)
	}
	ctx = clickhouse.Context(context.WithValue(ctx, queryKey{}, true), clickhouse.WithSettings(settings))
	rows, err := open(ctx, sql, args...)
	// Every idle connection may lead to the dead server.
	for try := 0; try <= maxIdleConns && errors.Is(err, errDead) && ctx.Err() == nil; try++ {
		rows, err = open(ctx, sql, args...)
	}
	return rows, s.asShardDown(err)
}

// A limitError is the error of a query that has exceeded one of its limits.
type limitError struct {
	limit error // trail.ErrTimedOut or trail.ErrTooLarge
	cause error
}

func (e limitError) Error() string   { return e.limit.Error() + ": " + reason(e.cause) }
func (e limitError) Unwrap() []error { return []error{e.limit, e.cause} }

// queryError returns the error that callers get for one of the server.
func queryError(err error) error {
	switch {
	case hasCode(err, codeTimeout):
		return limitError{trail.ErrTimedOut, err}
	case hasCode(err, codeMemory, codeTooManyRows, codeTooManyBytes):
		return limitError{trail.ErrTooLarge, err}
	}
	return fmt.Errorf("trail store: %w", err)
}
