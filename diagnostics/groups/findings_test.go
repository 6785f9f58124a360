package groups

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/findings"
)

func TestLiveFindingsOverruleTheRange(t *testing.T) {
	healthy := func() *Look { return run(300, workers(4, worker{micros: 20 * ms, threads: 4, every: 50 * ms})...) }
	behind := func() *Look { return run(300, workers(4, worker{micros: 100 * ms, threads: 1, every: 50 * ms})...) }
	wasSlow := func() *Look {
		return run(60, worker{id: "m0", micros: 20 * ms, every: 100 * ms, pops: true},
			worker{id: "m1", queue: 1, micros: 3 * second, threads: 99, every: 100 * ms, pops: true})
	}
	for _, c := range []struct {
		name          string
		look          *Look
		finding       string
		alike         bool
		members, help string // codes of the answers; "" is not compared
		marked        []string
	}{
		{"a healthy past hides a slow consumer", healthy(), findings.ConsumerSlow, false, findingTitle, findingNext,
			[]string{"m1"}},
		{"it is too early for a finding", healthy(), "", false, "members-unsure", "help-keeps-up", nil},
		{"retries keep up with arrivals", healthy(), findings.RetryStorm, true, "members-same-holds", findingNext, nil},
		{"a dependency slowed down", behind(), findings.GroupSlow, true, findingTitle, findingNext, nil},
		{"arrivals rose", behind(), findings.Overloaded, true, "", "help-all-queues", nil},
		{"the cause of a backlog is unknown", behind(), "", true, "", "help-unsure", nil},
		{"both agree", wasSlow(), findings.ConsumerSlow, false, "member-slow-holds", "", []string{"m1"}},
		{"a slow consumer recovered", wasSlow(), "", true, "members-recovered", "", nil},
	} {
		c.look.Live = &Live{Summary: &findings.Summary{Alike: c.alike}, Coverage: findings.Coverage{Complete: true}}
		if c.finding != "" {
			c.look.Live.Findings = []findings.Finding{{Code: c.finding, Severity: findings.Major, Consumers: c.marked}}
		}
		backlog, m := BacklogOf(c.look), WhoIsSlow(c.look)
		h := WhatHelps(c.look, FlowOf(c.look, &backlog), &m)
		var marked []string
		for _, one := range m.List {
			if one.Mark != "" {
				marked = append(marked, one.ClientID)
			}
		}
		if c.members != "" && m.Answer.Code != c.members || c.help != "" && h.Answer.Code != c.help ||
			!slices.Equal(marked, c.marked) {
			t.Errorf("%s: got %s, %s, marked %v", c.name, m.Answer.Code, h.Answer.Code, marked)
		}
		if h.More > 0 && c.finding != findings.Overloaded {
			t.Errorf("%s: %d more consumers are recommended", c.name, h.More)
		}
		if report := Check(c.look); slices.Contains(found(&report, Problem), ItemFindings) != (c.finding != "") {
			t.Errorf("%s: the check finds %v", c.name, found(&report, Problem))
		}
	}
}
