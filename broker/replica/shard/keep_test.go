package shard

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	lettersTopic = message.DeadPrefix + "billing"
	retriesTopic = message.RetryPrefix + "billing"
)

// letterGroup is a group with small segments and little room, whose dead letters are kept for a month.
func letterGroup(t *testing.T) *reparkedGroup {
	t.Helper()
	g := &reparkedGroup{t: t, fs: vfs.NewMem(), now: time.Now(), rng: rand.New(rand.NewPCG(1, 1))}
	g.opens(stepped(t, g.fs))
	g.s.opts.LetterRetention = 30 * 24 * time.Hour
	for _, name := range []string{"orders", lettersTopic, retriesTopic} {
		g.s.Command(entry.KindTopicPut, topicBody(t, name))
	}
	quiesce(t, g.s)
	return g
}

func (g *reparkedGroup) again() {
	g.t.Helper()
	g.restart()
	g.s.opts.LetterRetention = 30 * 24 * time.Hour
}

// put stores one message with a property in queue 0 of a topic, and gives its place.
func (g *reparkedGroup) put(topic, body, name, value string) (offset, pos int64) {
	g.t.Helper()
	q := g.s.Index().Lookup(topic).Queue(0)
	b := &Batch{Done: func(*Batch) {}}
	b.Put(Item{Queue: q}, &message.Draft{Topic: []byte(topic), Body: []byte(body), BornHost: host, StoreHost: host,
		Properties: message.AppendProperty(nil, name, value)})
	g.s.Submit(b)
	g.work(1)
	if b.Err != nil {
		g.t.Fatal(b.Err)
	}
	return b.Items[0].Offset, b.Items[0].Position
}

// past stores other messages until retention has taken a position.
func (g *reparkedGroup) past(pos int64) {
	g.t.Helper()
	for range 10 {
		if g.s.Log().FirstPos() > pos {
			return
		}
		g.write()
	}
	g.t.Fatalf("the log begins at %d, retention never took %d", g.s.Log().FirstPos(), pos)
}

// files are those of letters.
func (g *reparkedGroup) files() []string {
	g.t.Helper()
	names, err := g.fs.List("data")
	if err != nil {
		g.t.Fatal(err)
	}
	return slices.DeleteFunc(names, func(n string) bool { return !isLetters(n, 1<<40) })
}

// letters reads all dead letters by their offsets, and looks each up by its key.
func (g *reparkedGroup) letters() (bodies []string) {
	g.t.Helper()
	q := g.s.Index().Lookup(lettersTopic).Queue(0)
	from, end, _ := q.Bounds()
	for at := from; at < end; at++ {
		rows, err := q.Rows(nil, at, 1)
		if err != nil || len(rows) != 1 {
			g.t.Fatalf("letter %d of %d to %d: %d rows %v", at, from, end, len(rows), err)
		}
		v, err := g.s.StoredReader().Message(rows[0].Pos, int32(rows[0].Size))
		if err != nil || v.QueueOffset() != at {
			g.t.Fatalf("letter %d: %v", at, err)
		}
		if !slices.Equal(v, g.read(rows[0].Pos, rows[0].Size)) {
			g.t.Errorf("letter %d is read in two ways", at)
		}
		key := string(message.Property(v.Properties(), message.PropKeys))
		if found := g.find(lettersTopic, key); !slices.Equal(found, []int64{rows[0].Pos}) {
			g.t.Errorf("letter %d at %d is found by its key at %v", at, rows[0].Pos, found)
		}
		bodies = append(bodies, string(v.Body()))
	}
	return bodies
}

func (g *reparkedGroup) find(topic, key string) (positions []int64) {
	g.t.Helper()
	err := g.s.Index().Find(topic, key, 10, func(pos int64) (bool, bool) {
		positions = append(positions, pos)
		return true, true
	})
	if err != nil {
		g.t.Error(err)
	}
	return positions
}

