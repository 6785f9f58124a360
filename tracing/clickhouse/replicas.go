package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// checkNoReplicaHas returns an error if a table that is missing on this replica exists on another. Creating it ON CLUSTER
// would then use a new Keeper path on this replica, so the table would never replicate with the existing ones. The
// store avoids this replica from then on.
func (s *Store) checkNoReplicaHas(ctx context.Context, table string) error {
	if s.o.Cluster == "" {
		return nil
	}
	where := fmt.Sprintf("database = '%s' AND name = '%s'", s.o.Database, table)
	if s.o.sharded() { // check only this shard, because a new shard has no tables yet
		name, err := shardName(ctx, s.conn)
		if err != nil {
			return err
		}
		where += " AND getMacro('shard') IN " + expr.List([]string{name})
	}
	var replicas uint64
	reachable := clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"skip_unavailable_shards": 1}))
	err := s.conn.QueryRow(reachable, fmt.Sprintf("SELECT count() FROM clusterAllReplicas('%s', system.tables) WHERE %s",
		s.o.Cluster, where)).Scan(&replicas)
	if _, ok := errors.AsType[*clickhouse.Exception](err); ok {
		s.o.Log.Warn("cannot verify that no other ClickHouse replica has the trail's tables; the user needs "+
			"REMOTE and SELECT on system.tables, and the replicas must accept each other's queries", "err", err)
		return nil
	}
	if err != nil || replicas == 0 {
		return err
	}
	if s.servers != nil {
		s.servers.avoidEmpty()
	}
	return fmt.Errorf("a replica of ClickHouse cluster %s lacks tables in database %s, but another replica has them: "+
		"create them on the new replica with the Keeper paths of the existing ones", s.o.Cluster, s.o.Database)
}

// staleness is the last finding that a ClickHouse replica lacks rows.
type staleness struct {
	gap    trail.Gap
	until  time.Time // results that end before this time may have read that replica
	denied bool      // the user may not read system.replicas
}

// staleGaps returns a gap if the ClickHouse replica that serves queries may lack rows that another one has accepted,
// because it is behind or has lost its connection to Keeper. Later queries prefer another replica. A sharded cluster
// needs no check, because a Distributed table avoids such replicas itself.
func (s evidence) staleGaps(ctx context.Context, extents []extent) ([]trail.Gap, error) {
	if s.o.Cluster == "" || s.o.sharded() {
		return nil, nil
	}
	var readOnly uint8
	var delay uint64
	u := &usage{}
	s, ctx = evidence{s.unrestricted()}, context.WithValue(ctx, usageKey{}, u)
	err := s.queryStored(ctx, func(rows driver.Rows) error { return rows.Scan(&readOnly, &delay) },
		"SELECT toUInt8(max(is_readonly)), toUInt64(max(absolute_delay)) FROM system.replicas WHERE database = {db:String}",
		arg("db", s.o.Database))
	s.mu.Lock()
	defer s.mu.Unlock()
	now, stale := time.Now(), &s.mu.stale
	switch {
	case hasCode(err, codeAccessDenied):
		if !stale.denied {
			s.o.Log.Warn("cannot verify that the ClickHouse replica is up to date; grant SELECT on system.replicas")
		}
		stale.denied = true
	case err != nil:
		return nil, err
	case readOnly == 1 || delay > toleratedLag/1_000_000:
		from, why := now.Unix()-int64(min(delay, uint64(now.Unix()))), "is behind"
		from *= 1e6
		if readOnly == 1 { // it does not know how far behind it is
			from, why = 0, "is read-only"
			for _, e := range extents {
				from = max(from, e.to)
			}
			from = max(0, from-trail.UsualLag.Microseconds())
		}
		stale.gap = trail.Gap{Code: trail.GapBehind, FromMicros: from,
			Reason: "the ClickHouse replica " + why + ", and may lack the records since " + timestamp(from)}
		stale.until = now.Add(queryTimeout)
		if host := u.host.Load(); s.servers != nil && host != nil {
			s.servers.markFailed(*host)
		}
	}
	if now.Before(stale.until) {
		return []trail.Gap{stale.gap}, nil
	}
	return nil, nil
}
