package server

import (
	"crypto/tls"
	"net/http"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/contrailmq/contrail/ui/server/signin"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestBasePath(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		o.BasePath, o.Provider = "/ops/mq", &fakeProvider{}
		o.People = &fakeUsers{by: map[string]sources.User{"ann": {Name: "ann"}}}
		o.Static = fstest.MapFS{indexName: {Data: []byte(`<script src="/assets/a.js">`)}, "assets/a.js": {Data: []byte("js")}}
	})
	for _, base := range []string{"/ops/mq", ""} { // as passed on by a proxy that keeps it, and by one that removes it
		for path, want := range map[string]int{"/assets/a.js": 200, "/assets/b.js": 404, "/api/v1/topics": 401,
			"/api/v1/keys/a%2Fb": 401, "/metrics": 401, "/debug/pprof/": 401, "/healthz": 200} {
			if w := request(c, http.MethodGet, base+path); w.Code != want {
				t.Errorf("%s: status %d, want %d", base+path, w.Code, want)
			}
		}
		if page := request(c, http.MethodGet, base+"/topics/orders").Body.String(); page != `<script src="/ops/mq/assets/a.js">` {
			t.Errorf("the page is %s", page)
		}
	}
	if page, _ := signInAt(t, c, "/groups", codeOf("1", "ann", "ann")); page != "/ops/mq/groups" {
		t.Errorf("a sign-in ends at %s", page)
	}
	if page, _ := signInAt(t, c, "/groups", codeOf("1", "ann")); !strings.HasPrefix(page, "/ops/mq/groups?signIn=no-access.") {
		t.Errorf("a failed sign-in ends at %s", page)
	}
	w := request(c, http.MethodGet, "/ops/mq"+signin.OidcPath, func(r *http.Request) { r.TLS = &tls.ConnectionState{} })
	if cookie := w.Result().Cookies()[0]; cookie.Path != "/ops/mq/" || cookie.Name != "__Secure-"+signin.AttemptCookie {
		t.Errorf("browsers would reject the cookie, or send it to other applications: %v", cookie)
	}
}

func TestBasePathInRedirectToHTTPS(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) { o.BasePath, o.HTTPSOnly = "/mq", true })
	for path, want := range map[string]string{"/mq": "/mq/", "/mq/keys/a%2Fb?x=1": "/mq/keys/a%2Fb?x=1", "/mqx": "/mq/mqx"} {
		if to := request(c, http.MethodGet, path).Header().Get("Location"); !strings.HasSuffix(to, want) {
			t.Errorf("%s leads to %s, want %s", path, to, want)
		}
	}
}

func TestBasePathInLinks(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) { o.BasePath = "/mq" })
	if body := request(c, http.MethodGet, "/mq/api/v1/explain?what=billing").Body.String(); !strings.Contains(body, `/mq/groups/billing"`) {
		t.Errorf("the explanation has no link below the base path: %s", body)
	}
}
