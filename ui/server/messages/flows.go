package messages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// stoppedTimeout keeps a list that is not a job within the 60-second timeout that is common in proxies.
const stoppedTimeout = 50 * time.Second

type flowQuery struct {
	Topic string `query:"topic" doc:"The first step: a topic, or a topic and a tag as in orders/paid. Default: all flows."`
	call.TimeRange
}

// Flows returns the funnels that start in a topic, or all of them.
func Flows(c *call.Call, in *flowQuery) (*api.Flows, error) {
	start := trail.ParseFlowStep(in.Topic)
	if err := checkSteps(c, start); err != nil {
		return nil, err
	}
	ctx, err := c.AcquireHeavy(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	s, err := survey(ctx, c, &in.TimeRange, start.Topic, nil)
	if err != nil {
		return nil, flowFailed(ctx, err)
	}
	out := &api.Flows{FromMicros: in.FromMicros, ToMicros: in.ToMicros, Funnels: s.Funnels(start), Periods: s.Periods, Coverage: s.Coverage}
	if err := s.AddReasons(ctx, judgeOf(c), out.Funnels); err != nil {
		return nil, flowFailed(ctx, err)
	}
	sampled, complete := false, s.Coverage.AllMessages()
	for i := range out.Funnels {
		out.Funnels[i].Incomplete = !complete.Holds()
		out.Funnels[i].Localize(catalog.Locale{})
		sampled = sampled || slices.ContainsFunc(out.Funnels[i].Rows, func(r flows.Row) bool { return !r.Exact })
	}
	note := func(applies bool, code string, pairs ...any) {
		if applies {
			out.Notes = append(out.Notes, api.NewFlowNote(code, pairs...))
		}
	}
	if len(out.Funnels) == 0 {
		if err := masked.RequireKeys(ctx, start.Topic); err != nil {
			return nil, err
		}
		out.Obstacle = s.Obstacle(start.Topic)
	}
	if out.Obstacle == flows.Incomplete {
		out.Notes = append(out.Notes, api.NewFlowGapNote("obstacle.incomplete", complete.Gap(), "topic", start.Topic))
	} else {
		note(out.Obstacle != "", "obstacle."+out.Obstacle, "topic", start.Topic)
		out.Notes = append(out.Notes, gapNotes(&s.Coverage)...)
	}
	if out.Obstacle != "" && out.Obstacle != flows.NoMessages {
		out.Notes = append(out.Notes, unindexedObstacle(ctx, c, out, start.Topic)...)
	}
	for _, f := range out.Funnels {
		for i := range f.Rows {
			for _, n := range unindexedNotes(&f.Rows[i]) {
				if !slices.ContainsFunc(out.Notes, func(other api.FlowNote) bool { return other.Text == n.Text }) {
					out.Notes = append(out.Notes, n)
				}
			}
		}
	}
	note(sampled, "read-sampled")
	note(!s.Whole, "read-windows", "limit", flows.MaxScanned)
	note(s.TopicsLeftOut > 0, "read-topics", "topics", s.TopicsLeftOut)
	note(slices.ContainsFunc(c.TrailScope.HiddenKeys, func(t string) bool { return masked.CanRead(ctx, t) }), "read-masked")
	return out, nil
}

// gapNotes returns a note if a gap in the trail may hide keys.
func gapNotes(c *trail.Coverage) []api.FlowNote {
	if complete := c.AllMessages(); !complete.Holds() {
		return []api.FlowNote{api.NewFlowGapNote("read-gap", complete.Gap())}
	}
	return nil
}

// checkSteps returns an error unless the user can follow keys in the steps. A step without a topic is ignored.
func checkSteps(c *call.Call, steps ...trail.FlowStep) error {
	if c.TrailOff() {
		return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "flows need the trail", Detail: notrail.NoTrailText,
			Next: "enable it with trail.engine"}
	}
	for _, step := range steps {
		if step.Topic == "" {
			continue
		}
		if _, ok := c.Broker.InspectTopic(step.Topic); !ok {
			return problem.NotFound("no such topic", step.Topic)
		}
		if err := c.MayReadNamed(step.Topic); err != nil {
			return err
		}
	}
	return nil
}

// survey discovers the links among the topics that the user may read. topic and traffic are optional.
func survey(ctx context.Context, c *call.Call, in *call.TimeRange, topic string, traffic *trail.Traffic) (*flows.Survey, error) {
	return flows.Read(ctx, c.Trail, flows.Query{FromMicros: in.FromMicros, ToMicros: in.ToMicros, NowMicros: time.Now().UnixMicro(),
		Topic: topic, Traffic: traffic, Includes: func(topic string) bool { return masked.CanRead(ctx, topic) }})
}

func judgeOf(c *call.Call) flows.Judge {
	return flows.JudgeBy(c.Trail, c.Broker, c.StoredBetween, c.Omitted)
}

