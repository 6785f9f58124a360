package messages

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/attempts"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// This file counts by error the messages that are not dead letters: those that a group has retried, and those that it has acknowledged.

// maxCountedMessages limits the messages that one request examines. Those with the newest errors are kept.
const maxCountedMessages = 2000

// An errorSelector returns the errors of an attempt that count for a group.
type errorSelector func(a *trail.Attempt, group string) []trail.HandlerError

func endingError(a *trail.Attempt, group string) []trail.HandlerError {
	if a.Group() != group || len(a.Errors) == 0 {
		return nil
	}
	return a.Errors[:1]
}

func causeOfRetry(a *trail.Attempt, group string) []trail.HandlerError {
	if !attempts.Retried(a, group) {
		return nil
	}
	return a.Errors[:1]
}

// RetriedErrors counts, by error, the messages that a group has retried and not dead-lettered. Like the dead letters, they are not
// limited to a time range.
func RetriedErrors(c *call.Call, in *call.GroupPath) (*api.RetriedErrors, error) {
	if err := c.MayRead([]byte(message.DeadPrefix + in.Group)); err != nil {
		return nil, err
	}
	return countErrors(c, trail.AttemptQuery{Group: in.Group, NotDead: true}, new(KeyRange), causeOfRetry)
}

type acknowledgedErrorsQuery struct {
	call.GroupPath
	From call.Instant `query:"from" doc:"Start of the range in which the errors were reported. Default: as far back as the trail is kept."`
	call.RangeEnd
}

// AcknowledgedErrors counts, by error, the messages that a group has acknowledged although its handler reported an error.
func AcknowledgedErrors(c *call.Call, in *acknowledgedErrorsQuery) (*api.RetriedErrors, error) {
	if err := c.MayRead([]byte(message.DeadPrefix + in.Group)); err != nil {
		return nil, err
	}
	return countErrors(c, trail.AttemptQuery{Group: in.Group, MayBeAcknowledged: true}, &KeyRange{in.From, in.RangeEnd}, attempts.Swallowed)
}

// countErrors completes q, and counts the errors of the messages that it finds.
func countErrors(c *call.Call, q trail.AttemptQuery, within *KeyRange, selected errorSelector) (*api.RetriedErrors, error) {
	if _, err := c.FindGroup(q.Group); err != nil {
		return nil, err
	}
	var out api.RetriedErrors
	var err error
	if out.FromMicros, out.ToMicros, err = within.Bounds(c); err != nil {
		return nil, err
	}
	coverage := c.Trail.Coverage(c.Ctx, out.FromMicros, out.ToMicros)
	if complete := coverage.Complete(); !complete.Holds() {
		out.Gap = new(verdict.GapEvidence(complete.Gap()))
	}
	if out.Recorded = c.Trail.HasReports(c.Ctx); !out.Recorded {
		return &out, nil
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	q.Failed, q.FromMicros, q.ToMicros, q.Limit = true, out.FromMicros, out.ToMicros+time.Minute.Microseconds(), maxCountedMessages+1
	if topics := letterTopics(c, q.Group); masked.IsUserTopic(topics[0]) {
		q.Topics = topics
	}
	ids, err := c.Trail.Reported(ctx, q)
	if err == nil {
		err = tallyErrors(c, ctx, &out, q.Group, ids, selected)
	}
	if err != nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the errors that handlers have reported",
			Detail: problem.Clip(trail.ErrorText(err)), Next: "try again", Cause: err}
	}
	return &out, nil
}

// ErrorsOfReplay counts, by error, the messages of a replay that a group has acknowledged despite an error. They must be sorted from the
// oldest. If the reports cannot be read in time, the result is empty and truncated.
func ErrorsOfReplay(c *call.Call, ctx context.Context, group string, selected []trail.Message) *api.RetriedErrors {
	var ids []string
	for i := len(selected) - 1; i >= 0 && len(ids) <= maxCountedMessages; i-- {
		ids = append(ids, selected[i].ID)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*reportTimeout)
	defer cancel()
	out := &api.RetriedErrors{Recorded: true}
	if tallyErrors(c, ctx, out, group, ids, attempts.Swallowed) != nil {
		out.Examined, out.Truncated = 0, true
	}
	return out
}

// tallyErrors fills out with the errors of the first maxCountedMessages messages.
func tallyErrors(c *call.Call, ctx context.Context, out *api.RetriedErrors, group string, ids []string, selected errorSelector) error {
	out.Truncated, out.Examined = len(ids) > maxCountedMessages, min(len(ids), maxCountedMessages)
	byError := errorTally{}
	for chunk := range slices.Chunk(ids[:out.Examined], trail.MaxAttemptIDs) {
		found, err := c.Trail.Attempts(ctx, chunk)
		if err != nil {
			return err
		}
		for _, id := range chunk {
			byError.add(teams.Only(found[id], func(a *trail.Attempt) bool { return masked.CanRead(ctx, a.Topic) }), group, selected)
		}
	}
	all := slices.SortedFunc(maps.Values(byError), func(a, b api.RetriedError) int {
		return cmp.Or(b.Messages-a.Messages, cmp.Compare(a.Error.ID, b.Error.ID))
	})
	out.Errors, out.Omitted = all[:min(len(all), maxErrorClusters)], max(0, len(all)-maxErrorClusters)
	return nil
}

// An errorTally counts messages by error ID.
type errorTally map[string]api.RetriedError

// add counts one message once for each selected error of its attempts.
func (t errorTally) add(all []trail.Attempt, group string, selected errorSelector) {
	counted := map[string]bool{}
	for i := range all {
		a := &all[i]
		for _, e := range selected(a, group) {
			row := t[e.ID]
			if !counted[e.ID] {
				counted[e.ID] = true
				row.Messages++
			}
			row.FirstMicros = min(cmp.Or(row.FirstMicros, a.Micros()), a.Micros())
			if a.Micros() >= row.LastMicros {
				row.LastMicros, row.Example = a.Micros(), a.ID
				row.Error.HandlerError, row.Error.Title = e, e.Title()
			}
			addApplication(&row.Error, a.Application())
			t[e.ID] = row
		}
	}
}
