package replay

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	idsPerQuery   = 2000
	reviewTimeout = 30 * time.Second
)

// Selected holds the messages of a job.
type Selected struct {
	// Messages has the newest selected copy of each message, oldest first.
	Messages []trail.Message
	Coverage trail.Coverage
	// Incomplete reports that evidence is lost, and Behind that it has not reached the trail yet.
	Incomplete, Behind bool

	history *flows.History // of the step that a plan repairs
}

// Select returns all messages of a job, including those that it has already handled. The ID of a send that
// deduplication dropped selects its original.
func (s *Sources) Select(ctx context.Context, j *Job) (Selected, error) {
	sel := j.Request.Selection
	out, err := s.selectStored(ctx, j, &sel, "", nil)
	missing := out.lacks(sel.IDs)
	if sel.ID != "" && len(out.Messages) == 0 {
		missing = append(missing, sel.ID)
	}
	if err != nil || len(missing) == 0 {
		return out, err
	}
	originals, err := s.Trail.OriginalIDs(ctx, missing)
	if err == nil && len(originals) > 0 {
		sel.ID, sel.IDs = cmp.Or(originals[sel.ID], sel.ID), slices.Clone(sel.IDs)
		for i, id := range sel.IDs {
			sel.IDs[i] = cmp.Or(originals[id], id)
		}
		out, err = s.selectStored(ctx, j, &sel, "", nil)
	}
	if missing = out.lacks(sel.IDs); err == nil && len(missing) > 0 {
		err = invalid("the trail has no message %.100q in %s that matches the selection",
			j.Request.Selection.IDs[slices.Index(sel.IDs, missing[0])], some(j.Topics))
	}
	return out, err
}

// lacks returns those of ids that no selected message has.
func (s *Selected) lacks(ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return slices.ContainsFunc(s.Messages, func(m trail.Message) bool { return parse.SameID(id, m.ID) })
	})
}

// selectStored searches the key of sel in a field of the business IDs or, if that is empty, among the keys. A selection of
// stopped keys is made as of the job's start, if it has one, and only among some message IDs, unless among is nil.
func (s *Sources) selectStored(ctx context.Context, j *Job, sel *Selection, field string, among []string) (Selected, error) {
	// Read the coverage first. Rows that are shipped after the query has run must not count as evidence for it.
	evidenceTo := sel.ToMicros
	if sel.By == SelectUnfollowed { // a follow-up can be in any later gap
		evidenceTo = max(evidenceTo, cmp.Or(j.startedMicros(), time.Now().Add(-trail.UsualLag).UnixMicro()))
	}
	out := Selected{Coverage: s.Trail.Coverage(ctx, sel.FromMicros, evidenceTo)}
	need := trail.Need{Source: trail.SourceLog, FromMicros: max(sel.FromMicros, out.Coverage.FromMicros), ToMicros: evidenceTo}
	for _, g := range out.Coverage.Missing(need) {
		if g.Code == trail.GapBehind || g.Code == trail.GapStopped || g.Code == trail.GapFailed {
			out.Behind = true
		} else if sel.By != SelectIDs {
			out.Incomplete = true
		}
	}
	elsewhere := trail.Need{Source: trail.SourceElsewhere, FromMicros: need.FromMicros, ToMicros: evidenceTo}
	if sel.By == SelectUnfollowed && (out.Incomplete || !out.Coverage.Prove(elsewhere).Holds()) {
		return out, invalid("the trail has a gap since the start of the time range, so keys that seem to have stopped may have arrived: " +
			"start the range after the gap, or check the keys and replay their messages by ID")
	}
	q := trail.Selection{Group: j.Group, Topics: j.Topics, Acknowledged: sel.byAcknowledgment(), Consumers: sel.Consumers,
		Query: trail.Query{ID: sel.ID, Key: sel.Key, Field: field, Tag: sel.Tag, ProducerGroup: sel.ProducerGroup, Client: sel.Client,
			Group: sel.DeliveredTo, Trace: sel.Trace, State: sel.State, Error: sel.Error, FromMicros: sel.FromMicros, ToMicros: sel.ToMicros}}
	chunks := [][]string{nil}
	isWanted := func(*trail.Message) bool { return true }
	switch sel.By {
	case SelectIDs:
		chunks[0] = []string{}
		for _, id := range sel.IDs {
			chunks[0] = append(chunks[0], parse.Spellings(id)...)
		}
	case SelectUnfollowed:
		stopped, complete, err := s.unfollowed(ctx, sel, j.startedMicros(), among)
		if err != nil {
			return out, selectionError(sel, err)
		}
		q.Query.ToMicros = cmp.Or(j.startedMicros(), time.Now().UnixMicro())
		chunks, out.Incomplete = slices.Collect(slices.Chunk(stopped.ids(), idsPerQuery)), !complete
		isWanted = stopped.has
	case SelectEffect:
		ids, complete, err := s.affected(ctx, j)
		if err != nil {
			return out, err
		}
		q.Query.FromMicros = 0 // a message may be older than the effect on it
		chunks, out.Incomplete = slices.Collect(slices.Chunk(ids, idsPerQuery)), out.Incomplete || !complete
	}
	for _, q.IDs = range chunks {
		for after := (*trail.Message)(nil); ; {
			page, err := s.Trail.Select(ctx, &q, after)
			if err != nil {
				return out, selectionError(sel, err)
			}
			for i := range page {
				if isWanted(&page[i]) {
					out.Messages = append(out.Messages, page[i])
				}
			}
			if len(out.Messages) > MaxMessages {
				return out, errTooMany
			}
			if len(page) < trail.HistoryRows {
				break
			}
			after = &page[len(page)-1]
		}
	}
	out.Messages = newestCopies(out.Messages)
	for i := range out.Messages {
		out.Messages[i].Removed = out.Coverage.Removals.Of(out.Messages[i].Broker) != nil
	}
	return out, nil
}

