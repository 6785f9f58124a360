package findings

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A group holds a consumer group's recent ledger and its history. Its exported fields are stored.
type group struct {
	subject
	usage
	Queues []*queue `json:"queues,omitzero"` // sorted
	// Excused is the time before which a wait is not the consumers' doing, such as the end of a pause.
	Excused int64 `json:"excused"`
	// Held is the last time at which a pause, or an outage of the broker longer than a restart, kept retries from running.
	Held int64 `json:"held,omitzero"`
	// Owes is the time since which it has had messages and made no progress, or 0. Retries do not restart it.
	Owes   int64 `json:"owes,omitzero"`
	Silent bool  `json:"silent,omitzero"` // it has done so for long enough to be noticed
	// Locked is the last bucket in which one of its ordered consumers held the lock of a queue.
	Locked int64 `json:"locked,omitzero"`
	// ShortRun counts the short sessions that have followed one another, and ShortEnd is when the last of them ended.
	ShortRun int   `json:"shortRun,omitzero"`
	ShortEnd int64 `json:"shortEnd,omitzero"`
	// Acknowledged counts its messages, and Buckets the buckets with one, until they amount to a history.
	Acknowledged int64 `json:"acknowledged,omitzero"`
	Buckets      int   `json:"buckets,omitzero"`

	Wait     gauge `json:"wait,omitzero"`     // the age of the oldest unacknowledged message
	Silence  gauge `json:"silence,omitzero"`  // the time for which a queue or a consumer owes an acknowledgement
	Hold     gauge `json:"hold,omitzero"`     // the time from delivery to acknowledgement
	Arrivals gauge `json:"arrivals,omitzero"` // per second
	Filtered gauge `json:"filtered,omitzero"` // this and the next two are shares
	Retried  gauge `json:"retried,omitzero"`
	Lapsed   gauge `json:"lapsed,omitzero"`
	Sessions gauge `json:"sessions,omitzero"` // the number of short ones

	Work     map[string]*throughput `json:"work,omitzero"` // by topic
	Suspects []suspect              `json:"suspects,omitzero"`

	unused    string          // why it is unused, or ""
	retries   inspect.Retries // of the newest bucket
	manyDead  bool            // see Input.ManyDeadLetters
	succeeded int64           // the last bucket with a success
	refailed  int64           // the last bucket in which a message failed that had failed before
	state     *inspect.Group  // nil if the newest bucket has none
	flows     series[groupBucket]
	byRef     map[trail.QueueRef]*queue
	consumers map[string]*consumer
	members   []*consumer // those that are online or were recently active, sorted by ID
	online    int
	sessions  []session // the recent short ones

	resumed int64 // the end of the last gap that made consumers reconnect
	covered int64 // the end of the last complete bucket
	drained int64 // the messages that have left its queues since then, without those that moved to a retry queue
	started int64 // when it last went from no consumers to some
	helped  int64 // the last bucket in which a consumer joined or left, or an operator changed something
	departures
}

type session struct {
	ledger.Session
	counted int64 // the bucket that reported it
}

type groupBucket struct {
	ledger.Flow
	failures []ledger.Failure
	refusals []ledger.Rejection
	deleted  []ledger.Deletion
}

func arrived(b *groupBucket) int64      { return b.Arrived }
func settled(b *groupBucket) int64      { return b.Settled - b.Skipped - b.Expired }
func delivered(b *groupBucket) int64    { return b.Delivered }
func acknowledged(b *groupBucket) int64 { return b.Acknowledged }
func failed(b *groupBucket) int64       { return b.Retried + b.Lapsed }

// departures records the consumers that left recently.
type departures struct {
	left    int64 // when the last one left
	usual   int   // the number that were online for a whole window before that
	changed int64 // when the number online last changed
}

// A queue holds a group's last known position in a queue. Its exported fields are stored.
type queue struct {
	trail.QueueRef
	Position int64  `json:"position"`
	Backlog  int64  `json:"backlog,omitzero"`
	Owner    string `json:"owner,omitzero"`
	Moved    int64  `json:"moved,omitzero"`   // the last bucket with progress
	Excused  int64  `json:"excused,omitzero"` // its messages' waits count from this time at the earliest
	Resumed  int64  `json:"resumed,omitzero"` // nothing is known about its progress before this
	Waited   int64  `json:"waited,omitzero"`  // the last observed wait of its oldest message, in microseconds
	Silent   bool   `json:"silent,omitzero"`  // it has been silent for long enough to be noticed
	Seen     int64  `json:"seen"`             // the last bucket in which it appeared

	row         ledger.Queue // of the newest bucket
	arrivals    float64      // recent arrivals, decaying over a window
	growth      int64        // messages that arrived without a subscription, in the newest bucket
	uncommitted int64        // messages that were filtered out or sent back, and that the offset has not passed yet
	// The last buckets in which messages were delivered, and filtered out.
	delivered, filtered int64
	lockAwaited         int64 // the last bucket in which it seemed to wait for its lock to change hands
}

