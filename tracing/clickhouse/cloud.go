package clickhouse

import (
	"context"
	"fmt"
	"net/http"
)

// detectCloud checks whether the server is ClickHouse Cloud. Its one address leads to several replicas, which share their
// data but learn of each other's inserts with a delay. The store uses no sessions, temporary tables or KILL QUERY, so nothing
// else depends on reaching the same replica twice.
func (s *Store) detectCloud(ctx context.Context) error {
	var n uint64
	err := s.conn.QueryRow(ctx, "SELECT count() FROM system.settings WHERE name = 'cloud_mode' AND value = '1'").Scan(&n)
	if err != nil {
		return err
	}
	isCloud := n > 0
	if wasCloud := s.isCloud.Swap(isCloud); isCloud && !wasCloud {
		s.o.Log.Warn("the trail is in ClickHouse Cloud, against which Contrail is not tested",
			"guaranteed", "queries use select_sequential_consistency, so every replica reads all completed inserts",
			"notGuaranteed", "a replica can see a schema change late, so requests can fail during a migration")
	}
	return nil
}

// readConsistently makes the replica of ClickHouse Cloud that receives r catch up before it reads. It works on requests, so that
// it also covers the migrations and the shipper, which would repeat their work after a stale read.
func readConsistently(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	params := r.URL.Query()
	params.Set("select_sequential_consistency", "1")
	r.URL.RawQuery = params.Encode()
	return r
}

// keepTokensInCloud sets how long the tables remember deduplication tokens. ClickHouse Cloud replicates tables that were created
// for a single server. The limits for replicated tables then apply, which by default can forget a token after an hour.
func (s *Store) keepTokensInCloud(ctx context.Context) error {
	if !s.isCloud.Load() {
		return nil
	}
	var tables []string
	err := s.conn.QueryRow(ctx, "SELECT groupArray(name) FROM system.tables WHERE database = {db:String}"+
		" AND position(engine_full, 'non_replicated_deduplication_window') > 0"+
		" AND position(engine_full, 'replicated_deduplication_window_seconds') = 0", arg("db", s.o.Database)).Scan(&tables)
	if err != nil {
		return err
	}
	for _, table := range tables {
		if err := s.exec(ctx, "ALTER TABLE %s.`%s` MODIFY SETTING %s", s.o.Database, table, replicatedWindow); err != nil {
			return fmt.Errorf("table %s: %w", table, err)
		}
	}
	return nil
}
