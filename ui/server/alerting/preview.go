package alerting

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const previewHours = 24

// PreviewRule applies a rule to the last day.
func PreviewRule(c *call.Call, _ *call.None, b *api.PreviewRule) (*api.RulePreview, error) {
	rule, err := b.Rule.Compile()
	if err != nil {
		return nil, invalidObject(policy.KindRule, b.Rule.Name, err)
	}
	if err := mayCount(c, &rule.Rule); err != nil {
		return nil, err
	}
	if unknown := unknownName(c, &rule.Rule); unknown != "" { // it would look like a quiet day
		return nil, invalidObject(policy.KindRule, rule.Name, errors.New(unknown))
	}
	if rule.Type != policy.TypeTrail {
		return previewSamples(c, rule)
	}
	if rule.Topic == "" && !masked.ReadsAll(c.Ctx) { // the search would withhold its counts
		return nil, invalidObject(policy.KindRule, rule.Name, errors.New("topic: is required for a preview, because you may not read all topics"))
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	to := time.Now().Truncate(time.Minute).Add(time.Minute)
	from := to.Add(-(previewHours + 1) * time.Hour) // one more hour fills the first window
	var out api.RulePreview
	if rule.HasDeadline() {
		group, _ := c.Broker.InspectGroup(rule.Group)
		out, err = previewMisses(ctx, c.Trail, rule, group, from, to)
	} else {
		out, err = previewCounts(ctx, c.Trail, rule, from, to)
	}
	if err != nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the trail",
			Detail: problem.Clip(trail.ErrorText(err)), Next: "try again, or save the rule without a preview", Cause: err}
	}
	if out.NoData != "" {
		out.NoData = rules.Text.Text(c.Locale, "no-data."+out.NoData, nil)
	}
	return &out, nil
}

// previewSamples applies a rule that does not use the trail to the alert coordinator's samples.
func previewSamples(c *call.Call, rule *policy.Compiled) (*api.RulePreview, error) {
	t := c.Team
	if t != nil {
		if err := t.MayReplay(&rule.Rule); err != nil {
			return nil, err
		}
	}
	var r *engine.Replay
	err := errors.New("alerts.enabled is false")
	if c.ReplayRule != nil {
		r, err = c.ReplayRule(rule)
	}
	if err != nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot preview the rule", Detail: problem.Clip(err.Error()),
			Next: "try again, or save the rule without a preview", Cause: err}
	}
	out := api.RulePreview{From: r.From.UnixMilli(), Values: r.Values, Unit: r.Unit, Threshold: r.Threshold,
		Subjects: r.Subjects, Firing: periodsOf(r.From, r.Firing), Unknown: periodsOf(r.From, r.Unknown)}
	out.Complete = len(out.Unknown) == 0
	if t != nil {
		out.Subjects = t.MaskSubjects(out.Subjects)
	}
	return &out, nil
}

// periodsOf merges the marked minutes since from into periods.
func periodsOf(from time.Time, marked []bool) (periods []api.RulePeriod) {
	for i, in := range marked {
		start := from.Add(time.Duration(i) * time.Minute).UnixMilli()
		if in && (i == 0 || !marked[i-1]) {
			periods = append(periods, api.RulePeriod{From: start})
		}
		if in {
			periods[len(periods)-1].Until = start + time.Minute.Milliseconds()
		}
	}
	return periods
}

