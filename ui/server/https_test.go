package server

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/ui/server/sources"
)

func overTLS(r *http.Request) { r.TLS = &tls.ConnectionState{} }

func TestHTTPSOnly(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) { o.HTTPSOnly = true })
	plain := func(*http.Request) {}
	for _, x := range []struct {
		path   string
		change func(*http.Request)
		status int
	}{
		{"/healthz", plain, http.StatusOK},
		{"/api/v1/node", overTLS, http.StatusOK},
		{"/api/v1/node", plain, http.StatusForbidden},
		{"/groups/a%2Fb?tab=queues", plain, http.StatusTemporaryRedirect},
		{"/metrics", plain, http.StatusTemporaryRedirect},
		{"/metrics", func(r *http.Request) { r.SetBasicAuth("ann", "secret") }, http.StatusForbidden},
		{"/", func(r *http.Request) { r.Header.Set("X-Forwarded-Proto", "https") }, http.StatusForbidden},
	} {
		w, to := request(c, http.MethodGet, x.path, x.change), ""
		if x.status == http.StatusTemporaryRedirect {
			to = "https://127.0.0.1:8080" + x.path
		}
		if w.Code != x.status || w.Header().Get("Location") != to {
			t.Errorf("%s: got %d to %q, want %d to %q", x.path, w.Code, w.Header().Get("Location"), x.status, to)
		}
	}
}

func TestSessionOverHTTPS(t *testing.T) {
	c, _, _ := withUsers(t)
	cookies := request(c, http.MethodPost, "/api/v1/session", overTLS, func(r *http.Request) {
		r.Body, r.ContentLength = io.NopCloser(strings.NewReader(`{"name":"ann","secret":"annann"}`)), -1
	}).Result().Cookies()
	if len(cookies) != 1 || !cookies[0].Secure || !strings.HasPrefix(cookies[0].Name, "__Host-") {
		t.Fatalf("got cookies %v", cookies)
	}
	as := func(r *http.Request) { r.AddCookie(cookies[0]) }
	if w := request(c, http.MethodGet, "/api/v1/node", overTLS, as); w.Code != http.StatusOK {
		t.Errorf("after signing in: %d %s", w.Code, w.Body)
	}
	request(c, http.MethodPost, "/api/v1/session/end", overTLS, as)
	if w := request(c, http.MethodGet, "/api/v1/node", overTLS, as); w.Code != http.StatusUnauthorized {
		t.Errorf("after signing out: %d %s", w.Code, w.Body)
	}
}
