package share

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

var seeds = flag.Int("seeds", 2000, "number of random releases")

// A consumer behaves like Java's push consumer: it commits its first unfinished message, and never a lower offset than before.
type consumer struct {
	id        string
	tags      int // a bit for each
	assigned  bool
	offset    int64
	committed int64
	buffer    []int64
}

// world is one queue, whose consumers come, go and change their subscriptions while responses are lost and leaders fail.
type world struct {
	*rand.Rand
	now     int64
	ordered bool
	calm    bool
	bug     string

	tags    []int // by offset
	members []*consumer
	cohorts []int // their tags
	queue   *Queue
	stored  int64 // the group's offset in the log
	joined  int

	handled   map[int64]int
	buried    map[int64]bool
	burying   []int64
	filtered  map[int64]bool
	owed      map[int64]bool // since the last failover, a reader has seen it while a member subscribed to it
	firstOpen int64          // all earlier messages are done
	failure   string
}

func (w *world) fail(format string, args ...any) {
	if w.failure == "" {
		w.failure = fmt.Sprintf(format, args...)
	}
}

// regroup tells the queue about the members, and assigns it to one member of each cohort.
func (w *world) regroup() {
	w.cohorts = nil
	var ids [][]string
	for _, c := range w.members {
		i := slices.Index(w.cohorts, c.tags)
		if i < 0 {
			i, w.cohorts, ids = len(ids), append(w.cohorts, c.tags), append(ids, nil)
		}
		ids[i] = append(ids[i], c.id)
		if isOwner := len(ids[i]) == 1; !isOwner && c.assigned {
			w.commit(c)
			c.assigned, c.buffer = false, nil
		}
	}
	for _, one := range ids {
		slices.Sort(one)
	}
	w.queue.Regroup(ids, w.now)
}

func (w *world) isOwner(c *consumer) bool {
	return w.members[slices.IndexFunc(w.members, func(m *consumer) bool { return m.tags == c.tags })] == c
}

func (w *world) commit(c *consumer) {
	if !c.assigned {
		return
	}
	if c.committed = max(c.committed, slices.Min(append(slices.Clone(c.buffer), c.offset))); w.bug == "a commit finishes every message before it" {
		w.queue.advance(c.committed)
	}
	w.queue.Commit(c.id, c.committed)
}

func (w *world) pull(c *consumer) {
	if !w.isOwner(c) {
		return
	}
	if !c.assigned {
		c.offset = w.queue.Tell(c.id)
		c.assigned, c.committed = true, c.offset
	}
	w.commit(c)
	w.queue.Update(w.now, 0, func(string) bool { return false })
	turn := w.queue.Begin(Pull{Client: c.id, Offset: c.offset, Now: w.now, Ordered: w.ordered})
	var got []int64
	last := Pass
	for at := turn.From(); at < int64(len(w.tags)) && len(got) < 4 && last != Stop && last != Move; at++ {
		wants := func(cohort int) bool { return w.cohorts[cohort]&w.tags[at] != 0 }
		if w.bug == "only the reader's filter counts" {
			wants = func(cohort int) bool { return cohort == turn.Cohort && c.tags&w.tags[at] != 0 }
		}
		isWanted := slices.ContainsFunc(w.cohorts, func(tags int) bool { return tags&w.tags[at] != 0 })
		switch last = turn.Decide(at, wants); last {
		case Deliver:
			got = append(got, at)
			w.owed[at] = true
		case Filter:
			if w.filtered[at] = true; isWanted || w.owed[at] {
				w.fail("%d is filtered out although a member has subscribed to it", at)
			}
		case Bury:
			if w.burying = append(w.burying, at); isWanted {
				w.fail("%d is dead-lettered although a member subscribes to it", at)
			}
		}
	}
	next := turn.End()
	turn.Respond(next)
	switch {
	case w.chance(5): // the response is lost
	case last == Move:
		c.committed, c.buffer = next, nil
		w.queue.Commit(c.id, next)
		c.assigned = false
	default:
		c.buffer, c.offset = append(c.buffer, got...), next
	}
}

func (w *world) handle(c *consumer) {
	if len(c.buffer) == 0 {
		return
	}
	i := 0
	if !w.ordered {
		i = w.IntN(len(c.buffer))
	}
	at := c.buffer[i]
	c.buffer = slices.Delete(c.buffer, i, i+1)
	if c.tags&w.tags[at] == 0 {
		w.fail("%s gets %d, to which it does not subscribe", c.id, at)
	}
	for earlier := w.firstOpen; earlier < at; earlier++ {
		if w.ordered && !w.isDone(earlier) {
			w.fail("%d is handled before %d", at, earlier)
		}
	}
	w.handled[at]++
}

