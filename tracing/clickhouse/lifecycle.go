package clickhouse

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits on the lists in one lifecycle.
const (
	maxCopies          = 64
	maxRanges          = 2000
	maxSteps           = 2000
	maxLifecycleEvents = 500
)

// Lifecycle implements trail.Reader.
func (reader *Reader) Lifecycle(ctx context.Context, id string) (l trail.Lifecycle, _ error) {
	s := reader.lifecycles()
	unshipped := s.confirmAbsence(ctx, math.MaxInt64, func() bool {
		l = s.ofIDs(ctx, []string{id}, nil, true)[0]
		return l.Answer == trail.Nothing || l.Answer == trail.NotRecorded
	})
	l.Coverage.Add(unshipped...)
	if len(unshipped) > 0 {
		l.Answer, l.Reason = l.Coverage.Complete().Absence()
	}
	return l, nil
}

// Lifecycles implements trail.Reader.
func (reader *Reader) Lifecycles(ctx context.Context, ids []string, found ...trail.Message) []trail.Lifecycle {
	return reader.lifecycles().ofIDs(ctx, ids, found, false)
}

// A lookup collects the lifecycle of one message.
type lookup struct {
	trail.Lifecycle
	id      string        // the ID to search for
	repeats []trail.Event // its deduplication events

	mu   sync.Mutex
	gaps []trail.Gap // for rows that were not read
}

func (s lifecycles) ofIDs(ctx context.Context, ids []string, found []trail.Message, withClock bool) (all []trail.Lifecycle) {
	withPartial(ctx, func(ctx context.Context) { all = s.tryLifecycles(ctx, ids, found, withClock) })
	return all
}

func (s lifecycles) tryLifecycles(ctx context.Context, ids []string, found []trail.Message, withClock bool) (all []trail.Lifecycle) {
	v, err := s.view(ctx)
	var shippedTo int64
	if err == nil {
		shippedTo = v.ShippedToMicros
	}
	var lookups []*lookup
	for _, id := range ids {
		lookups = append(lookups, &lookup{id: id, Lifecycle: trail.Lifecycle{Messages: allCopies(id, found), Deliveries: []trail.Delivery{},
			Settlements: []trail.Settlement{}, Steps: []trail.Step{}, Events: []trail.Event{}, NotRecorded: []trail.Shipped{},
			ShippedTo: shippedTo}})
	}
	if err == nil {
		err = s.readLifecycles(ctx, lookups, withClock)
	}
	for _, l := range lookups {
		l.Coverage.Add(l.gaps...)
	}
	if err == nil && s.matchAttempts(ctx, lookups) != nil {
		for _, l := range lookups {
			l.AttemptsFailed = true
		}
	}
	for i, l := range lookups {
		switch {
		case err != nil:
			l.Answer, l.Reason, l.Coverage = trail.Failed, reason(err), trail.Uncovered(trail.GapFailed, reason(err))
		case len(l.Messages) == 0 && len(l.Steps) == 0:
			now := time.Now()
			from := now.Add(-s.o.KeepFor)
			if born, ok := bornAt(ids[i], now); ok {
				from = born
			}
			l.Coverage = s.searchCoverage(ctx, from.UnixMicro(), now.UnixMicro(), "")
			l.Answer, l.Reason = l.Coverage.Complete().Absence()
		default:
			l.Answer = trail.Found
		}
		l.finish()
		partialOf(ctx).mark(&l.Answer, &l.Reason, &l.Coverage)
		all = append(all, l.Lifecycle)
	}
	return all
}