func flowFailed(ctx context.Context, err error) error {
	p := &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the trail", Detail: problem.Clip(trail.ErrorText(err)),
		Next: "try again, or check the trail in the cluster's status", Cause: err}
	switch {
	case errors.Is(err, trail.ErrTimedOut) || errors.Is(ctx.Err(), context.DeadlineExceeded):
		p.Title, p.Detail, p.Next = "the query timed out", "the trail did not respond in time", "try again when it is less busy, or choose a shorter range"
	case errors.Is(err, flows.ErrTooManyStopped) || errors.Is(err, trail.ErrTooLarge):
		p.Status, p.Title, p.Next = http.StatusUnprocessableEntity, "the range is too large", "choose a shorter range"
	}
	return p
}

// A LinkQuery selects the keys that have not gone from one step to another.
type LinkQuery struct {
	Topic  string `query:"topic" doc:"The earlier step: a topic, or a topic and a tag as in orders/paid. Required."`
	Next   string `query:"next" doc:"The later step, in the same form. Required."`
	Group  string `query:"group" doc:"The consumer group that performs the step. Default: the one that was inferred."`
	Reason string `query:"reason" doc:"Filter by reason: consumed, dead, retrying, waiting, filtered, skipped, expired, underway, blocked, no-group or unknown. Default: all but underway. With twice, the keys that have arrived more than once are listed instead."`
	call.TimeRange
}

type stoppedPage struct {
	LinkQuery
	call.Limited
}

// Stopped is the result of checking every key of a link.
type Stopped struct {
	Ctx      context.Context
	Survey   *flows.Survey
	Row      flows.Row
	History  *flows.History
	All      []flows.Stop
	Matching []flows.Stop // those with the requested reason
	Coverage trail.Coverage

	reason   string // the requested one
	isSample bool   // All lacks some keys
	values   *call.IDReader
	expired  int // values that the log no longer has
}

// FindStopped checks every key of a link.
func FindStopped(c *call.Call, in *LinkQuery, timeout time.Duration) (out Stopped, err error) {
	from, to, reason := trail.ParseFlowStep(in.Topic), trail.ParseFlowStep(in.Next), strings.ToLower(strings.TrimSpace(in.Reason))
	if err := cmp.Or(call.Required("topic", from.Topic), call.Required("next", to.Topic), checkSteps(c, from, to)); err != nil {
		return out, err
	}
	if from.Topic == to.Topic && (from.Tag == to.Tag || from.Tag == "" || to.Tag == "") {
		return out, problem.BadParam("next", in.Next, "another topic, or another tag than that of the earlier step")
	}
	if reason != "" && !slices.Contains(flows.Reasons, reason) {
		return out, problem.BadParam("reason", in.Reason, problem.OneOf(flows.Reasons...))
	}
	if _, ok := c.Broker.InspectGroup(in.Group); in.Group != "" && !ok {
		return out, problem.NotFound("no such consumer group", in.Group)
	}
	if out.Ctx, err = c.AcquireJob(timeout); err != nil {
		return out, err
	}
	if out.Survey, err = survey(out.Ctx, c, &in.TimeRange, "", nil); err != nil {
		return out, flowFailed(out.Ctx, err)
	}
	link := out.Survey.LinkBetween(from, to)
	if !link.ByTrace {
		if err := masked.RequireKeys(c.Ctx, from.Topic, to.Topic); err != nil {
			return out, err
		}
	}
	if link.Reused {
		return out, &problem.Problem{Status: http.StatusUnprocessableEntity, Title: "the keys do not identify single cases",
			Detail: "the keys of " + problem.Clip(from.String()) + " are reused, or are of several kinds that look alike",
			Next:   "use a unique key with a distinct prefix, such as order-8841"}
	}
	if in.Group != "" && in.Group != link.Group {
		link.Group, link.GroupEvidence = in.Group, flows.ByUser
	}
	if out.Row = out.Survey.RowOf(link); out.Row.Reached+out.Row.Scheduled == 0 { // a wrong name must not look like a total loss
		return out, noKeyArrived(c.Locale, &out.Survey.Coverage, out.Row.Keys, from, to)
	}
	if out.History, err = out.Survey.History(out.Ctx, &out.Row); err != nil {
		return out, flowFailed(out.Ctx, err)
	}
	if reason == flows.Twice {
		var isExact bool
		out.All, isExact, err = out.Survey.Repeated(out.Ctx, &out.Row)
		out.Coverage, out.isSample = out.Survey.Coverage, !isExact
	} else {
		out.All, out.Coverage, err = out.Survey.Stopped(out.Ctx, judgeOf(c), &out.Row, c.Progress)
	}
	if err != nil {
		return out, flowFailed(out.Ctx, err)
	}
	out.reason = reason
	out.Matching = slices.DeleteFunc(slices.Clone(out.All), func(s flows.Stop) bool {
		return s.Reason != reason && (reason != "" || s.Reason == flows.Underway)
	})
	if slices.ContainsFunc(out.Matching, func(s flows.Stop) bool { return s.Field != "" }) {
		out.values = c.NewIDReader()
		c.AuditIDList(from.Topic, out.Row.IDField)
	}
	return out, nil
}

