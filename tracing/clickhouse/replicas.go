package clickhouse

import (
	"context"
	"errors"
	"fmt"

	"github.com/ClickHouse/clickhouse-go/v2"
)

// checkShards rejects a cluster with more than one shard. The trail has no Distributed tables, so a search would see
// only the rows of the shard that it happens to reach.
func (s *Store) checkShards(ctx context.Context) error {
	if s.o.Cluster == "" {
		return nil
	}
	var shards uint64
	err := s.conn.QueryRow(ctx, "SELECT uniqExact(shard_num) FROM system.clusters WHERE cluster = {name:String}",
		arg("name", s.o.Cluster)).Scan(&shards)
	var e *clickhouse.Exception
	if errors.As(err, &e) && e.Code == codeAccessDenied {
		s.o.Log.Warn("cannot verify that the ClickHouse cluster has one shard; grant SELECT on system.clusters")
		return nil
	}
	if err == nil && shards > 1 {
		err = fmt.Errorf("ClickHouse cluster %s has %d shards, but the trail supports only one: define a cluster with "+
			"one shard and any number of replicas, and name it in trail.engine", s.o.Cluster, shards)
	}
	return err
}

// checkNoReplicaHasTables returns an error if the tables are missing on one replica but exist on another. Creating
// them ON CLUSTER would then give the empty replica tables with a new Keeper path, which never replicate with the
// existing ones. The store avoids the empty replica from then on.
func (s *Store) checkNoReplicaHasTables(ctx context.Context) error {
	if s.o.Cluster == "" {
		return nil
	}
	var replicas uint64
	reachable := clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"skip_unavailable_shards": 1}))
	err := s.conn.QueryRow(reachable, fmt.Sprintf("SELECT count() FROM clusterAllReplicas('%s', system.tables)"+
		" WHERE database = '%s' AND name = '%s'", s.o.Cluster, s.o.Database, migrationsTable)).Scan(&replicas)
	var e *clickhouse.Exception
	if errors.As(err, &e) {
		s.o.Log.Warn("cannot verify that no other ClickHouse replica has the trail's tables; the user needs the "+
			"REMOTE privilege, and the replicas must accept each other's queries", "err", err)
		return nil
	}
	if err != nil || replicas == 0 {
		return err
	}
	if s.servers != nil {
		s.servers.avoidEmpty()
	}
	return fmt.Errorf("a replica of ClickHouse cluster %s has no tables in database %s, but another replica has them: "+
		"create them on the new replica with the Keeper paths of the existing ones", s.o.Cluster, s.o.Database)
}
