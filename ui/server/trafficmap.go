package server

import (
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// trafficMap answers who sends to what, who consumes it, and where that goes.
func (s diagnosis) trafficMap(c echo.Context) error {
	now := time.Now()
	p := paramsOf(c)
	from, to := p.span(now)
	if p.err != nil {
		return p.err
	}
	to = min(to, now.UnixMicro())
	out := api.TrafficMap{Answer: trail.NotRecorded, Reason: noTrailText, AskedMicros: from, FromMicros: from,
		ToMicros: to, Coverage: trail.Uncovered(trail.GapOff, noTrailText)}
	reader, ok := s.o.Trail.(trail.TrafficReader)
	samples, also := s.o.Trail.(trail.Samples)
	if !ok || !also {
		return s.json(c, out)
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	free, err := s.asksMuch(ctx)
	if err != nil {
		return err
	}
	defer free()
	out.Coverage = s.o.Trail.Coverage(ctx, from, to)
	l := traffic.Look{ToMicros: to}
	l.Traffic, err = reader.Traffic(ctx, from, to)
	if err != nil {
		out.Answer, out.Reason = trail.Failed, clip(err.Error())
		return s.json(c, out)
	}
	out.FromMicros = l.Traffic.FromMicros
	drawn := wholeSample(ctx, samples, trail.SampleQuery{FromMicros: out.FromMicros, ToMicros: to})
	l.Consumed = compare.Join(drawn.Messages, &drawn)
	out.Map, out.Looked = traffic.Draw(&l), drawn.Looked
	out.Answer, out.Reason = trail.Found, ""
	if len(out.Map.Lines) == 0 {
		out.Answer, out.Reason = drawn.Answer, drawn.Reason
	}
	return s.json(c, out)
}
