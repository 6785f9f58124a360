package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestKeyFindings(t *testing.T) {
	stopped := func(topic string) findings.Finding {
		return findings.Finding{Code: findings.TrafficStopped, Severity: findings.Warning, Topics: []string{topic},
			Values: catalog.Values("title", "traffic-stopped", "topic", topic, "idle", time.Minute)}
	}
	hung := func(group, topic string) findings.Finding {
		return findings.Finding{Code: findings.GroupHung, Severity: findings.Critical, Groups: []string{group},
			Topics: []string{topic}, Values: catalog.Values("title", "late", "group", group, "backlog", 9, "age", time.Minute)}
	}
	report := &findings.Report{Coverage: findings.Coverage{ToMicros: time.Now().UnixMicro(), Complete: true},
		Active: []findings.Finding{hung("billing", "refunds"), hung("mailer", "mail"), stopped("orders"),
			stopped("mail")}}
	k := newConsole(t, func(o *sources.Options) { o.Findings = func() *findings.Report { return report } })
	k.broker.topics["orders"] = inspect.Topic{Name: "orders", Groups: []string{"billing"}}
	k.broker.groups["billing"] = inspect.Group{Name: "billing", Online: true, ConsumeEnable: true}
	k.broker.groups["mailer"] = inspect.Group{Name: "mailer", Online: true, ConsumeEnable: true}
	k.trail.search = func(q trail.Query) (trail.Matches, error) {
		if q.Key != "k1" {
			return trail.Matches{Answer: trail.Nothing}, nil
		}
		return trail.Matches{Answer: trail.Found, Messages: []trail.Message{{ID: "ID1", Topic: "orders"}}}, nil
	}
	want := []string{"billing has 9 messages unacknowledged, the oldest for at least 1 min.",
		"orders: no send has reached the broker for at least 1 min."}
	got := decode[api.KeyJourney](t, k.get(t, "/api/v1/keys/k1")).Findings.Active
	if len(got) != 2 || got[0].Title != want[0] || got[1].Title != want[1] {
		t.Errorf("got %+v", got)
	}
	text := decode[api.Explanation](t, k.get(t, "/api/v1/explain?what=k1")).Text
	if !strings.Contains(text, want[0]) || !strings.Contains(text, want[1]) || strings.Contains(text, "mail") {
		t.Errorf("the explanation is:\n%s", text)
	}
	if none := decode[api.KeyJourney](t, k.get(t, "/api/v1/keys/k2")).Findings.Active; len(none) > 0 {
		t.Errorf("a key without messages has findings: %+v", none)
	}
}

func TestOfflineGroupExplainedOnce(t *testing.T) {
	for _, offline := range []time.Duration{0, time.Hour} { // too recent for a finding, then old enough
		k, now := newConsole(t, nil), time.Now()
		k.broker.groups["billing"] = inspect.Group{Name: "billing", ConsumeEnable: true, Consistent: true,
			LagMessages: 20,
			LastSeen:    now.Add(-offline).UnixMilli(), OldestWaiting: now.UnixMilli()}
		for language, phrases := range map[string][]string{"en": {"online", "Start the"}, "zh": {"消费者在线", "建议："}} {
			text := decode[api.Explanation](t, k.get(t, "/api/v1/explain?what=billing", api.LanguageHeader,
				language)).Text
			for _, phrase := range phrases {
				if n := strings.Count(text, phrase); n != 1 {
					t.Errorf("%q occurs %d times:\n%s", phrase, n, text)
				}
			}
		}
	}
}

func TestPastRangeFindings(t *testing.T) {
	ago := func(minutes int64) int64 { return time.Now().UnixMicro() - minutes*time.Minute.Microseconds() }
	report := &findings.Report{Coverage: findings.Coverage{ToMicros: ago(0), Complete: true},
		Ended: []findings.Finding{{Code: findings.ConsumerSlow, Severity: findings.Major, Groups: []string{"billing"},
			Consumers: []string{"b"}, SinceMicros: ago(40), UntilMicros: ago(30)}}}
	k := newConsole(t, func(o *sources.Options) { o.Findings = func() *findings.Report { return report } })
	for minutes, want := range map[[2]int64]string{{35, 20}: findings.ConsumerSlow, {25, 20}: "", {60, 45}: "",
		{60, 0}: ""} {
		path := fmt.Sprintf("/api/v1/groups/billing/work?from=%d&to=%d", ago(minutes[0]), ago(minutes[1]))
		w := decode[api.GroupWork](t, k.get(t, path))
		if w.Members.Answer.Finding != want || w.Current != (minutes[1] == 0) || !w.Current &&
			w.Help.Answer.Code != "help-past" {
			t.Errorf("%v minutes ago: %+v, %+v", minutes, w.Members.Answer, w.Help.Answer)
		}
	}
}
