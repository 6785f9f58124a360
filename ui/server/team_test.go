package server

import (
	"net/http"
	"net/netip"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// teamUser may read the topics and consumer groups whose names start with "bill".
var teamUser = sources.User{Name: "bill", MayChange: true, Restricted: true, Mark: "1", Teams: []string{"payments"}}

func TestClusterRoutesAreClosedToTeamUsers(t *testing.T) {
	c, users, _ := withUsers(t)
	users.set(teamUser)
	team := signedIn(t, c, teamUser.Name)
	for path, want := range map[string]int{
		"/api/v1/groups": http.StatusOK, "/api/v1/cluster": http.StatusForbidden, "/metrics": http.StatusForbidden,
		"/debug/pprof/heap": http.StatusForbidden, "/api/v1/misspelled": http.StatusNotFound,
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			if got := request(c, method, path, team).Code; got != want {
				t.Errorf("%s %s: got status %d, want %d", method, path, got, want)
			}
		}
	}
}

func TestPreviewHidesOtherNames(t *testing.T) {
	owners := &sealingRegistry{}
	own := func(group string) {
		t.Helper()
		edit := registry.Edit{Kind: registry.KindGroup, Name: group, Spec: []byte(`{"team":"payments"}`)}
		if err := owners.Change(t.Context(), &registry.Change{Edits: []registry.Edit{edit}}); err != nil {
			t.Fatal(err)
		}
	}
	c := newConsole(t, func(o *sources.Options) {
		o.Registry, o.People = owners, &fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser}}
		o.ReplayRule = func(*policy.Compiled) (*engine.Replay, error) {
			return &engine.Replay{Subjects: []string{"billing bills", "billing wages", "payroll"}}, nil
		}
	})
	user := signedIn(t, c, teamUser.Name)
	rule := func(scope string) string {
		return `{"rule":{"name":"r","type":"override","builtIn":"group-late","threshold":"1m",` + scope + `}}`
	}
	own("billing")
	got := decode[api.RulePreview](t, postAs(c, user, "/alerting/preview", rule(`"team":"payments"`)))
	if want := []string{"billing bills", "billing …", "…"}; !slices.Equal(got.Subjects, want) {
		t.Errorf("got the subjects %q, want %q", got.Subjects, want)
	}
	own("payroll")
	for scope, want := range map[string]int{
		`"team":"payments"`: http.StatusForbidden, `"team":"payments","group":"pay*"`: http.StatusForbidden,
		`"team":"payments","group":"billing"`: http.StatusOK, `"group":"billing"`: http.StatusOK,
	} {
		if w := postAs(c, user, "/alerting/preview", rule(scope)); w.Code != want {
			t.Errorf("%s: got status %d, want %d: %s", scope, w.Code, want, w.Body)
		}
	}
}

// allButWages has a policy that allows everything, and one that denies the topic "wages".
type allButWages struct{ *fakeUsers }

func (allButWages) Policies(_, _, name string, _ netip.Addr) (allowed, denied sources.Rights) {
	if name == "wages" {
		return 0, sources.AnyRight
	}
	return sources.AnyRight, 0
}

// formerReader has the group "mixed", which has an offset in "wages" but no longer subscribes to it. Any other group
// reads only "bills".
type formerReader struct{ sources.Broker }

func (formerReader) InspectGroup(name string) (inspect.Group, bool) {
	g := inspect.Group{Name: name, Queues: []inspect.GroupQueue{{Topic: "bills"}}}
	if name == "mixed" {
		g.Queues = append(g.Queues, inspect.GroupQueue{Topic: "wages", Unsubscribed: true})
	}
	return g, true
}

func TestCloneCopiesNoOffsetsOfHiddenTopics(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		o.Broker, o.Operator = formerReader{o.Broker}, &fakeOperator{}
		o.People = allButWages{&fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser}}}
	})
	user := signedIn(t, c, teamUser.Name)
	for body, want := range map[string]int{`{"from":"mixed"}`: http.StatusBadRequest,
		`{"from":"mixed","topic":"bills"}`: http.StatusOK, `{"from":"other"}`: http.StatusOK} {
		if w := postAs(c, user, "/groups/billing/offsets/clone", body); w.Code != want {
			t.Errorf("%s: got status %d, want %d: %s", body, w.Code, want, w.Body)
		}
	}
}

func TestSearchOutsideTheRestrictionIsNotEmpty(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		o.People = allButWages{&fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser}}}
	})
	user := signedIn(t, c, teamUser.Name)
	for query, want := range map[string]trail.Answer{
		"topic=orders": trail.Nothing, "topic=orders&group=billing": trail.Nothing,
		"topic=deleted": trail.NotRecorded, "topic=orders&group=deleted": trail.NotRecorded,
	} {
		got := decode[trail.Matches](t, request(c, http.MethodGet, apiPrefix+"/messages?"+query, user))
		if got.Answer != want || len(got.Coverage.Gaps) > 0 != (want == trail.NotRecorded) {
			t.Errorf("%s: got the answer %q with the gaps %v, want %q", query, got.Answer, got.Coverage.Gaps, want)
		}
	}
}
