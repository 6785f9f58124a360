package server

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// teamAccessFake keeps the teams of some users.
type teamAccessFake struct {
	noAccess
	users []api.AccessUser
}

func (a *teamAccessFake) Access() api.Access { return api.Access{Users: slices.Clone(a.users)} }

func (a *teamAccessFake) ChangeAccess(_, user string, c api.AccessChange) (api.AccessChanged, error) {
	a.users[slices.IndexFunc(a.users, func(u api.AccessUser) bool { return u.Name == user })].Teams = c.Teams
	return api.AccessChanged{}, nil
}

func TestSetTeam(t *testing.T) {
	r := &sealingRegistry{}
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{})(o)
		o.Registry, o.Access = r, &teamAccessFake{users: []api.AccessUser{{Name: "ann", Teams: []string{"pay"}}, {Name: "bo"}}}
		o.People = &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true},
			"ops": {Name: "ops", MayChange: true}, teamUser.Name: teamUser}}
	})
	label := registry.Edit{Kind: registry.KindTopic, Name: "refunds", Spec: []byte(`{"team":"pay"}`)}
	if err := r.Change(t.Context(), &registry.Change{Edits: []registry.Edit{label}}); err != nil {
		t.Fatal(err)
	}
	const receiver = `{"receivers":[{"receiver":{"name":"chat","type":"webhook"},"url":"https://chat.example/hook"}]}`
	for _, x := range []struct {
		user, path, body string
		status           int
	}{
		{"ops", "/teams/pay", `{"adopt":true}`, http.StatusForbidden},
		{"bill", "/teams/payments", `{"topics":["wages"]}`, http.StatusForbidden},
		{"root", "/teams/pay", `{"topics":["pay-*"]}`, http.StatusConflict}, // ann has only the label
		{"root", "/teams/pay", `{"adopt":true,"topics":["*"]}`, http.StatusBadRequest},
		{"root", "/teams/pay", `{"adopt":true,"topics":["%DLQ%*"]}`, http.StatusBadRequest},
		{"root", "/teams/pay*", `{}`, http.StatusBadRequest},
		{"root", "/teams/pay", `{"adopt":true,"join":["nobody"]}`, http.StatusNotFound},
		{"root", "/teams/pay", `{"adopt":true,"receiver":"chat"}`, http.StatusNotFound},
		{"root", "/teams/pay", `{"delete":true}`, http.StatusNotFound},
		{"root", "/alerting", receiver, http.StatusOK},
		{"root", "/teams/pay", `{"adopt":true,"topics":["pay-eu","pay-*","pay-"," ord* "],"receiver":"chat"}`, http.StatusOK},
		{"root", "/teams/pay", `{"join":["bo"],"leave":["ann"],"groups":["billing"]}`, http.StatusOK},
		{"root", "/teams/pay", `{"leave":["bo"],"groups":[],"ifVersion":0}`, http.StatusConflict},
		{"root", "/topics/orders/masking", `{"rule":{"fields":["card"]},"ifVersion":0}`, http.StatusOK},
		{"root", "/topics/orders/masking", `{"rule":{"fields":["phone"]},"ifVersion":0}`, http.StatusConflict},
		{"root", "/teams/pay", `{"delete":true,"dryRun":true}`, http.StatusOK},
		{"root", "/teams/shop", `{"topics":["pay-us-*"]}`, http.StatusConflict},
		{"root", "/teams/shop", `{"groups":["b*"]}`, http.StatusConflict},
		{"root", "/alerting", `{"deleteReceivers":["chat"]}`, http.StatusConflict},
	} {
		if w := post(c, x.path, x.body, basicAuth(x.user)...); w.Code != x.status {
			t.Errorf("%s %s as %s: got status %d, want %d: %s", x.path, x.body, x.user, w.Code, x.status, w.Body)
		}
	}
	stored, _ := r.Current().Get(registry.KindTeam, "pay")
	want := []api.Team{{Name: "pay", Version: stored.Version, Defined: true, Grants: true, Members: []string{"bo"}, Topics: []string{"ord*", "pay-*", "refunds"},
		Groups: []string{"billing"}, Receiver: "chat"}}
	if got := decode[api.Teams](t, c.get(t, "/api/v1/teams", basicAuth("ops")...)).Teams; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := decode[api.Teams](t, c.get(t, "/api/v1/teams", basicAuth("bill")...)).Teams; len(got) != 1 || got[0].Name != "payments" {
		t.Errorf("a team user sees %+v", got)
	}
	if got := decode[api.DescribedTopic](t, c.get(t, "/api/v1/topics/orders", basicAuth("ops")...)).Team; got != "pay" {
		t.Errorf("the topic belongs to %q", got)
	}
}

func TestTeamSavedWithoutSignInGrantsNothing(t *testing.T) {
	c, _, r := withDefiner(t, nil)
	decode[api.TeamChanged](t, post(c, "/teams/pay", `{"topics":["pay-*"]}`))
	if team, ok := r.Current().Teams()["pay"]; !ok || team.Grants {
		t.Errorf("got %+v", team)
	}
}

func TestTeamsShareStoredLimits(t *testing.T) {
	r := &sealingRegistry{}
	other := sources.User{Name: "shop", MayChange: true, Restricted: true, Teams: []string{"shop"}}
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{})(o)
		o.Registry, o.People = r, &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true},
			teamUser.Name: teamUser, other.Name: other}}
	})
	for _, x := range []struct {
		user, team string
		want, then int
	}{{"bill", "payments", 88, http.StatusConflict}, {"shop", "shop", 44, http.StatusConflict}, {"root", "any", 68, http.StatusBadRequest}} {
		for i := range x.want + 1 {
			w := post(c, "/alerting", fmt.Sprintf(`{"silences":[{"silence":{"name":"%s-%d","reason":"r","match":{"teams":[%q]},"untilAt":%d}}]}`,
				x.user, i, x.team, time.Now().Add(time.Hour).UnixMilli()), basicAuth(x.user)...)
			if want := map[bool]int{true: http.StatusOK, false: x.then}[i < x.want]; w.Code != want {
				t.Fatalf("silence %d of %s: got status %d, want %d: %s", i+1, x.user, w.Code, want, w.Body)
			}
		}
	}
	if o, _ := r.Current().Get("silence", "bill-0"); o.Team != "payments" {
		t.Errorf("the silence is charged to %q", o.Team)
	}
}

func TestTeamsShareSlots(t *testing.T) {
	s := call.NewSlots("queries", call.MaxQueries)
	var releases []func()
	for _, x := range []struct {
		user *sources.User
		want int
	}{{&teamUser, 7}, {&sources.User{Name: "alone", Restricted: true}, 4}, {&sources.User{Name: "root"}, 5}, {nil, 0}} {
		got := 0
		for release, _, err := s.Take(x.user); err == nil; release, _, err = s.Take(x.user) {
			got, releases = got+1, append(releases, release)
		}
		if got != x.want {
			t.Errorf("%+v got %d slots, want %d", x.user, got, x.want)
		}
	}
	_, retry, _ := s.Take(nil)
	for _, release := range releases {
		release()
	}
	if <-retry; s.Used != 0 || len(s.Held) != 0 {
		t.Errorf("%d slots are still used, by %v", s.Used, s.Held)
	}
}
