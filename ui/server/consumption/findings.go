package consumption

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/alerting"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const maxFindings = 100

type findingsQuery struct {
	call.SubjectRange
	Snapshot call.Number `query:"snapshot" doc:"Set to 1 to include the backlog figures."`
	Team     string      `query:"team" doc:"Omit the problems of consumer groups and topics that this team does not own."`
}

// Findings serves findings from memory and the log, so it is quick even if the trail is slow or down.
func Findings(c *call.Call, in *findingsQuery) (*api.Findings, error) {
	group, topic, snapshot := in.Group, in.Topic, in.Snapshot.Or(0) != 0
	now, state, concerns := time.Now(), c.Registry.Current(), concerning(group, topic)
	out := FindingsOf(c, group, topic, now)
	isMissing := slices.ContainsFunc(out.Active, func(f findings.Finding) bool { return f.Code == findings.TopicMissing })
	if _, ok := c.Broker.InspectTopic(topic); topic != "" && !ok && !isMissing {
		return nil, problem.NotFound("no such topic", topic)
	}
	g, known := c.Broker.InspectGroup(group)
	if group != "" && !known && len(out.Active) == 0 { // a group whose consumers are all refused is never created
		return nil, problem.NotFound("no such consumer group", group)
	}
	match := func(f *findings.Finding) bool { // a problem of the cluster concerns every team
		return concerns(f) && (in.Team == "" || len(f.Groups)+len(f.Topics) == 0 || ownerOf(state, f) == in.Team)
	}
	if in.Team != "" {
		own := FindingsWhere(c, now, match)
		out.Active, out.Omitted = own.Active, own.Omitted
	}
	switch {
	case snapshot && group != "":
		out.Snapshot = snapshotOf(asFound([]inspect.Group{g}, out.Active), true)
	case snapshot:
		out.Snapshot = snapshotOf(asFound(c.Broker.InspectGroups(), out.Active), false)
	}
	AddEnded(c, &out, in.FromMicros, in.ToMicros, match)
	c.Reported.DescribeEnded(c.Ctx, out.Ended, func(topic string) bool { return masked.CanRead(c.Ctx, topic) })
	findings.InEnglish(out.Ended)
	out.Teams = map[string]string{}
	for _, f := range slices.Concat(out.Active, out.Ended) {
		if team := ownerOf(state, &f); team != "" {
			out.Teams[f.ID] = team
		}
	}
	if kind, name := teams.GroupOrTopic(group, topic); name != "" {
		out.Expectation = expectationOf(c, kind, name)
	}
	out.Unused = unusedTotal(FindingsReport(c), func(name string) bool {
		return topic == "" && (group == "" || group == name) && (in.Team == "" || state.Owner(registry.KindGroup, name) == in.Team)
	})
	out.SevereAlerts, out.UnroutedAlerts = alerting.CountSevere(c, group, topic)
	return &out, nil
}

// ownerOf returns the team that owns a finding's consumer group or topic, or "".
func ownerOf(state *registry.State, f *findings.Finding) string {
	kind, name := teams.GroupOrTopic(f.Subject())
	if name == "" {
		return ""
	}
	return state.Owner(sources.RegistryKinds[kind], name)
}

// asFound sets the backlog of each group that has a current finding to the finding's, which may be a few seconds older.
func asFound(groups []inspect.Group, active []findings.Finding) []inspect.Group {
	backlogs := map[string]int64{}
	for i := range active {
		if group, _ := active[i].Subject(); !active[i].Stale {
			backlogs[group] = active[i].Backlog
		}
	}
	for i := range groups {
		if n, ok := backlogs[groups[i].Name]; ok {
			groups[i].LagMessages = n
		}
	}
	return groups
}

// AddEnded adds up to maxFindings ended findings that overlap a time range and match.
func AddEnded(c *call.Call, out *api.Findings, from, to int64, match func(*findings.Finding) bool) {
	out.Ended = FindingsReport(c).Past(from, to, match)
	if n := len(out.Ended); n > maxFindings {
		out.Ended, out.EndedOmitted = out.Ended[:maxFindings], n-maxFindings
	}
	findings.InEnglish(out.Ended)
}

