package server

import (
	"slices"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
)

const maxFindings = 100

// findingService serves the findings of live diagnosis.
type findingService struct {
	broker   Broker
	latest   func() *findings.Report // may be nil
	controls Controls                // may be nil
}

// listFindings serves findings from memory, so it is quick even if the trail is slow or down.
func (s *findingService) listFindings(c echo.Context) error {
	p, now := paramsOf(c), time.Now()
	from, to := p.span(now)
	group, topic, snapshot := p.text("group"), p.text("topic"), p.number("snapshot", 0) != 0
	if p.err != nil {
		return p.err
	}
	if _, ok := s.broker.InspectTopic(topic); topic != "" && !ok {
		return notFound("no such topic", topic)
	}
	var groups []inspect.Group
	if group == "" {
		groups = s.broker.InspectGroups()
	} else if g, ok := s.broker.InspectGroup(group); ok {
		groups = append(groups, g)
	} else {
		return notFound("no such consumer group", group)
	}
	out := s.findingsOf(groups, group, topic, now)
	if snapshot {
		out.Snapshot = snapshotOf(groups, group != "")
	}
	for _, f := range findings.Confirm(s.report().Ended, groups) {
		if concerns(&f, group, topic) && f.UntilMicros >= from && f.SinceMicros < to {
			out.Ended = append(out.Ended, f)
		}
	}
	if n := len(out.Ended); n > maxFindings {
		out.Ended, out.EndedOmitted = out.Ended[:maxFindings], n-maxFindings
	}
	return writeJSON(c, out)
}

func (s *findingService) report() *findings.Report {
	if s.latest != nil {
		if r := s.latest(); r != nil {
			return r
		}
	}
	return findings.NewAnalyzer().Report()
}

// findingsOf returns the active findings. An empty group or topic does not filter.
func (s *findingService) findingsOf(groups []inspect.Group, group, topic string, now time.Time) api.Findings {
	return s.findingsWhere(groups, group, topic, now,
		func(f *findings.Finding) bool { return concerns(f, group, topic) })
}

// findingsWhere returns up to maxFindings active findings for which match returns true. group and topic do not filter
// them: they select the group summary and the coverage in the result.
func (s *findingService) findingsWhere(groups []inspect.Group, group, topic string, now time.Time,
	match func(*findings.Finding) bool) api.Findings {
	r := s.report()
	out := api.Findings{Coverage: r.CoverageOf(topic)}
	out.Active = r.Current(groups, now.UnixMicro())
	if s.controls != nil {
		out.Active = findings.WithQuotas(out.Active, s.controls.Quotas())
	}
	out.Active = slices.DeleteFunc(out.Active, func(f findings.Finding) bool { return !match(&f) })
	if n := len(out.Active); n > maxFindings {
		out.Active, out.Omitted = out.Active[:maxFindings], n-maxFindings
	}
	outdated := out.Coverage.MarkIfOutdated(out.Active, now)
	if summary, ok := r.Groups[group]; ok && !outdated {
		out.Group = &summary
	}
	for i := range out.Active {
		f := &out.Active[i]
		if group == "" && f.BlocksQueue() { // the list of groups has no queues
			if g, ok := s.broker.InspectGroup(f.Groups[0]); ok {
				f.OfferUnblock(&g)
			}
		}
		s.linkMessage(f)
	}
	return out
}

// outlierConsumers returns the overview's list of hung, slow or failing consumers, with at most one entry per group.
func (s *findingService) outlierConsumers(worst []inspect.Group) (all []api.OddMember) {
	r := s.report()
	for _, f := range findings.Confirm(r.Active, worst) {
		listed := slices.ContainsFunc(all, func(o api.OddMember) bool { return slices.Contains(f.Groups, o.Group) })
		if sentence, ok := groups.Blame(&f); ok && !listed {
			all = append(all, api.OddMember{Group: f.Groups[0], At: r.Coverage.ToMicros / 1000, Says: sentence})
		}
	}
	return all
}

func concerns(f *findings.Finding, group, topic string) bool {
	return (group == "" || slices.Contains(f.Groups, group)) && (topic == "" || slices.Contains(f.Topics, topic))
}

// linkMessage points a finding's next step, or its evidence, at the message that it is about, if the log still has that message.
func (s *findingService) linkMessage(f *findings.Finding) {
	link := &f.Next
	if i := slices.IndexFunc(f.Evidence, func(e findings.Statement) bool { return e.Code == findings.BlockingMessage }); i >= 0 {
		link = &f.Evidence[i]
	} else if f.Next.Code != findings.OpenMessage {
		return
	}
	queue, _ := strconv.ParseInt(f.Values["queue"], 10, 32)
	offset, _ := strconv.ParseInt(f.Values["offset"], 10, 64)
	read, err := s.broker.Read(f.Values["broker"], f.Values["topic"], int32(queue), offset, 1)
	if err == nil && len(read) == 1 && read[0].QueueOffset() == offset {
		link.Page = "/messages/" + string(message.AppendOffsetID(nil, read[0].StoreHost(), read[0].Position()))
	}
}
