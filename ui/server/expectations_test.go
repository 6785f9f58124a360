package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func withFindingsToMark(o *sources.Options) {
	billing := []string{"billing"}
	report := &findings.Report{
		Active: []findings.Finding{
			{ID: "slow", Kind: findings.KindPace, Groups: billing, Level: 40},
			{ID: "paused", Kind: findings.GroupPaused, Groups: billing},
			{ID: "surge", Kind: findings.TrafficSurged, Topics: []string{"orders"}, Level: 7},
		},
		Ended: []findings.Finding{{ID: "slow", Kind: findings.KindPace, Groups: billing, Level: 90, DetectedMicros: 5}},
	}
	o.Controls, o.Findings = &fakeControls{}, func() *findings.Report { return report }
}

func TestChangeExpectations(t *testing.T) {
	c, _, r := withDefiner(t, withFindingsToMark)
	const g = "/groups/billing/"
	for _, step := range []struct {
		request string
		status  int
		stored  string // the specs in the registry afterward
	}{
		{g + `deadline {}`, 400, ""},
		{g + `deadline {"deadline":"14s"}`, 400, ""},
		{g + `deadline {"deadline":"90"}`, 400, ""},
		{g + `deadline {"deadline":"366d"}`, 400, ""},
		{`/groups/nobody/deadline {"deadline":"1m"}`, 404, ""},
		{g + `deadline {"deadline":"1m","dryRun":true}`, 200, ""},
		{g + `deadline {"deadline":"learned"}`, 200, ""},
		{g + `deadline {"deadline":"1 min 30 s"}`, 200, `{"deadlineMillis":90000}`},
		{g + `deadline {"deadline":" Idle"}`, 200, `{"idle":true}`},
		{`/findings/slow/normal {}`, 200, `{"idle":true,"normal":{"pace":40}}`},
		{g + `deadline {"deadline":"learned"}`, 200, `{"normal":{"pace":40}}`},
		{`/findings/slow/normal {"detectedMicros":5}`, 200, `{"normal":{"pace":90}}`},
		{`/findings/slow/normal {}`, 200, `{"normal":{"pace":90}}`},
		{g + `normal/forget {"kind":"pace","keepLevel":91}`, 400, `{"normal":{"pace":90}}`},
		{g + `normal/forget {"kind":"pace","keepLevel":40}`, 200, `{"normal":{"pace":40}}`},
		{g + `normal/forget {"kind":"pace"}`, 200, ""},
		{g + `normal/forget {"kind":"pace"}`, 400, ""},
		{`/findings/paused/normal {}`, 409, ""},
		{`/findings/unknown/normal {}`, 404, ""},
		{`/findings/surge/normal {}`, 200, `{"normal":{"traffic-surged":7}}`},
		{`/topics/orders/normal/forget {"kind":"traffic-surged"}`, 200, ""},
		{`/findings/surge/normal {}`, 200, `{"normal":{"traffic-surged":7}}`},
		{`/definitions/delete {"topics":["orders"]}`, 200, ""},
	} {
		path, body, _ := strings.Cut(step.request, " ")
		w, stored := post(c, path, body), ""
		for _, o := range r.Current().All() {
			stored += string(o.Spec)
		}
		if w.Code != step.status || stored != step.stored {
			t.Fatalf("%s: got status %d and %s, want %d and %s: %s", step.request, w.Code, stored, step.status, step.stored, w.Body)
		}
	}
}

func TestNewTopicDoesNotInheritAnExpectation(t *testing.T) {
	c, _, r := withDefiner(t, nil)
	r.state = *registry.Of(0, registry.Object{Kind: registry.KindTopicExpectation, Name: "new", Spec: []byte(`{"normal":{"a":1}}`)})
	decode[api.ResourceChanges](t, post(c, "/definitions/apply", `{"mode":"create","topics":[{"name":"new"}]}`))
	if len(r.state.All()) != 0 {
		t.Errorf("got %+v", r.state.All())
	}
}

func TestMarkingNeedsTheRightToUpdate(t *testing.T) {
	c, _, r := withDefiner(t, func(o *sources.Options) {
		withFindingsToMark(o)
		o.People = &fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser}}
	})
	user := signedIn(t, c, teamUser.Name)
	for id, want := range map[string]int{"slow": http.StatusForbidden, "surge": http.StatusNotFound} {
		if w := postAs(c, user, "/findings/"+id+"/normal", "{}"); w.Code != want || len(r.Current().All()) > 0 {
			t.Errorf("%s: got status %d, want %d: %s", id, w.Code, want, w.Body)
		}
	}
}
