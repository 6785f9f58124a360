package server

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// A review responds within the 60 seconds that proxies usually wait. At these limits it returns what it has, with a
// note.
const (
	reviewReplay  = 30 * time.Second
	reviewTimeout = 50 * time.Second
)

func (s diagnosis) review(c echo.Context) error {
	return s.withReview(c, paramsOf(c), reviewTimeout, func(ctx context.Context, r *review.Review) error {
		var out api.Review
		listed := map[string]int{}
		err := r.Affected(ctx, func(m *review.Message) error {
			if listed[m.Effect] < api.ReviewMessages {
				listed[m.Effect]++
				out.Messages = append(out.Messages, *m)
			}
			return nil
		})
		if err != nil {
			return err
		}
		out.Review = *r
		return s.json(c, out)
	})
}

// withReview runs the review that the parameters describe, and passes it to respond.
func (s diagnosis) withReview(c echo.Context, p *params, timeout time.Duration,
	respond func(context.Context, *review.Review) error) error {
	q, err := s.reviewQuery(p)
	if err != nil {
		return err
	}
	history, ok := s.o.Trail.(trail.History)
	if !ok {
		return &problem{Status: http.StatusServiceUnavailable, Title: "a review needs the trail", Detail: noTrailText,
			Next: "turn it on with trail.engine; contrail findings lists recent problems without it"}
	}
	_ = http.NewResponseController(c.Response()).SetWriteDeadline(time.Now().Add(timeout + writeTimeout))
	ctx, done, err := s.ask(c, timeout)
	if err != nil {
		return err
	}
	defer done()
	free, err := s.asksMuch(ctx)
	if err != nil {
		return err
	}
	defer free()
	r, err := review.Run(ctx, history, q)
	if err != nil {
		return &problem{Status: http.StatusServiceUnavailable, Title: "the trail could not be read",
			Detail: clip(err.Error()), Next: "check the trail with contrail status, or choose a shorter range"}
	}
	return respond(ctx, r)
}

func (s diagnosis) reviewQuery(p *params) (review.Query, error) {
	q := review.Query{Group: p.text("group"), Topic: p.text("topic"), Late: review.DefaultLate, Now: time.Now(),
		ReplayFor: reviewReplay, Topics: s.o.Broker.InspectTopics(), Groups: s.o.Broker.InspectGroups()}
	if s.o.Omitted != nil {
		q.Omitted = s.o.Omitted()
	}
	q.FromMicros, q.ToMicros = p.span(q.Now)
	if late := p.text("late"); late != "" {
		var err error
		q.Late, err = parse.Duration(late)
		if err != nil {
			p.fail(badParam("late", late, "a duration such as 30s or 5m"))
		}
	}
	if p.err != nil {
		return q, p.err
	}
	// A misspelled name would otherwise look like a range without problems.
	if q.Group != "" && !slices.ContainsFunc(q.Groups, func(g inspect.Group) bool { return g.Name == q.Group }) {
		return q, notFound("this broker has no such consumer group", q.Group)
	}
	if q.Topic != "" && !slices.ContainsFunc(q.Topics, func(t inspect.Topic) bool { return t.Name == q.Topic }) {
		return q, notFound("this broker has no such topic", q.Topic)
	}
	if err := q.Validate(); err != nil {
		return q, &problem{Status: http.StatusBadRequest, Title: "this review is not possible", Detail: err.Error(),
			Next: "change from, to or late"}
	}
	return q, nil
}
