package reconcile

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A Query selects the messages that a topic stored from FromMicros up to, but not including, ToMicros. Both are rounded
// down to milliseconds, the precision of the log's index.
type Query struct {
	Topic                string
	Group                inspect.Group // the consumer group's current state
	Ordered              bool          // whether the topic is of type FIFO
	FromMicros, ToMicros int64
	// Log returns the offsets that each queue of a topic got in a period.
	Log     func(topic string, fromMillis, toMillis int64) ([]inspect.QueueSpan, error)
	Omitted []string // broker groups that Log and Group know nothing about
	// AlwaysTotals disables the shortcut that reads small slices record by record, so that tests can compare both paths.
	AlwaysTotals bool
	// Progress, if not nil, is called with the amount of work done and the total, in arbitrary units. It may be called
	// from any goroutine, but not concurrently.
	Progress func(done, total int64)
}

const (
	clockSlack = fate.ClockSlack
	// timeMargin widens the period when messages are read by offset, because store times can step back.
	timeMargin = int64(10 * time.Minute / time.Microsecond)
	// Up to shortPeriod, the first tallies are detailed enough to classify the messages.
	shortPeriod = int64(time.Hour / time.Microsecond)
	fewMessages = 20_000
	usualLag    = int64(trail.UsualLag / time.Microsecond)
)

// A Reconciliation holds the evidence needed to classify any message of a period. It is not safe for concurrent use.
type Reconciliation struct {
	source   trail.Ledger
	query    Query
	period   trail.LedgerQuery
	coverage trail.Coverage
	asOf     int64 // later records are ignored, because the trail may have only some of them

	spans        []trail.Span  // the messages to account for, ordered by broker group and queue
	recorded     []trail.Tally // the trail's tallies of those messages, by queue and recordedStep
	recordedStep int64
	inLog        int64
	newer        int64 // the messages of the requested period that follow its shortened end
	exact        bool
	topicDeleted int64
	repeated     trail.RepeatedSends

	subscribed    bool
	filtersOrPops bool // the group filters or pops, so few of its messages are routine
	copiesMissing bool // the group's retry topics have messages that the trail lacks
	copies        copyIndex
	activity      map[queueKey]map[int64]activity // the inner key is the time divided by activityStep
	chunkLimit    atomic.Int64                    // the number of messages whose records are expected to fit into memory

	mu     sync.Mutex // guards queues and gaps, whose values do not change after Open
	queues map[queueKey]*queue
	gaps   map[string]*gaps // by broker group
}

type queueKey struct {
	broker, topic string
	id            int32
}

// queue holds the group's state in one queue, other than the records of individual messages.
type queue struct {
	*gaps
	fate.Queue
	unread []unread
}

// unread is a range that retention deleted before the group had consumed it.
type unread struct {
	trail.Range
	at int64
}

// Open finds the period's messages and locates the group's copies of them. Like the methods of a Reconciliation, it can
// return ErrTooManyCopies.
func Open(ctx context.Context, source trail.Ledger, q Query) (*Reconciliation, error) {
	var step int64
	if q.ToMicros-q.FromMicros <= shortPeriod {
		step = tallyStep(0)
	}
	r, err := begin(ctx, source, q, step)
	if err == nil {
		err = r.checkCopies(ctx)
	}
	if err != nil {
		return nil, err
	}
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return r.findActivity(ctx) })
	running.Go(func() error { return r.indexCopies(ctx) })
	return r, running.Wait()
}

// begin finds the period's messages, and tallies them by intervals of step.
func begin(ctx context.Context, source trail.Ledger, q Query, step int64) (*Reconciliation, error) {
	r := &Reconciliation{source: source, query: q, queues: map[queueKey]*queue{}, gaps: map[string]*gaps{},
		activity: map[queueKey]map[int64]activity{}, recordedStep: step,
		period: trail.LedgerQuery{Topic: q.Topic, Group: q.Group.Name, FromMicros: q.FromMicros / 1000 * 1000,
			ToMicros: q.ToMicros}}
	r.chunkLimit.Store(math.MaxInt32)
	basis, err := source.Basis(ctx, r.period)
	if err != nil {
		return nil, err
	}
	r.setBasis(&basis)
	r.setGroup()
	if err := r.countNewer(ctx); err != nil {
		return nil, err
	}
	return r, r.findSpans(ctx)
}

// countNewer asks the log for the messages that setBasis has cut off the period. Without that, a trail that is a few seconds
// behind would make a young topic look empty. Messages that were stored after the request began do not count, because a busy
// topic always has some.
func (r *Reconciliation) countNewer(ctx context.Context) error {
	began, _ := trail.Began(ctx)
	from, to := r.period.ToMicros/1000, min(r.query.ToMicros, r.coverage.ToMicros, began.UnixMicro())/1000
	if from >= to {
		return nil
	}
	logged, err := r.query.Log(r.period.Topic, from, to)
	for _, l := range logged {
		r.newer += l.To - l.From
	}
	return err
}

