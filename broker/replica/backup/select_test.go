package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const second = int64(1e6)

// story builds the arguments of Select from steps such as "10 backup a b" and "12 remove b", whose times are in seconds. In
// a backup, "a@5" is a group whose record is from an earlier time.
func story(t *testing.T, steps string) (backups []*Manifest, history []TopologyChange) {
	var p topology.Topology
	born := map[string]int64{}
	for step := range strings.SplitSeq(steps, ";") {
		var at int64
		words := strings.Fields(step)
		if _, err := fmt.Sscan(words[0], &at); err != nil {
			t.Fatal(err)
		}
		switch name := words[2]; words[1] {
		case "backup":
			m := &Manifest{Name: words[0]}
			for _, word := range words[2:] {
				moment := at
				name, stale, _ := strings.Cut(word, "@")
				_, _ = fmt.Sscan(stale, &moment)
				m.Groups = append(m.Groups, Group{Name: name, Born: max(second, born[name]), Moment: moment * second})
			}
			backups = append(backups, m)
			continue
		case "add":
			born[name] = at * second
			p.Groups = append(slices.Clone(p.Groups), topology.Group{Name: name, AddedAt: at * 1000})
		case "retire":
			p = p.Retire(name, at*1000)
		case "remove":
			p, _ = p.Retire(name, at*1000).RemoveGroup(name, at*1000, true)
		}
		history = append(history, TopologyChange{at * second, p})
	}
	return backups, history
}

