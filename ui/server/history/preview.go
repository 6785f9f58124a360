package history

import (
	"cmp"
	"maps"
	"net/http"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/preview"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// previewPeriod is the past period for which a setting is previewed.
type previewPeriod struct {
	From call.Instant `query:"from" doc:"Start of the period. Default: 24 hours before its end."`
	call.RangeEnd
}

func (in *previewPeriod) open(c *call.Call) (*preview.SettingsPreview, trail.Ledger, error) {
	to := min(in.To.Or(time.Now().UnixMicro()), time.Now().UnixMicro())
	p := &preview.SettingsPreview{FromMicros: max(in.From.Or(to-24*time.Hour.Microseconds()), 0), ToMicros: to}
	if p.FromMicros >= to {
		return nil, nil, call.ReversedRange(p.FromMicros, to)
	}
	if c.TrailOff() {
		return nil, nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "a preview needs the trail",
			Detail: notrail.NoTrailText, Next: "enable it with trail.engine"}
	}
	return p, c.Trail, nil
}

type topicPreview struct {
	call.TopicPath
	previewPeriod
	KeepFor     string `query:"keepFor" doc:"Retention to preview, such as 1d."`
	DedupWindow string `query:"dedupWindow" doc:"Deduplication window to preview, such as 5m."`
	DedupBy     string `query:"dedupBy" doc:"Property that identifies a send. Default: the topic's setting."`
}

// PreviewTopic reports what a topic's settings would have done.
func PreviewTopic(c *call.Call, in *topicPreview) (*preview.SettingsPreview, error) {
	t, ok := c.Broker.InspectTopic(in.Topic)
	if !ok {
		return nil, problem.NotFound("no such topic", in.Topic)
	}
	given := manage.Values{"keepFor": in.KeepFor, "dedupWindow": in.DedupWindow, "dedupBy": in.DedupBy}
	maps.DeleteFunc(given, func(_, value string) bool { return value == "" })
	old, next, err := manage.Proposed(&t, given)
	if err != nil {
		return nil, &problem.Problem{Status: http.StatusBadRequest, Title: "invalid setting", Detail: err.Error(),
			Next: "correct the value"}
	}
	p, ledger, err := in.open(c)
	if err != nil {
		return nil, err
	}
	ctx, err := c.AcquireJob(reconcileTimeout)
	if err != nil {
		return nil, err
	}
	since := p.FromMicros
	if usual := time.Duration(t.LogKeepFor) * time.Millisecond; in.KeepFor != "" {
		if err := addStoredExpiry(c.Operator, p, t.Name, in.KeepFor); err != nil {
			return nil, err
		}
		age := cmp.Or(next.KeepFor(), usual)
		if age <= cmp.Or(old.KeepFor(), usual) {
			since, err = max(since-age.Microseconds(), 0), p.Expiry(ctx, ledger, &t, age)
		}
		rates, failed := c.Trail.Rates(ctx, p.FromMicros, p.ToMicros, time.Hour.Microseconds(), t.Name, "")
		p.Space(&t, age, rates)
		err = cmp.Or(err, failed)
	}
	if err == nil && in.DedupWindow+in.DedupBy != "" && next.DedupWindow() > 0 {
		previewDedup(c, ctx, p, preview.DedupSettings{Topic: t.Name, By: next.Identity(), Window: next.DedupWindow(), KeepFor: next.KeepFor()})
	}
	if err != nil {
		return nil, trailFailed(err)
	}
	p.Cover(c.Trail.Coverage(ctx, since, p.ToMicros))
	return p, nil
}

// addStoredExpiry adds what a retention deletes at once, from the plan that would apply it.
func addStoredExpiry(o sources.Operator, p *preview.SettingsPreview, topic, keepFor string) error {
	if o == nil {
		return nil
	}
	steps, err := o.PlanApply(&manage.ApplyDefinitions{Mode: manage.ModeUpdate,
		Topics: []manage.TopicDefinition{{Name: topic, KeepFor: &keepFor}}})
	if err != nil {
		unknown := preview.SettingEffect{Code: "now.unknown", Values: map[string]string{}, Harmful: true}
		unknown.Localize(catalog.Locale{})
		p.Effects = append(p.Effects, unknown)
		return nil
	}
	if steps[0].Error != "" {
		return &problem.Problem{Status: http.StatusBadRequest, Title: "cannot preview this retention", Detail: steps[0].Error,
			Next: "check the topic and the value"}
	}
	p.Effects = append(p.Effects, preview.Immediate(steps[0].Expiry)...)
	return nil
}

type groupPreview struct {
	call.GroupPath
	previewPeriod
	OrderByKey call.Flag `query:"orderByKey" doc:"Preview order by key."`
}

// PreviewGroup reports what a consumer group's settings would have done.
func PreviewGroup(c *call.Call, in *groupPreview) (*preview.SettingsPreview, error) {
	g, ok := c.Broker.InspectGroup(in.Group)
	if !ok {
		return nil, problem.NotFound("no such consumer group", in.Group)
	}
	p, ledger, err := in.open(c)
	if err != nil || !bool(in.OrderByKey) {
		return p, err
	}
	ctx, err := c.AcquireJob(reconcileTimeout)
	if err != nil {
		return nil, err
	}
	if err := p.OrderByKey(ctx, ledger, &g); err != nil {
		return nil, trailFailed(err)
	}
	p.Cover(c.Trail.Coverage(ctx, p.FromMicros, p.ToMicros))
	return p, nil
}
