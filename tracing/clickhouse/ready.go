package clickhouse

import (
	"context"
	"fmt"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
)

// schemaRun is one attempt to create or migrate the schema. Concurrent callers share it, and it
// does not use their contexts, so a canceled search cannot leave a migration half done.
type schemaRun struct {
	done chan struct{} // closed when err is set
	err  error
}

// Ready creates or migrates the schema if necessary, and waits until that has finished or ctx is done.
func (s *Store) Ready(ctx context.Context) error {
	if s.memory != nil {
		return errNoServer
	}
	s.mu.Lock()
	if s.mu.ready {
		s.mu.Unlock()
		return nil
	}
	if err := s.lifetime.Err(); err != nil { // the store is closed
		s.mu.Unlock()
		return fmt.Errorf("trail store: %w", err)
	}
	m := s.mu.migrating
	if m == nil {
		m = &schemaRun{done: make(chan struct{})}
		s.mu.migrating = m
		s.work.Go(func() { s.makeSchema(m) })
	}
	s.mu.Unlock()
	select {
	case <-m.done:
		return m.err
	case <-ctx.Done():
		return fmt.Errorf("trail store: the tables are not ready yet: %w", ctx.Err())
	}
}

// Prepare is like Ready, but also waits until the views are up to date. The store is unusable if ctx ends first.
func (s *Store) Prepare(ctx context.Context) error {
	defer context.AfterFunc(ctx, s.end)()
	err := s.Ready(ctx)
	s.work.Wait()
	return err
}

// makeSchema migrates the tables, releases the waiting callers, and then updates the views, which
// only other tools need.
func (s *Store) makeSchema(m *schemaRun) {
	ctx, cancel := context.WithTimeout(forWriter(s.lifetime), ddlTimeout)
	defer cancel()
	err := s.learnSettings(ctx)
	if err == nil {
		err = s.detectCloud(ctx)
	}
	if err == nil {
		err = s.checkShardCount(ctx)
	}
	if err == nil {
		err = s.checkShardMacros(ctx)
	}
	if err == nil {
		err = s.migrate(ctx)
	}
	if err == nil {
		err = s.updateDistributed(ctx)
	}
	if err != nil {
		m.err = fmt.Errorf("trail store: %w", err)
	}
	s.mu.Lock()
	s.mu.migrating, s.mu.ready, s.mu.migrationError = nil, err == nil, ""
	if err != nil {
		s.mu.migrationError = reason(err)
	}
	s.mu.Unlock()
	close(m.done)
	if err == nil {
		s.refreshViews()
	}
}

// refreshViews recreates the views if their definition changed. A failure is logged but does not
// affect the trail.
func (s *Store) refreshViews() {
	ctx, cancel := context.WithTimeout(forWriter(s.lifetime), ddlTimeout)
	defer cancel()
	changed, err := s.viewsChanged(ctx)
	if err == nil && changed {
		err = s.locked(ctx, func(ctx context.Context) error {
			changed, err := s.viewsChanged(ctx) // check again, now that the lock is held
			if err != nil || !changed {
				return err
			}
			return s.run(ctx, s.views)
		})
	}
	if err != nil && s.lifetime.Err() == nil {
		s.o.Log.Warn("cannot update the otel_traces view; only external tools are affected", "err", err)
	}
}

func (s *Store) viewsChanged(ctx context.Context) (bool, error) {
	applied, err := s.applied(ctx)
	return applied[viewsNumber] != s.views.sum, err
}

// clusterDDLTimeout is how long an ON CLUSTER statement waits for an unresponsive server, in
// seconds. That server runs the statement from the cluster's queue when it returns.
const clusterDDLTimeout = 10

// ddl returns a context with the settings for schema changes.
func (s *Store) ddl(ctx context.Context) context.Context {
	// updateTTL applies a new TTL to existing parts itself, without waiting for them.
	settings := clickhouse.Settings{"materialize_ttl_after_modify": 0}
	if s.o.Cluster != "" {
		settings["distributed_ddl_task_timeout"] = clusterDDLTimeout
		settings["distributed_ddl_output_mode"] = "null_status_on_timeout"
	}
	return clickhouse.Context(ctx, clickhouse.WithSettings(settings))
}

// unlockTimeout limits how long a canceled migration tries to release its lock.
const unlockTimeout = 5 * time.Second