// Dead letters outlive their segment, with their places and keys, and so does the first copy of one that was resent.
// Other messages go.
func TestLettersOutliveTheirSegments(t *testing.T) {
	g := letterGroup(t)
	_, order := g.put("orders", "an order", message.PropKeys, "o1")
	var want []string
	for i := range 5 {
		want = append(want, fmt.Sprint("letter ", i))
		g.put(lettersTopic, want[i], message.PropKeys, fmt.Sprint("k", i))
		_, retry := g.put(retriesTopic, "a retry", message.PropKeys, "r")
		_, resent := g.put(retriesTopic, "a copy", message.PropResentFrom, fmt.Sprint("letter-id-", i))
		g.past(resent)
		for range 3 { // also after restarts
			if _, err := g.s.RetainedLetter(order); !errors.Is(err, seglog.ErrCompacted) || order >= g.s.Log().FirstPos() {
				t.Fatalf("the order at %d, the log begins at %d: %v", order, g.s.Log().FirstPos(), err)
			}
			if got := g.letters(); !slices.Equal(got, want) {
				t.Fatalf("%q, expected %q", got, want)
			}
			if v, err := g.s.RetainedLetter(resent); err != nil || string(v.Body()) != "a copy" {
				t.Errorf("the copy: %v", err)
			}
			if found := g.find(retriesTopic, fmt.Sprint("letter-id-", i)); !slices.Equal(found, []int64{resent}) {
				t.Errorf("the copy at %d is found at %v", resent, found)
			}
			if _, err := g.s.RetainedLetter(retry); !errors.Is(err, seglog.ErrCompacted) {
				t.Errorf("a retry is kept: %v", err)
			}
			g.again()
		}
	}
	if n := len(g.files()); n < 2*len(want) {
		t.Errorf("%d files", n)
	}

	// After a month they go, the oldest first.
	q := g.s.Index().Lookup(lettersTopic).Queue(0)
	g.now = g.now.Add(31 * 24 * time.Hour)
	g.write()
	if from, end, _ := q.Bounds(); from != 5 || end != 5 {
		t.Errorf("after a month letters %d to %d are there", from, end)
	}
	if files := g.files(); len(files) > 0 {
		t.Errorf("%v were left", files)
	}
}

// A sidecar of letters that is lost or damaged is made again; letters that are damaged themselves go with those before
// them, and the rest is there.
func TestDamagedLetters(t *testing.T) {
	g := letterGroup(t)
	for i := range 3 {
		_, pos := g.put(lettersTopic, fmt.Sprint("letter ", i), message.PropKeys, fmt.Sprint("k", i))
		g.past(pos)
	}
	files := g.files()
	if len(files) != 6 {
		t.Fatal(files)
	}
	for i, n := range files {
		if strings.HasSuffix(n, ".dlx") {
			if i%2 == 1 {
				if err := g.fs.Remove("data/" + n); err != nil {
					t.Fatal(err)
				}
			} else if err := g.fs.Flip("data/"+n, 20, 1); err != nil {
				t.Fatal(err)
			}
		}
	}
	g.again()
	if got := fmt.Sprint(g.letters()); got != "[letter 0 letter 1 letter 2]" {
		t.Error(got)
	}
	b, err := vfs.ReadFile(g.fs, "data/"+files[2], 1<<20)
	if err == nil {
		err = g.fs.Flip("data/"+files[2], int64(len(b))-50, 1) // in the table of the second one
	}
	if err != nil {
		t.Fatal(err)
	}
	g.again()
	if got := fmt.Sprint(g.letters()); got != "[letter 2]" {
		t.Error(got)
	}
}

// All letters of a segment are copied, of whichever group, also where they are more than are looked up at once.
func TestAllLettersOfASegmentAreCopied(t *testing.T) {
	g := letterGroup(t)
	g.s.Command(entry.KindTopicPut, topicBody(t, message.DeadPrefix+"another"))
	quiesce(t, g.s)
	for _, topic := range []string{message.DeadPrefix + "another", lettersTopic} {
		b := batch(g.s.Index().Lookup(topic), nil, 50, g.rng, func(*Batch) {})
		g.s.Submit(b)
		g.work(1)
	}
	rows, err := g.s.letters.candidates(g.s.Log().Segments()[0], 7)
	if err != nil || len(rows) != 100 {
		t.Errorf("%d letters %v", len(rows), err)
	}
}

