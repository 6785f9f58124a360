package findings

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// This file explains the finding about a group's pace, and chooses its next step.

// Codes of next steps that refer to the message named by the values broker, topic, queue and offset. The caller may
// replace the page of OpenMessage, and of the evidence BlockingMessage, with that message's.
const (
	OpenMessage     = "open-message"
	BlockingMessage = "blocking-message"
	BlockingKey     = "blocking-key"
	Unblock         = "unblock-queue"
)

// A Question names a consumer that should be asked for its report, and a broker group that it reads from.
type Question struct{ Group, Consumer, Broker string }

// reports holds a consumer's recent status reports.
type reports struct {
	last      *ledger.Report
	previous  *ledger.Report // the one before, if it is recent
	stack     *ledger.Report // the last one with thread stacks
	unchanged int64          // the time of the first report since which no message has left its buffer
	changed   bool           // a message left its buffer between the last two reports
}

func (r *reports) addReport(in *ledger.Report) {
	if r.last != nil && span(r.last.AtMicros, in.AtMicros) < ledger.Step {
		return
	}
	fresh := r.last != nil && span(r.last.AtMicros, in.AtMicros) <= reportValid
	r.previous = nil
	if fresh {
		r.previous = r.last
	}
	same := fresh && len(in.Queues) == len(r.last.Queues)
	r.changed = false
	for i := 0; same && i < len(in.Queues); i++ {
		same = in.Queues[i].QueueRef == r.last.Queues[i].QueueRef
		r.changed = same && (r.changed || in.Queues[i].Removed != r.last.Queues[i].Removed)
	}
	r.last = in
	if !same || r.changed {
		r.unchanged = in.AtMicros
	}
	if in.Threads > 0 {
		r.stack = in
	}
}

func (r *reports) current(now int64) bool {
	return r.last != nil && span(r.last.AtMicros, now) <= reportValid
}

// buffered returns the number of messages in the consumer's buffer.
func (r *reports) buffered() (n int64) {
	for i := range r.last.Queues {
		n += r.last.Queues[i].Messages
	}
	return n
}

// finishing reports whether the consumer's last two reports show progress.
func (r *reports) finishing(now int64) bool { return r.current(now) && r.changed }

// stuck reports whether the consumer's reports show buffered messages and no progress.
func (r *reports) stuck(now int64) bool {
	return r.current(now) && r.unchanged < r.last.AtMicros && r.buffered() > 0
}

// retrying reports whether the consumer has failures, and has taken up the first message of an ordered queue again
// between its last two reports.
func (r *reports) retrying(q *queue) bool {
	if r.previous == nil || r.last.FailedPerSecond == 0 {
		return false
	}
	is := func(b ledger.Buffered) bool { return b.QueueRef == q.QueueRef }
	i, j := slices.IndexFunc(r.previous.Queues, is), slices.IndexFunc(r.last.Queues, is)
	return i >= 0 && j >= 0 && q.silentSince() < r.previous.AtMicros && r.previous.Queues[i].Removed != r.last.Queues[j].Removed
}

// involved returns the consumers that a finding is about, at most maxAsked.
func (g *group) involved(f *Finding, p *pace) (all []*consumer) {
	for _, c := range g.members {
		named := len(f.Consumers) == 0 && f.Values["consumer"] == "" && (len(p.waiting) == 0 || g.pops() ||
			slices.ContainsFunc(p.waiting, func(q *queue) bool { return q.Owner == c.ID }))
		if len(all) < maxAsked && (named || c.ID == f.Values["consumer"] || slices.Contains(f.Consumers, c.ID)) {
			all = append(all, c)
		}
	}
	return all
}

// allTaken reports whether the reports of pull consumers show that the application has polled nearly everything that they received.
func (g *group) allTaken(asked []*consumer) bool {
	var buffered int64
	for _, c := range asked {
		if !c.finishing(g.now) {
			return false
		}
		buffered += c.buffered()
	}
	taken := g.total(inFlight) - buffered
	return len(asked) > 0 && g.polls() && ratio(taken, g.backlog()) >= mostly
}

// polls reports whether the application asks for messages and commits offsets itself.
func (g *group) polls() bool {
	return (g.state.ConsumeType == "CONSUME_ACTIVELY" || !g.state.Online) && !g.pops()
}

func inFlight(q *ledger.Queue) int64 { return q.Delivered }

