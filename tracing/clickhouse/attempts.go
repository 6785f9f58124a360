package clickhouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/attempts"
)

// Limits of the queries for applications' reports.
const (
	maxAttemptRows   = 200 // of one message; the newest are kept
	maxCountedGroups = 4   // whose dead letters are counted by error in one query
	// A search by error examines the messages with the newest errors, until it reaches one of these limits.
	maxErrorMessages = 20_000
	errorSearchTime  = 5 * time.Second
	// reportDelay is the time within which a report is expected to follow its handler.
	reportDelay = 10 * time.Minute
)

// readAttempts adds the unmatched attempts to the lifecycles. With details, the errors have their stacks and, if a message is a dead
// letter, their history.
func (s lifecycles) readAttempts(ctx context.Context, lookups []*lookup, details bool) error {
	var ids, dead []string
	for _, l := range lookups {
		ids = append(ids, l.id)
		for i := range l.Messages {
			if m := &l.Messages[i]; details && m.Dead() && !slices.Contains(dead, m.Topic) && len(dead) < maxCountedGroups {
				dead = append(dead, m.Topic)
			}
		}
	}
	reports := attemptRows.where(col.ID.In(ids...)).first(queryRows, newestFirst(col.At))
	reports.storedLimit = fmt.Sprint(maxAttemptRows, " BY id")
	rows, err := s.attemptsOf(ctx, reports, func(e *trail.HandlerError, spans *[]int64) []expr.Output {
		outputs := []expr.Output{col.ErrorID.To(&e.ID), col.ErrorSource.To(&e.Source), col.ErrorType.To(&e.Type), col.ErrorPlace.To(&e.Place),
			col.ErrorMessage.To(&e.Message), col.ErrorDetail.To(&e.Detail), col.ErrorAt.To(&e.AtMicros)}
		if details {
			outputs = append(outputs, col.ErrorStack.To(&e.Stack), col.Spans.To(spans))
		}
		return outputs
	})
	for i := range rows {
		s.finishError(&rows[i])
	}
	if half := len(lookups) / 2; err == nil && half > 0 && len(rows) == queryRows {
		return errors.Join(s.readAttempts(ctx, lookups[:half], details), s.readAttempts(ctx, lookups[half:], details))
	}
	if err == nil && len(dead) > 0 {
		if err = s.addHistory(ctx, rows, dead); timedOut(err) && ctx.Err() == nil { // the history reads all errors
			err = nil
		}
	}
	byID := map[string][]trail.AttemptRow{}
	for i := range rows {
		if id := rows[i].ID; len(byID[id]) < maxAttemptRows {
			byID[id] = append(byID[id], rows[i])
		}
	}
	for _, l := range lookups {
		l.Attempts, l.AttemptsCut = attempts.Merge(byID[l.id]), len(byID[l.id]) == maxAttemptRows
	}
	return err
}

// finishError derives the other fields of a report's error, and masks it.
func (s lifecycles) finishError(r *trail.AttemptRow) {
	e := &r.Error
	if f, ok := trail.ParseListenerFailure(e.Detail); ok && f.ID == r.ID {
		r.Clues.Stated = f.Attempt
	}
	e.CauseType, _ = e.RootCause()
	if s.scope.HidesErrors != nil && s.scope.HidesErrors(r.Topic) {
		e.Mask()
	}
	e.DeadLetters = map[string]int64{}
}

// addHistory adds to each error when it was first reported, and how many messages in each of the dead-letter topics have died of it.
func (s lifecycles) addHistory(ctx context.Context, all []trail.AttemptRow, deadTopics []string) error {
	byID := map[string][]*trail.HandlerError{}
	for i := range all {
		if e := &all[i].Error; e.ID != "" {
			byID[e.ID] = append(byID[e.ID], e)
		}
	}
	if len(byID) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout) // a stream may otherwise take as long as the request
	defer cancel()
	failures := attemptRows.where(hasError).streamed()
	if s.scope.Restriction() != nil { // a report without a group may be a hidden group's
		failures = failures.and(col.Group.IsNot(""))
	}
	var id string
	var at int64
	err := s.ofReports().each(ctx, failures.and(col.ErrorID.In(slices.Sorted(maps.Keys(byID))...)), func() {
		for _, e := range byID[id] {
			e.FirstMicros = min(cmp.Or(e.FirstMicros, at), at)
		}
	}, col.ErrorID.To(&id), col.ErrorAt.Min(&at))
	if err != nil {
		return err
	}
	for _, topic := range deadTopics {
		counts, err := s.countEndings(ctx, failures, topic)
		if err != nil {
			return err
		}
		for id, n := range counts {
			for _, e := range byID[id] {
				e.DeadLetters[strings.TrimPrefix(topic, trail.DeadPrefix)] = n
			}
		}
	}
	return nil
}

