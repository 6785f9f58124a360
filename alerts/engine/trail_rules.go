package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits on the cost of trail rules.
const (
	trailTimeout    = 5 * time.Second // for one query
	maxTrailQueries = 2               // at a time
	// A rule is queried ten times per window, but at least once a minute.
	trailQueriesPerWindow = 10
	maxTrailInterval      = time.Minute
	slowRulePause         = 5 * time.Minute // after two queries in a row have timed out
	maxCountAge           = 3 * time.Minute
)

// Trail runs the queries of trail rules.
type Trail interface {
	deadline.Trail
	Search(ctx context.Context, q trail.Query) (trail.Matches, error)
}

// TrailQuery returns the search for the messages that a trail rule counts in a time range.
func TrailQuery(r *policy.Rule, from, to time.Time) trail.Query {
	q := trail.Query{Topic: r.Topic, Tag: r.Tag, FromMicros: from.UnixMicro(), ToMicros: to.UnixMicro(), Limit: MaxExamples}
	switch r.Event {
	case policy.EventRetried:
		q.State, q.Group = trail.StateRetried, r.Group
	case policy.EventDeadLettered:
		q.State = trail.StateDead
		if r.Group != "" { // Query.Group selects by delivery, and a dead letter is not delivered to its group
			q.StoredIn = trail.DeadPrefix + r.Group
		}
	}
	return q
}

// trailCounter runs the queries of trail rules in the background, so that a slow one delays no evaluation. The
// Runner's goroutine owns it.
type trailCounter struct {
	trail Trail // nil if there is no trail
	slots chan struct{}
	// lanes lets only one query of each team wait for a slot, so that the teams take turns.
	lanes map[string]chan struct{}
	rules map[policy.Rule]*trailRule // an edited rule has a new key, and so starts without a count
}

type trailRule struct {
	last     trailCount
	timedOut bool            // the last query timed out
	pending  chan trailCount // nil unless a query is waiting or running
	queuedAt time.Time
}

// A trailCount is the result of one query.
type trailCount struct {
	at       time.Time         // the end of the counted window
	value    float64           // the number of messages or, for a rule with a deadline, their share
	values   map[string]string // further fields of the alert's summary
	examples []Example
	noData   string // why value may be too low
}

// evaluate starts the queries that are due, and returns the results of the trail rules from their latest counts.
func (t *trailCounter) evaluate(ctx context.Context, wg *sync.WaitGroup, s *Snapshot, now time.Time) (out []Result) {
	current, lanes := map[policy.Rule]*trailRule{}, map[string]chan struct{}{}
	for _, r := range s.Policy.Rules {
		if r.Off || r.Type != policy.TypeTrail {
			continue
		}
		if t.trail == nil {
			out = append(out, Result{Rule: r.ID(), Unknown: true, NoData: NoDataTrailOff})
			continue
		}
		state := t.rules[r.Rule]
		if state == nil {
			state = &trailRule{}
		}
		current[r.Rule] = state
		if r.Share != "" {
			lanes[r.Share] = cmp.Or(lanes[r.Share], t.lanes[r.Share], make(chan struct{}, 1))
		}
		select {
		case c := <-state.pending:
			if c.noData == NoDataTooSlow && !state.timedOut { // the store may only have been starting
				c.noData, state.timedOut = NoDataTrailDown, true
			} else {
				state.timedOut = c.noData == NoDataTooSlow
			}
			state.last, state.pending = c, nil
		default:
		}
		if state.pending == nil && now.Sub(state.last.at) >= state.last.interval(r) {
			pending, lane := make(chan trailCount, 1), lanes[r.Share]
			state.pending, state.queuedAt = pending, now
			var group inspect.Group
			if i := slices.IndexFunc(s.Groups, func(g Group) bool { return g.Name == r.Group }); i >= 0 {
				group = s.Groups[i].Group
			}
			wg.Go(func() { pending <- t.count(ctx, r, group, lane) })
		}
		result := state.last.result(r, now)
		if state.pending != nil && now.Sub(state.queuedAt) > maxTrailInterval && (result.NoData == "" || result.NoData == NoDataWaiting) {
			result.NoData = NoDataQueued
		}
		out = append(out, result)
	}
	t.rules, t.lanes = current, lanes
	return out
}