// previewMisses applies a rule with a deadline to a time range. It queries an hour at a time, so that it needs no more
// memory than a rule with the longest window. It starts with the newest hour, skips those without messages, and marks
// those that it has no time for as unknown. The result's NoData is a code.
func previewMisses(ctx context.Context, reader trail.Reader, r *policy.Compiled, group inspect.Group, from, to time.Time) (api.RulePreview,
	error) {
	if _, off := reader.(notrail.NoTrail); off { // its empty results would look like a gap
		return api.RulePreview{}, notrail.ErrNoTrail
	}
	minutes, noData := int(to.Sub(from)/time.Minute), ""
	missed, totals := make([]uint64, minutes), make([]uint64, minutes)
	unchecked := make([]uint64, minutes) // 1 for each minute of an hour without a result
	var dayMissed, dayTotal uint64
	shipped := time.Now().Add(-trail.UsualLag)
	stored, err := reader.Search(ctx, trail.Query{Topic: r.Topic, FromMicros: from.Add(-time.Hour).UnixMicro(),
		ToMicros: to.UnixMicro(), Limit: 1, Buckets: minutes/60 + 1})
	if err == nil && stored.Answer == trail.Failed {
		err = errors.New(stored.Reason)
	}
	if err != nil {
		return api.RulePreview{}, err
	}
	coverage := reader.Coverage(ctx, from.Add(-time.Hour).UnixMicro(), min(to.UnixMicro(), shipped.UnixMicro()))
	for start := to.Add(-time.Hour); !start.Before(from); start = start.Add(-time.Hour) {
		end, result := start.Add(min(time.Hour, shipped.Sub(start))), deadline.Result{}
		// A deadline is at most an hour after its message.
		earliest := start.Add(-time.Hour).UnixMicro()
		if slices.ContainsFunc(stored.Histogram, func(b trail.Bucket) bool {
			return b.Count > 0 && b.AtMicros >= earliest && b.AtMicros < end.UnixMicro()
		}) {
			result, err = engine.CheckDeadline(ctx, reader, r, group, start, end, 0)
		} else if !coverage.Prove(trail.Need{Source: trail.SourceLog, FromMicros: earliest, ToMicros: end.UnixMicro()}).Holds() {
			result.Unknown = deadline.Gap
		}
		if err != nil && (ctx.Err() != nil || errors.Is(err, trail.ErrTooLarge) || errors.Is(err, trail.ErrTimedOut)) {
			result.Unknown, err = "preview-too-large", nil
		} else if err != nil {
			return api.RulePreview{}, err
		}
		if result.Unknown != "" {
			noData = result.Unknown
			for i := int(start.Sub(from) / time.Minute); i < min(minutes, int(start.Sub(from)/time.Minute)+60); i++ {
				unchecked[i] = 1
			}
			continue
		}
		for _, m := range result.Minutes {
			if i := int(time.UnixMicro(m.AtMicros).Sub(from) / time.Minute); i >= 0 && i < minutes {
				missed[i], totals[i] = m.Missed, m.Total
			}
		}
		if total, n := result.Sum(); start.After(from) {
			dayMissed, dayTotal = dayMissed+n, dayTotal+total
		}
	}
	out := replayRule(r, from, missed, totals, unchecked)
	out.DayShare, out.Complete, out.NoData = float64(dayMissed)/float64(max(dayTotal, 1)), noData == "", noData
	return out, nil
}

// previewCounts applies a rule that counts messages to a time range.
func previewCounts(ctx context.Context, reader trail.Reader, r *policy.Compiled, from, to time.Time) (api.RulePreview,
	error) {
	q := engine.TrailQuery(&r.Rule, from, to)
	q.Limit, q.Buckets = 1, int(to.Sub(from)/time.Minute)
	m, err := reader.Search(ctx, q)
	if err == nil && m.Answer == trail.Failed {
		err = errors.New(m.Reason)
	}
	if err != nil {
		return api.RulePreview{}, err
	}
	counts := make([]uint64, q.Buckets)
	for _, b := range m.Histogram {
		if i := int(time.UnixMicro(b.AtMicros).Sub(from) / time.Minute); i >= 0 && i < len(counts) {
			counts[i] = b.Count
		}
	}
	out := replayRule(r, from, counts, nil, nil)
	coverage := reader.Coverage(ctx, from.UnixMicro(), to.Add(-time.Minute).UnixMicro())
	out.Complete = coverage.Complete().Holds()
	return out, nil
}

// replayRule applies a rule to the counts of each minute since from or, if it has a deadline, to their share of the
// totals. Such a rule has no value for a window with a minute for which unchecked is not 0. The result omits the first
// hour.
func replayRule(r *policy.Compiled, from time.Time, counts, totals, unchecked []uint64) api.RulePreview {
	const skipped = 60
	window, hold := int(r.Span.Round(time.Minute)/time.Minute), time.Duration(0)
	if r.For != nil {
		hold = *r.For
	}
	out := api.RulePreview{From: from.Add(time.Hour).UnixMilli(), Threshold: *r.Limit}
	counts, totals, unchecked = windowSums(counts, window), windowSums(totals, window), windowSums(unchecked, window)
	out.Counts = counts[skipped:]
	if r.HasDeadline() {
		out.Totals = totals[skipped:]
	}
	firing, unknown := make([]bool, len(counts)), make([]bool, len(counts))
	above := time.Duration(0) // how long the value has been above the threshold
	for i, n := range counts {
		value := float64(n)
		if r.HasDeadline() {
			if unknown[i] = unchecked[i] > 0; unknown[i] {
				counts[i], totals[i] = 0, 0
			}
			value = float64(counts[i]) / float64(max(totals[i], 1))
		}
		above += time.Minute
		if value <= *r.Limit {
			above = 0
		}
		firing[i] = above > hold
	}
	out.Firing = periodsOf(from.Add(time.Hour), firing[skipped:])
	out.Unknown = periodsOf(from.Add(time.Hour), unknown[skipped:])
	return out
}

// windowSums returns, for each index, the sum of the n values that end there.
func windowSums(values []uint64, n int) []uint64 {
	sums := make([]uint64, len(values))
	var sum uint64
	for i, v := range values {
		sum += v
		if i >= n {
			sum -= values[i-n]
		}
		sums[i] = sum
	}
	return sums
}
