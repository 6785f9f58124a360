package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// cluster is a single-replica broker group, with a record of the messages sent to it.
type cluster struct {
	t    *testing.T
	s    *shard.Shard
	sent []sent
	rng  *rand.Rand
	// before, if set, is called each time a backup reads a chunk of entries.
	before func()
}

type sent struct {
	body string
	at   time.Time
}

func options(disk vfs.FS) shard.Options {
	return shard.Options{FS: disk, Dir: "data", ID: 1, SegmentBytes: seglog.MinSegmentBytes, Durable: true,
		Log: slog.New(slog.DiscardHandler)}
}

func openCluster(t *testing.T, disk vfs.FS) *cluster { return openClusterWith(t, options(disk)) }

func openClusterWith(t *testing.T, o shard.Options) *cluster {
	t.Helper()
	s, err := shard.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return &cluster{t: t, s: s, rng: rand.New(rand.NewPCG(1, 1))}
}

func newCluster(t *testing.T) *cluster { return newClusterWith(t, options(vfs.NewMem())) }

func newClusterWith(t *testing.T, o shard.Options) *cluster {
	c := openClusterWith(t, o)
	body, err := json.Marshal(catalog.NewTopic("orders", 4))
	if err == nil {
		err = c.s.Do(t.Context(), entry.KindTopicPut, body)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

var host = netip.MustParseAddrPort("10.1.2.3:10911")

// send stores n messages of about 1 kB, one at a time.
func (c *cluster) send(n int) {
	c.t.Helper()
	topic := c.s.Index().Lookup("orders")
	for range n {
		done, body := make(chan error, 1), fmt.Sprintf("%d %0*d", len(c.sent), c.rng.IntN(2000), 0)
		b := &shard.Batch{Done: func(b *shard.Batch) { done <- b.Err }}
		b.Put(shard.Item{Queue: topic.Queue(0)}, &message.Draft{Topic: []byte("orders"), Body: []byte(body),
			BornHost: host, StoreHost: host})
		c.s.Submit(b)
		err := <-done
		if err != nil {
			c.t.Fatal(err)
		}
		c.sent = append(c.sent, sent{body, time.Now()})
	}
}

// bodies returns the first retained offset and the bodies of all messages from there on.
func (c *cluster) bodies() (from int64, out []string) {
	c.t.Helper()
	q := c.s.Index().Lookup("orders").Queue(0)
	from, end, _ := q.Bounds()
	for at := from; at < end; {
		rows, err := q.Rows(nil, at, 100)
		if err != nil || len(rows) == 0 {
			c.t.Fatalf("rows at %d of %d: %v", at, end, err)
		}
		for _, r := range rows {
			v, err := c.s.StoredReader().Message(r.Pos, int32(r.Size))
			if err != nil || v.QueueOffset() != at {
				c.t.Fatalf("message %d: %v", at, err)
			}
			out = append(out, string(v.Body()))
			at++
		}
	}
	return from, out
}

// checkMessages checks that the cluster holds exactly the messages in want.
func (c *cluster) checkMessages(want []sent) {
	c.t.Helper()
	from, got := c.bodies()
	if from != 0 || len(got) != len(want) {
		c.t.Fatalf("got messages %d to %d, want 0 to %d", from, from+int64(len(got)), len(want))
	}
	for i := range got {
		if got[i] != want[i].body {
			c.t.Fatalf("message %d is %.20q, want %.20q", i, got[i], want[i].body)
		}
	}
}

// localMember is a Member that reads directly from a shard in this process.
type localMember struct {
	s      *shard.Shard
	before func() // called before each chunk of entries is read
	group  string
}

func wrapGone(err error) error {
	if errors.Is(err, seglog.ErrCompacted) || errors.Is(err, shard.ErrFileGone) {
		return fmt.Errorf("%w: %w", ErrGone, err)
	}
	return err
}

func (d localMember) String() string { return "the member" }

func (d localMember) State(context.Context, uint64) (ReplicaInventory, error) {
	h, err := d.s.BackupSource().Inventory()
	return ReplicaInventory{"test", d.group, h}, err
}

func (d localMember) Entries(_ context.Context, first, last uint64) ([]byte, error) {
	if d.before != nil {
		d.before()
	}
	b, err := d.s.BackupSource().Entries(first, last, 20_000)
	return b, wrapGone(err)
}

func (d localMember) Checkpoint(_ context.Context, applied uint64, off int64, length int) ([]byte, error) {
	b := make([]byte, length)
	return b, wrapGone(d.s.BackupSource().Checkpoint(applied, b, off))
}

func (d localMember) Letters(_ context.Context, of shard.LetterFileInfo, off int64, length int) ([]byte, error) {
	b := make([]byte, length)
	return b, wrapGone(d.s.BackupSource().Letters(of, b, off))
}

func (c *cluster) options(s objects.Store) Options {
	return Options{Store: s, Logf: c.t.Logf, Groups: []Source{c.source("broker-a")}}
}

func (c *cluster) source(name string) Source {
	return Source{Name: name,
		Members: func(context.Context) (Member, []Member, error) { return localMember{c.s, c.before, name}, nil, nil }}
}

func (c *cluster) backup(s objects.Store) *Result {
	c.t.Helper()
	m, err := Run(c.t.Context(), c.options(s))
	if err != nil {
		c.t.Fatal(err)
	}
	return m
}

// restored restores the state as of to from the store, and starts a cluster on it.
func restored(t *testing.T, s objects.Store, to time.Time) *cluster {
	t.Helper()
	disk := vfs.NewMem()
	c, err := Choose(t.Context(), s, to)
	if err == nil {
		_, err = Restore(t.Context(), s, c, &c.Groups[0], Target{Options: options(disk), Members: []uint64{1}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return openCluster(t, disk)
}

func store() *objects.DirStore { return objects.NewDirStore(vfs.NewMem(), "store") }

// Backups of a running cluster are incremental, contain everything acknowledged before they started, and can be
// restored to any earlier point in time.
func TestIncrementalBackups(t *testing.T) {
	c, s := newCluster(t), store()
	var counts []int
	for i := range 5 {
		c.send(40 + 60*i)
		counts = append(counts, len(c.sent))
		m := c.backup(s)
		if i > 2 && m.Copied > m.Bytes()*3/4 {
			t.Errorf("backup %d copied %d of %d bytes", i, m.Copied, m.Bytes())
		}
	}
	list, err := Names(t.Context(), s)
	if err != nil || len(list) != len(counts) {
		t.Fatalf("%v, %v", list, err)
	}
	restored(t, s, time.Time{}).checkMessages(c.sent)
	for range 12 {
		n := 1 + c.rng.IntN(counts[len(counts)-1]-1)
		restored(t, s, c.sent[n-1].at).checkMessages(c.sent[:n])
	}
	checked, err := Verify(t.Context(), s, t.Logf)
	if err != nil || len(checked.Bad) > 0 || checked.Backups != 5 {
		t.Errorf("%+v, %v", checked, err)
	}
}

// Restoring the newest backup includes all of a group's messages, even if another group's leader has a clock that is
// an hour behind.
func TestBackupWithClockSkew(t *testing.T) {
	o := options(vfs.NewMem())
	o.Now = func() time.Time { return time.Now().Add(-time.Hour) }
	a, b, s := newCluster(t), newClusterWith(t, o), store()
	a.send(100)
	b.send(100)
	_, err := Run(t.Context(), Options{Store: s, Logf: t.Logf,
		Groups: []Source{a.source("broker-a"), b.source("broker-b")}})
	if err != nil {
		t.Fatal(err)
	}
	restored(t, s, time.Time{}).checkMessages(a.sent)
}

// If retention deletes entries during a backup, the result reports them as lost and the backup contains the rest.
func TestRetentionDuringBackup(t *testing.T) {
	synctest.Test(t, testRetentionDuringBackup)
}

func testRetentionDuringBackup(t *testing.T) {
	o := options(vfs.NewMem())
	o.RetentionBytes = 4 * seglog.MinSegmentBytes
	c, s := newClusterWith(t, o), store()
	c.send(150)
	first, reads := c.s.First(), 0
	c.before = func() {
		reads++
		if reads != 2 {
			return
		}
		c.send(400)
		for end := time.Now().Add(time.Minute); c.s.First() == first && time.Now().Before(end); {
			time.Sleep(10 * time.Millisecond) // retention runs every 10 s
		}
	}
	m := c.backup(s)
	if len(m.Lost) != 1 || !strings.Contains(m.Lost[0], "retention deleted entries") {
		t.Fatalf("lost: %q", m.Lost)
	}
	from, want := c.bodies()
	again, got := restored(t, s, time.Time{}).bodies()
	if from != again || !slices.Equal(want, got) || from == 0 {
		t.Errorf("got messages from offset %d, count %d; want from %d, count %d", again, len(got), from, len(want))
	}
}

// failingMember is a Member that becomes unavailable partway through a backup.
type failingMember struct {
	localMember
	left *int // number of Entries calls that still succeed
}

func (l failingMember) Entries(ctx context.Context, first, last uint64) ([]byte, error) {
	*l.left--
	if *l.left < 0 {
		return nil, ErrUnavailable
	}
	return l.localMember.Entries(ctx, first, last)
}

// If a replica fails during a backup, the backup continues from another replica and copies nothing twice.
func TestReplicaFailsDuringBackup(t *testing.T) {
	c, s, left := newCluster(t), store(), 10
	c.send(500)
	o := c.options(s)
	o.Groups[0].Members = func(context.Context) (Member, []Member, error) {
		d := localMember{c.s, nil, "broker-a"}
		if left < 0 {
			return d, nil, nil
		}
		return d, []Member{failingMember{d, &left}}, nil
	}
	m, err := Run(t.Context(), o)
	if err != nil || left >= 0 || m.Copied != m.Bytes() {
		t.Fatalf("%d bytes were copied of %d: %v", m.Copied, m.Bytes(), err)
	}
	restored(t, s, time.Time{}).checkMessages(c.sent)
}

// A restored cluster accepts new messages. It counts as a different cluster, so its backups need a separate location.
func TestGroupWithoutLeaderDoesNotStopTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, s := newCluster(t), newCluster(t), store()
		down := Source{Name: "broker-a", Members: func(context.Context) (Member, []Member, error) { return nil, nil, nil }}
		run := func(first Source) (backups []string, err error) {
			b.send(5)
			time.Sleep(time.Minute)
			_, err = Run(t.Context(), Options{Store: s, Logf: t.Logf, Groups: []Source{first, b.source("broker-b")}})
			backups, _ = Names(t.Context(), s)
			return backups, err
		}
		if backups, err := run(down); !errors.Is(err, errNoLeader) || len(backups) != 0 {
			t.Fatalf("without an earlier backup of the group, got %q, %v", backups, err)
		}
		if _, err := run(a.source("broker-a")); err != nil {
			t.Fatal(err)
		}
		kept := a.s.Applied()
		a.send(5)
		if backups, err := run(down); !errors.Is(err, errNoLeader) || len(backups) != 2 {
			t.Fatalf("got %q, %v", backups, err)
		}
		plan, err := Choose(t.Context(), s, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]uint64{}
		for _, g := range plan.Groups {
			got[g.Name] = g.Applied
		}
		if len(got) != 2 || got["broker-a"] != kept || got["broker-b"] != b.s.Applied() {
			t.Errorf("a restore would reach the entries %v, want %d and %d", got, kept, b.s.Applied())
		}
	})
}

func TestRestoredClusterIsUsable(t *testing.T) {
	c, s := newCluster(t), store()
	c.send(200)
	c.backup(s)
	again := restored(t, s, time.Time{})
	again.sent = slices.Clone(c.sent)
	again.send(100)
	again.checkMessages(again.sent)
	_, err := Run(t.Context(), again.options(s))
	if err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Fatalf("%v", err)
	}
	other := store()
	again.backup(other)
	restored(t, other, time.Time{}).checkMessages(again.sent)
}

func TestChooseRejectsUncoveredTimes(t *testing.T) {
	c, s := newCluster(t), store()
	for when, want := range map[time.Time]string{{}: "has no backup", time.Now(): "has no backup"} {
		_, err := Choose(t.Context(), s, when)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", when, err)
		}
	}
	c.send(10)
	c.backup(s)
	for when, want := range map[time.Time]string{
		time.Now().Add(-time.Hour): "was created after", time.Now().Add(time.Hour): "make a new backup",
	} {
		_, err := Choose(t.Context(), s, when)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", when, err)
		}
	}
}

