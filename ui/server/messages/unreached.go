package messages

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// arrivalTimeout limits the searches for a key's follow-ups. A step whose search does not finish is unknown.
const arrivalTimeout = 5 * time.Second

// visibleLinks returns the watched links of which the user may see every step, and the time at which they were measured.
func visibleLinks(c *call.Call) (links []flows.WatchedLink, checkedMicros int64) {
	if c.Flows == nil || c.TrailOff() {
		return nil, 0
	}
	w := c.Flows()
	if w == nil {
		return nil, 0
	}
	for _, l := range w.Links {
		isHidden := func(step trail.FlowStep) bool { return masked.HidesStep(c.Ctx, step.Topic, l.Link.NextFields) }
		if masked.HidesStep(c.Ctx, l.Link.From.Topic, l.Link.Fields) || slices.ContainsFunc(l.Link.FollowUp().In, isHidden) {
			continue
		}
		l.Link = new(*l.Link) // the watcher's links are shared
		l.Link.Predecessors = slices.DeleteFunc(slices.Clone(l.Link.Predecessors), func(step trail.FlowStep) bool {
			return masked.HidesStep(c.Ctx, step.Topic, slices.Concat(l.Link.Fields, l.Link.NextFields))
		})
		links = append(links, l)
	}
	return links, w.CheckedMicros
}

// unreachedSteps returns the steps that usually follow the messages of a key or a trace, and do not have it.
func unreachedSteps(c *call.Call, ctx context.Context, j *api.KeyJourney, isTrace bool) []journey.UnreachedStep {
	if j.More || j.Answer == trail.Failed { // a value with that many messages is no single case
		return nil
	}
	links, checked := visibleLinks(c)
	links = slices.DeleteFunc(links, func(l flows.WatchedLink) bool { return l.Link.ByTrace && !isTrace })
	ctx, cancel := context.WithTimeout(ctx, arrivalTimeout)
	defer cancel()
	now := time.Now().UnixMicro()
	arrivalOf := func(l *flows.Link, m *trail.Message) flows.Arrival {
		arrival, err := flows.ArrivalOf(ctx, c.Trail, l, m, j.Key, now)
		if err != nil {
			return flows.MayBeUnseen
		}
		return arrival
	}
	return journey.Unreached(j.Stops, &journey.Flows{Links: links, CheckedMicros: checked, NowMicros: now, ArrivalOf: arrivalOf})
}

// unreachedAfter returns the unreached steps that directly follow one message. It follows the message's key, because a step may wait
// for that key's other messages too.
func unreachedAfter(c *call.Call, ctx context.Context, life *api.MessageLife) []journey.UnreachedStep {
	m := &life.Life.Messages[0]
	links, _ := visibleLinks(c)
	first := slices.IndexFunc(links, func(l flows.WatchedLink) bool { return l.Link.From.Has(m) })
	if first < 0 {
		return nil
	}
	l := links[first].Link
	q := trail.Query{FromMicros: max(0, m.AppendedMicros-minJourneyRange.Microseconds()), ToMicros: time.Now().UnixMicro()}
	switch key := slices.IndexFunc(m.Keys, func(key string) bool { return strings.HasPrefix(key, l.KeyPrefix) }); {
	case l.ByTrace && m.TraceIn != "":
		q.Trace = m.TraceIn
	case key >= 0:
		q.Key = m.Keys[key]
	case life.BusinessID != nil && life.BusinessID.Missing == "":
		q.Key = life.BusinessID.Value
	default:
		return nil
	}
	j := polledJourneyOf(c, ctx, q, q.Key != "")
	return slices.DeleteFunc(unreachedSteps(c, ctx, &j, q.Trace != ""), func(u journey.UnreachedStep) bool { return u.ID != m.ID })
}