var errTooMany = invalid("the selection exceeds the limit of %d messages: replay it in shorter time ranges", MaxMessages)

// newestCopies sorts copies by store time, and keeps only the last of each message. A message that a producer stored
// twice counts as two.
func newestCopies(all []trail.Message) []trail.Message {
	slices.SortFunc(all, func(a, b trail.Message) int { return cursorOf(&a).compare(cursorOf(&b)) })
	type identity struct{ id, topic, first string }
	seen, kept := make(map[identity]bool, len(all)), len(all)
	for i := len(all) - 1; i >= 0; i-- {
		m := &all[i]
		key := identity{m.ID, m.UserTopic(), m.OffsetID}
		if m.Owner() != "" {
			key.first = cmp.Or(m.OriginID, m.OffsetID)
		}
		if !seen[key] {
			seen[key] = true
			kept--
			all[kept] = *m
		}
	}
	return all[kept:]
}

// affected returns the IDs of the messages in a review's impact list.
func (s *Sources) affected(ctx context.Context, j *Job) (ids []string, complete bool, err error) {
	sel := &j.Request.Selection
	q := review.Query{Group: j.Group, Topic: sel.Topic, FromMicros: sel.FromMicros, ToMicros: sel.ToMicros, Now: time.Now(),
		Effect: sel.Effect, Late: cmp.Or(time.Duration(sel.LateMicros)*time.Microsecond, review.DefaultLate), ReplayFor: reviewTimeout,
		Topics: s.Broker.InspectTopics(), Groups: s.Broker.InspectGroups()}
	if err := q.Validate(); err != nil {
		return nil, false, invalid("%v", err)
	}
	r, err := review.Run(ctx, s.Trail, q)
	if err != nil {
		return nil, false, err
	}
	err = r.Affected(ctx, func(m *review.Message) error {
		if m.Effect == sel.Effect {
			ids = append(ids, m.ID)
		}
		if len(ids) > MaxMessages {
			return errTooMany
		}
		return nil
	})
	slices.Sort(ids)
	return slices.Compact(ids), r.Complete, cmp.Or(err, ctx.Err())
}

// sendToBrokers passes some of a job's messages to their broker groups, and returns the outcome of each.
func (s *Sources) sendToBrokers(j *Job, messages []trail.Message, dryRun bool) ([]string, error) {
	byBroker, outcomes := map[string][]int{}, make([]string, len(messages))
	for i := range messages {
		if m := &messages[i]; m.Removed {
			outcomes[i] = inspect.ReplayMissing
		} else {
			byBroker[m.Broker] = append(byBroker[m.Broker], i)
		}
	}
	for name, indexes := range byBroker {
		b := inspect.ReplayBatch{Replay: j.ID, Group: j.Group, By: j.By, StartedAt: j.StartedAt, Again: j.Request.Again, DryRun: dryRun,
			Subscriptions: j.Subscriptions, Acknowledged: j.Request.Selection.byAcknowledgment()}
		for _, i := range indexes {
			m := &messages[i]
			b.Copies = append(b.Copies, inspect.StoredCopy{Topic: m.Topic, QueueID: m.QueueID, Offset: m.QueueOffset, Position: m.Position})
		}
		got, err := s.Deliver(name, &b)
		if err != nil {
			return nil, err
		}
		if len(got) != len(indexes) {
			return nil, errors.New("broker group " + name + " returned the wrong number of outcomes")
		}
		for k, i := range indexes {
			outcomes[i] = got[k]
		}
	}
	return outcomes, nil
}

// Check calls visit with each message and its current outcome, and with its selected copy, without changing anything. It stops when ctx ends.
func (s *Sources) Check(ctx context.Context, j *Job, all *Selected, visit func(Message, *trail.Message) error) error {
	c, err := s.recheckAll(ctx, j, all)
	if err != nil {
		return err
	}
	for messages := range slices.Chunk(all.Messages, inspect.MaxReplayBatch) {
		outcomes, err := s.send(j, messages, c, true)
		if err != nil {
			return err
		}
		for i, outcome := range outcomes {
			m := &messages[i]
			err := visit(Message{ID: m.ID, Topic: m.UserTopic(), Keys: m.Keys, Tag: m.Tag, AtMicros: m.AppendedMicros, Outcome: outcome}, m)
			if err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil
}

// Count adds an outcome to c, and returns the new count of that outcome.
func Count(c *Counts, outcome string) int64 {
	n := &c.Rejected
	switch outcome {
	case inspect.ReplayReady, inspect.ReplayDone:
		n = &c.Replayed
	case inspect.ReplayAlready:
		n = &c.Already
	case inspect.ReplayMissing:
		n = &c.Missing
	case inspect.ReplayFiltered:
		n = &c.Filtered
	case inspect.ReplayPending:
		n = &c.Pending
	case Arrived:
		n = &c.Arrived
	case Underway:
		n = &c.Underway
	}
	*n++
	return *n
}
