package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Limits of a journey: copies that are read, messages of which it is asked what became of them, and how many at a time.
const (
	journeyCopies   = 500
	journeyLives    = 25
	journeyAtOnce   = 4
	journeyRefusals = 100
	journeyRange    = 24 * time.Hour // when no from is given
	keyBytesMax     = 12 << 10
)

// keyJourney follows a business key over all topics.
func (s diagnosis) keyJourney(c echo.Context) error {
	key, err := longPathParam(c, "key", keyBytesMax)
	if err != nil {
		return err
	}
	p := paramsOf(c)
	now := time.Now()
	to := p.time("to", now.UnixMicro())
	from := p.time("from", to-journeyRange.Microseconds())
	if p.err == nil && from >= to {
		p.fail(reversedRange(from, to))
	}
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	return s.json(c, s.journeyOf(ctx, key, from, to))
}

func (s diagnosis) journeyOf(ctx context.Context, key string, from, to int64) api.KeyJourney {
	out := api.KeyJourney{Key: key, FromMicros: from, ToMicros: to, Now: time.Now().UnixMilli()}
	m, err := visibleTrail{s.o.Trail}.Search(ctx, trail.Query{Key: key, FromMicros: from, ToMicros: to,
		Limit: journeyCopies})
	if err != nil {
		m = trail.FailedMatches(clip(err.Error()))
	}
	topics := s.o.Broker.InspectTopics()
	m.Messages = slices.DeleteFunc(m.Messages, func(c trail.Message) bool { // clients' own traces have the key, too
		return slices.ContainsFunc(topics, func(t inspect.Topic) bool { return t.System && t.Name == c.UserTopic() })
	})
	if m.Answer == trail.Found && len(m.Messages) == 0 {
		m.Answer, m.Reason = m.Coverage.Complete().Absence()
	}
	out.Answer, out.Reason, out.More, out.Coverage = m.Answer, m.Reason, m.Next != "", m.Coverage
	s.addOmitted(&out.Coverage)
	var rejected []trail.Happening
	if r, ok := s.o.Trail.(trail.RefusedMessages); ok && m.Answer != trail.Failed {
		rejected, err = r.RefusedMessages(ctx, key, from, to, journeyRefusals)
		if err != nil {
			out.Answer, out.Reason = trail.Failed, clip(trail.Why(err))
			out.Coverage.Add(trail.Gap{Code: trail.GapFailed, Source: trail.SourceJournal, Reason: out.Reason})
		} else if len(rejected) == journeyRefusals {
			out.Coverage.Add(trail.Gap{Code: trail.GapTruncated, Source: trail.SourceJournal,
				FromMicros: rejected[journeyRefusals-1].AtMicros})
		}
	}
	rejected = slices.DeleteFunc(rejected, func(h trail.Happening) bool { return !canRead(ctx, h.Topic) })
	s.addBodySums(ctx, m.Messages)
	j := journey.Of(m.Messages, rejected)
	if len(rejected) > 0 && out.Answer == trail.Nothing {
		out.Answer = trail.Found
	}
	s.fates(ctx, j.Stops)
	j.Annotate(topics, &out.Coverage, out.Now*1000)
	out.Stops, out.Notes, out.Summary = j.Stops, j.Notes, j.Summary(out.Coverage.Complete())
	out.Findings = s.findingsOfStops(j.Stops, topics, time.UnixMilli(out.Now))
	return out
}

// findingsOfStops returns the findings about the topics of the stops and about the groups that read them. It lists an
// ended finding if it lasted into the last hour and beyond the first stop.
func (s diagnosis) findingsOfStops(stops []journey.Stop, all []inspect.Topic, now time.Time) api.Findings {
	topics, readers := map[string]bool{}, map[string]bool{}
	for i := range stops {
		topics[stops[i].Topic] = true
		for _, v := range stops[i].Verdicts {
			readers[v.Group] = readers[v.Group] || v.State != verdict.NotSubscribed
		}
	}
	for i := range all {
		if topics[all[i].Name] {
			for _, name := range all[i].Groups {
				readers[name] = true
			}
		}
	}
	var groups []inspect.Group
	for name, reads := range readers {
		if !reads {
			continue
		}
		if g, ok := s.o.Broker.InspectGroup(name); ok {
			groups = append(groups, g)
		}
	}
	match := func(f *findings.Finding) bool {
		return slices.ContainsFunc(f.Groups, func(name string) bool { return readers[name] }) ||
			slices.ContainsFunc(f.Topics, func(name string) bool { return topics[name] })
	}
	out := s.findingsWhere(groups, "", "", now, match)
	for _, f := range findings.Confirm(s.report().Ended, groups) {
		if match(&f) && f.UntilMicros >= max(stops[0].AtMicros, now.Add(-time.Hour).UnixMicro()) {
			out.Ended = append(out.Ended, f)
		}
	}
	if n := len(out.Ended); n > findingsMax {
		out.Ended, out.EndedOmitted = out.Ended[:findingsMax], n-findingsMax
	}
	return out
}

// fates asks what became of the newest messages.
func (s diagnosis) fates(ctx context.Context, stops []journey.Stop) {
	places := make(chan struct{}, journeyAtOnce)
	var running sync.WaitGroup
	for i, left := len(stops)-1, journeyLives; i >= 0 && left > 0; i-- {
		if stops[i].Kind != journey.Sent {
			continue
		}
		left--
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			life := s.lifeOf(ctx, stops[i].ID)
			stops[i].Judge(life.Sends, life.Verdicts, &life.Life.Coverage)
		})
	}
	running.Wait()
}