// countEndings counts the messages in a dead-letter topic by the ID of the error that ended their last attempt.
func (s lifecycles) countEndings(ctx context.Context, failures scan, deadTopic string) (map[string]int64, error) {
	ofDead, err := s.reportsOfDead(ctx, deadTopic)
	if err != nil {
		return nil, err
	}
	type attempt struct {
		ofGroup, at int64
		errors      []trail.HandlerError
	}
	var row attempt
	var e trail.HandlerError
	var message, current int64
	var last attempt
	counts := map[string]int64{}
	countLast := func() {
		if len(last.errors) > 0 {
			counts[attempts.Rank(last.errors)[0].ID]++
		}
	}
	// The order brings a message's rows together, so that a million dead letters need no memory.
	hashedID := col.ID.Measure("toInt64(cityHash64($1))", cityHash)
	err = s.ofReports().each(ctx, failures.and(ofDead).first(0, ascending(hashedID)), func() {
		if message != current {
			countLast()
			current, last = message, attempt{}
		}
		switch order := cmp.Or(cmp.Compare(row.ofGroup, last.ofGroup), cmp.Compare(row.at, last.at)); {
		case order > 0:
			last = attempt{row.ofGroup, row.at, []trail.HandlerError{e}}
		case order == 0:
			last.errors = append(last.errors, e)
		}
	}, hashedID.To(&message), isSurelyOfGroup.Number().To(&row.ofGroup), col.At.Max(&row.at), col.ErrorID.To(&e.ID),
		col.ErrorSource.To(&e.Source), col.ErrorType.To(&e.Type), col.ErrorPlace.To(&e.Place), col.ErrorAt.Max(&e.AtMicros))
	countLast()
	return counts, err
}

// isSurelyOfGroup prefers some of the reports that reportsOfDead matches. If some spans name the group, those that name none are another
// application's. A log record rarely names its group.
var isSurelyOfGroup = expr.Or(col.Group.IsNot(""), col.Duration.Is(noSpan))

// reportsOfDead matches the reports about the messages in a dead-letter topic, unless they name another group.
func (s lifecycles) reportsOfDead(ctx context.Context, topic string) (expr.Bool, error) {
	isDead, err := s.hasIDIn(ctx, topic, 0)
	return expr.And(col.Group.In("", strings.TrimPrefix(topic, trail.DeadPrefix)), isDead), err
}

// hasIDIn returns the condition for the reports about the messages that a topic has stored since a time. It lists the IDs of the
// unwritten messages, so that they need not be written first.
func (s lifecycles) hasIDIn(ctx context.Context, topic string, from int64) (expr.Bool, error) {
	v, err := s.view(ctx)
	if err != nil {
		return expr.False, err
	}
	stored := messageRows.since(from, col.Topic.Is(topic))
	unwritten := messageRows.since(max(from, v.storedUntil(messageRows)), stored.where)
	listed, err := s.withIDOf(ctx, unwritten)
	if s.memory != nil { // none counts as written
		return listed, err
	}
	if err == nil && listed.Eval == nil { // there are too many
		listed, err = expr.False, v.writeHeld(ctx)
	}
	return expr.Or(expr.OnServer("id GLOBAL IN ("+stored.sql(col.ID.To(new(string)))+")"), listed), err
}

// matchAttempts matches the attempts of complete lifecycles to their deliveries.
func (s lifecycles) matchAttempts(ctx context.Context, lookups []*lookup) error {
	if s.scope.Restriction() != nil {
		return s.matchAnew(ctx, lookups)
	}
	for _, l := range lookups {
		if len(l.Attempts) > 0 {
			attempts.Match(&l.Lifecycle)
		}
	}
	return nil
}