// A copy that was resent to a lite topic is kept, too, and found by its letter.
func TestCopiesInLiteTopicsAreKept(t *testing.T) {
	g := letterGroup(t)
	g.put(lettersTopic, "letter", message.PropKeys, "k")
	chats := catalog.NewTopic("chats", 4)
	chats.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite}
	body, err := json.Marshal(chats)
	if err != nil {
		t.Fatal(err)
	}
	g.s.Command(entry.KindTopicPut, body)
	quiesce(t, g.s)
	say := func(text, name, value string) int64 {
		t.Helper()
		props := message.AppendProperty(message.AppendProperty(nil, message.PropLiteTopic, "anna"), name, value)
		b := &Batch{Done: func(*Batch) {}}
		b.Put(Item{Queue: g.s.Index().Lookup("chats").Queue(message.LiteQueues), Lite: "anna"}, &message.Draft{
			Topic: []byte("chats"), Body: []byte(text), Properties: props, BornHost: host, StoreHost: host})
		g.s.Submit(b)
		g.work(1)
		if b.Err != nil {
			t.Fatal(b.Err)
		}
		return b.Items[0].Position
	}
	other := say("other", message.PropKeys, "k")
	resent := say("a copy", message.PropResentFrom, "letter-id")
	g.past(resent)
	for range 2 { // also after a restart
		if v, err := g.s.RetainedLetter(resent); err != nil || string(v.Body()) != "a copy" {
			t.Errorf("the copy: %v", err)
		}
		if found := g.find("chats", "letter-id"); !slices.Equal(found, []int64{resent}) {
			t.Errorf("the copy at %d is found at %v", resent, found)
		}
		if _, err := g.s.RetainedLetter(other); !errors.Is(err, seglog.ErrCompacted) {
			t.Errorf("another message of the lite topic is kept: %v", err)
		}
		g.again()
	}
}

// Letters that take more than half of the log's room go before their time, which is told.
func TestLettersTakeHalfOfTheRoom(t *testing.T) {
	g := letterGroup(t)
	for i := range 40 {
		g.put(lettersTopic, strings.Repeat("x", 60_000), message.PropKeys, fmt.Sprint("k", i))
		if i%4 == 0 {
			g.write()
		}
	}
	g.write()
	if n := int64(len(g.letters())); n == 0 || n*60_000 > 2*seglog.MinSegmentBytes {
		t.Errorf("%d letters", n)
	}
	if !slices.ContainsFunc(g.events,
		func(e map[string]string) bool { return e["code"] == journal.DeadLettersDropped }) {
		t.Errorf("%q", g.events)
	}
}

// A member that was away for long gets the letters, too.
func TestAMemberThatWasAwayGetsTheLetters(t *testing.T) {
	n := newTrio(t, 1, 2, 3)
	for _, s := range n.members {
		s.opts.LetterRetention, s.opts.RetentionBytes = 30*24*time.Hour, 4*seglog.MinSegmentBytes
	}
	lead := n.members[n.led()]
	for _, name := range []string{"orders", lettersTopic} {
		lead.Command(entry.KindTopicPut, topicBody(t, name))
		n.run(2)
	}
	var away uint64
	for _, id := range n.ids() {
		if n.members[id] != lead {
			away = id
		}
	}
	delete(n.members, away)
	rng := rand.New(rand.NewPCG(1, 1))
	letters := batch(lead.Index().Lookup(lettersTopic), nil, 10, rng, func(*Batch) {})
	lead.Submit(letters)
	n.run(2)
	later := time.Now()
	for range 40 {
		lead.Submit(batch(lead.Index().Lookup("orders"), nil, 30, rng, func(*Batch) {}))
		n.run(2)
		later = later.Add(time.Minute)
		for _, id := range n.ids() {
			n.members[id].Tick(later) // retention looks
		}
	}
	if pos := letters.Items[0].Position; pos >= lead.Log().FirstPos() {
		t.Fatalf("a letter at %d, the log begins at %d", pos, lead.Log().FirstPos())
	}
	n.start(away, n.disks[away].Kill(), 1, 2, 3)
	back := n.members[away]
	for range 300 {
		n.run(1)
		if back.Applied() >= lead.Applied() {
			break
		}
	}
	topic := back.Index().Lookup(lettersTopic)
	if topic == nil {
		t.Fatal("the member has no topic for them")
	}
	if got := checkQueues(t, back.Shard, topic); got != 10 {
		t.Errorf("%d letters", got)
	}
}
