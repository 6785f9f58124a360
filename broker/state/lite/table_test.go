package lite

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// naive is a table that keeps everything simply.
type naive struct {
	topics []*naiveTopic // those first that were written to longest ago
	next   map[string]int32
	pos    int64
	millis int64
	seq    uint64
	sealed uint64
}

type naiveTopic struct {
	parent, name string
	id           int32
	rows         []queue.Row
	seqs         []uint64
	places       []Consumed
}

func (n *naive) find(parent, name string) *naiveTopic {
	for _, l := range n.topics {
		if l.parent == parent && l.name == name {
			return l
		}
	}
	return nil
}

func (n *naive) count(parent string) (count int) {
	for _, l := range n.topics {
		if l.parent == parent {
			count++
		}
	}
	return count
}

// Whatever happens, the table says what the naive one says, and so does the one that is restored from what it saved.
func TestTableIsWhatTheLogSays(t *testing.T) {
	for seed := range uint64(testenv.Size(4, 20, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runTable(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func runTable(t *testing.T, r *rand.Rand) {
	table, n := New(), &naive{next: map[string]int32{}, millis: 1_000_000, seq: 1}
	table.Segment(1)
	names := 1 + r.IntN(60)
	for step := range 1500 {
		parent, name := fmt.Sprint("p", r.IntN(2)), fmt.Sprint("session-", r.IntN(names))
		n.millis += r.Int64N(50)
		switch k := r.IntN(100); {
		case k < 70:
			store(t, table, n, parent, name)
		case k < 90:
			commit(table, n, parent, name, fmt.Sprint("g", r.IntN(4)), r.Int64N(30))
		case k < 92:
			n.seq++
			table.Segment(n.seq)
		case k < 94:
			n.sealed = n.seq - 1
			table.Sealed(n.sealed)
		case k < 96:
			expire(t, table, n, n.millis-r.Int64N(20_000))
		case k < 97:
			dropGroup(table, n, fmt.Sprint("g", r.IntN(4)))
		case k < 98 && r.IntN(5) == 0:
			table.DropTopic(parent)
			n.topics = slices.DeleteFunc(n.topics, func(l *naiveTopic) bool { return l.parent == parent })
			delete(n.next, parent)
		case k < 99:
			frozen := table.Snapshot()
			was := frozen.Encode()
			store(t, table, n, parent, name)
			if !bytes.Equal(frozen.Encode(), was) {
				t.Fatalf("step %d: a snapshot changed", step)
			}
		default:
			saved := table.Snapshot().Encode()
			table = New()
			if err := table.Restore(saved); err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
			if again := table.Snapshot().Encode(); !bytes.Equal(again, saved) {
				t.Fatalf("step %d: restored from %d bytes, saves %d others", step, len(saved), len(again))
			}
			n.sealed = n.seq // what was applied before is in sidecars
			n.seq++
			table.Segment(n.seq)
		}
		compare(t, table, n, r)
	}
}

func store(t *testing.T, table *Table, n *naive, parent, name string) {
	t.Helper()
	l := n.find(parent, name)
	if l == nil {
		id := table.NextID(parent, 0)
		if want := max(n.next[parent], message.LiteQueues); id != want {
			t.Fatalf("the next id of %s is %d, want %d", parent, id, want)
		}
		n.next[parent] = id + 1
		l = &naiveTopic{parent: parent, name: name, id: id}
	} else {
		n.topics = slices.DeleteFunc(n.topics, func(o *naiveTopic) bool { return o == l })
	}
	n.topics = append(n.topics, l)
	n.pos += 100
	row := queue.Row{Pos: n.pos, Size: 90, TagHash: int32(n.pos), Millis: n.millis, Sum: uint32(n.pos)}
	if err := table.Store(parent, []byte(name), l.id, int64(len(l.rows)), row); err != nil {
		t.Fatal(err)
	}
	l.rows, l.seqs = append(l.rows, row), append(l.seqs, n.seq)
}

func commit(table *Table, n *naive, parent, name, group string, to int64) {
	l, id := n.find(parent, name), int32(message.LiteQueues+9999)
	if l != nil {
		id = l.id
	}
	at := n.millis*1000 + to
	table.Commit(offset.Key{Group: group, Topic: parent, QueueID: id}, offset.Commit{Offset: to, AtMicros: at})
	if l == nil {
		return
	}
	c := Consumed{group, to, at}
	if i := slices.IndexFunc(l.places, func(p Consumed) bool { return p.Group == group }); i >= 0 {
		l.places[i] = c
	} else {
		l.places = append(l.places, c)
	}
}

func dropGroup(table *Table, n *naive, group string) {
	table.DropGroup(group)
	for _, l := range n.topics {
		l.places = slices.DeleteFunc(l.places, func(p Consumed) bool { return p.Group == group })
	}
}

func expire(t *testing.T, table *Table, n *naive, since int64) {
	t.Helper()
	var want []string
	n.topics = slices.DeleteFunc(n.topics, func(l *naiveTopic) bool {
		old := l.rows[len(l.rows)-1].Millis < since && l.parent == "p0"
		if old {
			want = append(want, fmt.Sprint(l.name, l.id, len(l.places)))
		}
		return old
	})
	var got []string
	for _, g := range table.Expire(func(parent string) int64 {
		if parent == "p0" {
			return since
		}
		return 0
	}) {
		got = append(got, fmt.Sprint(g.Name, g.ID, len(g.Groups)))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("expired %v, want %v", got, want)
	}
}

func compare(t *testing.T, table *Table, n *naive, r *rand.Rand) {
	t.Helper()
	if got := table.Total(); got != len(n.topics) {
		t.Fatalf("%d lite topics, want %d", got, len(n.topics))
	}
	for _, parent := range []string{"p0", "p1"} {
		if got, want := table.Count(parent), n.count(parent); got != want {
			t.Fatalf("%s has %d, want %d", parent, got, want)
		}
	}
	if len(n.topics) == 0 {
		return
	}
	written := int64(0)
	for _, l := range n.topics {
		if l.parent == "p0" {
			written += int64(len(l.rows))
		}
	}
	if _, got, _ := table.Totals("p0"); got != written {
		t.Fatalf("%d messages were written, want %d", got, written)
	}
	l := n.topics[r.IntN(len(n.topics))]
	got, ok := table.Find(l.parent, l.name)
	last := l.rows[len(l.rows)-1]
	want := Topic{Name: l.name, ID: l.id, End: int64(len(l.rows)), BornPos: l.rows[0].Pos, NewestPos: last.Pos,
		LastMillis: last.Millis}
	if !ok || got != want {
		t.Fatalf("%+v, want %+v", got, want)
	}
	comparePlaces(t, table, l)
	compareRows(t, table, n, l, r)
	if r.IntN(20) == 0 {
		compareOrder(t, table, n, l.parent)
	}
}

func comparePlaces(t *testing.T, table *Table, l *naiveTopic) {
	t.Helper()
	for g := range 4 {
		k := offset.Key{Group: fmt.Sprint("g", g), Topic: l.parent, QueueID: l.id}
		c, ok := table.Place(k)
		i := slices.IndexFunc(l.places, func(p Consumed) bool { return p.Group == k.Group })
		if ok != (i >= 0) || ok && (c.Offset != l.places[i].Offset || c.AtMicros != l.places[i].AtMicros) {
			t.Fatalf("%v is at %+v %v, want %+v", k, c, ok, l.places)
		}
	}
}

// compareRows: rows of segments that are sealed are not here, all others are.
func compareRows(t *testing.T, table *Table, n *naive, l *naiveTopic, r *rand.Rand) {
	t.Helper()
	kept := len(l.rows)
	for kept > 0 && l.seqs[kept-1] > n.sealed {
		kept--
	}
	from, count := r.IntN(len(l.rows)+2), 1+r.IntN(8)
	got, first := table.Rows(nil, l.parent, l.id, int64(from), count)
	var want []queue.Row
	if from >= kept && from < len(l.rows) {
		want = l.rows[from:min(from+count, len(l.rows))]
	}
	if !slices.Equal(got, want) {
		t.Fatalf("rows %d+%d of %d, %d sealed: %v, want %v", from, count, len(l.rows), kept, got, want)
	}
	if len(got) == 0 && from < kept && (first <= int64(from) || first > int64(kept) && from+count <= kept) {
		t.Fatalf("rows %d+%d of %d, %d sealed: the first one here is said to be %d", from, count, len(l.rows), kept,
			first)
	}
}

func compareOrder(t *testing.T, table *Table, n *naive, parent string) {
	t.Helper()
	at := len(n.topics)
	for got, places := range table.Snapshot().Newest(parent) {
		for at--; at >= 0 && n.topics[at].parent != parent; at-- {
		}
		if at < 0 || n.topics[at].name != got.Name || !slices.Equal(places, n.topics[at].places) {
			t.Fatalf("%s %v is not the next of %s", got.Name, places, parent)
		}
	}
	for at--; at >= 0; at-- {
		if n.topics[at].parent == parent {
			t.Fatalf("%s is missing", n.topics[at].name)
		}
	}
}

// A message that was formed before its lite topic was known to expire brings it back where it was.
func TestALateMessageBringsALiteTopicBack(t *testing.T) {
	table := New()
	row := queue.Row{Pos: 5000, Size: 90, Millis: 7}
	if err := table.Store("p", []byte("s"), message.LiteQueues+3, 12, row); err != nil {
		t.Fatal(err)
	}
	l, ok := table.Find("p", "s")
	if !ok || l.End != 13 || l.ID != message.LiteQueues+3 || table.NextID("p", 0) != message.LiteQueues+4 {
		t.Errorf("%+v %v, the next id is %d", l, ok, table.NextID("p", 0))
	}
	if err := table.Store("p", []byte("s"), l.ID, 14, row); err == nil {
		t.Error("offset 14 taken, the next one is 13")
	}
}

func TestIDsAreGivenAgainWhenAllWereGiven(t *testing.T) {
	table := New()
	last := int32(1<<31 - 1)
	for i, id := range []int32{message.LiteQueues, last} {
		if err := table.Store("p", fmt.Append(nil, i), id, 0, queue.Row{Pos: int64(i)}); err != nil {
			t.Fatal(err)
		}
	}
	if id := table.NextID("p", 0); id != message.LiteQueues+1 {
		t.Errorf("after the last id comes %d", id)
	}
}

func TestWhatIsNoSavedStateIsRefused(t *testing.T) {
	table := New()
	for i := range 5 {
		name := fmt.Append(nil, "session-", i)
		if err := table.Store("p", name, int32(message.LiteQueues+i), 0, queue.Row{Pos: int64(i),
			Millis: 9}); err != nil {
			t.Fatal(err)
		}
		table.Commit(offset.Key{Group: "g", Topic: "p", QueueID: int32(message.LiteQueues + i)},
			offset.Commit{Offset: 1})
	}
	saved := table.Snapshot().Encode()
	for n := 1; n < len(saved); n++ {
		if err := New().Restore(saved[:n]); !errors.Is(err, ErrSaved) {
			t.Errorf("%d of %d bytes: %v", n, len(saved), err)
		}
	}
	if err := New().Restore(append([]byte{9}, saved[1:]...)); !errors.Is(err, ErrSaved) {
		t.Errorf("version 9: %v", err)
	}
}

// A million lite topics must fit: the names of this test are UUIDs, as sessions have them, and one group has consumed
// each.
func TestMemory(t *testing.T) {
	const n = 200_000
	before := heap()
	table := New()
	table.Segment(1)
	for i := range n {
		name := fmt.Appendf(nil, "%08x-6b3f-4c43-9a3e-%012x", i, i)
		id := int32(message.LiteQueues + i)
		if err := table.Store("chats", name, id, 0, queue.Row{Pos: int64(i), Size: 300, Millis: int64(i)}); err != nil {
			t.Fatal(err)
		}
	}
	fresh := (heap() - before) / n
	for i := range n {
		k := offset.Key{Group: "agents", Topic: "chats", QueueID: int32(message.LiteQueues + i)}
		table.Commit(k, offset.Commit{Offset: 1, AtMicros: int64(i)})
	}
	consumed := (heap() - before) / n
	table.Sealed(1)
	rest := (heap() - before) / n
	t.Logf("bytes of each: %d with a new message, %d when it is consumed, %d at rest", fresh, consumed, rest)
	if fresh > 260 || consumed > 290 || rest > 230 {
		t.Errorf("more than planned")
	}
	runtime.KeepAlive(table)
}

func heap() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
