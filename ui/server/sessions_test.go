package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/signin"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeUsers holds users by name. Each user's secret is its name repeated twice.
type fakeUsers struct {
	mu sync.Mutex
	by map[string]sources.User
}

func (p *fakeUsers) SignIn(name, secret string, from netip.Addr) (sources.User, error) {
	user, ok := p.Person(name, from)
	if !ok || secret != name+name {
		return sources.User{}, errors.New("no user has this name and secret")
	}
	if user.Mark == "blind" {
		return user, errors.New("no policy allows Get")
	}
	return user, nil
}

func (p *fakeUsers) Person(name string, _ netip.Addr) (sources.User, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	user, ok := p.by[name]
	return user, ok
}

// MayRead denies ann all topics.
func (p *fakeUsers) MayRead(name string, _ []byte, _ netip.Addr) error {
	if name == "ann" {
		return errors.New("no policy allows it")
	}
	return nil
}

// MaySend denies bob all topics.
func (p *fakeUsers) MaySend(name string, _ []byte, _ netip.Addr) error {
	if name == "bob" {
		return errors.New("no policy allows Pub")
	}
	return nil
}

// Policies allows each user to read the topics and groups whose names start with its own, and denies carl all changes.
func (p *fakeUsers) Policies(name, _, resource string, _ netip.Addr) (allowed, denied sources.Rights) {
	if strings.HasPrefix(resource, name) {
		allowed = sources.RightRead
	}
	if name == "carl" {
		denied = sources.RightSend | sources.RightUpdate | sources.RightDelete
	}
	return allowed, denied
}

func (p *fakeUsers) set(user sources.User) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.by[user.Name] = user
}

func withUsers(t *testing.T) (*console, *fakeUsers, *fakeCluster) {
	rec := &fakeCluster{}
	p := &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true, Mark: "1"}, "ann": {Name: "ann", Mark: "1"}}}
	return newConsole(t, func(o *sources.Options) { o.People, o.Cluster = p, rec }), p, rec
}

func request(c *console, method, path string, change ...func(*http.Request)) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://127.0.0.1:8080"+path, strings.NewReader("{}"))
	r.Header.Set("Content-Type", "application/json")
	for _, f := range change {
		f(r)
	}
	w := httptest.NewRecorder()
	c.ServeHTTP(w, r)
	return w
}

// signedIn signs a user in and returns a function that adds the session cookie to a request.
func signedIn(t *testing.T, c *console, name string) func(*http.Request) {
	t.Helper()
	w := post(c, "/session", `{"name":"`+name+`","secret":"`+name+name+`"}`)
	cookies := w.Result().Cookies()
	if w.Code != http.StatusOK || len(cookies) != 1 || !cookies[0].HttpOnly ||
		cookies[0].SameSite != http.SameSiteStrictMode {
		t.Fatalf("%d %s %v", w.Code, w.Body, cookies)
	}
	return func(r *http.Request) { r.AddCookie(cookies[0]) }
}