// newerGap returns the gap that hides the messages that countNewer has found.
func (r *Reconciliation) newerGap() trail.Gap {
	return trail.Gap{Code: trail.GapBehind, FromMicros: r.period.ToMicros}
}

// few reports whether reading the records of spans costs less than querying their totals.
func (r *Reconciliation) few(spans []trail.Span) bool {
	return sizeOf(spans) < fewMessages && !r.query.AlwaysTotals
}

// setBasis fixes the period and the moment that the result describes.
func (r *Reconciliation) setBasis(b *trail.Basis) {
	r.coverage, r.asOf, r.repeated = b.Coverage, b.Coverage.ToMicros, b.Repeated
	if r.asOf-b.ShippedToMicros <= usualLag { // a longer delay is a gap, which must not shorten the period unnoticed
		r.asOf = min(r.asOf, b.ShippedToMicros)
	}
	for _, name := range r.query.Omitted {
		r.coverage.Add(trail.Gap{Code: trail.GapOmitted, Broker: name, Source: trail.SourceState})
	}
	p := &r.period
	for i := range b.Events {
		e := &b.Events[i]
		if e.Kind == trail.AboutTopic { // the offsets started again from 0
			r.topicDeleted, p.FromMicros = e.AtMicros, (e.AtMicros+999)/1000*1000
		}
	}
	p.ToMicros = max(p.FromMicros, min(p.ToMicros, r.asOf)/1000*1000)
	for i := range b.Events {
		e := &b.Events[i]
		fields := e.Fields()
		id, _ := strconv.ParseInt(fields["queue"], 10, 32)
		first, _ := strconv.ParseInt(fields["firstOffset"], 10, 64)
		if last, err := strconv.ParseInt(fields["lastOffset"], 10, 64); err == nil && e.Kind == trail.DeletedUnread {
			q := r.queue(e.Detail[trail.DetailBroker], e.Topic, int32(id)) // older events do not name the broker group
			q.unread = append(q.unread, unread{trail.Range{From: first, To: last + 1}, e.AtMicros})
		}
	}
}

func (r *Reconciliation) setGroup() {
	g := &r.query.Group
	r.subscribed = len(verdict.ReaderOf(g, r.query.Topic).Filters) > 0 ||
		slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool { return q.Topic == r.query.Topic })
	for i := range g.Queues {
		state := &g.Queues[i]
		q := r.queue(state.Broker, state.Topic, state.QueueID)
		q.Min, q.End, q.Committed, q.LastCommit = state.Min, state.Max, state.Committed, state.LastCommit*1000
		q.Next = state.Next
		if n := len(q.Filters); n > 0 && state.Topic == r.query.Topic {
			q.Survey.Filter = q.Filters[n-1]
		}
	}
}

// queue returns the state of a queue, creating it if necessary.
func (r *Reconciliation) queue(broker, topic string, id int32) *queue {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := queueKey{broker, topic, id}
	q := r.queues[key]
	if q == nil {
		q = &queue{gaps: r.gapsOf(broker), Queue: fate.Queue{Reader: verdict.ReaderOf(&r.query.Group, topic),
			Now: r.coverage.ToMicros, Committed: -1, Unrelated: !r.subscribed, Survey: &fate.Survey{}}}
		if q.removal != nil { // the group's offsets went with the broker group, and so did all messages
			q.Removal, q.Unrelated, q.Min = q.removal, false, math.MaxInt64
			q.Reader = q.In(q.removal, r.query.Group.Name, topic)
		}
		if anywhere := r.queues[queueKey{"", topic, id}]; anywhere != nil {
			q.unread = slices.Clip(anywhere.unread)
		}
		r.queues[key] = q
	}
	return q
}

