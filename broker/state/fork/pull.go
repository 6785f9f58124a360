package fork

import (
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
)

const (
	// HeartbeatWait is how long a consumer may take to identify itself on a new connection: a heartbeat interval, with a margin.
	HeartbeatWait = 40 * time.Second
	// CommitWait is how long a lite pull consumer may take to show its progress: a commit interval, with a margin.
	CommitWait = 7 * time.Second
	// RejoinTime is how long a push consumer may take to reach a new leader. A later one may have read from the other site.
	RejoinTime = 2 * time.Minute
)

// A Pull is a consumer's request for messages.
type Pull struct {
	Request
	Commits    bool // it also commits an offset, as the pulls of a push consumer in a clustering group do
	Subscribes bool // it carries its subscription, which those of a push consumer do not by default
	Lite       bool // it comes from a lite pull consumer
	MayWait    bool // it is a long poll
	Overlaps   bool // the connection's previous pull has no response yet, which a lite pull consumer ignores only when it seeks
}

// An Action is what the broker does with a pull.
type Action int

// The actions.
const (
	Serve Action = iota
	Wait         // the consumer gets nothing, because its next heartbeat or commit will allow a better decision
	Move         // the consumer must continue at Verdict.Resume. It may learn this only once the guard's records are saved.
)

// A Verdict is the decision about a pull.
type Verdict struct {
	Action      Action
	Resume      int64
	StoreResume bool // Resume must become the group's offset
}

// Pull decides on a pull from the connection of s. facts is not called for a pull that simply follows the previous one.
func (g *Guard) Pull(s *Session, p Pull, facts func() Facts) Verdict {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := s.cursor(g, p.Key)
	seeks := s.queriesOf(p.Key).seeks
	if !c.isRoutine(p, seeks) {
		a, inDoubt := g.newArrival(s, c, p, seeks, facts())
		switch {
		case !inDoubt: // no fork matters to this consumer any more
			g.removeLeftovers(c.queue, func(*leftover) bool { return true })
		case a.seek == seekInDoubt && a.MayWait && c.seeksAwaited != seeks: // a successful seek's own pull will overlap this one
			c.seeksAwaited = seeks
			return Verdict{Action: Wait}
		case a.isSafe() || a.isTrusted():
			a.admit()
		case a.shouldWait():
			return Verdict{Action: Wait}
		default:
			c.seeksDecided = seeks
			return a.moveBack()
		}
		c.startAt(p, seeks)
	}
	c.reading, c.from = true, p.Offset
	return Verdict{}
}

// isRoutine reports whether the last decision also covers a pull. A new client ID, a start from the group's offset and a seek each
// need a new decision, even if the offset happens to be the expected one.
func (c *cursor) isRoutine(p Pull, seeks int) bool {
	return c.continues(p.Offset) && c.client == p.ClientID && c.queried != p.Offset && c.seeksDecided == seeks
}

// startAt records that a pull was accepted, and forgets the queries and the wait that led to it.
func (c *cursor) startAt(p Pull, seeks int) {
	c.next = p.Offset
	c.client = p.ClientID
	c.seeksDecided = seeks
	c.asked, c.queried = false, none
	c.skippedFrom = none
	c.waitingSince = time.Time{}
}

// An arrival is a pull that needs a decision.
type arrival struct {
	Pull
	doubt
	g *Guard
	s *Session
	c *cursor

	manual  bool // the application passes the offset of each pull, and the client library buffers nothing
	chooses bool // the application has chosen this offset, and so is identified by its group
	seek    seekState

	progresses bool // the group's offset is this connection's last commit, and beyond the point to which it was moved
}

// A seekState says how a lite pull consumer's pull relates to a seek. Java announces a seek before it checks the target, and
// keeps reading ahead in the meantime. It also keeps reading ahead if the seek fails.
type seekState int

const (
	noSeek      seekState = iota // none was announced since the last decision
	seekInDoubt                  // the pull is the one that reading ahead would send, but the seek may have the same target
	seekDone
)

func (a *arrival) seekState(seeks int) seekState {
	c := a.c
	readsOn := c.reading && a.Offset == c.next
	resumesAfterMove := !c.reading && c.moved != nil && a.Offset == c.resumed
	// After it has queried the group's offset, the library starts there. Without one, it starts at 0 or at an offset that it
	// has looked up, such as the queue's end.
	starts := c.asked && (a.Offset == c.queried || a.Offset == 0 || a.s.wasReturned(a.Request))
	switch {
	case !a.Lite || !a.chooses || c.seeksDecided == seeks:
		return noSeek
	case (readsOn || resumesAfterMove || starts) && !a.Overlaps:
		return seekInDoubt
	}
	return seekDone
}

