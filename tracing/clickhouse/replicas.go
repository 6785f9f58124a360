package clickhouse

import (
	"context"
	"errors"
	"fmt"

	"github.com/ClickHouse/clickhouse-go/v2"
)

// checkNoReplicaHasTables returns an error if the tables are missing on one replica but exist on another. Creating
// them ON CLUSTER would then give the empty replica tables with a new Keeper path, which never replicate with the
// existing ones. The store avoids the empty replica from then on.
func (s *Store) checkNoReplicaHasTables(ctx context.Context) error {
	if s.o.Cluster == "" {
		return nil
	}
	where := fmt.Sprintf("database = '%s' AND name = '%s'", s.o.Database, migrationsTable)
	if s.o.sharded() { // check only this shard, because a new shard has no tables yet
		name, err := shardName(ctx, s.conn)
		if err != nil {
			return err
		}
		where += " AND getMacro('shard') IN " + sqlList([]string{name})
	}
	var replicas uint64
	reachable := clickhouse.Context(ctx, clickhouse.WithSettings(clickhouse.Settings{"skip_unavailable_shards": 1}))
	err := s.conn.QueryRow(reachable, fmt.Sprintf("SELECT count() FROM clusterAllReplicas('%s', system.tables) WHERE %s",
		s.o.Cluster, where)).Scan(&replicas)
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
