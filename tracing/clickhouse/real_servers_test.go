//go:build exhaustive

package clickhouse

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// serverOptions returns the options of a store in a new database on a real server.
func serverOptions(t testing.TB) Options {
	t.Setenv(enginetest.AddressEnv, enginetest.Servers(t)[0])
	return testOptions(t)
}

// An ON CLUSTER statement returns a row for each server, and fails after some of them. The servers here cannot run one, so
// a query that fails after its first rows takes its place.
func TestServerErrorAfterStatus200(t *testing.T) {
	direct := serverOptions(t)
	s := open(t, rewriting(t, direct, func(sql string) string {
		if strings.Contains(sql, "ADD INDEX IF NOT EXISTS by_block") {
			return "SELECT randomString(1000), throwIf(number = 5000) FROM numbers(6000) SETTINGS max_block_size = 100"
		}
		return sql
	}))
	if err := s.Ready(t.Context()); err == nil {
		t.Error("the migration succeeded")
	}
	if n := count(t, s, "SELECT toUInt64(max(number)) FROM "+direct.Database+".migrations"); n != 5 {
		t.Errorf("migration %d is recorded as applied, want 5", n)
	}
}

// ClickHouse can report an unreachable shard after a stream's first rows. The query here raises that error itself.
func TestServerReportsAShardAfterStatus200(t *testing.T) {
	s := open(t, rewriting(t, serverOptions(t), func(sql string) string {
		return strings.Replace(sql, "SELECT 'replaced'", fmt.Sprintf("SELECT randomString(1000 + throwIf(number = 5000, 'down', toInt32(%d)))"+
			" FROM numbers(6000) SETTINGS max_block_size = 100, allow_custom_error_code_in_throwif = 1", codeReplicasStale), 1)
	}))
	rows := 0
	err := s.snapshot().stream(t.Context(), func(driver.Rows) error { rows++; return nil }, "SELECT 'replaced'")
	if rows == 0 || !errors.Is(err, errShardDown) {
		t.Errorf("got %d rows and %.300v", rows, err)
	}
}

func TestServerTakesLargeParameters(t *testing.T) {
	s := open(t, serverOptions(t))
	writeMessage(t, s, 1)
	topics := []string{"orders"}
	for i := range 20_000 {
		topics = append(topics, fmt.Sprintf("%%RETRY%%a-topic-with-a-long-name-'%d", i))
	}
	if err := s.Record(t.Context(), "hole", []trail.Shipped{{AtMicros: at, ToMicros: at, NotRecorded: 1, Topic: topics[9]}}); err != nil {
		t.Fatal(err)
	}
	if holes, err := s.searches().lastHoles(t.Context(), 0, at, topics...); err != nil || len(holes) != 1 {
		t.Errorf("got %v, %.300v", holes, err)
	}
	m, err := s.Search(t.Context(), trail.Query{Key: strings.Repeat("键", 50_000), FromMicros: at, ToMicros: at + 1e6})
	if err != nil || m.Answer == trail.Failed {
		t.Errorf("got %.300s, %.300v", m.Reason, err)
	}
}

// By default a table that is not replicated remembers no token, so the schema must set the window.
func TestServerRemembersTokens(t *testing.T) {
	s := open(t, serverOptions(t))
	writeMessage(t, s, 1)
	for i := range 120 {
		if err := s.Record(t.Context(), fmt.Sprint(i%110), []trail.Shipped{{AtMicros: at}}); err != nil {
			t.Fatal(err)
		}
	}
	writeMessage(t, s, 1)
	for sql, want := range map[string]uint64{"count() FROM %s.ship_log": 110, "count() FROM %s.messages": 1,
		"sum(count) FROM %s.rollup_minute": 1} {
		if got := count(t, s, fmt.Sprintf("SELECT "+sql, s.o.Database)); got != want {
			t.Errorf("%s = %d, want %d", sql, got, want)
		}
	}
}

func TestServerWithAReadOnlyTable(t *testing.T) {
	direct := serverOptions(t)
	s := open(t, rewriting(t, direct, func(sql string) string { return sql }))
	ready(t, s)
	behind := func() bool {
		c := s.Coverage(t.Context(), at, time.Now().UnixMicro())
		return slices.ContainsFunc(c.Gaps, func(g trail.Gap) bool { return g.Code == trail.GapBehind })
	}
	if behind() {
		t.Error("there is a gap without a read-only table")
	}
	mustExec(t, open(t, direct), "ATTACH TABLE %s.replicated UUID '7a60522e-10d8-45e7-bb12-e3ec0c7b365a' (x UInt8)"+
		" ENGINE = ReplicatedMergeTree('/tables/x', 'r') ORDER BY x", direct.Database)
	if !behind() {
		t.Error("there is no gap with a read-only table")
	}
}

