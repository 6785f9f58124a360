package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestGroupsAreSortedByTheirStatus(t *testing.T) {
	report := &findings.Report{Coverage: findings.Coverage{ToMicros: time.Now().UnixMicro(), Complete: true},
		Active: []findings.Finding{{Severity: findings.Warning, Groups: []string{"g9000"}}, {Severity: findings.Warning, Groups: []string{"g7"}},
			{Severity: findings.Major, Groups: []string{"g9999"}}},
		Groups: map[string]findings.Summary{"g1": {}, "g2": {RetriesInClient: true}, "g3": {}, "g5000": {Ledger: ledger.Flow{Retried: 3, Lapsed: 1, DeadLettered: 1}},
			"g6000": {Ledger: ledger.Flow{DeadLettered: 2}}}}
	alerts := &fakeAlerts{view: engine.View{At: time.Now(), Alerts: []engine.Alert{
		newAlert("a", "many-retries", engine.Firing, "g7"), newAlert("b", "group-offline", engine.Pending, "g8")}}}
	c := newConsole(t, func(o *sources.Options) { o.Findings, o.Alerts = func() *findings.Report { return report }, alerts })
	for i := range 10_000 {
		name := fmt.Sprint("g", i)
		c.broker.groups[name] = inspect.Group{Name: name, Online: true, LagMessages: int64(i)}
	}
	c.broker.topics["%DLQ%g42"] = inspect.Topic{Name: "%DLQ%g42", Messages: 12}
	want := func(query, want string) {
		t.Helper()
		var rows []string
		for _, g := range decode[api.Groups](t, c.get(t, "/api/v1/groups?q=g&order=desc&"+query)).Groups {
			failures := "?"
			if g.Status.Failures != nil {
				failures = fmt.Sprint(*g.Status.Failures)
			}
			rows = append(rows, fmt.Sprint(g.Name, " ", g.Status.Health, " ", failures, " ", *g.Status.DeadLetters))
		}
		if got := strings.Join(rows, ", "); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	want("sort=health&limit=4", "g9999 major ? 0, g7 warning ? 0, g9000 notice ? 0, g9998 ok ? 0")
	c.broker.groups["g3"] = inspect.Group{Name: "g3", Online: true, Model: "BROADCASTING"}
	want("sort=failures&limit=3", "g5000 ok 4 0, g6000 ok 2 0, g1 ok 0 0")
	want("sort=deadLetters&limit=1", "g42 ok ? 12")
	want("status=1&name=g2", "g2 ok ? 0")
	want("status=1&name=g3", "g3 ok ? 0")
	want("state=incident", "g9999 major ? 0")

	alerts.view.Failed = "no leader"
	want("status=1&name=g1", "g1 unknown 0 0")
	alerts.view.Failed = ""
	report.Coverage.ToMicros = time.Now().Add(-time.Hour).UnixMicro()
	want("status=1&name=g1", "g1 unknown ? 0")
	want("status=1&name=g9999", "g9999 major ? 0")
}

func TestAnAlertIsAsSevereAsItsFinding(t *testing.T) {
	report := &findings.Report{Active: []findings.Finding{{ID: "f", Severity: findings.Critical, Groups: []string{"billing"}}}}
	alert := newAlert("a", "many-retries", engine.Firing, "billing")
	alert.Episode = &engine.Episode{ID: "f"}
	alerts := &fakeAlerts{view: engine.View{At: time.Now(), Alerts: []engine.Alert{alert}}}
	c := newConsole(t, func(o *sources.Options) { o.Findings, o.Alerts = func() *findings.Report { return report }, alerts })
	listed := decode[api.Alerts](t, c.get(t, "/api/v1/alerts")).Firing[0].Severity
	alone := decode[api.Incident](t, c.get(t, "/api/v1/alerts/a")).Rule.Severity
	if listed != "critical" || alone != "critical" {
		t.Errorf("got %s in the list and %s alone, want critical", listed, alone)
	}
}