// explain chooses the cause and the next step of f, the finding about a consumer group's pace. The first case that applies
// wins, so the specific explanations come before the general one for each title.
//
// The broker never sees a handler, so a cause is confirmed only by the broker's own state or by a consumer's report. Anything
// else is at most suspected, and the default next step is to inspect the consumers.
func (g *group) explain(f *Finding, p *pace) {
	asked := g.involved(f, p)
	g.requestReports(f, asked)
	f.advise("inspect-consumers", g.page(checkTab))

	title := f.Values["title"]
	keepsLeaving := g.ShortRun >= minSamples && span(g.ShortEnd, g.now) <= mergeWithin // several short sessions in a row
	blocked := slices.IndexFunc(p.waiting, func(q *queue) bool { return Texts.Has("blocked-" + q.row.Blocked) })
	blockedByBroker := blocked >= 0 && p.waiting[blocked].Silent
	heldByKey := p.queueHeldByKey(f)
	switch {
	case title == "unfinished":
		// Only retries are late. The reason for their failures is in the application's logs, and not in a report.
		f.ask = nil
		f.advise("read-logs", page("/messages", "state", "retried", "group", g.name))
	case title == "offline" && keepsLeaving:
		// The consumers are already being started, so the question is why they stop.
		f.note("keeps-leaving", g.page(membersTab), "sessions", g.ShortRun, "life", ledger.ShortSession)
		f.advise("find-why-they-leave", g.page(membersTab))
	case title == "offline":
		f.advise("start-consumers", g.page(membersTab))
	case blockedByBroker:
		// The broker knows why it delivers nothing, such as a missing permission or an invalid filter.
		q := p.waiting[blocked]
		f.because(Confirmed, "blocked-"+q.row.Blocked, "blockedTopic", q.Topic)
		f.advise("run-check", g.page(checkTab))
	case p.stall > 0 && p.stall <= lockWait && g.awaitsLocks():
		// An ordered queue that changes hands is silent until the previous owner's lock expires.
		f.Code = QueueUnread
		f.because(Suspected, "awaits-locks", "lockWait", lockWait).advise("wait-for-locks", g.page(queuesTab))
	case g.allTaken(asked):
		// The application has polled the messages, so only its commits are missing.
		f.Code = NotAcknowledging
		f.because(Confirmed, "not-committing").advise("check-commits", g.page(queuesTab))
	case heldByKey != nil:
		// One message holds up the later messages of its key, and no others.
		g.explainKey(f, heldByKey)
	case title == "queue-silent":
		g.explainQueue(f, p.waiting[0], asked)
	case title == "group-silent" || title == "consumer-silent":
		g.explainSilence(f, p, asked)
	default:
		g.explainBacklog(f, asked)
	}

	// These add evidence, whatever the cause.
	g.noteHead(f, p)
	g.noteThreads(f, asked)
	g.noteRenewal(f)
	g.noteInvisible(f, p)
}

// requestReports makes f ask for a status report from each connected Java remoting consumer.
func (g *group) requestReports(f *Finding, asked []*consumer) {
	for _, c := range asked {
		canReport := c.Language == "JAVA" && c.Protocol != "grpc" && c.ConnectedMicros > 0
		if canReport && len(g.Queues) > 0 {
			f.ask = append(f.ask, Question{g.name, c.ID, g.Queues[0].Broker})
		}
	}
}

// queueHeldByKey returns the queue in which a message that holds up its key explains f, or nil.
func (p *pace) queueHeldByKey(f *Finding) *queue {
	i := slices.IndexFunc(p.waiting, func(q *queue) bool {
		orderedByKey := q.row.ByKey && q.row.Ordered
		hasOldest := q.row.OldestMicros == p.oldest
		reached := q.row.Overtaken + q.row.Delivered + q.row.Retrying // the rest may only lack consumers
		halfReached := q.row.Unacknowledged <= 2*reached
		return orderedByKey && (f.Code == QueueStuck || hasOldest && halfReached)
	})
	if i < 0 {
		return nil
	}
	q, title := p.waiting[i], f.Values["title"]
	isSilentQueue := title == "queue-silent" && i == 0
	keepsFailing := q.row.Attempts >= minSamples
	if isSilentQueue || title == "late" || keepsFailing {
		return q
	}
	return nil
}

// noteHead names the message for which a stalled ordered queue waits. If several queues are stalled, it is the one that has been
// silent for longest.
func (g *group) noteHead(f *Finding, p *pace) {
	if p.stall == 0 || !p.ordered() || p.waiting[0].row.ByKey || p.waiting[0].row.HeadID == "" || f.Code == QueueUnread {
		return
	}
	q := p.waiting[0]
	if f.Values["offset"] == "" {
		f.note(BlockingMessage, g.page(queuesTab), "topic", q.Topic, "broker", q.Broker, "queue", q.QueueID, "offset", max(q.row.Offset, 0))
	}
	f.note("blocking-id", g.page(queuesTab), MessageID, q.row.HeadID)
}

