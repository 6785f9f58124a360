package server

import (
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// trafficMap returns the flow of messages between producers, topics and consumer groups.
func (s *sampleService) trafficMap(c echo.Context) error {
	now := time.Now()
	p := paramsOf(c)
	from, to := p.span(now)
	if p.err != nil {
		return p.err
	}
	to = min(to, now.UnixMicro())
	out := api.TrafficMap{Answer: trail.NotRecorded, Reason: noTrailText, AskedMicros: from, FromMicros: from,
		ToMicros: to, Coverage: trail.Uncovered(trail.GapOff, noTrailText)}
	reader, ok := s.trail.(trail.TrafficReader)
	samples, also := s.trail.(trail.Samples)
	if !ok || !also {
		return writeJSON(c, out)
	}
	ctx, done, err := s.slots.acquireHeavy(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	out.Coverage = s.trail.Coverage(ctx, from, to)
	l := traffic.Input{ToMicros: to}
	l.Traffic, err = reader.Traffic(ctx, from, to)
	if err != nil {
		out.Answer, out.Reason = trail.Failed, clip(trail.ErrorText(err))
		return writeJSON(c, out)
	}
	out.FromMicros = l.Traffic.FromMicros
	sample := wholeSample(ctx, samples, trail.SampleQuery{FromMicros: out.FromMicros, ToMicros: to})
	l.Consumed = compare.Join(sample.Messages, &sample)
	out.Map, out.Looked = traffic.Draw(&l), sample.Looked
	out.Answer, out.Reason = trail.Found, ""
	if len(out.Map.Lines) == 0 {
		out.Answer, out.Reason = sample.Answer, sample.Reason
	}
	return writeJSON(c, out)
}