// waiting reports whether the consumers owe an acknowledgement that they are allowed to work on.
func (q *queue) waiting() bool { return q.row.OldestMicros > 0 && !heldBack(&q.row) }

// heldBack reports whether the broker keeps a queue's messages from the consumers on purpose.
func heldBack(q *ledger.Queue) bool {
	return q.Blocked == inspect.Paused || q.Delivered == 0 && (q.Blocked == inspect.LowerPriority || q.Blocked == inspect.RateLimited)
}

// silentSince returns the time since which a waiting queue has owed an acknowledgement and made no progress.
func (q *queue) silentSince() int64 { return max(q.Moved, q.Excused, q.Resumed, q.row.OldestMicros) }

func (q *queue) retry() bool { return strings.HasPrefix(q.Topic, trail.RetryPrefix) }

// A consumer holds a client's recent work for a group.
type consumer struct {
	ledger.Consumer // as of the newest bucket in which it appeared
	flows           series[consumerBucket]
	since, seen     int64 // the first and the last bucket in which it appeared
	answered        int64 // the last bucket in which it acknowledged or returned a message
	owes            int64 // the time of its first delivery after that, or 0
	reports
}

type consumerBucket struct {
	ledger.Flow
	hold ledger.Hold
}

// add merges one node's part of the newest bucket.
func (g *group) add(in *ledger.Group, now int64) {
	if g.Active != now {
		g.Active, g.state, g.retries = now, nil, inspect.Retries{}
	}
	g.noteConsumers(in, now)
	g.retries.Add(in.Retries)
	if in.State != nil {
		state := *in.State
		if g.state != nil {
			ledger.Merge(&state, g.state)
		}
		g.state = &state
		if len(state.Pauses) > 0 {
			g.Held = now
		}
	}
	b := groupBucket{Flow: in.Flow}
	for i := range in.Queues {
		b.Add(g.addQueue(&in.Queues[i], now))
	}
	if b.Flow != (ledger.Flow{}) || len(in.Failures)+len(in.Refusals) > 0 {
		sum := g.flows.at(now)
		sum.Add(b.Flow)
		sum.failures, sum.refusals = append(sum.failures, in.Failures...), append(sum.refusals, in.Refusals...)
		sum.deleted = append(sum.deleted, in.Deleted...)
	}
	for i := range in.Consumers {
		g.addConsumer(&in.Consumers[i], now)
	}
	for _, s := range in.Sessions {
		g.helped = now
		if span(g.ShortEnd, s.JoinedMicros) > mergeWithin {
			g.ShortRun = 0
		}
		if s.JoinedMicros >= g.ShortEnd { // sessions that overlap count once
			g.ShortRun, g.ShortEnd = g.ShortRun+1, s.LeftMicros
		}
		if !slices.ContainsFunc(g.sessions, func(old session) bool {
			return old.Consumer == s.Consumer && old.LeftMicros > s.JoinedMicros
		}) {
			if len(g.sessions) == maxNamed { // the first one stays, to tell whether later ones joined after it
				g.sessions = slices.Delete(g.sessions, 1, 2)
			}
			g.sessions = append(g.sessions, session{s, now})
		}
	}
}