// The API and the metrics require sign-in. The static files contain no data, so they do not.
func TestSignInRequired(t *testing.T) {
	c, _, rec := withUsers(t)
	for _, path := range []string{"/api/v1/overview", "/api/v1/messages", "/api/v1/live", "/api/v1/openapi.json",
		"/api/v1/groups/billing", "/metrics", "/debug/pprof/heap", "/api/nothing"} {
		if w := request(c, http.MethodGet, path); w.Code != http.StatusUnauthorized {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
	if w := request(c, http.MethodPost, "/api/v1/cluster/nodes/2/drain"); w.Code != http.StatusUnauthorized ||
		len(rec.calls) > 0 {
		t.Errorf("%d, calls %v", w.Code, rec.calls)
	}
	for _, path := range []string{"/", "/groups", "/healthz", signin.SessionPath} {
		if w := request(c, http.MethodGet, path); w.Code == http.StatusUnauthorized {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
	if s := decode[api.Session](t, request(c, http.MethodGet, signin.SessionPath)); !reflect.DeepEqual(s, api.Session{Needed: true}) {
		t.Errorf("%+v", s)
	}
}

// A read-only user can read but cannot make changes.
func TestReadOnlyUser(t *testing.T) {
	c, _, rec := withUsers(t)
	ann, root := signedIn(t, c, "ann"), signedIn(t, c, "root")
	if w := request(c, http.MethodGet, "/api/v1/overview", ann); w.Code != http.StatusOK {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := request(c, http.MethodPost, "/api/v1/cluster/nodes/2/drain", ann); w.Code != http.StatusForbidden ||
		len(rec.calls) > 0 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if w := request(c, http.MethodPost, "/api/v1/cluster/nodes/2/drain", root); w.Code != http.StatusOK ||
		len(rec.calls) != 1 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if decode[api.Actions](t, request(c, http.MethodGet, "/api/v1/actions", ann)).Allowed {
		t.Error("actions are offered to a read-only user")
	}
	basic := func(r *http.Request) { r.SetBasicAuth("root", "rootroot") }
	if w := request(c, http.MethodGet, "/api/v1/overview", basic); w.Code != http.StatusOK {
		t.Errorf("with Basic authentication: %d %s", w.Code, w.Body)
	}
}

// A session ends on sign-out, on a change of secret and with the user's deletion.
func TestSessionsEnd(t *testing.T) {
	c, p, _ := withUsers(t)
	for name, end := range map[string]func(func(*http.Request)){
		"signed out":        func(as func(*http.Request)) { request(c, http.MethodPost, signin.SessionPath+"/end", as) },
		"another secret":    func(func(*http.Request)) { p.set(sources.User{Name: "ann", Mark: "2"}) },
		"the user is gone":  func(func(*http.Request)) { p.mu.Lock(); delete(p.by, "ann"); p.mu.Unlock() },
		"another's session": func(as func(*http.Request)) {},
	} {
		p.set(sources.User{Name: "ann", Mark: "1"})
		as := signedIn(t, c, "ann")
		if name == "another's session" {
			as = func(r *http.Request) { r.AddCookie(&http.Cookie{Name: signin.SessionCookie, Value: "guessed"}) }
		}
		end(as)
		if w := request(c, http.MethodGet, "/api/v1/overview", as); w.Code != http.StatusUnauthorized {
			t.Errorf("%s: %d", name, w.Code)
		}
		p.set(sources.User{Name: "ann", Mark: "1"})
		if w := request(c, http.MethodGet, "/api/v1/overview", as); w.Code != http.StatusUnauthorized {
			t.Errorf("%s, and then restored: %d", name, w.Code)
		}
	}
}

func TestAnotherMappingEndsProviderSessions(t *testing.T) {
	r := &sealingRegistry{}
	before, _, users := twoNodes(t, r)
	_, browser := signInAt(t, before, "/", codeOf("1", "eve", "root"))
	after := newConsole(t, func(o *sources.Options) {
		o.People, o.Provider, o.Registry, o.Mapping = users, &fakeProvider{}, r, "new"
	})
	if was, is := sessionOf(before, browser).Name, sessionOf(after, browser).Name; was != "oidc:eve" || is != "" {
		t.Errorf("the session was that of %q, and is that of %q", was, is)
	}
}

// twoNodes returns two consoles that share their users and their registry.
func twoNodes(t *testing.T, r sources.Registry) (a, b *console, users *fakeUsers) {
	users = &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true}, "ann": {Name: "ann"}}}
	node := func(o *sources.Options) { o.People, o.Provider, o.Registry = users, &fakeProvider{}, r }
	return newConsole(t, node), newConsole(t, node), users
}

func TestSessionIsValidOnEveryNode(t *testing.T) {
	a, b, users := twoNodes(t, &sealingRegistry{})
	first, second := signedIn(t, a, "ann"), signedIn(t, a, "ann")
	if sessionOf(b, first).Name != "ann" {
		t.Fatal("the other node does not accept the session")
	}
	request(b, http.MethodPost, signin.SessionPath+"/end", first)
	if sessionOf(a, first).Name != "" || sessionOf(a, second).Name != "ann" {
		t.Error("signing out must end that session, and no other, on the other node")
	}
	for range signin.MaxEndedPerUser + 1 {
		request(b, http.MethodPost, signin.SessionPath+"/end", signedIn(t, b, "ann"))
	}
	if n := len(a.auth.Sessions.Load("ann").Ended); n != signin.MaxEndedPerUser || sessionOf(a, first).Name != "" {
		t.Errorf("%d sign-outs are stored, or the oldest was forgotten", n)
	}
	third := signedIn(t, a, "root")
	if users.set(sources.User{Name: "root", Mark: "new"}); sessionOf(b, third).Name != "" {
		t.Error("the session outlasts its secret on the other node")
	}
}

// unavailableRegistry rejects changes while down is set.
type unavailableRegistry struct {
	sealingRegistry
	down atomic.Bool
}

func (r *unavailableRegistry) Change(ctx context.Context, c *registry.Change) error {
	if r.down.Load() {
		return errors.New("no quorum")
	}
	return r.sealingRegistry.Change(ctx, c)
}

func TestSessionsWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &unavailableRegistry{}
		r.down.Store(true)
		a, b, _ := twoNodes(t, r)
		_, browser := signInAt(t, a, "/", codeOf("1", "eve", "ann"))
		if got := sessionOf(b, browser).Name; got != "oidc:eve" {
			t.Fatalf("the other node has the user %q", got)
		}
		if w := request(a, http.MethodPost, signin.SessionPath+"/end", browser); w.Code != http.StatusOK || sessionOf(a, browser).Name != "" {
			t.Errorf("status %d, or the session lasts on its own node", w.Code)
		}
		r.down.Store(false)
		if time.Sleep(2 * signin.PublishWait); sessionOf(b, browser).Name != "" {
			t.Error("the other node has not learned of the sign-out")
		}
	})
}

func TestProviderSignInSpansNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := twoNodes(t, &sealingRegistry{})
		w := request(a, http.MethodGet, signin.OidcPath)
		to, _ := url.Parse(w.Header().Get("Location"))
		browser := func(r *http.Request) { r.AddCookie(w.Result().Cookies()[len(w.Result().Cookies())-1]) }
		w = request(b, http.MethodGet, signin.OIDCCallbackPath+"?"+codeOf("1", "eve", "root")+"&"+to.RawQuery, browser)
		if got := sessionOf(a, browser); got.Name != "oidc:eve" || !got.MayChange {
			t.Fatalf("got %+v", got)
		}
		if page, _ := signInAt(t, a, "/", codeOf("2", "eve", "root")); !strings.Contains(page, "signIn=failed.") {
			t.Errorf("another account took the name on the other node, and is at %s", page)
		}
		time.Sleep(time.Second)
		if signInAt(t, b, "/", codeOf("1", "eve")); sessionOf(a, browser).Name != "" {
			t.Error("the session outlasts a sign-in without groups on the other node")
		}
	})
}

func TestSessionsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := twoNodes(t, &sealingRegistry{})
		idle, script, browser := signedIn(t, a, "ann"), signedIn(t, a, "ann"), signedIn(t, a, "ann")
		began, nodes := time.Now(), []*console{a, a, a, b, b, b}
		for i := 0; time.Since(began) <= signin.SessionLifetime; i++ {
			w := request(nodes[i%len(nodes)], http.MethodGet, apiPrefix+"/actions", browser)
			if w.Code != http.StatusOK || sessionOf(a, script).Name == "" {
				t.Fatalf("an active session ended after %v", time.Since(began))
			}
			for _, renewed := range w.Result().Cookies() {
				browser = func(r *http.Request) { r.AddCookie(renewed) }
			}
			if time.Sleep(signin.SessionIdle - time.Second); i == 1 && sessionOf(a, idle).Name != "" {
				t.Error("an idle session did not expire")
			}
		}
		if sessionOf(a, browser).Name != "" || sessionOf(a, script).Name != "" {
			t.Error("an active session outlived its maximum lifetime")
		}
	})
}

// After too many failures, even the correct secret is rejected.
func TestSignInRateLimit(t *testing.T) {
	c, _, _ := withUsers(t)
	for i := range signin.MaxUserFailures + 1 {
		w := post(c, "/session", `{"name":"root","secret":"wrong"}`)
		if want := map[bool]int{false: http.StatusUnauthorized,
			true: http.StatusTooManyRequests}[i >= signin.MaxUserFailures]; w.Code != want {
			t.Errorf("try %d: %d", i, w.Code)
		}
	}
	if w := post(c, "/session", `{"name":"root","secret":"rootroot"}`); w.Code != http.StatusTooManyRequests {
		t.Errorf("%d", w.Code)
	}
}

