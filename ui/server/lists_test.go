package server

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// withShop returns a console in which the team payments owns what starts with "bill", and the team shop owns orders.
func withShop(t *testing.T, people sources.People) *console {
	owners := &sealingRegistry{}
	if err := owners.Change(t.Context(), &registry.Change{Edits: []registry.Edit{
		{Kind: registry.KindTeam, Name: "payments", Spec: []byte(`{"topics":["bill*"],"groups":["bill*"]}`)},
		{Kind: registry.KindTopic, Name: "orders", Spec: []byte(`{"team":"shop","description":"From the Checkout"}`)},
	}}); err != nil {
		t.Fatal(err)
	}
	now := time.Now().UnixMilli()
	return newConsole(t, func(o *sources.Options) {
		o.Registry, o.People = owners, people
		b := o.Broker.(*fakeBroker)
		for _, topic := range []inspect.Topic{{Name: "bills", Messages: 9}, {Name: "bills-eu"}, {Name: "e-bills", Messages: 1},
			{Name: "%DLQ%billing", Messages: 2}, {Name: "%DLQ%mailer"}, {Name: "TBW102", System: true, Messages: 100}} {
			b.topics[topic.Name] = topic
		}
		for _, g := range []inspect.Group{{Name: "audit", LagMessages: 5, OldestWaiting: now, Consistent: true},
			{Name: "mailer", Online: true, LagMessages: 1, OldestWaiting: now + 3600e3, Consistent: true,
				Members: []inspect.Member{{ClientID: "a"}, {ClientID: "b"}, {ClientID: "a"}}}} {
			b.groups[g.Name] = g
		}
	})
}

// listed returns the names in a list of topics or consumer groups, and its page.
func listed(t *testing.T, w *httptest.ResponseRecorder) (string, *api.ListPage) {
	t.Helper()
	list := decode[struct {
		Topics, Groups []struct{ Name string }
		Page           *api.ListPage
	}](t, w)
	var names []string
	for _, entry := range slices.Concat(list.Topics, list.Groups) {
		names = append(names, entry.Name)
	}
	return strings.Join(names, " "), list.Page
}

