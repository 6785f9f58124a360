package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"github.com/ClickHouse/clickhouse-go/v2"

	"github.com/contrailmq/contrail/tracing/trail"
)

// allShards is the suffix of the Distributed table that reads a table on every shard.
const allShards = "_all"

// updateDistributed creates the Distributed tables that are missing, and replaces those whose columns or cluster are
// out of date. They hold no data, so they are not part of the numbered migrations.
func (s *Store) updateDistributed(ctx context.Context) error {
	if !s.o.sharded() {
		return nil
	}
	var tables []struct {
		Name    string `ch:"name"`
		Engine  string `ch:"engine_full"`
		Columns string `ch:"columns"`
	}
	err := s.conn.Select(ctx, &tables, "SELECT name, engine_full, columns FROM system.tables INNER JOIN (SELECT table,"+
		" arrayStringConcat(arraySort((c, i) -> i, groupArray(concat('\"', name, '\" ', type)), groupArray(position)), ', ') AS columns"+
		" FROM system.columns WHERE database = {db:String} GROUP BY table) AS c ON c.table = name WHERE database = {db:String}",
		arg("db", s.o.Database))
	if err != nil {
		return err
	}
	columns, engines := map[string]string{}, map[string]string{}
	for _, t := range tables {
		columns[t.Name], engines[t.Name] = t.Columns, t.Engine
	}
	for _, t := range ttlTables {
		all := t.table + allShards
		if columns[all] == columns[t.table] && strings.HasPrefix(engines[all], "Distributed('"+s.o.Cluster+"'") {
			continue
		}
		// Declare every column as an ordinary one, and leave it to the shards to compute their ALIAS columns. If a
		// Distributed table has such a column, ClickHouse can mix up the columns of a result.
		if err := s.conn.Exec(s.ddl(ctx), createDistributed(&s.o, t.table, "("+columns[t.table]+")")); err != nil {
			return fmt.Errorf("create table %s: %w", all, err)
		}
	}
	return nil
}

// createDistributed returns the statement that creates the Distributed table for a table or a view. The structure is a
// list of columns or an AS clause.
func createDistributed(o *Options, table, structure string) string {
	return fmt.Sprintf("CREATE OR REPLACE TABLE %[1]s.%[2]s%[3]s %[4]s %[5]s ENGINE = Distributed('%[6]s', '%[1]s', '%[2]s')",
		o.Database, table, allShards, onCluster(o), structure, o.Cluster)
}

// distributedViews returns the statements that expose the spans of all shards to other tools. Each shard joins its own
// rows, because a join across shards would copy a whole table for every query.
func distributedViews(o *Options) []string {
	return []string{createDistributed(o, "otel_traces", "AS "+o.Database+".otel_traces"),
		fmt.Sprintf("CREATE OR REPLACE VIEW %[1]s.otel_traces%[2]s_trace_id_ts %[3]s AS"+
			" SELECT TraceId, toDateTime(min(Timestamp)) AS Start, toDateTime(max(Timestamp)) AS End"+
			" FROM %[1]s.otel_traces%[2]s GROUP BY TraceId", o.Database, allShards, onCluster(o))}
}

// addShardSettings adds the settings for a query that reads all shards.
func addShardSettings(ctx context.Context, settings clickhouse.Settings) {
	// A subquery must see all shards too: a client's report about a message can be stored by another broker group.
	// The server fails to apply this setting to an IN that reads several tables, so such a query must say GLOBAL IN itself.
	settings["distributed_product_mode"] = "global"
	// Prefer the first replica of a shard, which normally receives the writes. Reject a replica that is more than
	// toleratedLag behind, because the result would look complete although it lacks recent rows.
	settings["load_balancing"] = "in_order"
	settings["max_replica_delay_for_distributed_queries"] = toleratedLag / 1_000_000
	settings["fallback_to_stale_replicas_for_distributed_queries"] = 0
	// Notice a dead or frozen server well before the query times out. One try is too few, because the first may use a
	// pooled connection that has broken.
	settings["connections_with_failover_max_tries"], settings["handshake_timeout_ms"] = 2, 1000
	// Always set this, because the ClickHouse user's profile may enable it and so hide a missing shard.
	settings["skip_unavailable_shards"] = 0
	if partialOf(ctx).skips() {
		settings["skip_unavailable_shards"] = 1
	}
}