// MessageID is the value that holds the ID of the message that blocks an ordered queue.
const MessageID = "messageId"

// noteThreads adds the thread stacks of the first consumer that has reported any since f started.
func (g *group) noteThreads(f *Finding, asked []*consumer) {
	for _, c := range asked {
		if s := c.stack; s != nil && s.AtMicros >= f.SinceMicros {
			f.note("threads", g.page(checkTab), "stackAt", s.AtMicros, "stackOf", c.ID, "threads", s.Threads, "frame", s.Frame)
			return
		}
	}
}

// noteInvisible notes that most of an unexplained backlog has been popped, and so waits for an acknowledgment or for its
// invisible time to run out. The ledger does not record when that will be.
func (g *group) noteInvisible(f *Finding, p *pace) {
	var invisible int64
	for _, q := range p.waiting {
		if q.row.Popped {
			invisible += q.row.Delivered
		}
	}
	if f.Cause.Code != "" || f.Next.Code != "inspect-consumers" || ratio(invisible, g.backlog()) < mostly {
		return
	}
	f.note("held-invisible", g.page(membersTab), "invisible", invisible)
	if f.Values["title"] == "late" { // the consumers acknowledge other messages at their usual speed
		f.advise("check-held", g.page(membersTab))
	}
}

// noteRenewal names the gRPC push consumer that has held a message for the longest time, unless it is slow with all
// messages. A long job, retries inside an ordered client and a lost response look the same to the broker, so this is not a
// cause.
func (g *group) noteRenewal(f *Finding) {
	if g.state.ConsumeType != "CONSUME_PASSIVELY" || f.Cause.Confidence == Confirmed {
		return
	}
	var holder *consumer
	for _, c := range g.members {
		held := c.OldestMicros > 0 && span(c.OldestMicros, g.now) > max(renewedAfter, bigChange*c.hold(g.now, atMost))
		if held && c.Protocol == "grpc" && (holder == nil || c.OldestMicros < holder.OldestMicros) {
			holder = c
		}
	}
	if holder == nil {
		return
	}
	f.note("lease-renewed", g.page(queuesTab), "holder", holder.ID, "heldFor", span(holder.OldestMicros, g.now).Truncate(time.Second))
	if slices.ContainsFunc(g.Queues, func(q *queue) bool { return q.waiting() && q.row.Ordered }) {
		f.note("retries-unseen", g.page(queuesTab))
	}
}

// failsOften reports whether enough of the recent attempts have failed to explain a backlog.
func (g *group) failsOften() bool {
	failures := g.recent().sum(failed)
	return failures >= fewMessages && ratio(failures, failures+g.recent().sum(acknowledged)) >= minShift
}

// explainSilence explains why the group or some consumers acknowledge nothing.
func (g *group) explainSilence(f *Finding, p *pace, asked []*consumer) {
	finishing := slices.IndexFunc(asked, func(c *consumer) bool { return c.finishing(g.now) })
	stuck := slices.IndexFunc(asked, func(c *consumer) bool { return c.stuck(g.now) })
	lapsed := g.flows.sum(func(b *groupBucket) int64 { return b.Lapsed })
	notAsking := len(p.waiting) > 0 && g.total(inFlight) == 0 && !g.pulled(p)
	switch {
	case finishing >= 0:
		f.Code = QueueStuck
		if g.polls() {
			return
		}
		c := asked[finishing]
		if !p.ordered() {
			f.because(Confirmed, "some-unfinished", "reporter", c.ID, "unfinished", c.buffered()).advise("inspect-threads", g.page(checkTab))
		} else if slices.ContainsFunc(p.waiting, c.retrying) {
			f.because(Confirmed, "ordered-failing", "reporter", c.ID).advise("read-logs", g.page(queuesTab))
		}
	case stuck >= 0:
		c, cause := asked[stuck], "not-finishing"
		if g.polls() {
			cause = "not-polling"
		} else {
			f.claim("finished", c.unchanged, c.last.AtMicros, 0, 0).Consumer = c.ID
		}
		f.claim("unfinished", c.last.AtMicros, c.last.AtMicros, c.buffered(), unbounded).Consumer = c.ID
		f.because(Confirmed, cause, "reporter", c.ID, "unfinished", c.buffered(), "stuckFor", span(c.unchanged, c.last.AtMicros))
		// If all consumers are stuck, a shared dependency is the likelier cause, and a restart would not help.
		f.advise("inspect-threads", g.page(checkTab))
		if f.Code == ConsumerHung && len(f.Consumers) < len(g.members) {
			f.adviseDrastic("restart-consumer", g.page(checkTab))
		}
	case lapsed > 0:
		f.note("lapsed", g.page(membersTab), "lapsed", lapsed).advise("check-invisible-time", g.page(membersTab))
		if notAsking {
			f.note("not-asking", g.page(queuesTab)).advise("check-polling", g.page(checkTab))
		}
	case notAsking:
		f.Code = QueueUnread
		f.note("not-asking", g.page(queuesTab)).advise("check-polling", g.page(checkTab))
	}
}