func (w *world) isDone(at int64) bool { return w.handled[at] > 0 || w.buried[at] || w.filtered[at] }

func (w *world) chance(percent int) bool { return !w.calm && w.IntN(100) < percent }

func (w *world) join() {
	w.joined++
	w.members = slices.Insert(w.members, w.IntN(len(w.members)+1), &consumer{id: fmt.Sprint("c", w.joined), tags: 1 + w.IntN(7)})
	w.regroup()
}

func (w *world) step() {
	w.now += int64(w.IntN(400))
	c := w.members[w.IntN(len(w.members))]
	switch n := w.IntN(100); {
	case n < 25 && !w.calm:
		w.tags = append(w.tags, 1<<w.IntN(4))
	case n < 55:
		w.pull(c)
	case n < 85:
		w.handle(c)
	case n < 90:
		w.stored = w.queue.Low()
	case n < 93 && len(w.burying) > 0:
		isStored := !w.chance(20)
		w.buried[w.burying[0]] = w.buried[w.burying[0]] || isStored
		w.queue.Buried(w.burying[0], isStored, w.now)
		w.burying = w.burying[1:]
	case w.calm:
	case n < 96 && len(w.members) < 5:
		w.join()
	case n < 99 && len(w.members) > 1:
		if w.chance(50) { // otherwise it crashes
			w.commit(c)
		}
		w.members = slices.DeleteFunc(w.members, func(m *consumer) bool { return m == c })
		w.regroup()
	case n == 99 && w.chance(50):
		w.queue, w.burying, w.owed = New(w.stored, w.IntN(8), true), nil, map[int64]bool{}
		w.regroup()
	}
	for w.isDone(w.firstOpen) {
		w.firstOpen++
	}
	if w.queue.Low() > w.firstOpen {
		w.fail("the group's offset has passed %d, which is unfinished", w.firstOpen)
	}
}

func run(seed int, bug string) *world {
	w := &world{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), ordered: seed%3 == 0, bug: bug, queue: New(0, seed, false),
		handled: map[int64]int{}, buried: map[int64]bool{}, filtered: map[int64]bool{}, owed: map[int64]bool{}}
	w.join()
	for i := 0; i < 600 && w.failure == ""; i++ {
		w.step()
	}
	w.calm = true
	for i := 0; w.failure == "" && w.queue.Low() < int64(len(w.tags)); i++ {
		if w.step(); i > 20_000 {
			w.fail("the group is stuck at %d of %d", w.queue.Low(), len(w.tags))
		}
	}
	return w
}

func TestRandomReleases(t *testing.T) {
	handled, repeated, buried := 0, 0, 0
	for seed := range *seeds {
		w := run(seed, "")
		if w.failure != "" {
			t.Fatalf("seed %d: %s", seed, w.failure)
		}
		handled, buried = handled+len(w.handled), buried+len(w.buried)
		for _, n := range w.handled {
			repeated += n - 1
		}
	}
	t.Logf("%d messages handled, %d again, %d dead-lettered", handled, repeated, buried)
	if buried == 0 || repeated > handled/2 {
		t.Errorf("%d of %d messages were handled again, and %d dead-lettered", repeated, handled, buried)
	}
}

func TestTheModelFindsInjectedBugs(t *testing.T) {
	for _, bug := range []string{"only the reader's filter counts", "a commit finishes every message before it"} {
		found := false
		for seed := 0; seed < 20 && !found; seed++ {
			found = run(seed, bug).failure != ""
		}
		if !found {
			t.Errorf("not found: %s", bug)
		}
	}
}

func TestCommonMessagesFollowTheSizesOfTheCohorts(t *testing.T) {
	toCanary := 0
	for seat := range 20 {
		q := New(0, seat, false)
		q.Regroup([][]string{{"canary"}, {"a", "b", "c", "d"}}, 0)
		q.Begin(Pull{Client: "a"}).End()
		if q.Begin(Pull{Client: "canary"}).Decide(0, func(int) bool { return true }) == Deliver {
			toCanary++
		}
	}
	if toCanary != 4 {
		t.Errorf("one of five members gets %d of 20 queues", toCanary)
	}
}