func TestSelect(t *testing.T) {
	const removed = "10 backup a b; 20 backup a b; 25 remove b; 30 backup a; 40 backup a"
	const between = "10 backup a; 12 add c; 16 remove c; 20 backup a"
	for _, c := range []struct {
		name, steps string
		to          int64 // in seconds; 0 for the newest backup
		want        string
		lacks       []Lack
	}{
		{"removed after a later backup", removed, 15, "a:20 b:20", nil},
		{"at the last backup of the group", removed, 20, "a:20 b:20", nil},
		{"after the last backup of the group", removed, 22, "", []Lack{{"b", 20 * second, true, 25 * second}}},
		{"at the removal", removed, 25, "a:30 -b", nil},
		{"long after the removal", removed, 35, "a:40 -b", nil},
		{"newest backup after the removal", removed, 0, "a:40 -b", nil},
		{"the leaders' moments differ", "10 backup a@9 b; 15 remove b; 20 backup a", 10, "a:20 b:10", nil},
		{"its backups are pruned", "25 remove b; 30 backup a", 22, "", []Lack{{"b", 0, false, 25 * second}}},
		{"added and removed between two backups", between, 14, "", []Lack{{"c", 12*second - 1, false, 16 * second}}},
		{"before such a group", between, 11, "a:20", nil},
		{"after such a group", between, 17, "a:20 -c", nil},
		{"added after that time", "10 backup a; 15 add c; 20 backup a c", 12, "a:20", nil},
		{"added, backed up and removed", "5 add c; 10 backup a c; 15 remove c; 20 backup a", 12, "",
			[]Lack{{"c", 10 * second, true, 15 * second}}},
		{"only retired", "5 retire b; 10 backup a b", 0, "a:10 b:10 ~b", nil},
		{"retired after that time", "5 retire b; 10 backup a b", 4, "a:10 b:10", nil},
		{"removed during the backup", "10 remove b; 10 backup a b", 0, "a:10 -b", nil},
		{"the meta group had no leader after the removal", "10 backup a b c; 20 backup c a@10", 0, "c:20 a:20 b:10", nil},
		{"the newest backup missed an added group", "5 add c; 10 backup a c; 20 backup a; 30 backup a", 0, "a:30 c:10", nil},
		{"only a later backup has it", "5 add c; 10 backup a c; 20 backup a; 30 backup a c", 15, "a:20 c:30", nil},
		{"deleted from the configuration", "10 backup a b; 20 backup a", 0, "a:20", nil},
		{"deleted from it around that time", "10 backup a b; 20 backup a", 15, "", []Lack{{"b", 10 * second, true, 0}}},
		{"deleted from it long before", "10 backup a b; 20 backup a; 30 backup a", 25, "a:30", nil},
		{"no backup has an added group", "5 add c; 10 backup a", 0, "", []Lack{{"c", 5*second - 1, false, 0}}},
		{"no backup has a retired group", "5 retire b; 10 backup a", 0, "", []Lack{{"b", 0, false, 0}}},
		{"before a group that no backup has", "5 add c; 10 backup a", 4, "a:10", nil},
	} {
		backups, history := story(t, c.steps)
		to := c.to * second
		if to == 0 {
			to = Newest
		}
		s, err := Select(backups, history, to)
		if lack, ok := errors.AsType[*LackError](err); ok && reflect.DeepEqual(lack.Groups, c.lacks) {
			name := c.lacks[0].Group
			s, err := Select(backups, history, to, name)
			if err != nil || len(s.Groups) != 1 || !strings.Contains(lack.Error(), "--without-group "+name) {
				t.Fatalf("%s, without %s: got %+v, %v after %v", c.name, name, s, err, lack)
			}
			if r := s.Topology.Retired[name]; !r.Removed || !r.Forced || r.RemovedAt != s.To/1000 || len(s.Topology.Groups)+len(s.Unknown) > 0 {
				t.Errorf("%s, without %s: got %+v", c.name, name, s)
			}
			continue
		}
		if err != nil || c.lacks != nil {
			t.Errorf("%s: got %#v, want the lacks %v", c.name, err, c.lacks)
			continue
		}
		var got []string
		for _, g := range s.Groups {
			got = append(got, g.Name+":"+g.From.Name)
			if s.To > g.Moment {
				t.Errorf("%s: the restore claims to be complete up to %d, but %s ends at %d", c.name, s.To, g.Name, g.Moment)
			}
		}
		for name, r := range s.Topology.Retired {
			got = append(got, map[bool]string{true: "-", false: "~"}[r.Removed]+name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", c.name, got, c.want)
		}
	}
}

// After a restore by release 0.6.0, a removed group ran again, and the log still has its removal.
func TestSelectKeepsGroupThatWasCreatedAgain(t *testing.T) {
	history := []TopologyChange{{5 * second, topology.Topology{Retired: map[string]topology.Retirement{"b": {Since: 4000, Removed: true}}}}}
	for born, want := range map[int64]int{2 * second: 1, 8 * second: 2} {
		m := &Manifest{Groups: []Group{{Name: "a", Born: born, Moment: 10 * second}, {Name: "b", Born: born, Moment: 10 * second}}}
		s, err := Select([]*Manifest{m}, history, 9*second)
		if err != nil || len(s.Groups) != want || len(s.Topology.Retired) != 2-want {
			t.Errorf("born at %d: got %+v, %v; want %d groups", born, s, err, want)
		}
	}
}

func (c *cluster) setTopology(p topology.Topology) {
	c.t.Helper()
	topic := catalog.NewTopic(topology.Topic, 1)
	topic.Attributes = map[string]string{topology.Attribute: string(p.Encode())}
	body, err := json.Marshal(topic)
	if err == nil {
		err = c.s.Do(c.t.Context(), entry.KindTopicPut, body)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// removal is a store with a backup from before and one from after the removal of broker-b, as release 0.6.0 recorded it.
type removal struct {
	disk          *vfs.Mem
	store         objects.Store
	a, b          *cluster
	first, last   *Result
	before, after time.Time // the removal, and between the backups
}

// newRemoval sends filler messages around the removal, so that checkpoints can fall between the steps.
func newRemoval(t *testing.T, filler int) *removal {
	r := &removal{disk: vfs.NewMem(), a: newCluster(t), b: newCluster(t)}
	r.store = objects.NewDirStore(r.disk, "store")
	pass := func() time.Time {
		time.Sleep(time.Second + 137*time.Microsecond)
		r.a.send(filler)
		defer time.Sleep(time.Second)
		return time.Now()
	}
	r.b.send(5)
	pass()
	r.a.setTopology(topology.Topology{Version: 1, Leaders: map[string]uint64{"broker-a": 3}})
	pass()
	var err error
	r.first, err = Run(t.Context(), Options{Store: r.store, Logf: t.Logf, Groups: []Source{r.a.source("broker-a"), r.b.source("broker-b")}})
	if err != nil {
		t.Fatal(err)
	}
	r.before = pass()
	r.a.setTopology(topology.Topology{Version: 2, Drained: map[uint64]topology.Drain{1: {}},
		Retired: map[string]topology.Retirement{"broker-b": {Since: time.Now().UnixMilli(), Removed: true}}})
	r.after = pass()
	pass()
	r.last = r.a.backup(r.store)
	return r
}

func TestRestoreAroundRemoval(t *testing.T) {
	for _, filler := range []int{1, 100} {
		synctest.Test(t, func(t *testing.T) { testRestoreAroundRemoval(t, filler) })
	}
}

func testRestoreAroundRemoval(t *testing.T, filler int) {
	r := newRemoval(t, filler)
	_, err := Choose(t.Context(), r.store, r.before)
	lack, ok := errors.AsType[*LackError](err)
	if !ok || len(lack.Groups) != 1 || lack.Groups[0].Group != "broker-b" {
		t.Fatalf("got %v, want a lack of broker-b", err)
	}
	advice := strings.Split(err.Error(), "--to ")[1:]
	if len(advice) != 2 {
		t.Fatalf("got %v, want two times to choose from", err)
	}
	var advised []time.Time
	for _, text := range advice {
		at, err := parse.Time(strings.Fields(text)[0], time.Now())
		if err != nil {
			t.Fatal(err)
		}
		advised = append(advised, at)
	}
	plan, err := Choose(t.Context(), r.store, advised[0])
	if err != nil || len(plan.Groups) != 2 || len(plan.Topology.Retired) != 0 {
		t.Fatalf("got %+v, %v; want both groups", plan, err)
	}
	disk := vfs.NewMem()
	if _, err := Restore(t.Context(), r.store, plan, &plan.Groups[1], Target{Options: options(disk), Members: []uint64{1}}); err != nil {
		t.Fatal(err)
	}
	openCluster(t, disk).checkMessages(r.b.sent)

	for _, to := range []time.Time{advised[1], r.after, {}} {
		plan, err := Choose(t.Context(), r.store, to)
		if err != nil || len(plan.Groups) != 1 || plan.Meta != "broker-a" || !plan.Topology.Retired["broker-b"].Removed {
			t.Fatalf("%v: got %+v, %v; want broker-b to stay removed", to, plan, err)
		}
		disk, want := vfs.NewMem(), plan.Topology.Restored(nil, []uint64{1})
		_, err = Restore(t.Context(), r.store, plan, &plan.Groups[0], Target{Options: options(disk), Members: []uint64{1}, Topology: want})
		if err != nil {
			t.Fatal(err)
		}
		stored, _ := openCluster(t, disk).s.Catalog().Topic(topology.Topic)
		if got := stored.Attributes[topology.Attribute]; got != string(want.Encode()) {
			t.Errorf("%v: the restored log has the topology %s, want %s", to, got, want.Encode())
		}
	}
}

func TestRestoreWithoutAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRemoval(t, 1)
		plan, err := Choose(t.Context(), r.store, r.before, "typo", "broker-b")
		if err != nil || len(plan.Groups) != 1 || !plan.Topology.Retired["broker-b"].Forced || !slices.Equal(plan.Unknown, []string{"typo"}) {
			t.Errorf("got %+v, %v", plan, err)
		}
		if _, err := Choose(t.Context(), r.store, r.after, "broker-a"); err == nil {
			t.Error("the meta group can be left out")
		}
	})
}

