package server

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// divertPlaintext responds to a plaintext request if Options.HTTPSOnly forbids it, and reports whether it did. Health
// checks are exempt, so probes need no change.
//
// Pages are redirected, which keeps old links working. API requests and requests with credentials fail instead: a
// client that followed the redirect would keep sending its secret in plaintext, and nobody would notice.
func (s *Server) divertPlaintext(w http.ResponseWriter, r *http.Request) bool {
	if !s.o.HTTPSOnly || r.TLS != nil || r.URL.Path == "/healthz" || r.URL.Path == "/readyz" {
		return false
	}
	var next string
	switch {
	case r.Header.Get("X-Forwarded-Proto") == "https": // a redirect would loop
		next = "make the proxy connect to the node with HTTPS"
	case r.Host == "" || strings.HasPrefix(r.URL.Path, "/api/") || r.Header.Get("Authorization") != "":
		next = "use https:// with the same port"
	default:
		// The redirect is temporary, so that browsers do not remember it if HTTPS is turned off again.
		to := url.URL{Scheme: "https", Host: r.Host, Path: call.BasePathOf(r) + r.URL.Path,
			RawPath: call.BasePathOf(r) + r.URL.RawPath, RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, to.String(), http.StatusTemporaryRedirect)
		return true
	}
	s.writeProblem(w, r, &problem.Problem{Status: http.StatusForbidden, Title: "HTTPS is required",
		Detail: "the request used plain HTTP, but console.tls is enforcing", Next: next})
	return true
}