// newArrival classifies a pull. inDoubt reports whether any fork can affect its offset.
func (g *Guard) newArrival(s *Session, c *cursor, p Pull, seeks int, f Facts) (a arrival, inDoubt bool) {
	a = arrival{Pull: p, g: g, s: s, c: c}
	looksManual := p.Subscribes && !p.Commits && !f.Pushes // before a heartbeat has shown the group's kind
	a.manual = !p.Lite && (f.Pulls || looksManual)
	f.Pulls = f.Pulls || p.Lite
	a.chooses = a.isChosen(f, seeks)
	a.seek = a.seekState(seeks)
	if c.skippedFrom != none { // it has just committed an offset that may be old too, so ignore that
		f.Committed = min(f.Committed, c.skippedFrom)
	}
	a.doubt, inDoubt = f.doubt(a.passedPoints(f.Points))
	a.progresses = c.commit > c.resumed && c.commit == f.Committed
	if a.Lite && a.chooses && g.known.Has(Hash(nil, p.Key, lateStart)) {
		// The group's offset comes from the library's automatic commit of a late start, and not from handled messages. It must
		// not make the application's old offset look safe.
		a.Committed = min(a.Committed, a.fork)
	}
	return a, inDoubt
}

// isChosen reports whether the application has chosen the pull's offset, rather than its client library.
func (a *arrival) isChosen(f Facts, seeks int) bool {
	// If the group commits, a manual consumer's first offset probably comes from its own memory, like any other consumer's. A
	// group that has started in this log, but has committed none of its messages, keeps its offsets elsewhere.
	latest, _ := f.doubt(max(0, len(f.Points)-1))
	keepsOwnOffsets := f.Committed < 0 || f.Committed <= latest.fork && a.g.known.Has(Hash(f.Points, a.Key, application))
	jumps := a.manual && (keepsOwnOffsets || a.c.reading)
	hasSought := (a.manual || a.Lite) && seeks > 0
	return (jumps || hasSought) && !f.Broadcasts // each broadcasting consumer has its own offsets, so its group cannot identify it
}

// passedPoints returns the number of forks after which the consumer is known to have started. It need not go back to those. The
// latest fork never counts, because isTrusted decides about that one.
func (a *arrival) passedPoints(points []Point) int {
	passed := max(0, len(points)-1)
	for passed > 0 && !a.knownAt(points[:passed]) {
		passed--
	}
	return passed
}

// knownAt reports whether the consumer has started in the log that had these points.
func (a *arrival) knownAt(points []Point) bool {
	if a.chooses {
		return a.g.known.Has(Hash(points, a.Key, application))
	}
	return a.ClientID != "" && a.g.known.Has(Hash(points, a.Key, a.ClientID))
}

func (a *arrival) groupIsKnown() bool { return a.g.known.Has(Hash(a.Points, a.Key, anyConsumer)) }

func (a *arrival) isSafe() bool { return a.isFromThisLog() || a.Offset <= a.safe() }

// isFromThisLog reports whether this leader has given the pull's offset to the connection, in a response to a pull or a query.
func (a *arrival) isFromThisLog() bool {
	fromLibrary := a.c.continues(a.Offset) || a.Offset == a.c.queried
	switch {
	case !a.Lite || !a.chooses:
		return fromLibrary || a.s.wasReturned(a.Request)
	case a.s.wasReturnedToApplication(a.Request):
		return true
	case a.seek == seekInDoubt: // a consumer that has gone back and commits its progress is not waiting for a seek to succeed
		return a.c.movedInDoubt && a.progresses
	}
	return fromLibrary && a.seek == noSeek // a seek's old offset can equal the one that the library has reached
}

// isTrusted reports whether the consumer has started in this log, and nothing suggests that its offset is from the other one.
func (a *arrival) isTrusted() bool {
	switch {
	case a.g.bug.Is(inject.FirstPullVouches):
		return a.groupIsKnown()
	case !a.knownAt(a.Points):
		return false
	case a.Broadcasts:
		return true
	case a.chooses:
		stillStored := a.g.leftovers.any(a.c.queue, func(l *leftover) bool { return !l.Replaced && l.contains(a.Offset) })
		return !stillStored
	}
	// Any other consumer continues where it left off, unless it has read from the other site in between.
	if previous := a.g.latest[consumer{a.Key, a.ClientID}]; previous != nil {
		return previous.continues(a.Offset)
	}
	inTime := !a.Commits || a.c.rejoined || a.g.rejoinsInTime(a.Now)
	return inTime && a.Offset <= a.g.takeover.Offset(a.Queue) // the previous leader had no later message
}

