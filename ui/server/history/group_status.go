package history

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// healthOrder lists the values of api.GroupStatus.Health, the best first.
var healthOrder = []string{api.HealthOK, api.HealthUnknown, api.HealthNotice, api.HealthWarning, api.HealthMajor, api.HealthCritical}

func healthRank(health string) int { return slices.Index(healthOrder, health) }

// maxEvaluationAge is the age at which the state of the alerts no longer describes the present. Rules are evaluated every 10 seconds.
const maxEvaluationAge = time.Minute

// groupStatuses holds the health, failures and dead letters of all consumer groups. It is built from memory once per request, so
// that a list can sort by them.
type groupStatuses struct {
	team        *teams.TeamScope
	objects     *registry.State
	worst       map[string]string // by group, the severity of its worst problem
	complete    bool              // whether a group without a problem is known to be healthy
	recent      map[string]findings.Summary
	deadLetters map[string]int64 // by dead-letter topic
}

func readGroupStatuses(c *call.Call, now time.Time) *groupStatuses {
	s := &groupStatuses{team: c.Team, objects: c.Registry.Current(), worst: map[string]string{}, deadLetters: map[string]int64{}}
	report := consumption.FindingsReport(c)
	active, coverage := report.Current(now, func(f *findings.Finding) bool { return len(f.Groups) > 0 })
	for i := range active {
		severity := api.HealthNotice
		if active[i].Severe() {
			severity = string(active[i].Severity)
		}
		for _, group := range active[i].Groups {
			s.addProblem(group, severity)
		}
	}
	alertsKnown := s.addAlerts(c, now)
	s.complete = coverage.Complete && alertsKnown
	if coverage.Complete {
		s.recent = report.Groups
	}
	for _, t := range c.Broker.InspectTopics() {
		if t.Messages > 0 && strings.HasPrefix(t.Name, trail.DeadPrefix) {
			s.deadLetters[t.Name] = t.Messages
		}
	}
	return s
}

// addAlerts adds the firing alerts, and reports whether they are up to date.
func (s *groupStatuses) addAlerts(c *call.Call, now time.Time) bool {
	if c.Alerts == nil {
		return true
	}
	v := c.Alerts.View()
	for i := range v.Alerts {
		if a := &v.Alerts[i]; a.State == engine.Firing {
			s.addProblem(a.Labels[teams.GroupLabel], string(a.ProblemSeverity()))
		}
	}
	outdated := len(v.Rules) > 0 && now.Sub(v.At) > maxEvaluationAge
	return v.Failed == "" && !outdated
}

func (s *groupStatuses) addProblem(group, severity string) {
	if healthRank(severity) > healthRank(s.worst[group]) {
		s.worst[group] = severity
	}
}

func (s *groupStatuses) health(g *inspect.Group) string {
	switch severity, found := s.worst[g.Name]; {
	case found:
		return severity
	case s.complete:
		return api.HealthOK
	}
	return api.HealthUnknown
}

func (s *groupStatuses) failures(g *inspect.Group) *int64 {
	summary, measured := s.recent[g.Name]
	if !measured {
		return nil
	}
	// A consumer can dead-letter a message without ever returning it for a retry.
	seen := max(summary.Ledger.Retried+summary.Ledger.Lapsed, summary.Ledger.DeadLettered)
	failsUnseen := summary.RetriesInClient || g.Model == "BROADCASTING"
	if seen == 0 && failsUnseen {
		return nil
	}
	return &seen
}

func (s *groupStatuses) letters(g *inspect.Group) *int64 {
	topic := trail.DeadPrefix + g.Name
	if s.team != nil && !s.team.SeesTopic(topic) {
		return nil
	}
	return new(s.deadLetters[topic])
}

func (s *groupStatuses) of(g *inspect.Group) *api.GroupStatus {
	return &api.GroupStatus{Health: s.health(g), Unused: findings.WhyUnused(g, s.objects), Failures: s.failures(g), DeadLetters: s.letters(g)}
}

// extend adds the columns and states that depend on the statuses to a list of consumer groups.
func (s *groupStatuses) extend(list *listing[inspect.Group]) {
	list.columns = maps.Clone(list.columns)
	list.columns["health"] = func(g *inspect.Group) sortKey {
		if s.health(g) == api.HealthOK && findings.Unused(g, s.objects) { // its backlog must not put it before the groups in use
			return sortKey{number: -1, then: g.LagMessages}
		}
		return sortKey{number: float64(healthRank(s.health(g))), then: g.LagMessages}
	}
	list.columns["failures"] = func(g *inspect.Group) sortKey { return byCount(s.failures(g)) }
	list.columns["deadLetters"] = func(g *inspect.Group) sortKey { return byCount(s.letters(g)) }
	list.states["problem"] = func(g *inspect.Group) bool { return healthRank(s.health(g)) >= healthRank(api.HealthNotice) }
	list.states["incident"] = func(g *inspect.Group) bool { return healthRank(s.health(g)) >= healthRank(api.HealthMajor) }
	list.states["unknown"] = func(g *inspect.Group) bool { return s.health(g) == api.HealthUnknown }
}

// byCount sorts an unknown count below 0.
func byCount(n *int64) sortKey {
	if n == nil {
		return byNumber(-1)
	}
	return byNumber(*n)
}