// readLifecycles finds the messages' copies by ID, and then the rows that cover their offsets.
func (s lifecycles) readLifecycles(ctx context.Context, lookups []*lookup, withClock bool) error {
	if err := s.readCopies(ctx, withoutCopies(lookups)); err != nil {
		return err
	}
	if err := s.readSteps(ctx, withoutCopies(lookups)); err != nil {
		return err
	}
	var dropped []*lookup
	for _, l := range lookups {
		if len(l.repeats) > 0 && l.repeats[0].Code() == trail.RepeatDropped { // show the original instead
			l.id, dropped = l.repeats[0].Detail["other"], append(dropped, l)
		}
	}
	if err := s.readCopies(ctx, dropped); err != nil {
		return err
	}
	lookups = slices.DeleteFunc(slices.Clone(lookups), func(l *lookup) bool { return len(l.Messages) == 0 })
	if len(lookups) == 0 {
		return nil
	}
	for _, l := range lookups {
		l.id, l.TraceID = l.Messages[0].ID, trail.TraceIDOf(&l.Messages[0])
	}
	// part wraps a read so that a timeout adds a gap instead of canceling the other reads.
	part := func(name, source string, read func(context.Context, []*lookup) error) func(context.Context) error {
		return func(ctx context.Context) error {
			err := read(ctx, lookups)
			if !timedOut(err) {
				return err
			}
			for _, l := range lookups {
				l.addGap(trail.Gap{Code: trail.GapFailed, Source: source, Reason: "reading the message's " + name + " timed out"})
			}
			return nil
		}
	}
	err := parallel(ctx, []func(context.Context) error{
		part("steps", "", s.readSteps),
		func(c context.Context) error { // no verdict depends on them
			if s.readAttempts(c, lookups, true) != nil {
				for _, l := range lookups {
					l.Attempts, l.AttemptsFailed = nil, true
				}
			}
			return nil
		},
		part("deliveries", trail.SourceJournal, s.readDeliveries),
		part("acknowledgments", trail.SourceLog, s.readSettlements),
		part("coverage", "", func(c context.Context, lookups []*lookup) (err error) {
			for _, l := range lookups {
				if err = s.coverLifecycle(c, &l.Lifecycle); err == nil && withClock {
					if l.SenderClock, err = s.senderClock(c, &l.Messages[0]); timedOut(err) {
						err = nil // no verdict depends on it
					}
				}
				if err != nil {
					break
				}
			}
			return err
		}),
	})
	if err != nil {
		return err
	}
	return parallel(ctx, []func(context.Context) error{
		part("events", "", s.readEvents), part("offset resets", trail.SourceLog, s.readRewinds)})
}

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || hasCode(err, codeTimeout)
}

func withoutCopies(lookups []*lookup) []*lookup {
	return slices.DeleteFunc(slices.Clone(lookups), func(l *lookup) bool { return len(l.Messages) > 0 })
}

// truncate records that a source's rows were read only up to a time.
func (l *lookup) truncate(source string, micros int64) {
	l.addGap(trail.Gap{Code: trail.GapTruncated, Source: source, FromMicros: micros})
}

func (l *lookup) addGap(g trail.Gap) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gaps = append(l.gaps, g)
}

// finish merges the results of the queries, and removes the rows of other messages.
func (l *lookup) finish() {
	l.Coverage.Add(l.gaps...)
	l.Events = append(l.Events, l.repeats...)
	slices.SortStableFunc(l.Events, func(a, b trail.Event) int { return cmp.Compare(a.AtMicros, b.AtMicros) })
	l.Steps = withoutStarts(l.Steps)
	l.Deliveries = slices.DeleteFunc(l.Deliveries, func(d trail.Delivery) bool {
		return afterTopicDeleted(&l.Lifecycle, d.Topic, d.SentMicros) || l.NotFor(d.Group, d.Broker, d.Topic, d.QueueID, d.From, d.To)
	})
	l.Settlements = slices.DeleteFunc(l.Settlements, func(c trail.Settlement) bool {
		return afterTopicDeleted(&l.Lifecycle, c.Topic, c.AtMicros) || l.NotFor(c.Group, c.Broker, c.Topic, c.QueueID, c.From, c.To)
	})
}

// withoutStarts removes each start-of-processing step for which an end is recorded.
func withoutStarts(all []trail.Step) []trail.Step {
	ended := map[string]bool{}
	for i := range all {
		if st := &all[i]; st.Name == trail.StepProcess && st.DurationMicros >= 0 {
			ended[st.Detail] = true
		}
	}
	return slices.DeleteFunc(all, func(st trail.Step) bool {
		return st.Name == trail.StepProcess && st.DurationMicros < 0 && ended[st.Detail]
	})
}

// afterTopicDeleted reports whether a row of a topic with time at was recorded after that topic was deleted. Such a
// row belongs to a different message at the same offset, in a new topic of the same name.
func afterTopicDeleted(l *trail.Lifecycle, topic string, at int64) bool {
	i := slices.IndexFunc(l.Messages, func(m trail.Message) bool { return m.Topic == topic })
	if i < 0 {
		return false
	}
	deleted := l.DeletedMicros(&l.Messages[i])
	return deleted > 0 && at > deleted+maxClockSkew
}

// parallel runs the functions concurrently and waits for all of them. The first error cancels the others.
func parallel(ctx context.Context, all []func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(all))
	var running sync.WaitGroup
	for i, f := range all {
		running.Go(func() {
			errs[i] = f(ctx)
			if errs[i] != nil {
				cancel()
			}
		})
	}
	running.Wait()
	for _, err := range errs {
		if err != nil && !errors.Is(err, context.Canceled) {
			return err
		}
	}
	return errors.Join(errs...)
}

// maxClockSkew is the assumed maximum clock difference between replicas, in microseconds. One
// replica may store a message and another deliver it.
const maxClockSkew = 1_000_000