func (g *group) addQueue(row *ledger.Queue, now int64) ledger.Flow {
	if g.byRef == nil {
		g.byRef = map[trail.QueueRef]*queue{}
		for _, q := range g.Queues {
			g.byRef[q.QueueRef] = q
		}
	}
	q := g.byRef[row.QueueRef]
	if q == nil {
		q = &queue{QueueRef: row.QueueRef, Position: row.Position() - row.Flow.Settled, Excused: g.resumed}
		i, _ := slices.BinarySearchFunc(g.Queues, q, func(a, b *queue) int { return trail.CompareQueues(a.QueueRef, b.QueueRef) })
		g.Queues, g.byRef[q.QueueRef] = slices.Insert(g.Queues, i, q), q
	}
	// A message also leaves a queue when it moves to the retry topic, which neither finishes it nor adds a new one.
	flow := row.Flow
	flow.Settled -= flow.Retried
	if row.QueueID == ledger.AllQueues && g.offline() || row.Popped && row.QueueID != ledger.AllQueues {
		flow.Settled = flow.Acknowledged + flow.Filtered
	} else if row.Position() != q.Position {
		q.Moved = now
	}
	if q.retry() {
		flow.Arrived = 0
	}
	if flow.Acknowledged+flow.Retried > 0 || flow.Settled > 0 {
		q.Moved = now
	}
	if flow.Retried+flow.Lapsed > 0 && (q.retry() || row.Attempts >= minSamples) {
		g.refailed = now
	}
	if row.Ordered && !row.Popped {
		g.Locked = now
	}
	if flow.Delivered > 0 {
		q.delivered = now
	}
	if flow.Filtered > 0 {
		q.filtered = now
	}
	if heldBack(row) {
		q.Excused = now
	}
	if q.retry() {
		g.drained += q.Backlog - row.Unacknowledged
	} else {
		g.drained += row.Position() - q.Position
	}
	for _, id := range []string{q.Owner, row.Consumer} { // either may have made a commit that is not attributed to it
		if c := g.consumers[id]; c != nil && !row.Popped && (q.Moved == now || q.Owner != "" && row.Consumer != "" && row.Consumer != q.Owner) {
			c.answered = now
		}
	}
	q.growth = min(max(0, row.End-q.Position-q.Backlog), row.Unsubscribed)
	q.row, q.Position, q.Owner, q.Seen = *row, row.Position(), cmp.Or(row.Consumer, q.Owner), now
	q.arrivals, q.Backlog = q.arrivals+float64(row.Flow.Arrived), row.Unacknowledged
	return flow
}

func (g *group) addConsumer(in *ledger.Consumer, now int64) {
	c := g.consumers[in.ID]
	if c == nil {
		if g.consumers == nil {
			g.consumers = map[string]*consumer{}
		}
		c = &consumer{since: in.ConnectedMicros}
		if span(g.resumed, now) <= window { // it may only have reconnected
			c.since = 0
		} else if span(in.ConnectedMicros, now) <= window {
			g.helped = now
		}
		g.consumers[in.ID] = c
	}
	row := *in
	if c.seen == now { // it is connected to several nodes
		row.ConnectedMicros = ledger.Earlier(row.ConnectedMicros, c.ConnectedMicros)
		row.InFlight, row.OldestMicros = row.InFlight+c.InFlight, ledger.Earlier(row.OldestMicros, c.OldestMicros)
	} else if c.ConnectedMicros > 0 && row.ConnectedMicros == 0 {
		g.depart(c, now)
	}
	c.Consumer, c.seen = row, now
	if in.Flow != (ledger.Flow{}) {
		b := c.flows.at(now)
		b.Add(in.Flow)
		b.hold.Add(in.Hold)
	}
	if in.Flow.Acknowledged+in.Flow.Retried > 0 {
		c.answered, c.owes = now, 0
	}
	if c.owes == 0 && in.InFlight > 0 {
		c.owes = max(in.OldestMicros, c.answered, g.resumed+ledger.Step.Microseconds()) // resume drops that bucket's consumers
	}
}

// depart records that a consumer is no longer online.
func (g *group) depart(c *consumer, now int64) {
	if g.state != nil && g.complete(window) {
		g.left, g.helped = now, now
	}
	c.ConnectedMicros, c.owes = 0, 0
}

// reads reports whether the group has a queue in one of the broker groups.
func (g *group) reads(brokers []string) bool {
	return len(brokers) > 0 && slices.ContainsFunc(g.Queues, func(q *queue) bool { return slices.Contains(brokers, q.Broker) })
}

// close completes the newest bucket. jumped reports that earlier buckets are missing, and incomplete that a part of
// this one is.
func (g *group) close(a *Analyzer, jumped, incomplete bool) {
	now, start := a.Now, before(a.Now, ledger.Step)
	g.now = now
	if incomplete {
		g.watched = now
		return
	}
	if jumped {
		g.watched = start
	}
	if g.Active != now {
		g.state, g.retries = nil, inspect.Retries{}
	}
	if g.watched == start {
		g.creditGap()
		if span(g.covered, start) > shortGap {
			g.resume(start, a.served(cmp.Or(g.covered, a.saved)))
		}
	}
	g.covered, g.drained = now, 0
	g.flows.expire(now)
	g.Queues = slices.DeleteFunc(g.Queues, func(q *queue) bool {
		q.arrivals *= 1 - float64(ledger.Step)/float64(window)
		if q.Seen != now {
			q.row, q.Backlog = ledger.Queue{}, 0
		}
		gone := span(max(q.Seen, g.resumed), now) > changeWithin
		if gone {
			delete(g.byRef, q.QueueRef)
		}
		return gone
	})
	g.closeConsumers()
	if n := g.flows.after(start).sum(acknowledged); n > 0 && !g.hasHistory() {
		g.Acknowledged, g.Buckets = g.Acknowledged+n, g.Buckets+1
	}
}