// noKeyArrived returns the error for a step that none of the sampled keys has taken.
func noKeyArrived(l catalog.Locale, coverage *trail.Coverage, keys int, from, to trail.FlowStep) *problem.Problem {
	earlier, later := problem.Clip(from.String()), problem.Clip(to.String())
	if complete := coverage.AllMessages(); !complete.Holds() {
		detail := api.NewFlowGapNote("step-unknown.detail", complete.Gap(), "from", earlier, "step", later)
		detail.Localize(l)
		return &problem.Problem{Status: http.StatusUnprocessableEntity, Title: flows.Section.Text(l, "step-unknown", nil),
			Detail: detail.Text, Next: flows.Section.Text(l, "step-unknown.next", nil)}
	}
	return &problem.Problem{Status: http.StatusUnprocessableEntity, Title: "no key has taken this step",
		Detail: fmt.Sprintf("none of the %d sampled keys of %s has reached %s in this time range", keys, earlier, later),
		Next:   "check the topics and the tags, or start the range at a time when the step worked"}
}

// StoppedKeys lists the keys that have not reached a step, with the reasons and what sets them apart.
func StoppedKeys(c *call.Call, in *stoppedPage) (*api.StoppedKeys, error) {
	found, err := FindStopped(c, &in.LinkQuery, stoppedTimeout)
	if err != nil {
		return nil, err
	}
	r := &found.Row
	r.Localize(catalog.Locale{})
	out := &api.StoppedKeys{FromMicros: in.FromMicros, ToMicros: in.ToMicros, Row: *r, Reasons: flows.Count(found.All), Coverage: found.Coverage,
		Keys: found.Matching[:min(len(found.Matching), in.MaxResults())], Matching: len(found.Matching)}
	for i := range out.Reasons {
		out.Reasons[i].Localize(catalog.Locale{})
	}
	out.Summary = summaryOf(&found)
	if err := showValues(&found, out); err != nil {
		return nil, err
	}
	advise(c, &found, in.Group != "", out)
	out.Rule, out.ExistingRule = ruleOf(c, r)
	if out.Differences, err = differences(c, &found); err != nil {
		return nil, flowFailed(found.Ctx, err)
	}
	return out, nil
}

func summaryOf(found *Stopped) api.FlowNote {
	r, counts := &found.Row, map[string]int{}
	for i := range found.All {
		counts[found.All[i].Reason]++
	}
	code, keys := "stopped", len(found.All)-counts[flows.Underway]-counts[flows.Unknown]
	switch {
	case found.isSample:
		code = "twice-keys-sampled"
	case found.reason == flows.Twice:
		code = "twice-keys"
	case found.reason == flows.Underway:
		code, keys = "underway-keys", counts[flows.Underway]
	case keys == 0 && (counts[flows.Unknown] > 0 || r.Unindexed.Earlier > 0 || !found.Survey.Coverage.AllMessages().Holds()):
		code = "stopped-unknown"
	case keys == 0:
		code = "stopped-none"
	}
	return api.NewFlowNote(code, "keys", keys, "from", r.From.String(), "step", r.Step.String())
}

// maxDifferences limits the attributes that are reported for the stopped keys.
const maxDifferences = 3

func differences(c *call.Call, found *Stopped) (all []api.FlowDifference, err error) {
	stopped, others, err := found.Survey.Sides(found.Ctx, &found.Row, found.Matching)
	if err != nil || len(stopped) < compare.MinChosen {
		return nil, err
	}
	facts := [][]compare.Fact{flows.Facts(stopped), flows.Facts(others)}
	addReports(c, found.Ctx, facts, stopped, others)
	ctx, cancel := context.WithTimeout(found.Ctx, letterReadTimeout)
	defer cancel()
	read := newContents(c.Store, ctx)
	for side, messages := range [][]compare.Consumed{stopped, others} {
		for i := 0; i < len(messages) && ctx.Err() == nil; i++ {
			if v, ok := c.Store.At(ctx, messages[i].ID, messages[i].Position); ok {
				read.add(side, i, v)
			}
		}
	}
	read.addTo(facts[0], facts[1])
	ranked := compare.Rank(facts[0], facts[1]).Findings
	// A consumer's queues fit about as well as the consumer itself, but are rarely the cause.
	if slices.ContainsFunc(ranked, func(f compare.Finding) bool { return f.Attribute == compare.Client && f.Bits >= ranked[0].Bits/2 }) {
		ranked = slices.DeleteFunc(ranked, func(f compare.Finding) bool { return f.Attribute == compare.Queue })
	}
	for _, f := range ranked {
		if len(all) < maxDifferences && (len(all) == 0 || f.Bits >= all[0].Bits/2) {
			all = append(all, api.FlowDifference{Finding: f, Text: f.Text(catalog.Locale{})})
		}
	}
	return all, nil
}
