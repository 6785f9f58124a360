package messages

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

type scheduledQuery struct {
	call.ByTopic
	call.ByID
	call.ByKey
	call.ByTag
	call.Limited
}

// Scheduled searches the trail for pending scheduled messages, earliest delivery time first.
func Scheduled(c *call.Call, in *scheduledQuery) (*trail.Matches, error) {
	unwrapKey(c, &in.ByKey)
	q := trail.Query{Topic: in.Topic, ID: string(in.ID), Key: in.Key, Tag: in.Tag, Limit: in.MaxResults()}
	if err := c.MaySearch(q.Topic); err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	if c.TrailOff() {
		return &trail.Matches{Answer: trail.NotRecorded, Reason: notrail.NoTrailText, Coverage: trail.Uncovered(trail.GapOff, notrail.NoTrailText)}, nil
	}
	m, err := scheduledByKey(c, ctx, q, in.Field)
	if _, ok := err.(*problem.Problem); ok {
		return nil, err
	}
	if err != nil {
		m = trail.FailedMatches(problem.Clip(trail.ErrorText(err)))
	}
	masked.HideMatches(ctx, &q, &m)
	c.QualifyAbsence(m.Answer, &m.Reason)
	return &m, nil
}

// scheduledByKey is like trail.Schedule.Scheduled, and searches the key as a business ID if no scheduled message has it.
func scheduledByKey(c *call.Call, ctx context.Context, q trail.Query, field string) (trail.Matches, error) {
	withIDs, err := c.SearchesIDs(q.Key, field)
	if err != nil {
		return trail.Matches{}, err
	}
	var byKey trail.Matches
	if !withIDs || field == "" {
		if byKey, err = c.Trail.Scheduled(ctx, q); !withIDs || err != nil || len(byKey.Messages) > 0 {
			return byKey, err
		}
	}
	q.State = trail.StateScheduled
	q.FromMicros, q.ToMicros, _ = new(KeyRange).Bounds(c)
	resolved, err := c.ResolveID(ctx, q, field)
	switch {
	case canFallBackToKeys(err, field):
		return trail.FailedMatches(problem.Clip(err.Error())), nil
	case err != nil:
		return trail.Matches{}, err
	case resolved.IsKey:
		byKey.Reason = cmp.Or(byKey.Reason, resolved.Hint())
		return byKey, nil
	}
	m := trail.Matches{Answer: trail.Found, Coverage: c.Trail.Coverage(ctx, q.FromMicros, q.ToMicros)}
	found := newestOfEach(resolved.Copies)
	slices.SortStableFunc(found, func(a, b trail.Message) int { return cmp.Compare(a.DueMicros, b.DueMicros) })
	keep(&m, found[:min(len(found), q.Limit)])
	if len(found) > q.Limit {
		m.Coverage.Add(trail.Gap{Code: trail.GapTruncated})
	}
	m.Unindexed = c.Unindexed(ctx, q.FromMicros, q.ToMicros, q.Topic)
	call.QualifyUnindexed(m.Unindexed, &m.Answer, &m.Reason)
	return m, nil
}

// newestOfEach returns the first copy of each message among copies that are ordered newest first.
func newestOfEach(copies []trail.Message) []trail.Message {
	seen := map[string]bool{}
	return slices.DeleteFunc(copies, func(m trail.Message) bool {
		repeated := seen[m.ID]
		seen[m.ID] = true
		return repeated
	})
}

type messageQuery struct {
	call.ByTopic
	call.ByID
	call.ByKey
	Trace string `query:"trace" max:"@trace" doc:"Filter by trace ID, as the tracer shows it, or by a whole trace context such as a traceparent."`
	call.ByTag
	call.ByProducerGroup
	Client string `query:"client" doc:"Filter by the producer's client ID or address."`
	call.ByGroup
	State string `query:"state" oneOf:"@states" doc:"Filter by state: %s."`
	call.TimeRange
	call.Paged
	call.ByError
}

func (in *messageQuery) Resolve() error {
	if in.State == trail.StateRetriedAfterError && in.Group == "" {
		return problem.BadParam("group", "", "a consumer group, because the state is "+in.State)
	}
	return in.TimeRange.Resolve()
}

func (in *messageQuery) query() trail.Query {
	return trail.Query{Topic: in.Topic, ID: string(in.ID), Key: in.Key, Trace: in.Trace, Tag: in.Tag,
		ProducerGroup: in.ProducerGroup, Client: in.Client, Group: in.Group, State: in.State, Error: in.Error, FromMicros: in.FromMicros,
		ToMicros: in.ToMicros, Limit: in.MaxResults(), Before: in.Before}
}

func Messages(c *call.Call, in *messageQuery) (*trail.Matches, error) {
	unwrapKey(c, &in.ByKey)
	q := in.query()
	reader, err := searchTrail(c, in.ByKey)
	if err := cmp.Or(c.MaySearch(q.Topic), err); err != nil {
		return nil, err
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	if q.ID != "" || q.Key != "" {
		ctx = trail.ForLookup(ctx)
	}
	m, err := reader.Search(trail.AllowPartial(ctx), q)
	if err != nil {
		m = trail.FailedMatches(problem.Clip(trail.ErrorText(err)))
	}
	c.QualifyAbsence(m.Answer, &m.Reason)
	return &m, nil
}
