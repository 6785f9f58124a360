package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/signin"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeProvider takes the JSON of an identity as the authorization code.
type fakeProvider struct{ err error }

func (*fakeProvider) Label() string { return "Staff login" }

func (p *fakeProvider) AuthURL(_ context.Context, a *sources.Attempt) (string, error) {
	return "https://provider.example/auth?state=" + a.State, p.err
}

func (p *fakeProvider) Identify(_ context.Context, _ *sources.Attempt, code string) (id sources.Identity, err error) {
	if err = json.Unmarshal([]byte(code), &id); err == nil && len(id.Users) == 0 {
		err = sources.ErrNoAccess
	}
	return id, err
}

func providerConsole(t *testing.T) (*console, *fakeUsers, *fakeProvider) {
	provider := &fakeProvider{}
	p := &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true}, "ann": {Name: "ann"},
		"shop": {Name: "shop", Restricted: true, MayChange: true, Teams: []string{"shop"}}}}
	return newConsole(t, func(o *sources.Options) { o.People, o.Provider, o.Cluster = p, provider, &fakeCluster{} }), p, provider
}

// signInAt runs the flow, in which the provider adds query to the callback. It returns the page at which the browser
// ends, and a function that adds the browser's cookies to a request.
func signInAt(t *testing.T, c *console, page, query string) (string, func(*http.Request)) {
	t.Helper()
	w := request(c, http.MethodGet, signin.OidcPath+"?page="+url.QueryEscape(page))
	to, _ := url.Parse(w.Header().Get("Location"))
	withCookies := func(r *http.Request) {
		for _, cookie := range w.Result().Cookies() {
			r.AddCookie(cookie)
		}
	}
	if to.Host != "" {
		w = request(c, http.MethodGet, signin.OIDCCallbackPath+"?"+query+"&"+to.RawQuery, withCookies)
	}
	if w.Code != http.StatusFound {
		t.Fatal(w.Code, w.Body)
	}
	return w.Header().Get("Location"), withCookies
}

func codeOf(subject, name string, users ...string) string {
	code, _ := json.Marshal(sources.Identity{Subject: subject, Name: name, Users: users})
	return "code=" + url.QueryEscape(string(code))
}

func sessionOf(c *console, cookies func(*http.Request)) (s api.Session) {
	_ = json.Unmarshal(request(c, http.MethodGet, signin.SessionPath, cookies).Body.Bytes(), &s)
	return s
}

func TestSignInAtTheProvider(t *testing.T) {
	c, p, _ := providerConsole(t)
	page, browser := signInAt(t, c, "/groups?q=a%20b", codeOf("1", "root", "ann"))
	want := api.Session{Needed: true, Name: "oidc:root", Provider: "Staff login"} // without the rights of the local root
	if got := sessionOf(c, browser); page != "/groups?q=a%20b" || !reflect.DeepEqual(got, want) {
		t.Errorf("at %s as %+v", page, got)
	}
	p.set(sources.User{Name: "ann", MayChange: true})
	if !sessionOf(c, browser).MayChange {
		t.Error("a change to the cluster user does not apply")
	}
	if page, _ := signInAt(t, c, "/", codeOf("2", "root", "root")); !strings.Contains(page, "signIn=failed.") {
		t.Errorf("another account took the name, and is at %s", page)
	}
	signInAt(t, c, "/", codeOf("1", "root"))
	if got := sessionOf(c, browser); got.Name != "" {
		t.Errorf("the session outlasts a sign-in without groups: %+v", got)
	}
}

func TestFailedSignInsAtTheProvider(t *testing.T) {
	c, _, provider := providerConsole(t)
	check := func(query, want string) {
		t.Helper()
		page, browser := signInAt(t, c, "/topics", query)
		if !strings.HasPrefix(page, want) || sessionOf(c, browser).Name != "" {
			t.Errorf("%s: at %s as %+v, want %s", query, page, sessionOf(c, browser), want)
		}
	}
	check(codeOf("1", "eve"), "/topics?signIn=no-access.")
	check(codeOf("1", "eve", "deleted"), "/topics?signIn=no-access.")
	check("error=access_denied", "/topics?signIn=declined.")
	check("code=nonsense", "/topics?signIn=failed.")
	check("state=other&"+codeOf("1", "eve", "root"), "/?signIn=expired.")
	w := request(c, http.MethodGet, signin.OIDCCallbackPath+"?state=&"+codeOf("1", "eve", "root"))
	if !strings.HasPrefix(w.Header().Get("Location"), "/?signIn=expired.") {
		t.Errorf("without a cookie: %v", w.Header())
	}
	provider.err = fmt.Errorf("%w: timeout", sources.ErrProviderDown)
	check("", "/topics?signIn=provider-down.")
	signedIn(t, c, "root")
}

func TestRightsOfSeveralClusterUsers(t *testing.T) {
	_, p, _ := providerConsole(t)
	for _, x := range []struct {
		users []string
		want  sources.User
	}{
		{[]string{"shop", "deleted", "carl"}, sources.User{Restricted: true, MayChange: true, Teams: []string{"ops", "shop"}}},
		{[]string{"shop", "ann"}, sources.User{Teams: []string{"ops", "shop"}}}, // shop may not change the whole cluster
		{[]string{"ann", "root"}, sources.User{MayChange: true, Super: true, Teams: []string{"ops"}}},
	} {
		u := &signin.ExternalUsers{Local: p, ByName: map[string]signin.ExternalUser{}}
		teams := map[string][]string{x.users[0]: {"ops"}, "deleted": {"payments"}, "carl": {"payments"}}
		_, err := u.Remember(sources.Identity{Subject: "1", Name: "eve", Users: x.users, Teams: teams}, time.Now())
		got, _ := u.Person("oidc:eve", netip.Addr{})
		if x.want.Name, x.want.Mark = "oidc:eve", "1"; err != nil || !reflect.DeepEqual(got, x.want) {
			t.Errorf("%v: %+v, %v", x.users, got, err)
		}
		if err := u.MayChangeTopic(got.Name, "orders", netip.Addr{}); (err == nil) != x.want.MayChange {
			t.Errorf("%v: MayChangeTopic: %v", x.users, err)
		}
		allowed, denied := u.Policies(got.Name, api.KindTopic, "shop-orders", netip.Addr{})
		if (allowed == sources.RightRead) != (x.users[0] == "shop") || denied != 0 ||
			u.MayRead("oidc:other", nil, netip.Addr{}) == nil {
			t.Errorf("%v: allowed %v, denied %v", x.users, allowed, denied)
		}
	}
}