// A partial records that the queries for one result have started to skip unreachable shards.
//
// ClickHouse does not report whether it skipped a shard. The queries therefore require all shards until one of them
// fails, and the result is marked from then on. A nil *partial never skips.
type partial struct {
	skipping    atomic.Bool
	interrupted atomic.Bool // a query lost a shard after it had begun to return rows
}

type partialKey struct{}

// withPartial calls answer with a context whose queries may skip unreachable shards, if the caller has allowed that. answer must
// pass its result to partial.mark. A query that was interrupted cannot be repeated alone, because some of its rows were already
// used, so answer then starts again.
func withPartial(ctx context.Context, answer func(context.Context)) {
	if !trail.PartialAllowed(ctx) {
		answer(ctx)
		return
	}
	first := &partial{}
	answer(context.WithValue(ctx, partialKey{}, first))
	if first.interrupted.Load() {
		second := &partial{} // shares no values with the first; see sharedKey
		second.skipping.Store(true)
		answer(context.WithValue(ctx, partialKey{}, second))
	}
}

func partialOf(ctx context.Context) *partial {
	p, _ := ctx.Value(partialKey{}).(*partial)
	return p
}

func (p *partial) skips() bool { return p != nil && p.skipping.Load() }

// startSkipping reports whether a query that failed with err should be repeated without the unreachable shards.
func (p *partial) startSkipping(err error) bool {
	if p == nil || !errors.Is(err, errShardDown) {
		return false
	}
	p.skipping.Store(true)
	return true
}

// noteLateError records the error of a query that had begun to return rows.
func (p *partial) noteLateError(err error) {
	if p.startSkipping(err) {
		p.interrupted.Store(true)
	}
}

// mark updates a result if shards may have been skipped. The gap applies to every broker group and time, because the
// list of a shard's broker groups is stored on that shard.
func (p *partial) mark(answer *trail.Answer, reason *string, c *trail.Coverage) {
	if !p.skips() || *answer == trail.Failed {
		return
	}
	*reason = "the result is partial, because " + errShardDown.Error()
	c.Gaps = append([]trail.Gap{{Code: trail.GapShardDown, Reason: *reason}}, c.Gaps...)
	if *answer == trail.Nothing {
		*answer = trail.NotRecorded
	}
}

// errShardDown means that no replica of a shard is both reachable and up to date. ClickHouse does not report which shard
// it is, but Status names those that this node cannot reach.
var errShardDown = errors.New("a ClickHouse shard is unreachable or behind")

// asShardDown converts the errors for an unavailable shard to errShardDown. It returns other errors unchanged.
func (s *Store) asShardDown(err error) error {
	if hasCode(err, codeNoReplica, codeReplicasStale) {
		return errShardDown
	}
	if diedInQuery := s.o.sharded() && (lostOtherServer(err) || isCutOff(err)); diedInQuery {
		// The shard's death is inferred, so keep the evidence, which may also name the server.
		return fmt.Errorf("%w: %v", errShardDown, err)
	}
	return err
}

// lostOtherServer reports whether the server that runs a query lost its connection to a shard. A truncated file causes the
// same codes as a truncated packet, so the text has to decide.
func lostOtherServer(err error) bool {
	endedEarly := hasCode(err, codeReadAfterEOF, codeCannotReadAll) && strings.Contains(err.Error(), "while receiving packet from")
	return endedEarly || hasCode(err, codeSocketTimeout, codeNetwork)
}

// isCutOff reports whether the server that runs a query broke off its response without naming an error.
func isCutOff(err error) bool {
	if _, named := errors.AsType[*clickhouse.Exception](err); named || errors.Is(err, errDead) {
		return false
	}
	op, ok := errors.AsType[*net.OpError](err)
	wasReset := ok && op.Op == "read" && !op.Timeout()
	return wasReset || errors.Is(err, io.ErrUnexpectedEOF)
}
