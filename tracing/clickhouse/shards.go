package clickhouse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ClickHouse/clickhouse-go/v2"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/trail"
)

// openShards opens one store for each shard. These stores only write, and they use the shard's own tables.
func (s *Store) openShards() error {
	for _, replicas := range s.o.shards() {
		shard, err := newStore(s.o, replicas)
		if err != nil {
			return err
		}
		shard.isShard = true
		s.shards = append(s.shards, shard)
	}
	return nil
}

// checkShardCount returns an error unless Options.Addr lists as many shards as the cluster has. If a broker group's
// shard were missing from the list, the group would look new, and its log would be shipped a second time.
func (s *Store) checkShardCount(ctx context.Context) error {
	if s.o.Cluster == "" {
		return nil
	}
	var shards uint64
	err := s.conn.QueryRow(ctx, "SELECT uniqExact(shard_num) FROM system.clusters WHERE cluster = {name:String}",
		arg("name", s.o.Cluster)).Scan(&shards)
	var e *clickhouse.Exception
	if errors.As(err, &e) && e.Code == codeAccessDenied {
		s.o.Log.Warn("cannot verify the number of shards in the ClickHouse cluster; grant SELECT on system.clusters")
		return nil
	}
	if listed := len(s.o.shards()); err == nil && shards > 0 && int(shards) != listed {
		err = fmt.Errorf("the number of shards is %d in ClickHouse cluster %s, but %d in trail.engine: list every shard "+
			"there, with commas between replicas and semicolons between shards", shards, s.o.Cluster, listed)
	}
	return err
}

// checkShardMacros returns an error unless Options.Addr groups the servers as their shard macros do. A block that is
// retried on another shard would be stored twice, and replicas that are listed as shards would be read twice. Servers that do
// not respond are not checked.
func (s *Store) checkShardMacros(ctx context.Context) error {
	if !s.o.sharded() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	type server struct {
		addr, macro string
		shard       int
	}
	var all []*server
	for shard, addrs := range s.o.shards() {
		for _, addr := range addrs {
			all = append(all, &server{addr: addr, shard: shard})
		}
	}
	s.onEachServer(slices.Concat(s.o.shards()...), func(i int, conn driver.Conn) {
		all[i].macro, _ = shardName(ctx, conn)
	})
	all = slices.DeleteFunc(all, func(one *server) bool { return one.macro == "" })
	for i, a := range all {
		for _, b := range all[i+1:] {
			switch {
			case a.shard == b.shard && a.macro != b.macro:
				return fmt.Errorf("trail.engine lists %s and %s as replicas, but their shard macros are %q and %q: put a "+
					"semicolon between shards", a.addr, b.addr, a.macro, b.macro)
			case a.shard != b.shard && a.macro == b.macro:
				return fmt.Errorf("trail.engine lists %s and %s as different shards, but both have the shard macro %q: "+
					"use a cluster that defines them as replicas, and put a comma between them", a.addr, b.addr, a.macro)
			}
		}
	}
	return nil
}

// onEachServer calls f concurrently with a connection to each of addrs, and waits.
func (s *Store) onEachServer(addrs []string, f func(i int, conn driver.Conn)) {
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			if conn, err := clickhouse.Open(s.o.driverOptions([]string{addr})); err == nil {
				defer conn.Close()
				f(i, conn)
			}
		})
	}
	wg.Wait()
}

// shardName returns a server's shard macro, which is part of the Keeper path of its replicated tables.
func shardName(ctx context.Context, conn driver.Conn) (name string, err error) {
	err = conn.QueryRow(ctx, "SELECT getMacro('shard')").Scan(&name)
	return name, err
}

// shardProblem describes the first unavailable shard. It returns "" if all shards are available.
func (s *Store) shardProblem() string {
	statuses := make([]trail.Status, len(s.shards))
	var wg sync.WaitGroup // the first call to Status waits for a ping
	for i, shard := range s.shards {
		wg.Go(func() { statuses[i] = shard.Status() })
	}
	wg.Wait()
	for i := range statuses {
		if !statuses[i].StoreUp {
			return fmt.Sprintf("%s is unavailable: %s", s.describeShard(i), statuses[i].StoreText)
		}
	}
	return ""
}

func (s *Store) describeShard(i int) string {
	return fmt.Sprintf("ClickHouse shard %d of %d (%s)", i+1, len(s.shards), strings.Join(s.shards[i].addrs, ", "))
}