// explainQueue explains why one queue's offset does not move.
func (g *group) explainQueue(f *Finding, q *queue, asked []*consumer) {
	if g.unread(q) {
		f.Code = QueueUnread
		f.note("queue-not-pulled", g.page(queuesTab)).advise("check-assignment", g.page(checkTab))
		return
	}
	if q.row.Delivered == 0 && !q.row.Ordered {
		return
	}
	f.advise(OpenMessage, g.page(queuesTab))
	var report *ledger.Report
	if len(asked) == 1 && asked[0].current(g.now) {
		report = asked[0].last
	}
	holds := report != nil && slices.ContainsFunc(report.Queues, func(b ledger.Buffered) bool {
		return b.QueueRef == q.QueueRef && b.Messages > 0 && b.First == q.row.Offset
	})
	switch {
	case q.row.Ordered && (q.row.Attempts >= minSamples || holds && asked[0].retrying(q)):
		f.Code = MessageBlocks
		f.because(Confirmed, "head-failing").note(BlockingMessage, g.page(queuesTab)).adviseDrastic(Unblock, g.unblockPage(q))
	case q.row.Ordered:
		f.note(BlockingMessage, g.page(queuesTab))
	case holds && asked[0].finishing(g.now) && !g.polls():
		f.Code = MessageBlocks
		f.because(Confirmed, "message-unfinished")
	case len(asked) == 1 && !g.pops() &&
		asked[0].flows.after(q.silentSince()).sum(func(b *consumerBucket) int64 { return b.Acknowledged }) > 0:
		f.note("others-acknowledged", g.page(membersTab))
	}
}

// explainKey points to the slowest message of a queue that is ordered by key.
func (g *group) explainKey(f *Finding, q *queue) {
	f.set("topic", q.Topic, "broker", q.Broker, "queue", q.QueueID, "offset", max(q.row.Offset, 0))
	f.note(BlockingKey, g.page(queuesTab)).advise(OpenMessage, g.page(queuesTab))
	if q.row.Attempts >= minSamples {
		f.because(Confirmed, "head-failing").adviseDrastic(Unblock, g.unblockPage(q))
	}
}