func FindingsReport(c *call.Call) *findings.Report {
	if c.Findings != nil {
		if r := c.Findings(); r != nil {
			return r.WithoutFlowsOf(func(topic string, fields []string) bool { return masked.HidesStep(c.Ctx, topic, fields) })
		}
	}
	return findings.NewAnalyzer().Report()
}

// FindingsOf returns the active findings, with the ledger of the group and the topic. An empty group or topic does not
// filter.
func FindingsOf(c *call.Call, group, topic string, now time.Time) api.Findings {
	r, out := FindingsReport(c), FindingsWhere(c, now, concerning(group, topic))
	if out.Coverage.Code == "coverage-stale" {
		return out
	}
	if summary, ok := r.Groups[group]; ok {
		out.Group = &summary
	}
	if summary, ok := r.Topics[topic]; ok {
		out.Topic = &summary
		if summary.Crowded && out.Coverage.Complete {
			out.Coverage.Incomplete("coverage-crowded", "topic", topic, "limit", ledger.MaxParts)
		}
	}
	return out
}

// FindingsWhere returns up to maxFindings active findings for which match returns true.
func FindingsWhere(c *call.Call, now time.Time, match func(*findings.Finding) bool) (out api.Findings) {
	out.Active, out.Coverage = FindingsReport(c).Current(now, match)
	out.Active = findings.FoldSurges(out.Active)
	if n := len(out.Active); n > maxFindings {
		out.Active, out.Omitted = out.Active[:maxFindings], n-maxFindings
	}
	s := sampler{c: c}
	for i := range out.Active {
		s.describe(&out.Active[i])
	}
	c.Reported.Describe(c.Ctx, out.Active, func(topic string) bool { return masked.CanRead(c.Ctx, topic) })
	findings.InEnglish(out.Active)
	return out
}

// OutlierConsumers returns the overview's list of hung, slow or failing consumers, with at most one entry per group.
func OutlierConsumers(c *call.Call, worst []inspect.Group) (all []api.OddMember) {
	active, coverage := FindingsReport(c).Current(time.Now(), func(f *findings.Finding) bool {
		return slices.ContainsFunc(worst, func(g inspect.Group) bool { return slices.Contains(f.Groups, g.Name) })
	})
	for _, f := range active {
		listed := slices.ContainsFunc(all, func(o api.OddMember) bool { return slices.Contains(f.Groups, o.Group) })
		if sentence, ok := groups.Blame(&f); ok && !listed {
			all = append(all, api.OddMember{Group: f.Groups[0], At: coverage.ToMicros / 1000, Says: sentence})
		}
	}
	return all
}

// concerning returns a filter for the findings about a group and a topic, of which an empty one matches all.
func concerning(group, topic string) func(*findings.Finding) bool {
	return func(f *findings.Finding) bool {
		return (group == "" || slices.Contains(f.Groups, group)) && (topic == "" || slices.Contains(f.Topics, topic))
	}
}

// snapshotOf returns the current backlog. If single is set, it is that of groups[0]. Otherwise it is the total of all
// non-system groups, with the groups that the overview lists.
func snapshotOf(groups []inspect.Group, single bool) *api.Snapshot {
	if single {
		return &api.Snapshot{Lag: groups[0].LagMessages, Groups: groups}
	}
	return &api.Snapshot{Lag: inspect.LagOf(groups), Groups: Worst(groups)}
}

// Worst returns the MaxWorst non-system groups with the largest backlogs, plus up to MaxWorst others whose messages
// have waited longest, because a group can be stuck on a single message. The result is sorted by backlog, largest
// first.
func Worst(groups []inspect.Group) []inspect.Group {
	var found []inspect.Group
	for _, g := range groups {
		if !g.System && g.LagMessages > 0 {
			found = append(found, g)
		}
	}
	most := func(a, b inspect.Group) int {
		return cmp.Or(cmp.Compare(b.LagMessages, a.LagMessages), cmp.Compare(a.Name, b.Name))
	}
	slices.SortFunc(found, most)
	if len(found) <= cached.MaxWorst {
		return found
	}
	slices.SortStableFunc(found[cached.MaxWorst:],
		func(a, b inspect.Group) int { return cmp.Compare(a.OldestWaiting, b.OldestWaiting) })
	found = found[:min(len(found), 2*cached.MaxWorst)]
	slices.SortFunc(found, most)
	return found
}
