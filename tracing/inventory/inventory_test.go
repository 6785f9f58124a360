package inventory

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse"
)

// These tests cover what the engine does to its directory by itself. The node's tests damage the files of a real engine.

const databaseID, tableID = "7a60522e-10d8-45e7-bb12-e3ec0c7b365a", "185b3f0e-dd27-4209-af10-59fc69ec85c5"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyUnexplainedAbsenceIsALoss(t *testing.T) {
	const listed = "20261201_2_2_0"
	for name, c := range map[string]struct {
		age  time.Duration
		adds string // a file that appears while the listed part vanishes
		lost bool
	}{
		"deleted":                    {lost: true},
		"merged":                     {adds: "20261201_1_3_1/count.txt"},
		"mutated":                    {adds: "20261201_2_2_0_5/count.txt"},
		"emptied by a mutation":      {adds: "mutation_5.txt"},
		"expired":                    {age: 2 * time.Hour},
		"other parts were merged":    {adds: "20261201_3_5_1/count.txt", lost: true},
		"another partition":          {adds: "20261202_1_3_1/count.txt", lost: true},
		"an earlier mutation":        {adds: "mutation_1.txt", lost: true},
		"the engine found it broken": {adds: "detached/broken-on-start_" + listed + "/count.txt", lost: true},
	} {
		root := t.TempDir()
		o := Options{Dir: filepath.Join(root, "engine"), File: filepath.Join(root, "inventory"), Damaged: filepath.Join(root, "damaged"),
			Database: "db", Permanent: func(string) bool { return true }, KeepFor: time.Hour, Retention: retention,
			Log: slog.New(slog.DiscardHandler)}
		write := func(text string, path ...string) {
			must(t, writeFile(filepath.Join(o.Dir, filepath.Join(path...)), []byte(text)))
		}
		table, at := storeDir(tableID), time.Now().Add(-c.age).UnixMicro()
		bound := string(binary.LittleEndian.AppendUint64(nil, uint64(at)))
		write("ATTACH DATABASE _ UUID '"+databaseID+"'", "metadata", "db.sql")
		write("ATTACH TABLE _ UUID '"+tableID+"'", storeDir(databaseID), "messages.sql")
		write(bound+bound, table, listed, "minmax_at.idx")
		write("1\t"+listed+"\tlost\n1\t20261201_9_9_0\tkept\nmalformed", table, "deduplication_logs", "log")
		v, err := Open(o)
		must(t, err, v.Accept("library", nil), os.RemoveAll(filepath.Join(o.Dir, table, listed)))
		if c.adds != "" {
			write("1", table, c.adds)
		}
		for range 2 { // a loss is reported once, and remembered until it is accepted
			v, err = Open(o)
			must(t, err, v.Repair("library"), v.Update())
			if got := v.Losses(); (len(got) == 1 && got[0].FromMicros == at) != c.lost || len(got) > 1 {
				t.Errorf("%s: the losses are %+v", name, got)
			}
		}
		tokens, err := os.ReadFile(filepath.Join(o.Dir, table, "deduplication_logs", "log"))
		if want := "1\t20261201_9_9_0\tkept\n"; c.lost && string(tokens) != want {
			t.Errorf("%s: the tokens are %q, want %q", name, tokens, want)
		}
		must(t, err, v.Accept("library", v.Losses()), v.Repair("library"))
		if len(v.Losses()) > 0 || v.NeedsRepair() {
			t.Errorf("%s: the loss is reported again", name)
		}
	}
}

// A fixture is a directory with one table, which has one listed part.
type fixture struct {
	*testing.T
	o    Options
	part string
}

func newFixture(t *testing.T, table string, age time.Duration) fixture {
	root := t.TempDir()
	f := fixture{T: t, part: filepath.Join(storeDir(tableID), "20261201_2_2_0"), o: Options{
		Dir: filepath.Join(root, "engine"), File: filepath.Join(root, "inventory"), Damaged: filepath.Join(root, "damaged"),
		Database: "db", Permanent: func(string) bool { return true }, KeepFor: time.Hour, Retention: retention,
		Log: slog.New(slog.DiscardHandler)}}
	bound := string(binary.LittleEndian.AppendUint64(nil, uint64(time.Now().Add(-age).UnixMicro())))
	f.define(databaseID, table, tableID)
	f.write(bound+bound, f.part, "minmax_at.idx")
	must(t, f.open().Accept("library", nil))
	return f
}

func (f fixture) write(text string, path ...string) {
	must(f.T, writeFile(filepath.Join(f.o.Dir, filepath.Join(path...)), []byte(text)))
}

func (f fixture) define(databaseID, table, tableID string) {
	f.write("ATTACH DATABASE _ UUID '"+databaseID+"'", "metadata", "db.sql")
	f.write("ATTACH TABLE _ UUID '"+tableID+"'", storeDir(databaseID), table+".sql")
}

func (f fixture) open() *Inventory {
	v, err := Open(f.o)
	must(f.T, err)
	return v
}