// interval returns the time from c to the rule's next query.
func (c *trailCount) interval(r *policy.Compiled) time.Duration {
	if c.noData == NoDataTooSlow {
		return slowRulePause
	}
	return min(r.Span/trailQueriesPerWindow, maxTrailInterval)
}

func (c *trailCount) result(r *policy.Compiled, now time.Time) Result {
	result := Result{Rule: r.ID(), NoData: c.noData}
	switch {
	case c.noData != NoDataTooSlow && now.Sub(c.at) > maxCountAge:
		result.Unknown, result.NoData = true, NoDataWaiting
	case c.value > *r.Limit: // a gap can only have lowered the count
		labels, examples := map[string]string{}, c.examples
		for name, value := range map[string]string{"consumer_group": r.Group, "topic": r.Topic} {
			if value != "" {
				labels[name] = value
			}
		}
		result.Findings = []Finding{{Labels: labels, Value: c.value, user: &UserRule{Rule: r.Rule, Values: c.values},
			evidence: func() Frozen { return Frozen{Examples: examples} }}}
	default:
		result.Unknown = c.noData != ""
	}
	return result
}

// count runs a rule's query. It is called on a separate goroutine. lane is nil for the operators' rules.
func (t *trailCounter) count(ctx context.Context, r *policy.Compiled, group inspect.Group, lane chan struct{}) trailCount {
	for _, semaphore := range []chan struct{}{lane, t.slots} {
		if semaphore == nil {
			continue
		}
		select {
		case semaphore <- struct{}{}:
			defer func() { <-semaphore }()
		case <-ctx.Done():
			return trailCount{}
		}
	}
	ctx, cancel := context.WithTimeout(trail.Pin(ctx), trailTimeout)
	defer cancel()
	c := trailCount{at: time.Now()}
	var err error
	if r.HasDeadline() {
		err = t.countMisses(ctx, r, group, &c)
	} else {
		err = t.countMessages(ctx, r, &c)
	}
	if err != nil {
		c.noData = NoDataTrailDown
		if ctx.Err() != nil {
			c.noData = NoDataTooSlow
		}
	}
	return c
}

// countMessages sets c to the number of messages that r selects.
func (t *trailCounter) countMessages(ctx context.Context, r *policy.Compiled, c *trailCount) error {
	query := TrailQuery(&r.Rule, c.at.Add(-r.Span), c.at)
	m, err := t.trail.Search(ctx, query)
	if err != nil || m.Answer == trail.Failed {
		return cmp.Or(err, errors.New(m.Reason))
	}
	// The histogram counts all matches, even if the list of messages is truncated.
	if slices.ContainsFunc(m.Coverage.Missing(trail.Need{FromMicros: m.Coverage.FromMicros, Lag: trail.UsualLag}),
		func(g trail.Gap) bool { return g.Code != trail.GapTruncated }) {
		c.noData = NoDataTrailGap
	}
	for _, b := range m.Histogram {
		c.value += float64(b.Count)
	}
	// The list and the histogram are separate queries, so the first match can arrive between them. An alert keeps its first examples.
	if c.value > 0 && len(m.Messages) == 0 {
		m, _ = t.trail.Search(ctx, query) // the count holds without examples
	}
	c.examples = examplesOf(m.Messages)
	return nil
}

func examplesOf(messages []trail.Message) (examples []Example) {
	for i := range messages {
		one := &messages[i]
		examples = append(examples, Example{ID: one.ID, Topic: one.Topic, Keys: strings.Join(one.Keys, " "),
			Broker: one.Broker, QueueID: one.QueueID, Offset: one.QueueOffset, Stored: one.AppendedMicros / 1000})
	}
	return examples
}