// showsOwnOffset reports whether the pull shows which offset the application has stored. One that starts at an offset from the
// broker does not: Java starts to pull when a queue is assigned, and the application's seek may come later, or fail.
func (a *arrival) showsOwnOffset() bool {
	first, _, _ := a.Queue.Bounds()
	switch c := a.c; {
	case c.moved != nil: // the pull that was moved has shown it, unless that one may have been the library's
		return !c.movedInDoubt || a.seek == seekDone
	case c.asked, c.reading && a.Offset == c.next: // the library would send this pull too, but would not overlap its own
		return a.seek == seekDone && a.Overlaps
	}
	// No query has supplied this offset. The queue's first one may be a default, and a known consumer may only have reconnected.
	return a.chooses || a.Offset != first && !a.knownAt(a.Points)
}

// admit records that the consumer has started in this log.
func (a *arrival) admit() {
	showsOwnOffset := a.showsOwnOffset() // it depends on the records that change below
	a.updateLeftovers()
	a.recordStart(showsOwnOffset)
}

// updateLeftovers records which offsets of the other log an admitted consumer can still present.
func (a *arrival) updateLeftovers() {
	g, c := a.g, a.c
	switch {
	case a.Offset == c.queried:
		// A consumer that starts from the group's offset has an empty buffer, so its commits are its own even within a leftover.
		// But a lite pull consumer keeps its old buffer, and its application can query the group's offset at any time.
		isOwn := func(l *leftover) bool { return l == c.moved || a.ClientID != "" && l.Client == hashOf(a.ClientID) }
		c.fresh = !a.Lite || !g.leftovers.any(c.queue, isOwn)
		if !a.Pulls { // a pull consumer's leftovers also protect its next seek
			g.removeLeftovers(c.queue, isOwn)
		}
	case a.chooses && !a.isSafe() && a.seek != seekInDoubt: // it has stored a new offset
		g.markReplaced(c.queue)
	case !c.reading && c.moved == nil && c.commit > max(a.Offset, a.safe()): // it still commits offsets of the other log
		g.addLeftover(c, a.ClientID, c.commit, c.commit)
	}
}

// recordStart adds the consumer and its group to the Known.
func (a *arrival) recordStart(showsOwnOffset bool) {
	g, c := a.g, a.c
	g.addKnown(Hash(a.Points, a.Key, anyConsumer))
	groupHadNoOffset := c.asked && c.queried == none
	if a.Lite && groupHadNoOffset && a.Offset > a.fork {
		g.addKnown(Hash(nil, a.Key, lateStart))
	}
	if showsOwnOffset {
		g.addKnown(Hash(a.Points, a.Key, application))
	}
	if a.ClientID != "" {
		g.addKnown(Hash(a.Points, a.Key, a.ClientID))
		put(&g.latest, consumer{a.Key, a.ClientID}, c)
	}
}

// shouldWait reports whether to postpone a move. It starts the wait's clock.
func (a *arrival) shouldWait() bool {
	if !a.MayWait || a.chooses {
		return false
	}
	if a.c.waitingSince.IsZero() {
		a.c.waitingSince = a.Now
	}
	waited := a.Now.Sub(a.c.waitingSince)
	// A pull without a commit may come from a broadcasting consumer, which may be known from before the latest fork.
	idMatters := a.groupIsKnown() || !a.Commits && len(a.g.known) > 0
	needsHeartbeat := a.ClientID == "" && idMatters
	needsCommit := a.Lite && !a.Broadcasts && a.c.commit == none // its commit narrows its leftover
	return needsHeartbeat && waited < HeartbeatWait || needsCommit && waited < CommitWait
}

// moveBack sends the consumer to a safe offset, and records the old offsets that it may still commit.
func (a *arrival) moveBack() Verdict {
	c := a.c
	if !a.Broadcasts {
		from := min(c.commit, a.Offset) // the start of its buffer
		if unbuffered := a.chooses || a.manual && c.commit == none; unbuffered {
			from = a.Offset
		}
		a.g.addLeftover(c, a.ClientID, from, max(c.commit, a.Offset))
	}
	first, _, _ := a.Queue.Bounds()
	// A moved push consumer starts over from the group's offset. Without one, it might start at the queue's end.
	needsGroupOffset := a.Commits && a.Committed < 0
	undoesSkip := c.skippedFrom != none // its own commit has put the group's offset beyond the safe one
	v := Verdict{Action: Move, Resume: a.resume(a.Pull, a.chooses, first), StoreResume: needsGroupOffset || undoesSkip}
	c.reading, c.fresh, c.asked, c.rejoined = false, false, false, false
	c.queried, c.skippedFrom = none, none
	c.resumed = v.Resume
	if a.seek != noSeek { // otherwise it may have repeated a pull whose response was lost
		c.movedInDoubt = a.seek == seekInDoubt
	}
	return v
}
