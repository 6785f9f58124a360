package clickhouse

import (
	"context"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
)

// avoidRebuilds makes DELETE FROM drop a part's projections on servers before 25.8, instead of rebuilding them as migration
// 15 specifies. Those servers fail the rebuild if the statement empties a block (ClickHouse PR 84158).
// Queries read the rows of a part that has no projections.
func (s *Store) avoidRebuilds(ctx context.Context) error {
	server, err := s.conn.ServerVersion()
	if err != nil || server.Version.Major > 25 || server.Version.Major == 25 && server.Version.Minor >= 8 {
		return err
	}
	const setting = "lightweight_mutation_projection_mode = "
	var tables []string
	err = s.conn.QueryRow(ctx, "SELECT groupArray(name) FROM system.tables WHERE database = {db:String} AND name IN"+
		" ('messages', 'deliveries', 'settlements', 'ship_log') AND position(engine_full, "+expr.Quote(setting+"'rebuild'")+") > 0",
		arg("db", s.o.Database)).Scan(&tables)
	for i := 0; err == nil && i < len(tables); i++ {
		err = s.exec(s.ddl(ctx), "ALTER TABLE %s.%s %s MODIFY SETTING %s'drop'", s.o.Database, tables[i], onCluster(&s.o), setting)
	}
	return err
}
