package history

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// A review that is not a job must respond within the 60-second timeout that is common in proxies. reviewReplay limits
// the time spent replaying the trail, and reviewTimeout the whole request. A review that reaches a limit returns a
// partial result with a note.
const (
	reviewReplay  = 30 * time.Second
	reviewTimeout = 50 * time.Second
)

// A reviewRange is the subject of a review.
type reviewRange struct {
	call.SubjectRange
	Late string `query:"late" doc:"Delay from which a message counts as late. Default: 30s."`
}

type reviewRequest struct {
	reviewRange
	Exhaustive call.Flag `query:"exhaustive" doc:"If 1, search for producers' duplicates even in a range with more than ten million messages, which reads every message."`
}

func Review(c *call.Call, in *reviewRequest) (*api.Review, error) {
	ctx, r, err := runReview(c, in, api.ReviewMessages, reviewTimeout)
	if err != nil {
		return nil, err
	}
	var out api.Review
	err = r.Affected(ctx, func(m *review.Message) error {
		out.Messages = append(out.Messages, *m)
		return nil
	})
	out.Review = *r
	return &out, err
}

// runReview runs a review, and returns it with the context for further queries.
func runReview(c *call.Call, in *reviewRequest, examples int, timeout time.Duration) (context.Context, *review.Review, error) {
	q, err := reviewQuery(c, in)
	if err != nil {
		return nil, nil, err
	}
	if c.TrailOff() {
		return nil, nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "a review needs the trail", Detail: notrail.NoTrailText,
			Next: "enable it with trail.engine, or run contrail findings for recent problems"}
	}
	ctx, err := c.AcquireJob(timeout)
	if err != nil {
		return nil, nil, err
	}
	q.Examples = examples
	r, err := review.Run(ctx, c.Trail, q)
	if err != nil {
		return nil, nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the trail",
			Detail: problem.Clip(trail.ErrorText(err)), Next: "check the trail's status on the console's overview, or choose a shorter range"}
	}
	return ctx, r, nil
}

func reviewQuery(c *call.Call, in *reviewRequest) (review.Query, error) {
	q := review.Query{Group: in.Group, Topic: in.Topic, Late: review.DefaultLate, Now: time.Now(),
		ReplayFor: reviewReplay, Topics: c.Broker.InspectTopics(), Groups: c.Broker.InspectGroups(),
		Findings: consumption.FindingsReport(c), FromMicros: in.FromMicros, ToMicros: in.ToMicros,
		Exhaustive: bool(in.Exhaustive), Progress: c.Progress}
	if c.IsJob() {
		q.ReplayFor = call.JobTimeout * 3 / 4
	}
	if c.Omitted != nil {
		q.Omitted = c.Omitted()
	}
	if in.Late != "" {
		var err error
		if q.Late, err = parse.Duration(in.Late); err != nil {
			return q, problem.BadParam("late", in.Late, "a duration such as 30s or 5m")
		}
	}
	// A misspelled name would otherwise look like a range without problems.
	if q.Group != "" && !slices.ContainsFunc(q.Groups, func(g inspect.Group) bool { return g.Name == q.Group }) {
		return q, problem.NotFound("no such consumer group", q.Group)
	}
	if q.Topic != "" && !slices.ContainsFunc(q.Topics, func(t inspect.Topic) bool { return t.Name == q.Topic }) {
		return q, problem.NotFound("no such topic", q.Topic)
	}
	if err := q.Validate(); err != nil {
		return q, &problem.Problem{Status: http.StatusBadRequest, Title: "invalid review request", Detail: err.Error(),
			Next: "change from, to or late"}
	}
	return q, nil
}