// findSpans determines the offsets of the period. The log decides for the messages that it still has.
func (r *Reconciliation) findSpans(ctx context.Context) (err error) {
	p := r.period
	r.recorded, err = r.source.Stored(ctx, p, r.recordedStep)
	if err != nil {
		return err
	}
	logged, err := r.query.Log(p.Topic, p.FromMicros/1000, p.ToMicros/1000)
	if err != nil {
		return err
	}
	inTrail := map[queueKey]trail.Span{}
	for _, t := range r.recorded {
		key := queueKey{t.Broker, p.Topic, t.QueueID}
		if s, ok := inTrail[key]; ok {
			t.Range = trail.Range{From: min(s.From, t.From), To: max(s.To, t.To)}
		}
		inTrail[key] = trail.Span{Broker: t.Broker, QueueID: t.QueueID, Range: t.Range}
	}
	counted := func(broker string) bool { // by the trail alone
		return r.gapsOf(broker).log.between(p.FromMicros, p.ToMicros) == nil
	}
	r.exact = !slices.ContainsFunc(r.query.Omitted, func(broker string) bool { return !counted(broker) })
	for _, removal := range r.coverage.Removals {
		existed := max(removal.AtMicros, removal.RetiredMicros) >= p.FromMicros
		r.exact = r.exact && (!existed || counted(removal.Broker))
	}
	for _, l := range logged {
		key := queueKey{l.Broker, p.Topic, l.QueueID}
		span := trail.Span{Broker: l.Broker, QueueID: l.QueueID, Range: trail.Range{From: l.From, To: l.To}}
		trimmed := l.From == l.Min && l.Min > 0
		if s, ok := inTrail[key]; ok {
			if trimmed {
				span.From = min(span.From, s.From)
			}
			if trimmed && l.To == l.Min && s.To < l.To || l.To == l.Max && s.To > l.To { // or this replica lags
				span.To = s.To
			}
		}
		delete(inTrail, key)
		r.exact = r.exact && (!trimmed || counted(l.Broker))
		r.inLog += l.To - l.From
		r.queue(l.Broker, p.Topic, l.QueueID).Min = l.Min
		if span.From < span.To {
			r.spans = append(r.spans, span)
		}
	}
	for _, s := range inTrail {
		r.spans = append(r.spans, s)
	}
	slices.SortFunc(r.spans, compareQueues)
	return nil
}

func compareQueues(a, b trail.Span) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.QueueID, b.QueueID))
}

// untilNow returns the query for the records of a topic from the given time until the moment that the result describes.
func (r *Reconciliation) untilNow(topic string, from int64) trail.LedgerQuery {
	return trail.LedgerQuery{Topic: topic, Group: r.period.Group, FromMicros: from, ToMicros: r.asOf}
}

// widened returns the query for the messages at the period's offsets.
func (r *Reconciliation) widened() trail.LedgerQuery { return r.widen(r.period) }

func (r *Reconciliation) widen(q trail.LedgerQuery) trail.LedgerQuery {
	q.FromMicros, q.ToMicros = max(q.FromMicros-timeMargin, r.topicDeleted), q.ToMicros+timeMargin
	return q
}

// checkCopies sets copiesMissing. A gap after a message was consumed can hide a replay of it. That would make every
// earlier message unknown, but the offsets of the retry topics show whether any copy is missing at all.
func (r *Reconciliation) checkCopies(ctx context.Context) error {
	if len(r.gapsOf("").log) == 0 {
		return nil
	}
	for _, topic := range r.period.RetryTopics() {
		q := r.untilNow(topic, r.period.FromMicros)
		q.ToMicros = q.ToMicros / 1000 * 1000
		recorded, err := r.source.Stored(ctx, q, 0)
		if err != nil {
			return err
		}
		logged, err := r.query.Log(topic, q.FromMicros/1000, q.ToMicros/1000)
		if err != nil {
			return err
		}
		for _, s := range recorded {
			r.copiesMissing = r.copiesMissing || s.Messages < s.To-s.From
		}
		for _, l := range logged {
			r.copiesMissing = r.copiesMissing || l.From < l.To && !slices.ContainsFunc(recorded, func(s trail.Tally) bool {
				return s.Broker == l.Broker && s.QueueID == l.QueueID && s.From <= l.From && s.To >= l.To
			})
		}
	}
	return nil
}

// nextLimit returns the lowest offset above the given one at which the group's state can change an outcome.
func (q *queue) nextLimit(offset int64) int64 {
	next := int64(math.MaxInt64)
	for _, limit := range [...]int64{q.Min, q.End, q.Committed, q.Next, q.Survey.Reached} {
		if limit > offset {
			next = min(next, limit)
		}
	}
	for i := 0; offset < q.Min && i < len(q.unread); i++ {
		for _, limit := range [...]int64{q.unread[i].From, q.unread[i].To} {
			if limit > offset {
				next = min(next, limit)
			}
		}
	}
	return next
}

// changesBetween reports whether a gap ended, sharing began or retention deleted messages between from and to. Messages stored before
// and after such an event can have different outcomes.
func (q *queue) changesBetween(from, to int64) bool {
	ends := func(g trail.Gap) bool { return from <= g.ToMicros && g.ToMicros <= to }
	borders := func(g trail.Gap) bool { return ends(g) || from <= g.FromMicros && g.FromMicros <= to }
	return slices.ContainsFunc(q.shared, borders) || slices.ContainsFunc(q.log, ends) || slices.ContainsFunc(q.journal, ends) || slices.ContainsFunc(q.state, ends) ||
		slices.ContainsFunc(q.unread, func(u unread) bool { return from <= u.at && u.at <= to })
}