func TestListsAreFilteredSortedAndPaged(t *testing.T) {
	c := withShop(t, nil)
	for query, want := range map[string]string{
		"topics?q=BILLS":                            "bills bills-eu e-bills",
		"topics?q=billing":                          "%DLQ%billing orders",
		"topics?q=checkout":                         "orders",
		"topics?q=sho":                              "orders",
		"topics?team=payments":                      "%DLQ%billing bills bills-eu",
		"topics?team=nobody":                        "",
		"topics?name=bills":                         "bills",
		"topics?name=bill":                          "",
		"topics?like=Ordets":                        "orders",
		"topics?like=Bills_EU":                      "bills-eu bills",
		"topics?like=zzz":                           "",
		"topics?state=unread":                       "bills e-bills",
		"topics?deadLetters=1":                      "%DLQ%billing",
		"topics?sort=messages&order=desc&limit=2":   "TBW102 bills",
		"topics?sort=team&order=desc&limit=2":       "orders %DLQ%billing",
		"topics?system=0&limit=4&offset=1":          "%DLQ%mailer bills bills-eu e-bills",
		"topics?system=0&limit=4&offset=99":         "e-bills orders",
		"topics?limit=0":                            "",
		"topics?q=-&limit=9223372036854775807":      "bills-eu e-bills",
		"groups?sort=lag&order=desc":                "audit billing mailer",
		"groups?sort=members&order=desc&limit=1":    "mailer",
		"groups?state=behind":                       "audit billing",
		"groups?state=differ":                       "billing",
		"groups?state=offline":                      "audit",
		"groups?topic=orders":                       "billing",
		"groups?topic=orders&name=audit":            "",
		"groups?topic=unknown":                      "",
		"groups?q=orders&team=payments&state=needy": "billing",
	} {
		if got, _ := listed(t, c.get(t, "/api/v1/"+query)); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	_, page := listed(t, c.get(t, "/api/v1/topics?system=0&q=bill&limit=2&offset=2"))
	want := &api.ListPage{Offset: 2, Matching: 5, Editable: 4, Total: 6, States: map[string]int{"unread": 2}, Messages: 15}
	if !reflect.DeepEqual(page, want) {
		t.Errorf("got the page %+v, want %+v", page, want)
	}
	if g := decode[api.Groups](t, c.get(t, "/api/v1/groups?name=mailer&brief=1")).Groups[0]; g.Consumers != 2 || len(g.Members) > 0 {
		t.Errorf("got the brief group %+v", g)
	}
	for _, query := range []string{"topics?sort=lag", "groups?state=unread", "groups?offset=-1", "topics?limit=all", "topics?order=up"} {
		wantProblem(t, c.get(t, "/api/v1/"+query), http.StatusBadRequest)
	}
}

func TestEachChoiceOfAListWorks(t *testing.T) {
	c := withShop(t, nil)
	for _, path := range []string{"/api/v1/topics", "/api/v1/groups"} {
		for _, p := range c.operations["GET "+path].Parameters {
			for _, choice := range p.choices {
				if _, page := listed(t, c.get(t, fmt.Sprintf("%s?%s=%s", path, p.Name, choice))); page.Total == 0 {
					t.Errorf("%s with %s=%s is empty", path, p.Name, choice)
				}
			}
		}
	}
}

func TestListsWithoutParametersAreWhole(t *testing.T) {
	c := withShop(t, nil)
	for kind, want := range map[string]int{"topics": 7, "groups": 3} {
		w := c.get(t, "/api/v1/"+kind)
		if strings.Contains(w.Body.String(), "perSecond") {
			t.Errorf("%s: got rates: %s", kind, w.Body)
		}
		if got := decode[map[string][]json.RawMessage](t, w); len(got) != 1 || len(got[kind]) != want {
			t.Errorf("%s: got %d entries, and the fields %v", kind, len(got[kind]), slices.Collect(maps.Keys(got)))
		}
	}
}

func TestListsOfATeamUserCountOnlyItsOwn(t *testing.T) {
	c := withShop(t, &fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser}})
	user := signedIn(t, c, teamUser.Name)
	for _, query := range []string{"topics?team=shop", "topics?name=orders", "topics?q=checkout", "topics?like=order",
		"groups?topic=orders", "groups?q=orders", "groups?name=audit", "groups?right=delete"} {
		if got, page := listed(t, request(c, http.MethodGet, "/api/v1/"+query, user)); got != "" || page.Matching != 0 {
			t.Errorf("%s: got %q and %+v", query, got, page)
		}
	}
	got, page := listed(t, request(c, http.MethodGet, "/api/v1/groups?right=read", user))
	if got != "billing" || page.Total != 1 || page.Messages != 2 || page.States["offline"] != 0 {
		t.Errorf("got %q and %+v", got, page)
	}
}

func TestTeamTotals(t *testing.T) {
	teams := decode[api.Teams](t, withShop(t, nil).get(t, "/api/v1/teams?q=PAY&totals=1")).Teams
	if len(teams) != 1 || *teams[0].Owned != (api.TeamTotals{Topics: 2, Groups: 1, Lag: 2}) {
		t.Errorf("got %+v", teams)
	}
}

func TestProblemsListEachInvalidField(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{})(o)
		o.Controls = &fakeControls{}
		o.Registry, o.People = &sealingRegistry{}, &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true}}}
	})
	root, long := signedIn(t, c, "root"), strings.Repeat("x", 600)
	for _, x := range []struct{ path, body, want string }{
		{"/teams/pay*", `{"topics":["*"],"groups":["a b"],"receiver":"chat"}`, "team receiver topics groups"},
		{"/alerting", `{"rules":[{"rule":{"name":"a b","type":"trail","event":"late","threshold":"99%","hold":"soon","window":"5m"}}]}`,
			"name topic group threshold hold within"},
		{"/alerting", `{"rules":[{"rule":{"name":"a","signal":"lag","threshold":"5"}}]}`, "signal"},
		{"/groups/billing/pause", `{"reason":"` + long + `","forMillis":-1}`, "reason forMillis"},
		{"/groups/billing/rate-limit", `{"perSecond":0.001,"rampMillis":-1}`, "perSecond rampMillis"},
		{"/quotas", `{"topic":"unknown","reason":"` + long + `"}`, "reason perSecond topic"},
	} {
		w := postAs(c, root, x.path, x.body)
		var p api.Problem
		var got []string
		err := json.Unmarshal(w.Body.Bytes(), &p)
		for _, f := range p.Fields {
			got = append(got, f.Field)
		}
		if err != nil || w.Code != http.StatusBadRequest || strings.Join(got, " ") != x.want {
			t.Errorf("%s: want the fields %q, got %d %s", x.path, x.want, w.Code, w.Body)
		}
	}
}
