package share

import (
	"maps"
	"math"
	"slices"
)

const (
	// KeepMillis is how long a message waits after its last subscriber has left, which may only be restarting.
	KeepMillis = 30_000
	// idleMillis is how long after its last pull a reader is expected to pull again. Long polls take up to 20 s.
	idleMillis = 30_000
	// MaxSpan is how far the readers can get ahead of the group's offset. Each set takes 8 MB then.
	MaxSpan = 1 << 26
	// maxBurying limits the messages that are on their way to the dead-letter queue.
	maxBurying = 64

	noOffset = math.MinInt64
	all      = math.MaxInt64
)

// A Queue is the state of one queue for one consumer group.
type Queue struct {
	low      int64 // all messages before it are finished
	finished set
	kept     set // a member has wanted them, so they must not be filtered out
	burying  set
	buried   int // size of burying

	cohorts  [][]string // the sorted client IDs of each
	seat     int        // selects the cohort that gets the messages that several want
	readers  []*reader
	told     map[string]int64 // the offset that each client last got for a query
	outdated map[string]bool  // the clients that held messages when the group's offset was reset

	// resumed is set if the queue was already shared under an earlier leader, so that the clients' positions say nothing.
	resumed    bool
	keepUntil  int64 // when the kept messages without a subscriber are given up
	hasOrphans bool  // a reader has passed such a message
	woken      bool  // see TakeWake
}

// A reader is the member through which a cohort reads the queue.
type reader struct {
	client      string
	held        set
	due         int64 // it has examined the open messages before this offset
	pulled      int64 // the offset of its latest pull
	position    int64 // where it continues after the latest response
	skipsTo     int64 // the offset to which its application has sought
	seen        int64 // time of its latest pull
	deliveredAt int64
	idle        bool
}

// New returns the state of a queue in which the group's offset is low. Queues with consecutive seats are spread over the cohorts in
// proportion to their sizes.
func New(low int64, seat int, resumed bool) *Queue {
	return &Queue{low: low, seat: seat, resumed: resumed, told: map[string]int64{}}
}

// Reset returns the state after something else has moved the group's offset.
func (q *Queue) Reset(low int64) *Queue {
	next := New(low, q.seat, true)
	next.outdated = map[string]bool{}
	maps.Copy(next.outdated, q.outdated)
	for _, r := range q.readers {
		if !r.held.isEmpty() {
			next.outdated[r.client] = true
		}
	}
	return next
}

// Has reports whether a client is in one of the cohorts.
func (q *Queue) Has(client string) bool { return q.cohortOf(client) >= 0 }

// Inherit records that a client has pulled up to position before the queue was shared.
func (q *Queue) Inherit(client string, position, now int64) {
	r := &reader{client: client, due: position, pulled: position, position: position, seen: now}
	for at := q.low; at < min(position, q.low+MaxSpan); at++ {
		r.held.add(at)
	}
	q.readers = append(q.readers, r)
}

// Low returns the group's offset.
func (q *Queue) Low() int64 { return q.low }

// TakeWake reports whether a waiting pull may find something new since the previous call.
func (q *Queue) TakeWake() bool {
	woken := q.woken
	q.woken = false
	return woken
}

// Regroup sets the cohorts, each as its sorted client IDs. Call it whenever the members or their subscriptions have changed.
func (q *Queue) Regroup(cohorts [][]string, now int64) {
	q.cohorts, q.keepUntil = cohorts, now+KeepMillis
	for client := range q.told {
		if q.cohortOf(client) < 0 {
			delete(q.told, client)
		}
	}
	q.reopen(q.low)
}

// cohortOf returns the index of a client's cohort, or -1.
func (q *Queue) cohortOf(client string) int {
	return slices.IndexFunc(q.cohorts, func(ids []string) bool {
		_, found := slices.BinarySearch(ids, client)
		return found
	})
}