// The objects of a removed group are deleted with its last backup, and not before. A restore then still knows what it lacks.
func TestPruneAfterRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRemoval(t, 100)
		for _, keep := range []int{2, 1} {
			for _, later := range []time.Duration{0, 25 * time.Hour} {
				if _, err := Prune(t.Context(), r.store, RetentionPolicy{Newest: keep}, time.Now().Add(later)); err != nil {
					t.Fatal(err)
				}
			}
			left, err := r.store.List(t.Context(), path.Dir(r.first.Groups[1].Segments[0].Object.Name))
			if err != nil || (len(left) > 0) != (keep == 2) {
				t.Errorf("keeping %d backups left %v, %v", keep, left, err)
			}
		}
		_, err := Choose(t.Context(), r.store, r.before)
		if lack, ok := errors.AsType[*LackError](err); !ok || lack.Groups[0].BackedUp {
			t.Errorf("got %v, want a lack of broker-b", err)
		}
	})
}

// A restore to an earlier time is the way around damage at the end of the log.
func TestDamageAfterTheChosenTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRemoval(t, 100)
		g := r.last.Groups[0]
		for _, o := range []Object{g.Checkpoint.Object, g.Segments[len(g.Segments)-1].Object} {
			rewriteFile(t, r.disk, path.Join("store", o.Name), func(b []byte) []byte { b[len(b)/2]++; return b })
		}
		if _, err := Choose(t.Context(), r.store, time.Time{}); !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v for the newest backup, want damage", err)
		}
		plan, err := Choose(t.Context(), r.store, r.after.Add(-time.Millisecond))
		if err != nil || !plan.Topology.Retired["broker-b"].Removed {
			t.Errorf("got %+v, %v; want broker-b to stay removed", plan, err)
		}
	})
}

// A stale broker group that is left out does not hold back the others.
func TestSelectWithoutAStaleGroup(t *testing.T) {
	backups, history := story(t, "5 add c; 10 backup a c; 20 backup a c@10")
	if _, err := Select(backups, history, 15*second); err == nil || !strings.Contains(err.Error(), "broker group c ") {
		t.Errorf("got %v, want an error that names the stale group", err)
	}
	for to, want := range map[int64]int64{15 * second: 15 * second, Newest: 20 * second} {
		if s, err := Select(backups, history, to, "c"); err != nil || s.To != want || len(s.Groups) != 1 {
			t.Errorf("to %d: got %+v, %v; want one group up to %d", to, s, err, want)
		}
	}
}

func TestMetaGroupOfABackupWithoutTopology(t *testing.T) {
	for _, steps := range []string{"10 backup c b", "12 add a; 20 backup a c b@10"} {
		if backups, _ := story(t, steps); firstConfigured(backups[0]) != "b" {
			t.Errorf("%s: got %s, want b", steps, firstConfigured(backups[0]))
		}
	}
}
