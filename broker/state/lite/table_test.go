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

// model is a simple reference implementation of Table.
type model struct {
	topics []*modelTopic // least recently written first
	next   map[string]int32
	pos    int64
	millis int64
	seq    uint64
	sealed uint64
}

type modelTopic struct {
	parent, name string
	id           int32
	rows         []queue.Row
	seqs         []uint64
	offsets      []ConsumerOffset
}

func (n *model) find(parent, name string) *modelTopic {
	for _, l := range n.topics {
		if l.parent == parent && l.name == name {
			return l
		}
	}
	return nil
}

func (n *model) count(parent string) (count int) {
	for _, l := range n.topics {
		if l.parent == parent {
			count++
		}
	}
	return count
}

// After any sequence of operations, including saving and restoring, the table must agree with the model.
func TestTableAgainstModel(t *testing.T) {
	for seed := range uint64(testenv.Size(4, 20, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runTable(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func runTable(t *testing.T, r *rand.Rand) {
	table, n := New(), &model{next: map[string]int32{}, millis: 1_000_000, seq: 1}
	table.StartSegment(1)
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
			table.StartSegment(n.seq)
		case k < 94:
			n.sealed = n.seq - 1
			table.DropSealedRows(n.sealed)
		case k < 96:
			expire(t, table, n, n.millis-r.Int64N(20_000))
		case k < 97:
			dropGroup(table, n, fmt.Sprint("g", r.IntN(4)))
		case k < 98 && r.IntN(5) == 0:
			table.DropTopic(parent)
			n.topics = slices.DeleteFunc(n.topics, func(l *modelTopic) bool { return l.parent == parent })
			delete(n.next, parent)
		case k < 99:
			frozen := table.Snapshot()
			was := frozen.Encode()
			store(t, table, n, parent, name)
			if !bytes.Equal(frozen.Encode(), was) {
				t.Fatalf("step %d: a later write modified the snapshot", step)
			}
		default:
			saved := table.Snapshot().Encode()
			table = New()
			if err := table.Restore(saved); err != nil {
				t.Fatalf("step %d: %v", step, err)
			}
			if again := table.Snapshot().Encode(); !bytes.Equal(again, saved) {
				t.Fatalf("step %d: the restored table saves different bytes (was %d long, now %d)",
					step, len(saved), len(again))
			}
			n.sealed = n.seq // after a restore, all earlier rows are in sidecars
			n.seq++
			table.StartSegment(n.seq)
		}
		compare(t, table, n, r)
	}
}

func store(t *testing.T, table *Table, n *model, parent, name string) {
	t.Helper()
	l := n.find(parent, name)
	if l == nil {
		id := table.NextID(parent, 0)
		if want := max(n.next[parent], message.LiteQueues); id != want {
			t.Fatalf("next ID of %s = %d, want %d", parent, id, want)
		}
		n.next[parent] = id + 1
		l = &modelTopic{parent: parent, name: name, id: id}
	} else {
		n.topics = slices.DeleteFunc(n.topics, func(o *modelTopic) bool { return o == l })
	}
	n.topics = append(n.topics, l)
	n.pos += 100
	row := queue.Row{Pos: n.pos, Size: 90, TagHash: int32(n.pos), Millis: n.millis, Sum: uint32(n.pos)}
	if err := table.Store(parent, []byte(name), l.id, int64(len(l.rows)), row); err != nil {
		t.Fatal(err)
	}
	l.rows, l.seqs = append(l.rows, row), append(l.seqs, n.seq)
}

func commit(table *Table, n *model, parent, name, group string, to int64) {
	l, id := n.find(parent, name), int32(message.LiteQueues+9999)
	if l != nil {
		id = l.id
	}
	at := n.millis*1000 + to
	table.Commit(offset.Key{Group: group, Topic: parent, QueueID: id}, offset.Commit{Offset: to, AtMicros: at})
	if l == nil {
		return
	}
	c := ConsumerOffset{group, to, at}
	if i := slices.IndexFunc(l.offsets, func(p ConsumerOffset) bool { return p.Group == group }); i >= 0 {
		l.offsets[i] = c
	} else {
		l.offsets = append(l.offsets, c)
	}
}

func dropGroup(table *Table, n *model, group string) {
	table.DropGroup(group)
	for _, l := range n.topics {
		l.offsets = slices.DeleteFunc(l.offsets, func(p ConsumerOffset) bool { return p.Group == group })
	}
}

func expire(t *testing.T, table *Table, n *model, since int64) {
	t.Helper()
	var want []string
	n.topics = slices.DeleteFunc(n.topics, func(l *modelTopic) bool {
		old := l.rows[len(l.rows)-1].Millis < since && l.parent == "p0"
		if old {
			want = append(want, fmt.Sprint(l.name, l.id, len(l.offsets)))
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

func compare(t *testing.T, table *Table, n *model, r *rand.Rand) {
	t.Helper()
	if got := table.Total(); got != len(n.topics) {
		t.Fatalf("%d lite topics, want %d", got, len(n.topics))
	}
	for _, parent := range []string{"p0", "p1"} {
		if got, want := table.Count(parent), n.count(parent); got != want {
			t.Fatalf("%s has %d lite topics, want %d", parent, got, want)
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
		t.Fatalf("Find = %+v, want %+v", got, want)
	}
	compareOffsets(t, table, l)
	compareRows(t, table, n, l, r)
	if r.IntN(20) == 0 {
		compareOrder(t, table, n, l.parent)
	}
}

func compareOffsets(t *testing.T, table *Table, l *modelTopic) {
	t.Helper()
	for g := range 4 {
		k := offset.Key{Group: fmt.Sprint("g", g), Topic: l.parent, QueueID: l.id}
		c, ok := table.Committed(k)
		i := slices.IndexFunc(l.offsets, func(p ConsumerOffset) bool { return p.Group == k.Group })
		if ok != (i >= 0) || ok && (c.Offset != l.offsets[i].Offset || c.AtMicros != l.offsets[i].AtMicros) {
			t.Fatalf("Committed(%v) = %+v, %v, want the group's entry in %+v", k, c, ok, l.offsets)
		}
	}
}

// compareRows checks that the table holds the rows of unsealed segments, and no others.
func compareRows(t *testing.T, table *Table, n *model, l *modelTopic, r *rand.Rand) {
	t.Helper()
	sealed := len(l.rows)
	for sealed > 0 && l.seqs[sealed-1] > n.sealed {
		sealed--
	}
	from, count := r.IntN(len(l.rows)+2), 1+r.IntN(8)
	got, first := table.Rows(nil, l.parent, l.id, int64(from), count)
	var want []queue.Row
	if from >= sealed && from < len(l.rows) {
		want = l.rows[from:min(from+count, len(l.rows))]
	}
	if !slices.Equal(got, want) {
		t.Fatalf("Rows(offset %d, count %d) of %d rows, %d of them sealed = %v, want %v",
			from, count, len(l.rows), sealed, got, want)
	}
	if len(got) == 0 && from < sealed && (first <= int64(from) || first > int64(sealed) && from+count <= sealed) {
		t.Fatalf("Rows(offset %d, count %d) of %d rows, %d of them sealed, returned the wrong first offset %d",
			from, count, len(l.rows), sealed,
			first)
	}
}

func compareOrder(t *testing.T, table *Table, n *model, parent string) {
	t.Helper()
	at := len(n.topics)
	for got, offsets := range table.Snapshot().Newest(parent) {
		for at--; at >= 0 && n.topics[at].parent != parent; at-- {
		}
		if at < 0 || n.topics[at].name != got.Name || !slices.Equal(offsets, n.topics[at].offsets) {
			t.Fatalf("lite topic %s with offsets %v is out of order or wrong in parent %s", got.Name, offsets, parent)
		}
	}
	for at--; at >= 0; at-- {
		if n.topics[at].parent == parent {
			t.Fatalf("%s is missing", n.topics[at].name)
		}
	}
}

// A message that was proposed before its lite topic expired recreates the lite topic with the same ID and offset.
func TestLateMessageRecreatesLiteTopic(t *testing.T) {
	table := New()
	row := queue.Row{Pos: 5000, Size: 90, Millis: 7}
	if err := table.Store("p", []byte("s"), message.LiteQueues+3, 12, row); err != nil {
		t.Fatal(err)
	}
	l, ok := table.Find("p", "s")
	if !ok || l.End != 13 || l.ID != message.LiteQueues+3 || table.NextID("p", 0) != message.LiteQueues+4 {
		t.Errorf("Find = %+v, %v with next ID %d, want the lite topic to end at offset 13 and keep its ID",
			l, ok, table.NextID("p", 0))
	}
	if err := table.Store("p", []byte("s"), l.ID, 14, row); err == nil {
		t.Error("Store accepted offset 14, but the next offset is 13")
	}
}

func TestIDsWrapAround(t *testing.T) {
	table := New()
	last := int32(1<<31 - 1)
	for i, id := range []int32{message.LiteQueues, last} {
		if err := table.Store("p", fmt.Append(nil, i), id, 0, queue.Row{Pos: int64(i)}); err != nil {
			t.Fatal(err)
		}
	}
	if id := table.NextID("p", 0); id != message.LiteQueues+1 {
		t.Errorf("NextID after the maximum = %d, want the lowest unused ID", id)
	}
}

func TestRestoreRejectsMalformedInput(t *testing.T) {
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
		if err := New().Restore(saved[:n]); !errors.Is(err, ErrMalformed) {
			t.Errorf("Restore of the first %d of %d bytes: got %v, want ErrMalformed", n, len(saved), err)
		}
	}
	if err := New().Restore(append([]byte{9}, saved[1:]...)); !errors.Is(err, ErrMalformed) {
		t.Errorf("Restore of version 9: got %v, want ErrMalformed", err)
	}
}

// TestMemory limits the memory per lite topic, so that a million of them fit. The names are UUIDs, like typical
// session IDs, and one group has an offset in each.
func TestMemory(t *testing.T) {
	const n = 200_000
	before := heap()
	table := New()
	table.StartSegment(1)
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
	table.DropSealedRows(1)
	rest := (heap() - before) / n
	t.Logf("bytes per lite topic: %d with a new message, %d after it is consumed, %d after the segment is sealed", fresh, consumed, rest)
	if fresh > 260 || consumed > 290 || rest > 230 {
		t.Errorf("memory per lite topic exceeds the limits of 260, 290 and 230 bytes")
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