// Verify reports a damaged object and the backups that use it. The next backup replaces the object, which repairs the
// older backups too.
func TestDamageIsReportedAndRepaired(t *testing.T) {
	c, disk := newCluster(t), vfs.NewMem()
	s := objects.NewDirStore(disk, "store")
	c.send(300)
	first := c.backup(s)
	for _, o := range first.objects() {
		for what, corrupt := range map[string]func([]byte) []byte{
			"changed byte": func(b []byte) []byte { b[len(b)/2]++; return b },
			"short":        func(b []byte) []byte { return b[:len(b)-1] },
			"missing":      func([]byte) []byte { return nil },
		} {
			rewriteFile(t, disk, path.Join("store", o.Name), corrupt)
			checked, err := Verify(t.Context(), s, t.Logf)
			if err != nil || len(checked.Bad) != 1 || checked.Bad[0].Object != o.Name ||
				!slices.Contains(checked.Bad[0].Backups, first.Name) {
				t.Fatalf("%s of %s: %+v, %v", what, o.Name, checked, err)
			}
			c.send(1)
			c.backup(s)
			checked, err = Verify(t.Context(), s, t.Logf)
			if err != nil || len(checked.Bad) != 0 {
				t.Fatalf("%s: %s is still damaged after the next backup: %+v, %v", what, o.Name, checked, err)
			}
		}
	}
	restored(t, s, time.Time{}).checkMessages(c.sent)
}