// explainBacklog chooses the cause and the next step for messages that move, but wait for longer than usual. The first
// explanation that fits wins. A slower handler comes first and is the only confirmed cause, because a consumer has reported it.
// The others are inferred from the rates, so they are at most suspected, and f keeps no cause if none of them fits.
func (g *group) explainBacklog(f *Finding, asked []*consumer) {
	slowest := g.slowestHandler(asked)
	if slowest != nil {
		f.note("handler-time", g.page(membersTab), "reporter", slowest.ID, "handler", span(0, slowest.last.HandlerMicros))
	}
	if !g.complete(window) {
		return // no cause is given without the rates, which need a full window
	}
	in, out, usual := g.rate(arrived), g.rate(settled), g.Arrivals.usual()
	wanted := 1 - g.unwantedShare()
	f.note("rates", g.page(queuesTab), "in", wanted*in, "out", wanted*out, "usualIn", wanted*usual, "period", window)
	behind, remaining := in > keepingUp*out, g.catchingUp()
	shrinking := remaining > 0 && f.Backlog > 0

	// A surge must fill all buckets of the window but one, so that a single burst does not count.
	busy, _ := g.recent().with(func(b *groupBucket) int64 { return b.Arrived - int64(alike*usual*ledger.Step.Seconds()) })
	surge := g.Arrivals.known() && in > alike*usual && busy >= int(window/ledger.Step)-1
	hot, share := g.hottest()
	consumersLeft := g.online < g.usual && span(g.left, f.SinceMicros) <= changeWithin

	// Load does not explain a backlog if attempts fail, or if the consumers complete far less than they usually have to.
	failing := g.failsOften()
	slower := bigChange*out < usual
	switch {
	case slowest != nil && g.farSlowerThanUsual(slowest):
		f.because(Confirmed, "handler-slower", "usual", duration(g.Hold.usual())).advise("inspect-threads", g.page(checkTab))
	case shrinking && f.Code != ConsumerSlow: // a slow consumer stays slow, even if the others make up for it
		f.note("catching-up", g.page(queuesTab), "remaining", remaining)
		if g.recent().sum(failed) < fewMessages { // a backlog also shrinks when messages fail, and waiting does not fix that
			f.advise("wait", g.page(queuesTab))
		}
	case hot != nil && !failing && hot.row.Attempts < minSamples: // otherwise a message that keeps failing may hold it up
		f.Code = HotQueue
		f.because(Suspected, "hot-queue", "topic", hot.Topic, "broker", hot.Broker, "queue", hot.QueueID, "share", share,
			"consumer", hot.Owner).advise("spread-keys", page("/messages", "topic", hot.Topic))
	case behind && surge && !failing && !slower:
		f.Code, f.Consumers = Overloaded, nil
		f.set("more", max(1, math.Ceil(float64(len(g.members))*(ratio(in, out)-1)))) // consumers needed to keep up
		f.because(Suspected, "more-load").advise("add-capacity", g.page(membersTab))
	case behind && consumersLeft && !failing:
		f.Code, f.Consumers = ConsumersMissing, nil
		f.because(Suspected, "fewer-consumers", "usualOnline", g.usual).advise("restore-consumers", g.page(membersTab))
		f.claim("consumers", g.now, g.now, int64(g.online), int64(g.online))
	case f.Code == BacklogOld && behind && g.backlogGrowsBeyondChance():
		f.Code = FallingBehind // the trend is known, but not its cause
	}
}

// slowestHandler returns the consumer whose current report has the longest handler time, or nil if none reports one.
func (g *group) slowestHandler(asked []*consumer) (slowest *consumer) {
	for _, c := range asked {
		reported := c.current(g.now) && c.last.HandlerMicros > 0
		if reported && (slowest == nil || c.last.HandlerMicros > slowest.last.HandlerMicros) {
			slowest = c
		}
	}
	return slowest
}

// farSlowerThanUsual reports whether the handler time that c has reported far exceeds the group's usual time to acknowledge, and
// is too long to be a garbage collection pause.
func (g *group) farSlowerThanUsual(c *consumer) bool {
	handler := span(0, c.last.HandlerMicros)
	return g.Hold.known() && handler > duration(bigChange*g.Hold.usual()) && handler > minSlowdown
}

// backlogGrowsBeyondChance reports whether recent arrivals exceed the settled messages by more than random variation explains.
func (g *group) backlogGrowsBeyondChance() bool {
	in, out := g.flows.sum(arrived), g.flows.sum(settled)
	return float64(in-out) > sigmas*math.Sqrt(float64(in))
}

// hottest returns the queue that receives most of a topic's messages, far more than its siblings, and has most of the
// group's backlog. It returns nil if there is none, or if the consumers share all queues.
func (g *group) hottest() (hot *queue, share float64) {
	if g.pops() || len(g.Queues) == 0 || len(g.members) == 0 {
		return nil, 0
	}
	hot = slices.MaxFunc(g.Queues, func(a, b *queue) int { return cmp.Compare(a.row.Unacknowledged, b.row.Unacknowledged) })
	total, siblings := 0.0, 0.0
	for _, q := range g.Queues {
		if q.Topic == hot.Topic && q.QueueID != ledger.AllQueues {
			total, siblings = total+q.arrivals, siblings+1
		}
	}
	share = ratio(hot.arrivals, total)
	if hot.QueueID == ledger.AllQueues || total < enoughMessages || siblings < 2 || share < min(mostly, bigChange/siblings) || bigChange*share < 1 ||
		ratio(hot.row.Unacknowledged, g.backlog()) < mostly {
		return nil, 0
	}
	return hot, share
}

func limited(g *inspect.Group) bool { return g.RateLimit != nil && g.RateLimit.Limiting }

func (g *group) rampingUp() bool {
	return g.state != nil && g.state.RateLimit != nil && keepingUp*g.state.RateLimit.Allowed < g.state.RateLimit.PerSecond
}

// unblockPage returns the console page that dead-letters the first message of an ordered queue.
func (g *group) unblockPage(q *queue) string {
	return g.page(queuesTab) + "&" + page("", "do", "unblock", "topic", q.Topic, "broker", q.Broker, "queue",
		strconv.Itoa(int(q.QueueID)))[1:]
}
