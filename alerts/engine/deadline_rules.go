package engine

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// CheckDeadline applies a rule with a deadline to the messages that were due in a time range. The range should end at
// least trail.UsualLag before the present, so that the trail has the records from up to its end. group is the current state of the
// rule's consumer group, if it has one that exists.
func CheckDeadline(ctx context.Context, t deadline.Trail, r *policy.Compiled, group inspect.Group, from, to time.Time,
	examples int) (deadline.Result, error) {
	q := deadline.Query{FlowStep: trail.FlowStep{Topic: r.Topic, Tag: r.Tag}, FromMicros: from.UnixMicro(), ToMicros: to.UnixMicro(),
		WithinMicros: r.Deadline.Microseconds(), Examples: examples}
	if r.Event == policy.EventLate {
		group.Name = r.Group
		return deadline.Consumed(ctx, t, q, group)
	}
	return deadline.Matched(ctx, t, q, followup.Expectation{In: []trail.FlowStep{{Topic: r.OtherTopic, Tag: r.OtherTag}},
		KeyPrefix: r.KeyPrefix, Fields: followup.ParseFields(r.IDField), NextFields: followup.ParseFields(r.OtherIDField)})
}

// countMisses sets c to the share of messages that missed the deadline of r.
func (t *trailCounter) countMisses(ctx context.Context, r *policy.Compiled, group inspect.Group, c *trailCount) error {
	to := c.at.Add(-trail.UsualLag)
	result, err := CheckDeadline(ctx, t.trail, r, group, to.Add(-r.Span), to, MaxExamples)
	if errors.Is(err, trail.ErrTooLarge) || errors.Is(err, trail.ErrTimedOut) {
		c.noData = NoDataTooSlow
		return nil
	}
	if c.noData = result.Unknown; err != nil || c.noData != "" {
		return err
	}
	total, missed := result.Sum()
	c.value, c.examples = float64(missed)/float64(max(total, 1)), examplesOf(result.Examples)
	c.values = map[string]string{"missed": strconv.FormatUint(missed, 10), "total": strconv.FormatUint(total, 10)}
	return nil
}