// WriterOf returns the writer for a broker group's rows. In a sharded cluster, it sends all of them to one shard,
// because blocks and cuts rely on insert deduplication, which works only within a shard.
func (s *Store) WriterOf(broker string) trail.Writer {
	if len(s.shards) == 0 {
		return s
	}
	return &shardWriter{cluster: s, broker: broker}
}

// locate returns the shard of a broker group. A group stays on the shard that has its records, also after shards are
// added or reordered. A new group's shard depends only on its name, so that its replicas agree without coordination.
//
// An earlier release could write a group to several shards. The group then continues after its newest cut.
func (s *Store) locate(ctx context.Context, broker string) (int, error) {
	newest := make([][2]int64, len(s.shards)) // the times of the last cut and the last block
	errs := make([]error, len(s.shards))
	last := "((SELECT " + micros("max(at)") + " FROM " + s.o.Database + ".%s WHERE broker = {broker:String}))"
	sql := fmt.Sprintf("SELECT assumeNotNull"+last+", assumeNotNull"+last, "ship_cuts", "ship_log")
	var wg sync.WaitGroup
	for i, shard := range s.shards {
		wg.Go(func() {
			errs[i] = shard.own().query(forWriter(ctx), func(rows driver.Rows) error { return rows.Scan(&newest[i][0], &newest[i][1]) },
				sql, arg("broker", broker))
		})
	}
	wg.Wait()
	if top := slices.MaxFunc(newest, func(a, b [2]int64) int { return slices.Compare(a[:], b[:]) }); top != [2]int64{} {
		return slices.Index(newest, top), nil
	}
	for i, err := range errs {
		if err != nil {
			return 0, fmt.Errorf("cannot check whether %s has the rows of broker group %s: %w", s.describeShard(i), broker, err)
		}
	}
	return initialShard(broker, len(s.shards)), nil
}

// initialShard returns the shard for a new broker group. Unlike a hash, the sum of the name's bytes spreads a few
// consecutive names, such as broker-a, broker-b and broker-c, evenly.
func initialShard(broker string, shards int) int {
	sum := 0
	for _, c := range []byte(broker) {
		sum += int(c)
	}
	return sum % shards
}

// A shardWriter is the trail.Writer of one broker group in a sharded cluster. It locates the group's shard on first use.
type shardWriter struct {
	cluster *Store
	broker  string
	located atomic.Pointer[Store]
}

func (w *shardWriter) shard(ctx context.Context) (*Store, error) {
	if shard := w.located.Load(); shard != nil {
		return shard, nil
	}
	i, err := w.cluster.locate(ctx, w.broker)
	if err != nil {
		return nil, err
	}
	w.cluster.o.Log.Info("writing the trail to a shard", "broker", w.broker, "shard", w.cluster.describeShard(i))
	w.located.Store(w.cluster.shards[i])
	return w.cluster.shards[i], nil
}

func (w *shardWriter) NewBlock() trail.Block { return NewBlock() }

func (w *shardWriter) Write(ctx context.Context, token string, b trail.Block) error {
	shard, err := w.shard(ctx)
	if err != nil {
		return err
	}
	return shard.Write(ctx, token, b)
}

func (w *shardWriter) Record(ctx context.Context, token string, blocks []trail.Shipped) error {
	shard, err := w.shard(ctx)
	if err != nil {
		return err
	}
	return shard.Record(ctx, token, blocks)
}

func (w *shardWriter) Recorded(ctx context.Context, token string) (bool, error) {
	shard, err := w.shard(ctx)
	if err != nil {
		return false, err
	}
	return shard.Recorded(ctx, token)
}

func (w *shardWriter) LastCut(ctx context.Context, broker, group string) (trail.Cut, error) {
	shard, err := w.shard(ctx)
	if err != nil {
		return trail.Cut{}, err
	}
	return shard.LastCut(ctx, broker, group)
}

func (w *shardWriter) Decide(ctx context.Context, c trail.Cut) (trail.Cut, error) {
	shard, err := w.shard(ctx)
	if err != nil {
		return trail.Cut{}, err
	}
	return shard.Decide(ctx, c)
}

func (w *shardWriter) NewestOfLog(ctx context.Context, broker string, sinceMicros int64) (trail.Newest, error) {
	shard, err := w.shard(ctx)
	if err != nil {
		return trail.Newest{}, err
	}
	return shard.NewestOfLog(ctx, broker, sinceMicros)
}

func (w *shardWriter) NewestOfJournal(ctx context.Context, node, broker string) (trail.Newest, error) {
	shard, err := w.shard(ctx)
	if err != nil {
		return trail.Newest{}, err
	}
	return shard.NewestOfJournal(ctx, node, broker)
}
