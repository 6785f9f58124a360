package ledger

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	// unreadAfter is the time without a request after which an offline group counts as not reading. It is twice the
	// longest long poll of the official clients.
	unreadAfter = time.Minute
	// unsubscribedFor is how long after its last commit a topic that the group has dropped stays in the ledger.
	unsubscribedFor = time.Hour
	// idleBuckets is how long a queue without a backlog is remembered, so that its next flow can be read from offsets.
	idleBuckets = 12
)

// A queue follows one group in one queue.
type queue struct {
	Queue         // the flow of the current bucket, and the last observed position
	known    bool // a position has been observed
	observed bool // in the current bucket
	idle     int  // buckets without a flow or a backlog

	scanned   int64 // the offset up to which filtered messages have been counted
	broadcast bool  // each consumer reads every message

	spans []span
	// returned holds the offsets whose invisible time a consumer has changed. A push consumer does that only
	// to report a failure. Any other may also be extending its lease, so its message counts as retried only if the new
	// time runs out.
	returned map[int64]returner
	pushed   bool
}

type returner struct {
	consumer string // empty if unknown
	counted  bool   // as retried
	dead     bool   // it was dead-lettered, so its acknowledgment is not a success
}

func (r *Recorder) queue(g *group, ref trail.QueueRef) *queue {
	q := g.queues[ref]
	if q == nil {
		if r.queues >= MaxQueues {
			r.frame.Untracked++
			return nil
		}
		q = &queue{}
		q.QueueRef = trail.QueueRef{Broker: strings.Clone(ref.Broker), Topic: strings.Clone(ref.Topic), QueueID: ref.QueueID}
		g.queues[q.QueueRef] = q
		r.queues++
	}
	return q
}

func (r *Recorder) removeQueue(g *group, q *queue) {
	r.dropSpans(q)
	r.queues--
	delete(g.queues, q.QueueRef)
}

// Observe records a group's state in one broker group, as of the end of the bucket. It keeps state.
func (r *Recorder) Observe(state *inspect.Group, endMicros int64) {
	rows := slices.DeleteFunc(state.Queues, func(q inspect.GroupQueue) bool {
		return q.Unsubscribed && endMicros-q.LastCommit*1000 > unsubscribedFor.Microseconds()
	})
	known := r.groups[state.Name]
	onlyArrived := known != nil && known.onlyArrived
	idle := (known == nil || onlyArrived) && state.LagMessages == 0 && !unusual(state) &&
		!slices.ContainsFunc(rows, func(q inspect.GroupQueue) bool { return q.Unsubscribed })
	if state.System || idle && !r.arrived[state.Name] {
		return
	}
	if idle { // the frame only has to show that the group has a consumer
		rows = nil
	}
	g := r.group(state.Name)
	g.onlyArrived = idle
	for i := range state.Members {
		m := &state.Members[i]
		if c := r.consumer(g, m.ClientID); c != nil {
			c.Addr, c.Language, c.Version, c.Protocol = m.Addr, clip(m.Language), clip(m.Version), m.Protocol
			c.ConnectedMicros = m.ConnectedAt * 1000
		}
	}
	if !state.Online && !slices.ContainsFunc(rows, func(q inspect.GroupQueue) bool {
		return endMicros-q.LastPull*1000 < unreadAfter.Microseconds()
	}) {
		rows = sumByTopic(rows)
	}
	pops := slices.ContainsFunc(state.Members, func(m inspect.Member) bool { return !m.Pulls() })
	for i := range rows {
		row := &rows[i]
		if state.Broadcasts() && row.Blocked == inspect.Paused && row.LastPull > 0 { // it has no offsets, but the last pull has one
			state.PausedMessages += max(0, row.Max-max(row.Next, row.Min))
		}
		if q := r.queue(g, trail.QueueRef{Broker: row.Broker, Topic: row.Topic, QueueID: row.QueueID}); q != nil {
			q.Popped, q.broadcast = pops || q.Popped, state.Broadcasts()
			r.setPushed(q, g.Name, state.ConsumeType != "CONSUME_ACTIVELY" && state.Online)
			r.dropStaleSpans(q, state, row)
			q.observe(row, state, endMicros)
		}
	}
	state.Queues, state.Members, state.PastPauses = nil, nil, nil
	if g.State != nil { // several broker groups on this node
		Merge(state, g.State)
	}
	g.State = state
}