// matchAnew is like matchAttempts, but reads the records that it needs. It reads those of hidden groups too, because their reports
// would otherwise seem to fit a visible one, and then removes every attempt that may belong to a hidden group.
func (s lifecycles) matchAnew(ctx context.Context, lookups []*lookup) error {
	lookups = slices.DeleteFunc(slices.Clone(lookups), func(l *lookup) bool { return len(l.Attempts) == 0 })
	if len(lookups) == 0 {
		return nil
	}
	whole := make([]*lookup, len(lookups))
	for i, l := range lookups {
		whole[i] = &lookup{id: l.id, Lifecycle: trail.Lifecycle{Attempts: l.Attempts}}
		l.Attempts = nil
	}
	r := s.scope.Restriction()
	all := s
	all.snapshot = s.unrestricted()
	v, err := s.view(ctx)
	if err == nil {
		err = all.readCopiesByID(ctx, whole, true)
	}
	if err == nil {
		err = parallel(ctx, []func(context.Context) error{
			func(c context.Context) error { return all.readDeliveries(c, whole) },
			func(c context.Context) error { return all.readSettlements(c, whole) }})
	}
	if err != nil {
		return err
	}
	// The coverage of a lifecycle depends only on the oldest copy in each broker group.
	oldest := trail.Lifecycle{ShippedTo: v.ShippedToMicros}
	for _, w := range whole {
		oldest.Messages = append(oldest.Messages, w.Messages...)
	}
	slices.SortFunc(oldest.Messages, func(a, b trail.Message) int { return cmp.Compare(a.AppendedMicros, b.AppendedMicros) })
	if len(oldest.Messages) > 0 {
		err = all.coverLifecycle(ctx, &oldest)
	}
	if err != nil {
		return err
	}
	for i, w := range whole {
		w.Coverage = oldest.Coverage
		w.finish()
		attempts.Match(&w.Lifecycle)
		lookups[i].Attempts = slices.DeleteFunc(w.Attempts, func(a trail.Attempt) bool {
			return r != nil && (len(a.Groups) == 0 || slices.ContainsFunc(a.Groups, func(g string) bool { return !slices.Contains(r.Groups, g) }))
		})
	}
	return nil
}

// Attempts implements trail.Handlers.
func (reader *Reader) Attempts(ctx context.Context, ids []string) (map[string][]trail.Attempt, error) {
	return reader.lifecycles().attemptsByID(ctx, ids)
}

func (s lifecycles) attemptsByID(ctx context.Context, ids []string) (map[string][]trail.Attempt, error) {
	var lookups []*lookup
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		lookups = append(lookups, &lookup{id: id})
	}
	found := map[string][]trail.Attempt{}
	if len(lookups) == 0 {
		return found, nil
	}
	err := s.readAttempts(ctx, lookups, false)
	if err == nil {
		err = s.matchAnew(ctx, lookups)
	}
	for _, l := range lookups {
		if err == nil && len(l.Attempts) > 0 {
			found[l.id] = l.Attempts
		}
	}
	return found, err
}

// A reportProbe is the latest result of HasReports.
type reportProbe struct {
	found bool
	until time.Time
}

// HasReports implements trail.Handlers. Unlike other queries, it does not contact the shippers.
func (reader *Reader) HasReports(ctx context.Context) bool {
	return reader.lifecycles().hasReports(ctx)
}

func (s lifecycles) hasReports(context.Context) bool {
	if p := s.reports.Load(); p != nil && time.Now().Before(p.until) {
		return p.found
	}
	// The result is shared, so it must not depend on one request.
	ctx, cancel := context.WithTimeout(forWriter(context.Background()), time.Second)
	defer cancel()
	p := &reportProbe{}
	err := s.own().ofReports().each(ctx, attemptRows.where().first(1, order{}), func() { p.found = true }, col.Topic.To(new(string)))
	if s.memory != nil { // asking again costs nothing
		return p.found
	}
	p.until = time.Now().Add(time.Second)
	if last := s.reports.Load(); err != nil && last != nil {
		p.found = last.found
	}
	if p.found || err != nil { // a trail that is down must not delay every request
		p.until = time.Now().Add(10 * time.Second)
	}
	s.reports.Store(p)
	return p.found
}

// Reported implements trail.Handlers.
func (reader *Reader) Reported(ctx context.Context, q trail.AttemptQuery) ([]string, error) {
	return reader.lifecycles().reportedIDs(ctx, q)
}

