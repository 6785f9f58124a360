package review

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Effects on a message.
const (
	DeadLettered = "dead-lettered" // it was moved to the group's dead-letter queue
	Retried      = "retried"       // the group failed to process it, or let its invisible time expire
	Redelivered  = "redelivered"   // the group received the same stored copy again, for example after a rebalance or a reset
	SentTwice    = "sent-twice"    // a producer stored the same ID and body more than once
	SameID       = "same-id"       // like sent-twice, but the trail has no checksums of the bodies, so only their lengths are known to match
	Late         = "late"          // the group neither acknowledged it nor sent it back within the threshold
	Deleted      = "deleted"       // retention deleted it before the group acknowledged it
)

const (
	maxImpact = 1000
	// maxRepeatSearch limits the messages among which duplicates are searched, unless the query is exhaustive.
	maxRepeatSearch = 10_000_000
	// Above maxDistantSearch messages and busyRate messages a second, only nearby duplicates are searched. That costs a
	// query for each minute, but only once.
	maxDistantSearch = 2_000_000
	busyRate         = 1000
	// maxLookups limits the messages that one review reads by offset, unless the query is exhaustive.
	maxLookups   = 2_000_000
	identifyCost = 10 // a lookup with the ID and keys costs this many times as much as one without
)

var errTooManyLookups = errors.New("too many lookups")

// A Message is one effect on one message.
type Message struct {
	// Effect names what happened to the message.
	Effect string `json:"effect"`
	Group  string `json:"group"` // empty for sent-twice and same-id
	// Topic is the topic that it was sent to.
	Topic string `json:"topic"`
	// ID is the message ID.
	ID string `json:"id"`
	// Keys lists the message's keys.
	Keys []string `json:"keys"`
	// Tag is the message's tag.
	Tag string `json:"tag"`
	// AtMicros is the store time of a late message, and otherwise the first time the effect occurred in the range.
	AtMicros int64 `json:"atMicros"`
	// Times is how often it occurred in the range. A message that was stored twice was repeated once.
	Times int64 `json:"times"`
	// WaitedMicros is how long a late message waited until the group acknowledged or returned it. If Pending is set, it
	// was still waiting at ReadToMicros.
	WaitedMicros int64 `json:"waitedMicros"`
	// Pending reports that a late message was still waiting at the end of the data that was read.
	Pending bool `json:"pending"`
}

// Impact counts the affected messages of one consumer group and topic.
type Impact struct {
	Group string `json:"group"` // empty for the producers' duplicates
	// Topic is the topic of the affected messages.
	Topic string `json:"topic"`
	// DeadLettered is the number of messages that were dead-lettered.
	DeadLettered int64 `json:"deadLettered"`
	// Retried is the number of messages that were retried.
	Retried int64 `json:"retried"`
	// Duplicated is the number of messages that were stored or delivered more than once.
	Duplicated int64 `json:"duplicated"`
	// Late is the number of messages that waited longer than the review's threshold.
	Late int64 `json:"late"`
	// LongestMicros is the longest wait of a late message.
	LongestMicros int64 `json:"longestWaitMicros"`
	// Deleted is the number of messages that retention deleted before the group acknowledged them. They do not count as late.
	Deleted int64 `json:"deleted,omitempty"`
}

func (i *Impact) total() int64 { return i.DeadLettered + i.Retried + i.Duplicated + i.Late + i.Deleted }

// A lister finds the affected messages of a review.
type lister struct {
	*Review
	ctx     context.Context
	visit   func(*Message) error
	failure error // the error that visit returned
	impact  map[reader]*Impact
	listed  map[string]int // by effect
	lookups int
	chosen  int64 // late messages chosen for reading, although counting them would suffice
}