// creditGap infers the progress that was made unobserved. A queue that is absent after a gap has been emptied. Popped
// messages also leave their queue when a lease runs out, so only the sum over all queues shows acknowledgements.
func (g *group) creditGap() {
	for _, q := range g.Queues {
		if q.Seen != g.now && q.Backlog > 0 && (g.state == nil || g.state.Online) {
			q.Moved, g.drained = g.now, g.drained+q.Backlog
		}
	}
	for _, q := range g.Queues {
		if g.drained > 0 && q.row.Popped {
			q.Moved = g.now
		}
	}
	for _, c := range g.consumers {
		if g.drained > 0 && c.owes > 0 {
			c.owes, c.answered = g.now, g.now
		}
	}
}

// resume continues after a gap. The gap does not count against the queues that were moving before it, but their
// messages keep the age that they had then, plus the part of the gap in which the brokers are known to have served them.
func (g *group) resume(at int64, served time.Duration) {
	g.resumed, g.consumers, g.departures = at, nil, departures{}
	if !g.Silent {
		g.Owes = 0
	}
	for _, q := range g.Queues {
		q.Waited += served.Microseconds()
		if !q.Silent {
			q.Resumed, q.Excused = at, max(q.Excused, at-q.Waited)
		}
	}
}

func (g *group) closeConsumers() {
	wasOnline := g.online
	g.members = g.members[:0]
	for id, c := range g.consumers {
		c.flows.expire(g.now)
		if c.seen != g.now {
			c.InFlight = 0
			if c.ConnectedMicros > 0 && g.state != nil { // frames omit the consumers of a quiet group
				g.depart(c, g.now)
			}
		}
		if c.InFlight == 0 && c.flows.sum(func(b *consumerBucket) int64 { return b.Lapsed }) == 0 {
			c.owes = 0
		}
		switch {
		case span(c.seen, g.now) > memory:
			delete(g.consumers, id)
		case c.ConnectedMicros > 0 || g.state != nil && !g.state.Online && len(c.flows.after(before(g.now, window))) > 0:
			g.members = append(g.members, c)
		}
	}
	slices.SortFunc(g.members, func(a, b *consumer) int { return cmp.Compare(a.ID, b.ID) })
	g.online = 0
	for _, c := range g.members {
		if c.ConnectedMicros > 0 {
			g.online++
		}
	}
	if g.online != wasOnline {
		g.changed = g.now
	} else if span(g.changed, g.now) >= window && (g.online > g.usual || span(g.left, g.now) > changeWithin) {
		g.usual = g.online
	}
	if wasOnline == 0 && g.online > 0 && span(g.resumed, g.now) > window {
		g.started = g.now
	}
	g.sessions = slices.DeleteFunc(g.sessions, func(s session) bool { return span(s.LeftMicros, g.now) > mergeWithin })
}

func (g *group) hasHistory() bool {
	return g.Acknowledged >= historyMessages && g.Buckets >= historyBuckets
}

// recent returns the buckets of the last window.
func (g *group) recent() series[groupBucket] { return g.flows.after(before(g.now, window)) }

// rate returns a count of the last window per second.
func (g *group) rate(field func(*groupBucket) int64) float64 {
	return float64(max(0, g.recent().sum(field))) / window.Seconds()
}

// total sums a figure of the queues in the newest bucket.
func (g *group) total(field func(*ledger.Queue) int64) (sum int64) {
	for _, q := range g.Queues {
		sum += field(&q.row)
	}
	return sum
}

func (g *group) backlog() int64 {
	return g.total(func(q *ledger.Queue) int64 { return q.Unacknowledged })
}

// unsettled returns the backlog together with the messages that the filter will skip. It has the unit of the flows arrived
// and settled, which come from offsets.
func (g *group) unsettled() int64 {
	return g.total(func(q *ledger.Queue) int64 { return q.Unacknowledged + q.Unwanted })
}