// TestServerGrants runs a store as a user who has only the grants in the manual.
func TestServerGrants(t *testing.T) {
	manual, err := os.ReadFile("../../docs/trail.md")
	if err != nil {
		t.Fatal(err)
	}
	grants := regexp.MustCompile(`(?m)^GRANT .+ ON \S+`).FindAllString(string(manual), -1)
	const password = "p@ss/word?#&"
	addr := enginetest.NewServers(t, enginetest.User{Name: "server", Password: password, Grants: grants[:2]},
		enginetest.User{Name: "replicas", Password: password, Grants: grants})[0]
	for _, user := range []string{"server", "replicas"} {
		t.Run(user, func(t *testing.T) {
			o := Options{Addr: addr, User: user, Password: password, KeepFor: testKeepFor}
			mustExec(t, open(t, Options{Addr: addr}), "DROP DATABASE IF EXISTS contrail")
			if user == "replicas" {
				o = rewriting(t, o, func(sql string) string { return sql })
			}
			ready(t, open(t, o))
			o.KeepFor -= time.Hour
			s := open(t, o)
			writeMessage(t, s, 1)
			if _, err := s.Decide(t.Context(), trail.Cut{Broker: "broker-a", Seq: 1}); err != nil {
				t.Error(err)
			}
			if l, err := s.Lifecycle(t.Context(), "ID000001"); err != nil || l.Answer != trail.Found || s.mu.stale.denied {
				t.Errorf("got %+v, %v", l, err)
			}
			if changed, err := s.viewsChanged(t.Context()); err != nil || changed {
				t.Errorf("the views were not created: %v", err)
			}
			if o.Cluster != "" { // a member removes what these need, so go to the server itself
				o.Addr, o.Cluster = addr, enginetest.Sharded
				direct := open(t, o)
				count(t, direct, "SELECT count() FROM clusterAllReplicas('sharded', system.tables) WHERE getMacro('shard') != ''")
				count(t, direct, "SELECT count() FROM system.clusters")
				count(t, direct, "SELECT count() FROM system.macros, system.server_settings, system.databases")
				mustExec(t, direct, "%s", strings.Replace(createDistributed(&direct.o, "messages", "(id String)"), onCluster(&o), "", 1))
			}
		})
	}
}

// TestServerMacros compares checkMacros with what real servers say when they get a replicated table. They have no Keeper, so
// creating the tables fails in any case.
func TestServerMacros(t *testing.T) {
	grants := []string{"GRANT ALL ON contrail.*", "GRANT SELECT ON system.macros"}
	addrs := enginetest.NewServersWith(t, [2]string{"", "<macros><host>h2</host></macros>" +
		"<default_replica_path>/t/{database}/{table}</default_replica_path><default_replica_name>{host}</default_replica_name>"},
		enginetest.User{Name: "noMacros", Grants: grants[:1]}, enginetest.User{Name: "noSettings", Grants: grants})
	bare, custom := addrs[0], addrs[1]
	cluster := func(addr, user string) *Reader {
		return open(t, Options{Addr: addr, User: user, Cluster: "main", KeepFor: testKeepFor})
	}

	for _, addr := range []string{bare, custom + "," + bare} {
		s := cluster(addr, "")
		want := "ClickHouse server " + bare + " lacks macros that replicated tables need: define replica and shard"
		if err := s.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), custom) {
			t.Errorf("%s: got %v, want %q", addr, err, want)
		}
		if count(t, s, "SELECT count() FROM system.databases WHERE name = 'contrail'") > 0 {
			t.Errorf("%s: the database was created", addr)
		}
	}
	// A user who cannot see the server's settings is not stopped, because they may be custom ones.
	for name, s := range map[string]*Reader{"custom": cluster(custom, ""), "noMacros": cluster(custom, "noMacros"),
		"noSettings": cluster(custom, "noSettings")} {
		if err := s.checkMacros(t.Context()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	for addr, wantMissing := range map[string]bool{bare: true, custom: false} {
		s := cluster(addr, "")
		mustExec(t, s, "CREATE DATABASE probe")
		err := s.exec(t.Context(), "CREATE TABLE probe.t UUID '7a60522e-10d8-45e7-bb12-e3ec0c7b365b' (x UInt8)"+
			" ENGINE = ReplicatedMergeTree ORDER BY x")
		if got := err != nil && strings.Contains(err.Error(), "No macro"); got != wantMissing {
			t.Errorf("%s: got %v", addr, err)
		}
	}
}

// BenchmarkSampleDeadLetters measures the queries behind a comparison of dead letters. Run it with and without
// CONTRAIL_TEST_SERVERS and CONTRAIL_TEST_SHARDED.
func BenchmarkSampleDeadLetters(b *testing.B) {
	s := openPooled(b)
	write(b, s, "t", func(sink trail.Sink) {
		for i := range 8000 {
			addSampleRows(sink, i)
		}
	})
	q := trail.SampleQuery{Topic: "orders", Group: "billing", FromMicros: at, ToMicros: at + 120e6, Copies: trail.StateDead}
	team := restricted([]string{"orders", trail.DeadPrefix + "billing"}, "billing")
	for _, name := range []string{"admin", "team"} {
		b.Run(name, func(b *testing.B) {
			scope := team
			if name == "admin" {
				scope = trail.Everything
			}
			for b.Loop() {
				got, err := s.Read(scope).Sample(b.Context(), q)
				if err != nil || len(got.First) != 400 {
					b.Fatalf("%d first copies: %s %v", len(got.First), got.Reason, err)
				}
				b.ReportMetric(float64(got.Looked.RowsRead), "rows-read")
			}
		})
	}
}