// Affected calls visit for each effect on a message, with late messages last, and fills Impact. It returns an error
// only if visit does. If a trail query fails or a limit is reached, it adds a note and stops.
func (r *Review) Affected(ctx context.Context, visit func(*Message) error) error {
	l := &lister{Review: r, ctx: ctx, visit: visit, impact: map[reader]*Impact{}, listed: map[string]int{}}
	var err error
	for _, step := range []struct {
		effects []string
		list    func() error
	}{{[]string{DeadLettered, Retried}, l.failures}, {[]string{SentTwice, SameID}, l.repeats},
		{[]string{Redelivered, Retried}, l.redeliveries}, {[]string{Deleted}, l.deletedUnread}, {[]string{Late}, l.late}} {
		if err == nil && r.FromMicros < r.ToMicros && (r.query.Effect == "" || slices.Contains(step.effects, r.query.Effect)) {
			err = step.list()
		}
	}
	if err == nil {
		// Check the coverage again, because these queries may have gone to a different trail replica than Run's did.
		var past trail.Past
		past, err = r.history.Past(ctx, r.past.Coverage.FromMicros, r.past.Coverage.ToMicros)
		if err == nil {
			past.Coverage.Gaps = slices.DeleteFunc(slices.Clone(past.Coverage.Gaps),
				func(g trail.Gap) bool { return g.Code == trail.GapExpired }) // already noted by Run
			r.noteGaps(&past.Coverage)
		}
	}
	switch {
	case l.failure != nil:
		return l.failure
	case errors.Is(err, errTooManyLookups) || ctx.Err() != nil && err != nil:
		r.note("too-many-messages")
	case err != nil:
		r.note("lookup-failed", "error", err)
	}
	for _, i := range l.impact {
		r.Impact = append(r.Impact, *i)
	}
	slices.SortFunc(r.Impact, func(a, b Impact) int {
		return cmp.Or(cmp.Compare(b.total(), a.total()), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
	})
	if len(r.Impact) > maxImpact {
		r.Impact = r.Impact[:maxImpact]
		r.note("too-many-groups", "limit", maxImpact)
	}
	return nil
}

// add counts an effect on m, and lists it.
func (l *lister) add(m *trail.Message, effect Message) error {
	effect.Topic = m.UserTopic()
	l.count(&effect, 1)
	return l.list(m, effect)
}

// list completes effect with the fields of m and passes it to visit, unless its group or topic is outside the query.
func (l *lister) list(m *trail.Message, effect Message) error {
	effect.Topic, effect.ID, effect.Keys, effect.Tag = m.UserTopic(), m.ID, m.Keys, m.Tag
	if l.skips(effect.Group, effect.Topic) || l.query.Examples > 0 && (l.listed[effect.Effect] == l.query.Examples || m.ID == "") {
		return nil
	}
	l.listed[effect.Effect]++
	l.failure = l.visit(&effect)
	return l.failure
}

// count counts n messages with an effect, unless its group or topic is outside the query.
func (l *lister) count(effect *Message, n int64) {
	if l.skips(effect.Group, effect.Topic) {
		return
	}
	key := reader{effect.Group, effect.Topic}
	i := l.impact[key]
	if i == nil {
		i = &Impact{Group: key.group, Topic: key.topic}
		l.impact[key] = i
	}
	switch effect.Effect {
	case DeadLettered:
		i.DeadLettered += n
	case Retried:
		i.Retried += n
	case Deleted:
		i.Deleted += n
	case Late:
		i.Late += n
		i.LongestMicros = max(i.LongestMicros, effect.WaitedMicros)
	default:
		i.Duplicated += n
	}
}

func (l *lister) reviewed() trail.HistoryQuery {
	return trail.HistoryQuery{FromMicros: l.FromMicros, ToMicros: l.ToMicros, Group: l.query.Group, Topic: l.query.Topic}
}

func (l *lister) failures() error {
	effectOf := func(c *trail.Copies) Message {
		effect := Message{Effect: Retried, Group: c.Owner(), Topic: c.UserTopic(), AtMicros: c.AppendedMicros, Times: c.Count}
		if c.Dead() {
			effect.Effect = DeadLettered
		}
		return effect
	}
	found := false
	err := l.history.CountFailures(l.ctx, l.reviewed(), func(c *trail.Copies) error {
		found = true
		l.count(new(effectOf(c)), c.Count)
		return nil
	})
	if err != nil || !found {
		return err
	}
	return l.history.Failures(l.ctx, l.reviewed(), l.query.Examples, func(c *trail.Copies) error { return l.list(&c.Message, effectOf(c)) })
}

func (l *lister) repeats() error {
	if l.sent > maxRepeatSearch && !l.query.Exhaustive && l.query.Effect == "" {
		l.note("duplicates-not-searched", "messages", l.sent, "limit", maxRepeatSearch)
		return nil
	}
	q := l.reviewed()
	q.Sends = l.sent
	busy := l.sent > maxDistantSearch && l.sent/busyRate > (l.ToMicros-l.FromMicros)/1e6
	if q.Nearby = busy && !l.query.Exhaustive && l.query.Effect == ""; q.Nearby {
		l.note("duplicates-nearby", "within", trail.NearbyRepeats)
	}
	return l.history.Repeats(l.ctx, q, func(c *trail.Copies) error {
		if l.query.Group != "" && l.readers[reader{l.query.Group, c.Topic}] == nil {
			return nil
		}
		effect := Message{Effect: SentTwice, AtMicros: c.AppendedMicros, Times: c.Count - 1}
		if c.BodySum == 0 {
			effect.Effect = SameID
		}
		return l.add(&c.Message, effect)
	})
}

func (l *lister) sortedQueues() []trail.QueueRef {
	return slices.SortedFunc(maps.Keys(l.queues), trail.CompareQueues)
}

// A walkList has a walk for each group, topic and broker group, in the order in which they were chosen.
type walkList struct {
	all   []*reconcile.Walk
	index map[walkKey]*reconcile.Walk
}

type walkKey struct {
	reader
	broker string
}

// choose adds offsets of a queue to the group's walk.
func (l *lister) choose(walks *walkList, ref trail.QueueRef, group string, offsets trail.Offsets) {
	if len(offsets) == 0 {
		return
	}
	key := walkKey{reader{group, ref.Topic}, ref.Broker}
	w := walks.index[key]
	if w == nil {
		w = &reconcile.Walk{Source: l.history, Group: *cmp.Or(l.groups[group], &inspect.Group{}), Broker: ref.Broker,
			Period: trail.LedgerQuery{Topic: ref.Topic, Group: group, FromMicros: l.recreated[ref.Topic], ToMicros: l.ReadToMicros},
			Queues: map[int32]*reconcile.Choice{}}
		if walks.index == nil {
			walks.index = map[walkKey]*reconcile.Walk{}
		}
		walks.all, walks.index[key] = append(walks.all, w), w
	}
	q := l.queues[ref]
	c := &reconcile.Choice{Offsets: offsets, Tallies: q.tallies}
	if t := q.tracks[group]; t != nil && len(t.delivered) > 0 {
		c.Reached = t.delivered[len(t.delivered)-1].To
	}
	w.Queues[ref.QueueID] = c
}

// trackOf returns the group's track in a queue of its walk, or nil.
func (l *lister) trackOf(w *reconcile.Walk, id int32) *track {
	return l.queues[trail.QueueRef{Broker: w.Broker, Topic: w.Period.Topic, QueueID: id}].tracks[w.Period.Group]
}

// read adds the effect that effectOf returns for each message of a walk, if any. It stops reading IDs and keys while the
// latest effect has enough examples.
func (l *lister) read(w *reconcile.Walk, effectOf func(*reconcile.Run, *trail.Message) *Message) error {
	latest, cost := "", identifyCost
	identify := func() bool {
		cost = 1
		if l.query.Examples == 0 || l.listed[latest] < l.query.Examples {
			cost = identifyCost
		}
		return cost > 1
	}
	return w.Messages(l.ctx, identify, func(r *reconcile.Run, m *trail.Message) error {
		l.lookups += cost
		if l.lookups > maxLookups*identifyCost && !l.query.Exhaustive {
			return errTooManyLookups
		}
		effect := effectOf(r, m)
		if effect == nil {
			return nil
		}
		latest = effect.Effect
		return l.add(m, *effect)
	})
}

// redeliveries lists the messages whose offsets were delivered again.
func (l *lister) redeliveries() error {
	var walks walkList
	for _, ref := range l.sortedQueues() {
		retries := strings.HasPrefix(ref.Topic, trail.RetryPrefix) // a retry topic holds messages of any topic
		for _, group := range slices.Sorted(maps.Keys(l.queues[ref].tracks)) {
			if (retries || !l.skips(group, ref.Topic)) && !l.unacknowledged(group) {
				l.choose(&walks, ref, group, l.queues[ref].tracks[group].again)
			}
		}
	}
	return reconcile.EachWalk(l.ctx, walks.all, fewSuspects, func(w *reconcile.Walk) error {
		missing := w.Size()
		err := l.read(w, func(r *reconcile.Run, _ *trail.Message) *Message {
			missing--
			return l.redelivered(w, r)
		})
		if err == nil && missing > 0 && !l.skips(w.Period.Group, w.Period.Topic) {
			l.note("copies-missing", "group", w.Period.Group, "topic", w.Period.Topic)
		}
		return err
	})
}

// redelivered returns the effect on a message that the group received again in the range, or nil.
func (l *lister) redelivered(w *reconcile.Walk, r *reconcile.Run) *Message {
	if r.Unlisted.Kind != 0 && r.Most > 1 {
		l.note("filter-unknown", "group", w.Period.Group, "topic", w.Period.Topic)
	}
	effect, first := Message{Effect: Redelivered, Group: w.Period.Group}, int64(0)
	for _, e := range r.Events {
		if e.Kind == fate.Received && first == 0 {
			first = e.At
		} else if e.Kind == fate.Received && l.inRange(e.At) {
			effect.AtMicros, effect.Times = cmp.Or(effect.AtMicros, e.At), effect.Times+1
		}
	}
	if effect.Times == 0 {
		return nil
	}
	// Unless the group was reset, a pop returns an unsettled message again only to retry it in order. The times are
	// compared in milliseconds, because an ack's time is rounded down to them.
	end, t := settlementOf(r), l.trackOf(w, r.QueueID)
	popped := r.Popped || end.Kind == 0 && t.overtook(r.From)
	moved := slices.ContainsFunc(t.moves, func(at int64) bool { return first <= at && at <= effect.AtMicros })
	if popped && !moved && (end.Kind == 0 || end.At/1000 >= effect.AtMicros/1000) {
		effect.Effect = Retried
	}
	return &effect
}
