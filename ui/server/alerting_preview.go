package server

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

const previewHours = 24

// preview applies a trail rule to the last day.
func (s *alertingService) preview(c echo.Context) error {
	var b api.PreviewRule
	if err := jsonBody(c, maxRequestBytes, &b); err != nil {
		return err
	}
	rule, err := b.Rule.Compile()
	if err == nil && rule.Type != policy.TypeTrail {
		err = errors.New("type: only a trail rule has a history to preview")
	}
	if err != nil {
		return invalidObject(policy.KindRule, b.Rule.Name, err)
	}
	if err := s.mayCount(c, &rule.Rule); err != nil {
		return err
	}
	if rule.Topic == "" && !readsAll(c.Request().Context()) { // the search would withhold its counts
		return invalidObject(policy.KindRule, rule.Name, errors.New("topic: is required for a preview, because you may not read all topics"))
	}
	ctx, done, err := s.slots.acquire(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	to := time.Now().Truncate(time.Minute).Add(time.Minute)
	from := to.Add(-(previewHours + 1) * time.Hour) // one more hour fills the first window
	perMinute, err := countMinutes(ctx, s.trail, &rule.Rule, from, to)
	if err != nil {
		return &problem{Status: http.StatusServiceUnavailable, Title: "cannot read the trail",
			Detail: clip(trail.ErrorText(err)), Next: "try again, or save the rule without a preview", Cause: err}
	}
	out := replayRule(rule, from, perMinute)
	coverage := s.trail.Coverage(ctx, from.UnixMicro(), to.Add(-time.Minute).UnixMicro())
	out.Complete = coverage.Complete().Holds()
	return writeJSON(c, out)
}

// countMinutes returns the number of messages that a rule counts in each minute of a time range.
func countMinutes(ctx context.Context, reader trail.Reader, r *policy.Rule, from, to time.Time) ([]uint64, error) {
	q := engine.TrailQuery(r, from, to)
	q.Limit, q.Buckets = 1, int(to.Sub(from)/time.Minute)
	m, err := reader.Search(ctx, q)
	if err == nil && m.Answer == trail.Failed {
		err = errors.New(m.Reason)
	}
	if err != nil {
		return nil, err
	}
	counts := make([]uint64, q.Buckets)
	for _, b := range m.Histogram {
		if i := int(time.UnixMicro(b.AtMicros).Sub(from) / time.Minute); i >= 0 && i < len(counts) {
			counts[i] = b.Count
		}
	}
	return counts, nil
}

// replayRule applies a rule to the counts of each minute since from. The result omits the first hour.
func replayRule(r *policy.Compiled, from time.Time, perMinute []uint64) api.RulePreview {
	const skipped = 60
	window, hold := int(r.Within.Round(time.Minute)/time.Minute), time.Duration(0)
	if r.For != nil {
		hold = *r.For
	}
	out := api.RulePreview{From: from.Add(time.Hour).UnixMilli(), Threshold: *r.Limit}
	var sum uint64
	above := time.Duration(0) // how long the count has been above the threshold
	for i, n := range perMinute {
		if sum += n; i >= window {
			sum -= perMinute[i-window]
		}
		if above += time.Minute; float64(sum) <= *r.Limit {
			above = 0
		}
		if i < skipped {
			continue
		}
		out.Counts = append(out.Counts, sum)
		start, last := from.Add(time.Duration(i)*time.Minute).UnixMilli(), len(out.Firing)-1
		switch {
		case above <= hold:
		case last >= 0 && out.Firing[last].Until == start:
			out.Firing[last].Until += time.Minute.Milliseconds()
		default:
			out.Firing = append(out.Firing, api.RulePeriod{From: start, Until: start + time.Minute.Milliseconds()})
		}
	}
	return out
}