func TestRecheckFindsDamagedObjects(t *testing.T) {
	for _, budget := range []int64{1 << 30, 1} { // recheck everything at once, or one object per backup
		c, disk := newCluster(t), vfs.NewMem()
		s := objects.NewDirStore(disk, "store")
		c.send(300)
		first := c.backup(s)
		segments := first.Groups[0].Segments
		rewriteFile(t, disk, path.Join("store", segments[len(segments)/2].Object.Name),
			func(b []byte) []byte { b[len(b)/2]++; return b })
		o, runs := c.options(s), 1
		o.Recheck = budget
		if budget == 1 {
			runs = len(first.objects())
		}
		for range runs {
			if _, err := Run(t.Context(), o); err != nil {
				t.Fatal(err)
			}
		}
		restored(t, s, time.Time{}).checkMessages(c.sent)
	}
}

func TestBackupOfStoppedReplica(t *testing.T) {
	for _, messages := range []int{1, 300} { // before and after the first checkpoint
		disk, s := vfs.NewMem(), store()
		c := newClusterWith(t, options(disk))
		c.send(messages)
		log, err := shard.OpenStopped(options(disk.Crash(c.rng)))
		if err != nil {
			t.Fatal(err)
		}
		_, err = Run(t.Context(), Options{Store: s, Logf: t.Logf,
			Groups: []Source{FromStopped("test", "broker-a", log, log.NewestMicros)}})
		if err := errors.Join(err, log.Close()); err != nil {
			t.Fatal(err)
		}
		restored(t, s, time.Time{}).checkMessages(c.sent)
	}
}