// repair repairs the directory as a new process would, and checks the number of losses.
func (f fixture) repair(losses int) {
	f.Helper()
	v := f.open()
	must(f.T, v.Repair("library"))
	if got := v.Losses(); len(got) != losses {
		f.Errorf("the losses are %+v, want %d", got, losses)
	}
}

func TestAnotherDatabaseIsLeftAlone(t *testing.T) {
	const otherDatabase, otherTable = "e40882db-dddf-40f7-86ce-564528c4974b", "63479690-c03d-47d1-b078-681fc3ea88b5"
	f := newFixture(t, "messages", 0)
	wantTable := func(id string) {
		t.Helper()
		f.repair(0)
		if d, err := readDefinitions(&f.o); err != nil || d.Tables["messages"] != storeDir(id) {
			t.Errorf("the tables are %v, want %s: %v", d.Tables, id, err)
		}
	}
	f.write("ATTACH DATABASE _ UUID '"+otherDatabase+"'", "metadata", "db.sql") // only a damaged ID
	wantTable(tableID)
	must(t, os.RemoveAll(f.o.Dir))
	f.define(otherDatabase, "messages", otherTable)
	wantTable(otherTable)
}

func TestAnotherNodeMayAlterATable(t *testing.T) {
	const last = "    `body_sum` UInt32 CODEC(NONE),\n"
	const saved = "ATTACH TABLE _ UUID '" + tableID + "'\n(\n    `id` String CODEC(ZSTD(1)),\n" + last +
		"    INDEX by_id id TYPE bloom_filter(0.001) GRANULARITY 1\n)\nENGINE = MergeTree\n" +
		"TTL toDateTime(appended) + toIntervalSecond(604800)\nSETTINGS index_granularity = 8192\n"
	for name, c := range map[string]struct {
		from, to     string
		kept, damage bool
	}{
		"new columns":          {from: last, to: last + clickhouse.AddedColumns, kept: true},
		"another retention":    {from: "604800", to: "204800"},
		"its recalculation":    {from: "8192", to: "8192, materialize_ttl_recalculate_only = 1"},
		"a damaged new column": {from: last, to: last + strings.Replace(clickhouse.AddedColumns, "Array", "Arrcy", 1), damage: true},
		"a damaged column":     {from: "UInt32", to: "UInt22", damage: true},
		"a missing column":     {from: last, damage: true},
		"a damaged retention":  {from: "604800", to: "60t800", damage: true},
	} {
		f := newFixture(t, "messages", 0)
		f.o.Migrations, f.o.AddedColumns = "messages", clickhouse.AddedColumns // so that damage empties the fixture's table
		path := filepath.Join(storeDir(databaseID), "messages.sql")
		f.write(saved, path)
		f.write("1", storeDir(tableID), "format_version.txt")
		must(t, f.open().Accept("library", nil))
		altered, want := strings.Replace(saved, c.from, c.to, 1), saved
		if c.kept {
			want = altered
		}
		f.write(altered, path)
		f.repair(0)
		if got, err := os.ReadFile(filepath.Join(f.o.Dir, path)); string(got) != want {
			t.Errorf("%s: the definition is %q (%v), want %q", name, got, err, want)
		}
		if _, err := os.Stat(filepath.Join(f.o.Dir, f.part)); (err != nil) != c.damage {
			t.Errorf("%s: the record of migrations was emptied: %t, want %t", name, err != nil, c.damage)
		}
	}
}

func TestAnotherEngineMayAddFilesToParts(t *testing.T) {
	f := newFixture(t, "messages", 0)
	must(t, f.open().Repair("newer"))
	f.write("x", f.part, "added.txt")
	must(t, f.open().Repair("newer"))
	f.repair(0)
	must(t, f.open().Accept("library", nil))
	f.write("y", f.part, "added.txt")
	f.repair(1)
}

func retention(table string) time.Duration { return clickhouse.Retention(table, time.Hour) }

func TestEachTableHasItsOwnRetention(t *testing.T) {
	for table, losses := range map[string]int{"messages": 0, "rollup_minute": 1, "ship_log": 1} {
		t.Run(table, func(t *testing.T) {
			f := newFixture(t, table, 2*time.Hour)
			must(t, os.RemoveAll(filepath.Join(f.o.Dir, f.part)))
			f.repair(losses)
		})
	}
}

func TestAnInterruptedRepairRemembersEmptiedParts(t *testing.T) {
	f := newFixture(t, "ship_log", 0)
	dir := filepath.Join(f.o.Dir, storeDir(tableID))
	f.write("", storeDir(tableID), "mutation_5.txt")
	must(t, os.RemoveAll(filepath.Join(f.o.Dir, f.part)), f.open().repairTable("ship_log", dir))
	f.repair(0)
}

func TestAnEmptyInventoryRemovesCondemnedParts(t *testing.T) {
	f := newFixture(t, "messages", 0)
	v := f.open()
	must(t, v.Reset())
	parts, err := v.Unlisted()
	for _, p := range parts {
		v.Condemn(p)
	}
	must(t, err, v.Repair("library"))
	f.repair(1)
}