// Permission to view the cluster does not include message bodies.
func TestBodiesRequireReadPermission(t *testing.T) {
	c, _, _ := withUsers(t)
	c.broker.store(1000, 0, 0, []byte("a secret"), "UNIQ_KEY", "ID1")
	for _, name := range []string{"ann", "root"} {
		as := signedIn(t, c, name)
		for _, what := range []string{"/body", "/raw"} {
			w := request(c, http.MethodGet, "/api/v1/messages/ID1"+what, as)
			if shown := strings.Contains(w.Body.String(), "a secret"); shown != (name == "root") {
				t.Errorf("%s for %s: %d %s", what, name, w.Code, w.Body)
			}
		}
	}
}

// Users cannot be changed through a console that requires no sign-in.
func TestUserChangesRequireSignIn(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) { o.Access, o.Cluster = noAccess{}, &fakeCluster{} })
	wantProblem(t, post(c, "/access/users/eve", `{"act":"create","super":true}`), http.StatusConflict, "contrail user")
}

type (
	anyAccess = sources.Access
	noAccess  struct{ anyAccess }
)

// A missing Get permission is reported as such, and does not count as a failed sign-in.
func TestSignInWithoutGetPermission(t *testing.T) {
	c, p, _ := withUsers(t)
	p.set(sources.User{Name: "bob", Mark: "blind"})
	for range signin.MaxUserFailures + 1 {
		wantProblem(t, post(c, "/session", `{"name":"bob","secret":"bobbob"}`), http.StatusForbidden, "Get")
	}
}

func (p *fakeUsers) MayChangeTopic(string, string, netip.Addr) error    { return nil }
func (p *fakeUsers) MayChangeGroup(string, string, netip.Addr) error    { return nil }
func (p *fakeUsers) MayChangeMessages(string, string, netip.Addr) error { return nil }

// MayCreateOrDelete denies deleting the topic "ledger".
func (p *fakeUsers) MayCreateOrDelete(_ string, change *api.ResourceChange, _ netip.Addr) error {
	if change.Action == api.ActionDelete && change.Name == "ledger" {
		return errors.New("denied by Topic:ledger")
	}
	return nil
}

func TestLocalRequestsWithoutSignIn(t *testing.T) {
	local := func(r *http.Request) { r.RemoteAddr = "127.0.0.1:4000" }
	p := &fakeUsers{by: map[string]sources.User{}}
	metrics := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	open := newConsole(t, func(o *sources.Options) { o.People, o.Metrics, o.LocalMetrics = p, metrics, true })
	closed := newConsole(t, func(o *sources.Options) { o.People, o.Metrics = p, metrics })
	if w := request(open, http.MethodGet, "/metrics", local); w.Code != http.StatusOK {
		t.Errorf("a local scrape got %d", w.Code)
	}
	for name, w := range map[string]*httptest.ResponseRecorder{
		"pprof":               request(open, http.MethodGet, "/debug/pprof/heap", local),
		"localMetrics is off": request(closed, http.MethodGet, "/metrics", local),
		"nginx with no header": request(open, http.MethodGet, "/metrics", local,
			func(r *http.Request) { r.ProtoMinor = 0 }),
		"X-Real-IP": request(open, http.MethodGet, "/metrics", local,
			func(r *http.Request) { r.Header.Set("X-Real-IP", "192.0.2.1") }),
	} {
		if w.Code != http.StatusUnauthorized {
			t.Errorf("%s: got %d, want 401", name, w.Code)
		}
	}
}

func TestLiveStreamEndsWhenItsUserLosesAccess(t *testing.T) {
	c, p, _ := withUsers(t)
	server := httptest.NewServer(c)
	defer server.Close()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/api/v1/live", nil)
	r.SetBasicAuth("ann", "annann")
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatal(response, err)
	}
	defer response.Body.Close()
	p.set(sources.User{Name: "ann", Mark: "another secret"})
	if _, err := io.ReadAll(response.Body); err != nil {
		t.Errorf("the stream did not end: %v", err)
	}
}

func TestLiveStreamEndsWithItsSession(t *testing.T) {
	c, _, _ := withUsers(t)
	server := httptest.NewServer(c)
	defer server.Close()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/api/v1/live", nil)
	signedIn(t, c, "ann")(r)
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatal(response, err)
	}
	defer response.Body.Close()
	if w := post(c, "/session/end", "{}", "Cookie", r.Header.Get("Cookie")); w.Code != http.StatusOK {
		t.Fatal(w.Code, w.Body)
	}
	if _, err := io.ReadAll(response.Body); err != nil {
		t.Errorf("the stream did not end: %v", err)
	}
}