// gappedMember is a replica that has lost messages.
type gappedMember struct{ localMember }

func (d gappedMember) State(ctx context.Context, entry uint64) (ReplicaInventory, error) {
	h, err := d.localMember.State(ctx, entry)
	h.Missing = "a gap"
	return h, err
}

func TestBackupReportsMissingMessages(t *testing.T) {
	c := newCluster(t)
	c.send(1)
	intact := localMember{c.s, nil, "broker-a"}
	for incomplete, leader := range map[bool]Member{false: intact, true: gappedMember{intact}} {
		o := c.options(store())
		o.Groups[0].Members = func(context.Context) (Member, []Member, error) { return leader, []Member{gappedMember{intact}}, nil }
		if got, err := Run(t.Context(), o); err != nil || (got.Incomplete() != nil) != incomplete {
			t.Fatalf("got %+v, %v; want incomplete: %v", got, err, incomplete)
		}
		if got, err := Verify(t.Context(), o.Store, t.Logf); err != nil || (len(got.Bad) > 0) != incomplete {
			t.Errorf("verification returned %+v, %v; want incomplete: %v", got, err, incomplete)
		}
		restored(t, o.Store, time.Time{}).checkMessages(c.sent)
	}
}

func rewriteFile(t *testing.T, disk *vfs.Mem, name string, f func([]byte) []byte) {
	t.Helper()
	b, err := vfs.ReadFile(disk, name, 1<<30)
	if err == nil {
		b = f(b)
		err = disk.Remove(name)
	}
	if err == nil && b != nil {
		err = vfs.WriteFileAtomic(disk, name, b)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// When the store is full, earlier backups stay intact, and the next backup reuses the objects that were already
// copied.
func TestFullStore(t *testing.T) {
	c, disk := newCluster(t), vfs.NewMem()
	s := objects.NewDirStore(disk, "store")
	c.send(50)
	c.backup(s)
	before := slices.Clone(c.sent)
	c.send(1000)
	disk.SetCapacity(500_000)
	_, err := Run(t.Context(), c.options(s))
	if err == nil || !strings.Contains(err.Error(), "store is full; earlier backups are intact") {
		t.Fatalf("%v", err)
	}
	restored(t, s, time.Time{}).checkMessages(before)
	disk.SetCapacity(0)
	had := 0
	list, err := s.List(t.Context(), path.Join(groupDir("broker-a", c.s.Born()), "segments"))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range list {
		had += int(o.Size)
	}
	m := c.backup(s)
	if m.Copied+int64(had) > m.Bytes()+100_000 {
		t.Errorf("%d of %d bytes were already stored, but %d were copied", had, m.Bytes(), m.Copied)
	}
	restored(t, s, time.Time{}).checkMessages(c.sent)
}

// A backup does not read from the cluster faster than Options.Rate.
func TestRateLimit(t *testing.T) {
	synctest.Test(t, testRateLimit)
}

func testRateLimit(t *testing.T) {
	c := newCluster(t)
	c.send(150)
	o, start := c.options(store()), time.Now()
	o.Rate = 300_000
	m, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	// The last chunk is subtracted because there is no wait after it.
	least := time.Duration(float64(m.Copied-50_000) / float64(o.Rate) * float64(time.Second))
	if took := time.Since(start); took < least || least < 200*time.Millisecond {
		t.Errorf("%d bytes were copied in %v, want at least %v", m.Copied, took, least)
	}
}

// Concurrent backups to the same store do not interfere.
func TestConcurrentBackups(t *testing.T) {
	c, s := newCluster(t), store()
	c.send(500)
	errs := make(chan error, 3)
	for range cap(errs) {
		go func() {
			_, err := Run(t.Context(), c.options(s))
			errs <- err
		}()
	}
	for range cap(errs) {
		err := <-errs
		if err != nil {
			t.Error(err)
		}
	}
	checked, err := Verify(t.Context(), s, t.Logf)
	if err != nil || len(checked.Bad) != 0 || checked.Backups != cap(errs) {
		t.Fatalf("%+v, %v", checked, err)
	}
	restored(t, s, time.Time{}).checkMessages(c.sent)
}

// flakyStore is a store that truncates some reads, and leaves the object named hidden out of its listings.
type flakyStore struct {
	objects.Store
	rng    *rand.Rand
	hidden string
}

func (l *flakyStore) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	r, err := l.Store.Get(ctx, name, from, size)
	if err == nil && l.rng.IntN(5) == 0 {
		return io.NopCloser(io.LimitReader(r, 100)), nil
	}
	return r, err
}

func (l *flakyStore) List(ctx context.Context, folder string) ([]objects.Object, error) {
	list, err := l.Store.List(ctx, folder)
	return slices.DeleteFunc(list, func(o objects.Object) bool { return o.Name == l.hidden }), err
}

// If the store's listing omits the latest backup, a new backup builds on an older one and is still complete.
func TestStoreWithStaleListing(t *testing.T) {
	c, s := newCluster(t), store()
	c.send(200)
	c.backup(s)
	c.send(200)
	second := c.backup(s)
	c.send(200)
	old := &flakyStore{Store: s, rng: rand.New(rand.NewPCG(1, 1)), hidden: second.Name + manifestExt}
	l, err := Run(t.Context(), c.options(old))
	for err != nil { // retry after a truncated read was detected
		if !strings.Contains(err.Error(), "cannot read back") && !strings.Contains(err.Error(), "damaged") {
			t.Fatal(err)
		}
		l, err = Run(t.Context(), c.options(old))
	}
	checked, err := Verify(t.Context(), s, t.Logf)
	if err != nil || len(checked.Bad) != 0 || checked.Backups != 3 {
		t.Fatalf("%+v, %v", checked, err)
	}
	_ = l
	restored(t, s, time.Time{}).checkMessages(c.sent)
}

// Prune deletes objects a day after the last backup that references them is deleted.
func TestPruneDeletesUnreferencedObjects(t *testing.T) {
	c, s := newCluster(t), store()
	for range 4 {
		c.send(100)
		c.backup(s)
	}
	now := time.Now()
	pruned, err := Prune(t.Context(), s, RetentionPolicy{Newest: 2}, now)
	if err != nil || len(pruned.Deleted) != 2 || pruned.Objects != 0 || pruned.Waiting == 0 {
		t.Fatalf("%+v, %v", pruned, err)
	}
	waiting := pruned.Waiting
	pruned, err = Prune(t.Context(), s, RetentionPolicy{Newest: 2}, now.Add(23*time.Hour))
	if err != nil || len(pruned.Deleted) != 0 || pruned.Objects != 0 || pruned.Waiting != waiting {
		t.Fatalf("%+v, %v", pruned, err)
	}
	pruned, err = Prune(t.Context(), s, RetentionPolicy{Age: time.Hour}, now.Add(25*time.Hour))
	if err != nil || len(pruned.Deleted) != 1 || pruned.Objects != waiting {
		t.Fatalf("%+v of %d, %v", pruned, waiting, err)
	}
	checked, err := Verify(t.Context(), s, t.Logf)
	if err != nil || len(checked.Bad) != 0 || checked.Backups != 1 {
		t.Fatalf("%+v, %v", checked, err)
	}
	restored(t, s, time.Time{}).checkMessages(c.sent)
}

// A list of unreferenced objects whose name is not a time counts as expired, and must not make pruning fail.
func TestPruneWithMisnamedList(t *testing.T) {
	c, s := newCluster(t), store()
	c.send(100)
	c.backup(s)
	inUse, _, err := referenced(t.Context(), s)
	if err != nil || len(inUse) == 0 {
		t.Fatalf("got %d referenced objects, %v", len(inUse), err)
	}
	list, _ := json.Marshal(slices.Sorted(maps.Keys(inUse)))
	if err := s.Put(t.Context(), unreferencedDir+"/copy", bytes.NewReader(list), int64(len(list))); err != nil {
		t.Fatal(err)
	}
	if pruned, err := Prune(t.Context(), s, RetentionPolicy{Newest: 2}, time.Now()); err != nil || pruned.Objects != 0 {
		t.Fatalf("got %+v, %v; want nothing deleted", pruned, err)
	}
}

func TestParseRetentionPolicy(t *testing.T) {
	for text, want := range map[string]RetentionPolicy{"7": {Newest: 7}, "14d": {Age: 14 * 24 * time.Hour},
		"12h": {Age: 12 * time.Hour}} {
		if got, err := ParseRetentionPolicy(text); err != nil || got != want {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "0", "-1", "d", "0d", "x", "-3h"} {
		if got, err := ParseRetentionPolicy(text); err == nil {
			t.Errorf("invalid policy %q was parsed as %+v", text, got)
		}
	}
}

// fakeTrail is a TrailSource with a single table. rows holds its data by hour.
type fakeTrail struct {
	unavailable string
	rows        map[int64]string
	revision    int
	copied      int
}

func (h *fakeTrail) States(context.Context) ([]TrailState, error) {
	return []TrailState{{Unavailable: h.unavailable, Now: 1, ShippedTo: 1}}, nil
}

func (h *fakeTrail) Slices(context.Context) (out []TrailSlice, err error) {
	for _, hour := range slices.Sorted(maps.Keys(h.rows)) {
		out = append(out, TrailSlice{"messages", hour, uint64(len(h.rows[hour])), h.revision})
	}
	return out, nil
}

func (h *fakeTrail) Rows(_ context.Context, _ string, of TrailSlice, off int64) ([]byte, error) {
	if off == 0 {
		h.copied++
	}
	rest := h.rows[of.Hour][off:]
	return []byte(rest[:min(len(rest), 3)]), nil
}

// A backup copies only the hours of the trail that have grown. A point-in-time restore omits the hours that started
// after that time. A backup also succeeds if there is no trail to copy.
func TestTrailIsCopiedByHour(t *testing.T) {
	c, s := newCluster(t), store()
	c.send(10)
	hour := c.sent[0].at.Unix() / 3600 * 3600
	h := &fakeTrail{rows: map[int64]string{hour - 3600: "an old hour", hour: "this"}}
	o := c.options(s)
	o.Trail = h
	for _, copied := range []int{2, 3, 3, 3} {
		_, err := Run(t.Context(), o)
		if err != nil || h.copied != copied {
			t.Fatalf("%d hours were copied, want %d: %v", h.copied, copied, err)
		}
		h.rows[hour] = "this hour, later"
	}
	h.rows[hour+3600] = "the next"
	between := c.sent[9].at
	c.send(1)
	m, err := Run(t.Context(), o)
	if err != nil || len(m.Trail) != 3 {
		t.Fatalf("%+v, %v", m, err)
	}
	for to, want := range map[time.Time]string{{}: "this hour, later", between: "this"} {
		chosen, err := Choose(t.Context(), s, to)
		if n := len(chosen.Trail); err != nil || n != 3 && to.IsZero() || n != 2 && !to.IsZero() {
			t.Fatalf("%v: %+v, %v", to, chosen, err)
		}
		var out bytes.Buffer
		err = NewTrailCopier(s, 0).Copy(t.Context(), &chosen.Trail[1], &out)
		if err != nil {
			t.Fatal(err)
		}
		slow := NewTrailCopier(s, 1)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		for i := 0; i < 2 && err == nil; i++ {
			err = slow.Copy(ctx, &chosen.Trail[1], io.Discard)
		}
		cancel()
		if err == nil {
			t.Errorf("copied %d bytes twice within 50 ms at one byte per second", out.Len())
		}
		z, err := zstd.NewReader(&out)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(z)
		if err != nil || string(got) != want {
			t.Errorf("%q, %v", got, err)
		}
	}
	h.revision, h.copied = 1, 0
	for range 2 {
		if _, err = Run(t.Context(), o); err != nil || h.copied != 3 {
			t.Fatalf("after a new revision, %d hours were copied, want 3: %v", h.copied, err)
		}
	}
	h.unavailable = "a server keeps it"
	m, err = Run(t.Context(), o)
	if err != nil || len(m.Trail) != 0 {
		t.Fatalf("%+v, %v", m, err)
	}
}
