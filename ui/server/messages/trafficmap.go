package messages

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/traffic"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// A range with more than busyMessages messages is sampled in only busyWindows windows, because each window costs a read
// in every busy queue.
const busyMessages, busyWindows = 5_000_000, 3

type mapQuery struct {
	call.TimeRange
	Level       string `query:"level" oneOf:"applications" doc:"Set to applications to get only their map, which is much cheaper."`
	Application string `query:"application" doc:"Limit the map of applications to this one and its neighbors."`
}

// TrafficMap returns the flow of messages between applications, and between producers, topics and consumer groups.
func TrafficMap(c *call.Call, in *mapQuery) (*api.TrafficMap, error) {
	if in.Application != "" {
		if _, err := c.FindApplication(in.Application); err != nil {
			return nil, err
		}
	}
	from, to := in.FromMicros, min(in.ToMicros, time.Now().UnixMicro())
	out := api.TrafficMap{Answer: trail.NotRecorded, Reason: notrail.NoTrailText, AskedMicros: from, FromMicros: from,
		ToMicros: to, Coverage: trail.Uncovered(trail.GapOff, notrail.NoTrailText)}
	if c.TrailOff() {
		return &out, nil
	}
	ctx, err := c.AcquireHeavy(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	out.Coverage = c.Trail.Coverage(ctx, from, to)
	l := traffic.Input{ToMicros: to}
	l.Traffic, err = c.Trail.Traffic(ctx, from, to)
	if err != nil {
		out.Answer, out.Reason = trail.Failed, problem.Clip(trail.ErrorText(err))
		return &out, nil
	}
	out.FromMicros = l.Traffic.FromMicros
	out.Applications = new(traffic.DrawApplications(&l.Traffic, to, c.Applications(), in.Application))
	if in.Level != "" {
		out.Answer, out.Reason = problem.AnswerOf(len(out.Applications.Topics.Lines), out.Coverage.Complete(), nil)
		return &out, nil
	}
	q, sent := trail.SampleQuery{FromMicros: out.FromMicros, ToMicros: to}, uint64(0)
	for _, f := range l.Traffic.Sent {
		sent += f.Count
	}
	if sent > busyMessages {
		q.Windows = busyWindows
	}
	sample := wholeSample(ctx, c.Trail, q)
	l.Consumed = compare.Join(sample.Messages, &sample)
	l.Handovers = handovers(ctx, c, &in.TimeRange, &l.Traffic)
	out.Map, out.Looked = traffic.Draw(&l), sample.Looked
	out.Answer, out.Reason = trail.Found, ""
	if len(out.Map.Lines) == 0 {
		out.Answer, out.Reason = sample.Answer, sample.Reason
	}
	return &out, nil
}

// handovers returns the steps of flows whose group is known. After a failure, the map only lacks those lines.
func handovers(ctx context.Context, c *call.Call, in *call.TimeRange, counts *trail.Traffic) []traffic.Handover {
	mayFollow := func(sent trail.ClientCount) bool {
		return slices.ContainsFunc(counts.Taken, func(taken trail.ClientCount) bool { return taken.Topic != sent.Topic })
	}
	if !slices.ContainsFunc(counts.Sent, mayFollow) { // no group reads one topic while another is written
		return nil
	}
	s, err := survey(ctx, c, in, "", counts)
	if err != nil {
		return nil
	}
	return provenHandovers(s.Links)
}

func provenHandovers(links []*flows.Link) (all []traffic.Handover) {
	for _, l := range links {
		// Any group that is slow to commit holds a message while another one acts on it.
		if l.Group != "" && l.GroupEvidence != flows.ByTiming {
			all = append(all, traffic.Handover{Group: l.Group, Producer: l.Producer, Topic: l.To.Topic})
		}
	}
	return all
}