// preferred returns the cohort that gets the messages that several want. Otherwise one canary would get as many as all the others.
func (q *Queue) preferred() int {
	members := 0
	for _, ids := range q.cohorts {
		members += len(ids)
	}
	n := q.seat % members
	return slices.IndexFunc(q.cohorts, func(ids []string) bool {
		n -= len(ids)
		return n < 0
	})
}

// reopen makes all readers examine the open messages from an offset on again.
func (q *Queue) reopen(from int64) {
	for _, r := range q.readers {
		r.due = min(r.due, from)
	}
	q.woken = true
}

// release opens the messages that r holds from an offset on.
func (q *Queue) release(r *reader, from int64) {
	r.held.take(from, all, q.reopen)
}

// dismiss removes the readers for which leaves returns true.
func (q *Queue) dismiss(leaves func(*reader) bool) {
	for _, r := range slices.Clone(q.readers) {
		if leaves(r) {
			q.readers = slices.DeleteFunc(q.readers, func(other *reader) bool { return other == r })
			q.reopen(q.low) // the others have also left open messages to it
		}
	}
}

// Update takes the passing of time into account, and that retention has deleted the messages before first. isLocking reports
// whether a client still has its lock on the queue, and so may be at work although it has left the group.
func (q *Queue) Update(now, first int64, isLocking func(client string) bool) {
	q.dismiss(func(r *reader) bool { return q.cohortOf(r.client) < 0 && (r.held.isEmpty() || !isLocking(r.client)) })
	for _, r := range q.readers {
		if !r.idle && now-r.seen > idleMillis {
			r.idle = true
			q.reopen(q.low)
		}
	}
	if q.hasOrphans && now >= q.keepUntil {
		q.hasOrphans = false
		q.reopen(q.low)
	}
	q.advance(first)
}

// advance moves the group's offset to the first unfinished message from an offset on.
func (q *Queue) advance(from int64) {
	low := max(q.low, from)
	for q.finished.has(low) {
		low++
	}
	if low == q.low {
		return
	}
	q.low = low
	forget := func(s *set) { s.take(noOffset/2, low, func(int64) {}) }
	forget(&q.finished)
	forget(&q.kept)
	for _, r := range q.readers {
		forget(&r.held)
	}
}

func (q *Queue) reader(client string) *reader {
	if i := slices.IndexFunc(q.readers, func(r *reader) bool { return r.client == client }); i >= 0 {
		return q.readers[i]
	}
	return nil
}

// Tell returns the offset at which a client starts to read.
func (q *Queue) Tell(client string) int64 {
	if q.cohortOf(client) >= 0 {
		q.told[client] = q.low
	}
	return q.low
}

// Commit finishes the messages that a client holds before an offset. An offset beyond its position is from before it was moved back.
func (q *Queue) Commit(client string, offset int64) {
	r := q.reader(client)
	if r == nil || offset > r.position {
		return
	}
	r.held.take(q.low, offset, func(at int64) {
		q.finished.add(at)
		q.woken = true
	})
	q.advance(q.low)
}

// Buried ends the Bury of a message. If it has failed, it is repeated after KeepMillis.
func (q *Queue) Buried(at int64, stored bool, now int64) {
	q.burying.take(at, at+1, func(int64) { q.buried-- })
	if stored && at >= q.low {
		q.finished.add(at)
		q.advance(q.low)
	}
	if !stored {
		q.keepUntil, q.hasOrphans = now+KeepMillis, true
	}
	q.woken = true
}

// Settled reports whether the queue needs no more sharing: one cohort is left, and its reader's commits are again those of the group.
func (q *Queue) Settled() bool {
	if len(q.cohorts) != 1 || len(q.readers) != 1 || q.buried > 0 {
		return false
	}
	r := q.readers[0]
	_, finishedAhead := q.finished.first(r.position)
	_, keptAhead := q.kept.first(r.position)
	return r.position >= q.low && r.due >= r.position && !finishedAhead && !keptAhead && !q.hasOrphans
}
