package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"
)

var macroReference = regexp.MustCompile(`\{(\w+)\}`)

// builtInMacros lists the macros that a server expands without a definition.
var builtInMacros = []string{"database", "table", "uuid", "server_uuid"}

// checkMacros returns an error if a server of the cluster lacks a macro that replicated tables need. Contrail supplies no
// defaults, because only the operator knows which servers are replicas of each other. Servers that do not respond are not checked.
func (s *Store) checkMacros(ctx context.Context) error {
	if s.o.Cluster == "" || s.isCloud.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	errs := make([]error, len(s.addrs))
	s.onEachServer(s.addrs, func(i int, conn driver.Conn) {
		missing, err := s.missingMacros(ctx, conn)
		if err != nil {
			s.o.Log.Warn("cannot verify a ClickHouse server's macros; by default, replicated tables need shard and replica; "+
				"the check needs SELECT on system.macros and system.server_settings", "server", s.addrs[i], "err", err)
		} else if len(missing) > 0 {
			errs[i] = fmt.Errorf("ClickHouse server %s lacks macros that replicated tables need: define %s under <macros> in its "+
				"configuration; all replicas of a shard have the same shard, and each has its own replica",
				s.addrs[i], strings.Join(missing, " and "))
		}
	})
	return errors.Join(errs...)
}

// missingMacros returns the macros that a server uses for a replicated table's path and name in Keeper, but does not define.
func (s *Store) missingMacros(ctx context.Context, conn driver.Conn) (missing []string, err error) {
	var defined, templates []string
	if err := conn.QueryRow(ctx, "SELECT groupArray(macro) FROM system.macros").Scan(&defined); err != nil {
		return nil, err
	}
	err = conn.QueryRow(ctx, "SELECT groupArray(value) FROM system.server_settings"+
		" WHERE name IN ('default_replica_path', 'default_replica_name')").Scan(&templates)
	if err == nil && len(templates) == 0 {
		err = errors.New("this version does not show default_replica_path")
	}
	if err != nil {
		if slices.Contains(defined, "shard") && slices.Contains(defined, "replica") { // all that the defaults need
			return nil, nil
		}
		return nil, err
	}
	var replicated uint64
	err = conn.QueryRow(ctx, "SELECT count() FROM system.databases WHERE name = {db:String} AND engine = 'Replicated'",
		arg("db", s.o.Database)).Scan(&replicated)
	if err != nil {
		return nil, err
	}
	if replicated > 0 { // such a database defines both for its tables
		defined = append(defined, "shard", "replica")
	}
	if s.o.sharded() { // for shardName
		templates = append(templates, "{shard}")
	}
	for _, match := range macroReference.FindAllStringSubmatch(strings.Join(templates, " "), -1) {
		if name := match[1]; !slices.Contains(defined, name) && !slices.Contains(builtInMacros, name) {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	return slices.Compact(missing), nil
}