// unwantedShare returns the part of the arriving messages that the group's tag filters reject. It is 0 for a group with an
// SQL92 filter, whose backlog counts every message.
func (g *group) unwantedShare() float64 {
	usesSQL := g.state != nil && slices.ContainsFunc(g.state.Subscriptions, func(s inspect.Subscription) bool { return s.Type == "SQL92" })
	if usesSQL {
		return 0
	}
	skipped := g.flows.sum(func(b *groupBucket) int64 { return b.Filtered }) + g.unsettled() - g.backlog()
	taken := g.flows.sum(func(b *groupBucket) int64 { return b.Delivered }) + g.backlog()
	if skipped == 0 {
		return 0
	}
	return ratio(skipped, skipped+taken)
}

// workRate returns the rate of arrived or settled without the messages that the group's tag filters reject.
func (g *group) workRate(of func(*groupBucket) int64) float64 {
	return g.rate(of) * (1 - g.unwantedShare())
}

// unfinished returns the number of messages that have neither succeeded nor been dead-lettered.
func (g *group) unfinished() int64 {
	n := g.retries.Scheduled
	for _, q := range g.Queues {
		beyond := q.row.Unacknowledged + q.row.Unwanted - q.uncommitted // uncommitted includes filtered messages
		n += max(0, min(beyond, q.row.Unacknowledged))
	}
	return n
}

// oldestQueued returns the store time of the oldest message in the group's queues that is not retrying, or 0.
func (g *group) oldestQueued() (oldest int64) {
	for _, q := range g.Queues {
		oldest = ledger.Earlier(oldest, q.row.OldestMicros)
	}
	return oldest
}

// unfinishedFor returns the time since the oldest unfinished message was first due.
func (g *group) unfinishedFor() time.Duration {
	return max(0, span(cmp.Or(ledger.Earlier(g.oldestQueued(), g.retries.OldestMicros), g.now), g.now))
}

// retryingFor is like unfinishedFor, but only for retries, and without the time that is not the consumers' doing.
func (g *group) retryingFor() time.Duration {
	since := max(cmp.Or(g.retries.OldestMicros, g.now), g.Excused, g.Held)
	return span(since, g.now)
}

func (g *group) offline() bool { return g.state != nil && !g.state.Online }

// finding returns a warning about the group and some of its consumers.
func (g *group) finding(code, title string, since int64, about ...*consumer) *Finding {
	f := newFinding(code, title, since)
	f.Groups, f.Backlog = []string{g.name}, g.backlog()
	for _, q := range g.Queues {
		if !q.retry() && !slices.Contains(f.Topics, q.Topic) {
			f.Topics = append(f.Topics, q.Topic)
		}
	}
	for _, c := range about {
		f.Consumers = append(f.Consumers, c.ID)
	}
	f.set("group", g.name, "online", g.online, "backlog", f.Backlog)
	if g.retries.OldestMicros > 0 {
		f.set("allUnfinished", g.unfinished(), "unfinishedFor", g.unfinishedFor().Truncate(time.Second))
	}
	if len(about) > 0 {
		f.set("consumers", list(f.Consumers), "count", len(about))
	}
	f.Consumers = f.Consumers[:min(len(about), maxNamed)]
	return f
}

func (g *group) page(tab string) string { return groupPage(g.name, tab) }

// evaluate applies the rules for a group. Some results are nil.
func (g *group) evaluate(a *Analyzer) []*Finding {
	if g.unused != "" {
		return g.evaluateUnused()
	}
	if g.covered != g.now || g.atRest(a) {
		return nil
	}
	g.countWork()
	found := g.findCollapse(append(g.findShifts(a), g.findObstacles(a, g.findLateness(a))...))
	g.outage = false
	for _, f := range found {
		if f == nil {
			continue
		}
		g.outage = g.outage || f.harm&(stoppedWork|missedDeadline) != 0
		if f.Values["allUnfinished"] != "" && f.Values["title"] != "unfinished" && (f.IsLateness() || f.IsFailures() || f.Code == WorkStopped) {
			f.Evidence = slices.Insert(f.Evidence, 0, Statement{Code: "unfinished", Page: g.page(queuesTab)})
		}
	}
	return found
}

// atRest reports whether the group has been absent from the ledger for so long that no rule has anything to say about it.
func (g *group) atRest(a *Analyzer) bool {
	switch absent := span(g.Active, g.now); {
	case absent > deadLettersFor:
		return !g.stopped()
	case absent <= memory+window || len(g.sessions) > 0:
		return false
	}
	for _, w := range g.Work {
		if w.Shortfall.Since != 0 {
			return false
		}
	}
	return a.active(DeadLettered, g.name, "") == nil
}

// stopped reports whether the group's successes have collapsed in some topic.
func (g *group) stopped() bool {
	for _, w := range g.Work {
		if w.collapsed() {
			return true
		}
	}
	return false
}