// Merge adds what another broker group knows about a consumer group to the State of a Group.
func Merge(to, from *inspect.Group) {
	to.Online, to.Consistent = to.Online || from.Online, to.Consistent && from.Consistent
	to.Model, to.ConsumeType = cmp.Or(to.Model, from.Model), cmp.Or(to.ConsumeType, from.ConsumeType)
	to.Awaited, to.LastSeen = max(to.Awaited, from.Awaited), max(to.LastSeen, from.LastSeen)
	to.LastConsumed = max(to.LastConsumed, from.LastConsumed)
	to.ConsumeEnable = to.ConsumeEnable && from.ConsumeEnable
	if from.RateLimit != nil && (to.RateLimit == nil || from.RateLimit.Limiting) {
		to.RateLimit = from.RateLimit
	}
	to.PausedMessages += from.PausedMessages
	to.PausedDeletesAt = Earlier(to.PausedDeletesAt, from.PausedDeletesAt)
	if len(to.SharedIDs) == 0 {
		to.SharedIDs = from.SharedIDs
	}
	if len(to.Subscriptions) == 0 {
		to.Subscriptions = from.Subscriptions
	}
}

// Earlier returns the earlier of two times, of which 0 means none.
func Earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// sumByTopic merges the rows of each topic, which must be adjacent.
func sumByTopic(rows []inspect.GroupQueue) (sums []inspect.GroupQueue) {
	for i := range rows {
		row := &rows[i]
		if i == 0 || rows[i-1].Topic != row.Topic {
			sums = append(sums, inspect.GroupQueue{Broker: row.Broker, Topic: row.Topic, QueueID: AllQueues, Committed: -1,
				Blocked: row.Blocked})
		}
		sum := &sums[len(sums)-1]
		sum.Max, sum.Lag, sum.Filtered = sum.Max+row.Max, sum.Lag+row.Lag, sum.Filtered+row.Filtered
		if row.Blocked != inspect.Paused {
			sum.Blocked, sum.OldestWaiting = row.Blocked, Earlier(sum.OldestWaiting, row.OldestWaiting)
		}
	}
	return sums
}

// observe sets the queue's position, and derives from the previous one how many messages arrived and were settled.
func (q *queue) observe(row *inspect.GroupQueue, state *inspect.Group, endMicros int64) {
	before := q.Queue
	q.End, q.Offset = row.Max, row.Committed
	q.Unacknowledged, q.Unwanted, q.Unsubscribed = row.Lag, row.Filtered, 0
	q.Retrying = min(int64(len(q.returned)), row.InFlight)
	q.Delivered = row.InFlight - q.Retrying
	q.Consumer, q.PulledMicros, q.Blocked = clip(row.Client), row.LastPull*1000, cmp.Or(row.Stranded, row.Blocked)
	q.Ordered, q.Attempts, q.ByKey, q.Overtaken = row.Head != nil, 0, row.ByKey, row.Overtaken
	if q.Ordered {
		q.Offset, q.Attempts, q.Consumer = row.Head.Offset, row.Head.Times, clip(row.Head.Client)
	}
	q.HeadID = ""
	if q.Ordered && endMicros-1000*row.Head.Since > Step.Microseconds() {
		q.HeadID = clip(row.Head.UniqKey)
	}
	q.OldestMicros = row.OldestWaiting * 1000
	if _, retrying := q.returned[q.Offset]; retrying && !q.Ordered {
		q.OldestMicros = 0
		if row.Lag > row.InFlight {
			q.OldestMicros = max(state.OldestReady, row.OldestWaiting) * 1000
		}
		if len(q.spans) > 0 {
			q.OldestMicros = Earlier(q.OldestMicros, q.spans[0].at)
		}
	}
	switch {
	case row.Unsubscribed:
		q.Unsubscribed = max(0, row.Max-max(row.Committed, row.Min))
	case q.known && !state.Broadcasts():
		q.Flow.Arrived, q.Flow.Settled = max(0, q.End-before.End), max(0, q.Position()-before.Position())
	default:
		q.Flow.Settled = q.Flow.Acknowledged + q.Flow.Filtered
		q.Flow.Arrived = q.Flow.Settled
		if endMicros-row.OldestWaiting*1000 <= Step.Microseconds() {
			q.Flow.Arrived += row.Unsettled()
		}
	}
	q.known, q.observed = true, true
}

// closeQueue returns the queue's row, adds its messages in flight to their consumers, and starts the next bucket.
func (r *Recorder) closeQueue(g *group, q *queue) Queue {
	row := q.Queue
	if !q.observed { // the queue or the group is gone, or the queue is now part of a sum
		r.removeQueue(g, q)
		return Queue{}
	}
	for i := range q.spans {
		if s := &q.spans[i]; s.by != nil {
			s.by.InFlight += int64(s.left)
			s.by.OldestMicros = Earlier(s.by.OldestMicros, s.at)
		}
	}
	q.idle++
	if row.Flow != (Flow{}) || row.Unacknowledged+row.Unsubscribed > 0 {
		q.idle = 0
	} else if q.idle > idleBuckets {
		r.removeQueue(g, q)
	}
	q.Flow, q.observed = Flow{}, false
	return row
}