func (s lifecycles) reportedIDs(ctx context.Context, q trail.AttemptQuery) ([]string, error) {
	reports := attemptRows.between(q.FromMicros, q.ToMicros, col.ErrorID.IsIfSet(q.Error))
	if q.Failed || q.Error != "" {
		reports = reports.and(hasError)
	}
	if q.MayBeAcknowledged {
		reports = reports.and(mayBeAcknowledged)
	}
	if len(q.Topics) > 0 {
		reports = reports.and(col.Topic.In(q.Topics...))
	}
	if q.Group != "" {
		reports = reports.and(col.Group.In("", q.Group))
	}
	if q.Dead || q.NotDead {
		isDead, err := s.hasIDIn(ctx, trail.DeadPrefix+q.Group, q.FromMicros)
		if err != nil {
			return nil, err
		}
		if q.NotDead {
			isDead = expr.Not(isDead)
		}
		reports = reports.and(isDead)
	}
	// Sorting a limited number of rows needs little memory, unlike grouping them all. A message has a few on average.
	var id string
	var at, last int64
	newest := map[string]int64{}
	err := s.ofReports().read(ctx, reports.first(q.Limit*rowsPerMessage, newestFirst(col.Recorded)).streamed(), func() error {
		if len(newest) >= q.Limit && at < last {
			return errLimit
		}
		newest[id], last = max(newest[id], at), at
		return nil
	}, col.ID.To(&id), col.Recorded.To(&at))
	ids := slices.SortedFunc(maps.Keys(newest), func(a, b string) int { return cmp.Or(cmp.Compare(newest[b], newest[a]), cmp.Compare(a, b)) })
	return append([]string{}, ids[:min(len(ids), q.Limit)]...), err
}

// rowsPerMessage allows for RocketMQ's 16 retries with two errors each.
const rowsPerMessage = 40

// byReports returns the condition for the messages that q selects by a state that depends on reports or by its error, or True if
// it has neither. It examines the reports that arrived between two times, for at most budget if that is not 0. group may be empty. missing
// is not nil if a limit has ended the search early, or if reports are lost.
func (s searches) byReports(ctx context.Context, q *trail.Query, group string, topics []string, from, to int64,
	budget time.Duration) (where expr.Bool, missing *trail.Gap, err error) {
	retried := q.State == trail.StateRetriedAfterError
	if q.State != trail.StateSwallowed && !retried && q.Error == "" {
		return expr.True, nil, nil
	}
	began, wanted := time.Now(), strings.ToLower(strings.TrimSpace(q.Error))
	among := trail.AttemptQuery{Topics: topics, Group: group, FromMicros: from - maxClockSkew, ToMicros: to, Failed: true, Error: wanted,
		NotDead: retried, Limit: maxErrorMessages}
	candidates, err := s.reportedIDs(ctx, among)
	complete := len(candidates) < maxErrorMessages
	if soon := q.ToMicros + reportDelay.Microseconds(); !complete && soon < to { // later errors must not crowd out those of the range
		among.ToMicros = soon
		candidates, err = s.reportedIDs(ctx, among)
	}
	if err != nil {
		return expr.False, nil, err
	}
	selects := func(a trail.Attempt) bool {
		if retried {
			return attempts.Retried(&a, group) && (wanted == "" || a.Errors[0].ID == wanted)
		}
		return (group == "" || a.Group() == group) && (a.Acknowledged || q.State != trail.StateSwallowed) &&
			slices.ContainsFunc(a.Errors, func(e trail.HandlerError) bool { return wanted == "" || e.ID == wanted })
	}
	var ids []string
	for chunk := range slices.Chunk(candidates, trail.MaxAttemptIDs) {
		if budget > 0 && time.Since(began) > budget {
			complete = false
			break
		}
		found, err := s.attemptsByID(ctx, chunk)
		if err != nil {
			return expr.False, nil, err
		}
		for id, all := range found {
			if q.State == trail.StateDead { // as in the list of dead letters
				all = attempts.Fatal(all)
			}
			if slices.ContainsFunc(all, selects) {
				ids = append(ids, id)
			}
		}
	}
	missing = s.lostReports(q.FromMicros)
	if !complete {
		missing = &trail.Gap{Code: trail.GapTruncated, Reason: "only the messages with the newest errors were examined: add a topic, a group or an error"}
	}
	return col.ID.In(ids...), missing, nil
}
