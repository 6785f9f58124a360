package history

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type applicationsQuery struct {
	Text  string    `query:"q" doc:"Filter by text in the name of the application or of one of its groups. Case is ignored."`
	Brief call.Flag `query:"brief" doc:"Set to 1 to leave out the backlog and the dead letters, which are then 0, and the health, which is then unknown."`
	call.ByTeam
}

// Applications lists the applications with their health.
func Applications(c *call.Call, in *applicationsQuery) (*api.Applications, error) {
	d, state := c.Applications(), c.Registry.Current()
	out := &api.Applications{Complete: d.Complete()}
	if c.Team == nil {
		out.Declarations = applications.Declared(state)
	}
	var h *applicationHealth
	if !in.Brief {
		h = readApplicationHealth(c, c.Broker.InspectGroups())
	}
	matches := func(name string) bool { return strings.Contains(strings.ToLower(name), strings.ToLower(in.Text)) }
	for _, a := range d.All() {
		groups := slices.Concat(a.Groups, a.Producers)
		if !in.Selects(state, api.KindGroup, groups...) || !matches(a.Name) && !slices.ContainsFunc(groups, matches) {
			continue
		}
		s := summarize(c, a)
		if h != nil {
			h.judge(&s, a)
		}
		out.Applications = append(out.Applications, s)
	}
	slices.SortStableFunc(out.Applications, func(a, b api.ApplicationSummary) int { return urgency(b.Health) - urgency(a.Health) })
	return out, nil
}

// urgency is like healthRank, but does not put an application that only sends before the healthy ones.
func urgency(health string) int { return max(healthRank(health), healthRank(api.HealthUnknown)) }

// Application returns the current state of an application.
func Application(c *call.Call, in *sources.ApplicationPath) (*api.ApplicationDetail, error) {
	a, err := c.FindApplication(in.Application)
	if err != nil {
		return nil, err
	}
	return describeApplication(c, a), nil
}

func describeApplication(c *call.Call, a *applications.Application) *api.ApplicationDetail {
	var groups []inspect.Group
	for _, name := range a.Groups {
		if g, ok := c.Broker.InspectGroup(name); ok {
			groups = append(groups, g)
		}
	}
	d, h, now := c.Applications(), readApplicationHealth(c, groups), time.Now()
	out := &api.ApplicationDetail{Summary: summarize(c, a), Complete: d.Complete(), FirstSeen: a.FirstSeen, Instances: a.Instances,
		Departed: a.Departed}
	h.judge(&out.Summary, a)
	for i := range groups {
		g := &groups[i]
		row := api.ApplicationGroup{Name: g.Name, Topics: topicsOf(g), Consumers: consumerCount(g), Lag: g.LagMessages,
			OldestWaiting: g.OldestWaiting, Status: *h.statuses.of(g)}
		for _, other := range d.AllOfGroup(g.Name) {
			if other.Name != a.Name {
				row.SharedWith = append(row.SharedWith, other.Name)
			}
		}
		out.Reads = append(out.Reads, row)
	}
	slices.SortStableFunc(out.Reads, func(a, b api.ApplicationGroup) int {
		return cmp.Or(healthRank(b.Status.Health)-healthRank(a.Status.Health), cmp.Compare(b.Lag, a.Lag))
	})
	concerns := func(f *findings.Finding) bool { return isAbout(f, a) }
	out.Findings = consumption.FindingsWhere(c, now, concerns)
	consumption.AddEnded(c, &out.Findings, now.Add(-call.DefaultRange).UnixMicro(), now.UnixMicro(), concerns)
	return out
}

// topicsOf returns the topics that a group subscribes to or, while it is offline, has offsets in.
func topicsOf(g *inspect.Group) []string {
	names := subscribedTopics(g)
	if len(names) == 0 {
		for i := range g.Queues {
			if topic := g.Queues[i].Topic; masked.IsUserTopic(topic) {
				names = append(names, topic)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isAbout reports whether a finding concerns one of an application's consumer groups or producer groups.
func isAbout(f *findings.Finding, a *applications.Application) bool {
	return slices.ContainsFunc(f.Groups, func(g string) bool { return slices.Contains(a.Groups, g) }) ||
		slices.Contains(a.Producers, f.Values["producer"]) ||
		slices.ContainsFunc(f.Claims, func(c findings.Claim) bool { return slices.Contains(a.Producers, c.Producer) })
}

// summarize returns an application's row without its health.
func summarize(c *call.Call, a *applications.Application) api.ApplicationSummary {
	s := api.ApplicationSummary{Name: a.Name, Source: a.Source, Inferred: a.Inferred, Instances: len(a.Instances), Groups: a.Groups,
		Producers: a.Producers, Health: api.HealthUnknown, DownSince: a.DownSince, Deployment: a.Deployment}
	for i := range a.Instances {
		s.SDKs = append(s.SDKs, a.Instances[i].SDKs...)
	}
	state := c.Registry.Current()
	for _, g := range slices.Concat(a.Groups, a.Producers) {
		if team := call.Owner(state, api.KindGroup, g); team != "" {
			s.Teams = append(s.Teams, team)
		}
	}
	slices.Sort(s.SDKs)
	slices.Sort(s.Teams)
	s.SDKs, s.Teams = slices.Compact(s.SDKs), slices.Compact(s.Teams)
	return s
}

// applicationHealth holds what one request needs to judge applications.
type applicationHealth struct {
	statuses *groupStatuses
	groups   map[string]*inspect.Group
	active   []findings.Finding // the most important first
}

func readApplicationHealth(c *call.Call, groups []inspect.Group) *applicationHealth {
	now := time.Now()
	h := &applicationHealth{statuses: readGroupStatuses(c, now), groups: map[string]*inspect.Group{}}
	for i := range groups {
		h.groups[groups[i].Name] = &groups[i]
	}
	h.active, _ = consumption.FindingsReport(c).Current(now, func(*findings.Finding) bool { return true })
	return h
}

// judge sets the health, the problem and the totals of an application.
func (h *applicationHealth) judge(s *api.ApplicationSummary, a *applications.Application) {
	var all []string
	for _, name := range a.Groups {
		if g := h.groups[name]; g != nil {
			all = append(all, h.statuses.health(g))
			s.Lag += g.LagMessages
			s.DeadLetters += *cmp.Or(h.statuses.letters(g), new(int64))
		}
	}
	if i := slices.IndexFunc(h.active, func(f findings.Finding) bool { return isAbout(&f, a) }); i >= 0 {
		problem := []findings.Finding{h.active[i]}
		findings.InEnglish(problem)
		s.Problem = &problem[0]
		all = append(all, healthOf(s.Problem))
	}
	if len(all) > 0 {
		s.Health = slices.MaxFunc(all, func(a, b string) int { return healthRank(a) - healthRank(b) })
	}
}

func healthOf(f *findings.Finding) string {
	if f.Severe() {
		return string(f.Severity)
	}
	return api.HealthNotice
}
