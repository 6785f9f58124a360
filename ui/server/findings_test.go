package server

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// withHungConsumer returns a console whose analyzer last ran at a given time.
func withHungConsumer(t *testing.T, analyzed time.Time) *console {
	report := &findings.Report{Coverage: findings.Coverage{ToMicros: analyzed.UnixMicro(), Complete: true},
		Active: []findings.Finding{{Code: findings.ConsumerHung, Severity: findings.Critical,
			Groups: []string{"billing"},
			Topics: []string{"orders"}, Consumers: []string{"b"}, DetectedMicros: 1,
			Values: catalog.Values("title", "consumer-silent", "group", "billing", "consumers", "b", "held", 2, "idle", 10*time.Minute),
			Next:   findings.Statement{Code: "inspect-threads"}}}}
	return newConsole(t, func(o *sources.Options) { o.Findings = func() *findings.Report { return report } })
}

func TestFindingIsConsistentAcrossEndpoints(t *testing.T) {
	const title = "billing: nothing has been acknowledged by b for at least 10 min, with at least 2 messages unacknowledged there."
	k := withHungConsumer(t, time.Now())
	for _, path := range []string{"/findings", "/findings?group=billing", "/findings?topic=orders",
		"/explain?what=billing", "/groups/billing/work", "/groups/billing/check"} {
		if body := k.get(t, "/api/v1"+path).Body.String(); !strings.Contains(body, title) {
			t.Errorf("%s lacks the finding: %s", path, body)
		}
	}
	k.broker.topics["other"] = inspect.Topic{Name: "other"}
	if other := decode[api.Findings](t, k.get(t, "/api/v1/findings?topic=other")); len(other.Active) > 0 {
		t.Errorf("another topic has findings: %+v", other.Active)
	}
	o := decode[api.Overview](t, k.get(t, "/api/v1/overview"))
	if len(o.Odd) != 1 || o.Odd[0].Group != "billing" || o.Odd[0].Says.Code != "member-hung" ||
		o.Odd[0].Says.Tab != "members" || o.Odd[0].Says.Text != title || o.Odd[0].Says.Values["time"] != "10 min" {
		t.Errorf("oddMembers: %+v", o.Odd)
	}
	for _, query := range []string{"group=unknown", "topic=unknown"} {
		if status := k.get(t, "/api/v1/findings?"+query).Code; status != http.StatusNotFound {
			t.Errorf("%s: status %d", query, status)
		}
	}
}

func TestFindingsAreLocalized(t *testing.T) {
	k := withHungConsumer(t, time.Now())
	for language, want := range map[string]string{"zh-CN": "10 分钟没有确认任何消息", "fr": "en or zh", "": "10 min"} {
		if body := k.get(t, "/api/v1/findings", api.LanguageHeader, language).Body.String(); !strings.Contains(body,
			want) {
			t.Errorf("%q: %s", language, body)
		}
	}
}

func TestStaleAnalysisIsIncomplete(t *testing.T) {
	old := decode[api.Findings](t, withHungConsumer(t, time.Now().Add(-time.Minute)).get(t, "/api/v1/findings"))
	i := slices.IndexFunc(old.Active, func(f findings.Finding) bool { return f.Code == findings.ConsumerHung })
	if old.Coverage.Complete || old.Coverage.Code != "coverage-stale" || i < 0 || !old.Active[i].Stale {
		t.Errorf("%+v", old)
	}
	if none := decode[api.Findings](t, newConsole(t, nil).get(t, "/api/v1/findings")); none.Coverage.Complete {
		t.Errorf("%+v", none)
	}
}

func TestFindingsOfATeam(t *testing.T) {
	report := &findings.Report{Coverage: findings.Coverage{ToMicros: time.Now().UnixMicro(), Complete: true},
		Active: []findings.Finding{{ID: "cluster"}}}
	for i := range 150 { // more than a response holds
		report.Active = append(report.Active, findings.Finding{ID: fmt.Sprint(i), Groups: []string{fmt.Sprint("other-", i)}})
	}
	report.Active = append(report.Active, findings.Finding{ID: "group", Groups: []string{"billing"}},
		findings.Finding{ID: "topic", Topics: []string{"orders"}},
		findings.Finding{ID: "reader", Groups: []string{"search"}, Topics: []string{"orders"}})
	r := &sealingRegistry{}
	r.state = *registry.Of(0, registry.Object{Kind: registry.KindGroup, Name: "billing", Spec: []byte(`{"team":"pay"}`)},
		registry.Object{Kind: registry.KindTopic, Name: "orders", Spec: []byte(`{"team":"pay"}`)})
	k := newConsole(t, func(o *sources.Options) { o.Registry, o.Findings = r, func() *findings.Report { return report } })
	got := decode[api.Findings](t, k.get(t, "/api/v1/findings?team=pay"))
	var ids []string
	for _, f := range got.Active {
		ids = append(ids, f.ID)
	}
	if !slices.Equal(ids, []string{"cluster", "group", "topic"}) || got.Omitted != 0 ||
		!maps.Equal(got.Teams, map[string]string{"group": "pay", "topic": "pay"}) {
		t.Errorf("findings %v, %d omitted, teams %v", ids, got.Omitted, got.Teams)
	}
}
