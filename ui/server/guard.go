package server

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// contentSecurityPolicy restricts what the console may load. Mantine creates styles at run time,
// which needs 'unsafe-inline' for styles. That is safe here: an injected style can neither run code
// nor load anything from another origin.
const contentSecurityPolicy = "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// guard wraps every request. It assigns a request ID, sets the security headers, authenticates the
// user, enforces the limits, recovers from panics and records the request in the audit log.
func (s *Server) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := strings.ToLower(rand.Text()[:12])
		r = r.WithContext(context.WithValue(r.Context(), audited.RequestIDKey{}, id))
		setSecurityHeaders(w.Header(), id)
		route := s.routeOf(r)
		audited, r := audited.StartAudit(w, r, s.o.Audit, func(record *audit.Record) bool { return s.describeRoute(route, record) })
		w = audited
		defer audited.Finish(http.StatusOK) // if the handler wrote nothing
		defer s.recoverPanic(w, r)
		if err := s.admit(r, route.op); err != nil {
			s.writeProblem(w, r, err)
			return
		}
		if s.divertPlaintext(w, r) {
			return
		}
		r, err := s.auth.Authenticate(w, r, s.isPublic(r, route.op))
		if user := sources.UserOf(r); user != nil && user.Restricted && !strings.HasPrefix(r.URL.Path, "/api/") {
			err = teams.NotForTeams(user) // metrics and profiles
		}
		if err != nil {
			s.writeProblem(w, r, err)
			return
		}
		r, stop := s.auth.WhileAllowed(r)
		defer stop()
		release, _, err := s.Requests.Take(sources.UserOf(r))
		if err != nil {
			s.writeProblem(w, r, err)
			return
		}
		defer release()
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(api.RequestTimeout + call.WriteTimeout))
		audited.Handled = true
		next.ServeHTTP(w, r)
	})
}

func setSecurityHeaders(h http.Header, id string) {
	h.Set("X-Request-Id", id)
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer") // URLs contain message IDs and keys
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

// admit rejects requests with an unsupported method, an oversized URL or an unknown host name. POST is supported only
// for an operation, and op is nil if the request has none.
func (s *Server) admit(r *http.Request, op *Operation) error {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && op == nil {
		return &problem.Problem{Status: http.StatusMethodNotAllowed, Title: "method not allowed",
			Detail: fmt.Sprintf("method %s: expected GET or HEAD", problem.Clip(r.Method)), Next: "use GET"}
	}
	if n := len(r.URL.RawQuery); n > call.MaxQueryBytes {
		return tooLong("the query", n, call.MaxQueryBytes)
	}
	if n := len(r.URL.EscapedPath()); n > call.MaxPathBytes {
		return tooLong("the path", n, call.MaxPathBytes)
	}
	if !s.allowedHost(r) {
		return &problem.Problem{Status: http.StatusMisdirectedRequest, Title: "unknown host name",
			Detail: fmt.Sprintf("host %q", problem.Clip(r.Host)), Next: "use the node's IP address, or add the name to console.hosts"}
	}
	return nil
}

// isPublic reports whether r needs no sign-in: the static files, the health checks and the operations for anyone. With
// LocalMetrics, neither does a local request for /metrics.
func (s *Server) isPublic(r *http.Request, op *Operation) bool {
	switch p := r.URL.Path; {
	case op != nil:
		return op.needs.users == everyone
	case p == "/metrics":
		return s.o.LocalMetrics && isLocal(r)
	default:
		return !strings.HasPrefix(p, "/api/") && !strings.HasPrefix(p, "/debug/")
	}
}

func tooLong(what string, n, limit int) *problem.Problem {
	return &problem.Problem{Status: http.StatusRequestURITooLong, Title: what + " is too long",
		Detail: fmt.Sprintf("%d bytes exceeds the limit of %d", n, limit), Next: "shorten the URL"}
}

// allowedHost reports whether the request's Host header is acceptable. IP addresses always are,
// because DNS rebinding needs a name. Health checks accept any name, because probes use many and
// learn nothing.
func (s *Server) allowedHost(r *http.Request) bool {
	if r.URL.Path == "/healthz" || r.URL.Path == "/readyz" {
		return true
	}
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.Trim(strings.ToLower(strings.TrimSuffix(host, ".")), "[]")
	return s.hosts["*"] || s.hosts[host] || net.ParseIP(host) != nil
}

// isLocal reports whether a request comes from a loopback address and shows no sign of a proxy. HTTP/1.0 counts as
// such a sign, because by default nginx uses it and adds no forwarding header.
func isLocal(r *http.Request) bool {
	for name := range r.Header {
		if strings.HasPrefix(name, "X-Forwarded-") || name == "Forwarded" || name == "X-Real-Ip" || name == "Via" {
			return false
		}
	}
	return sources.AddrOf(r).IsLoopback() && r.ProtoAtLeast(1, 1)
}

// recoverPanic turns a panic into a 500 response. Only the log gets the details and the stack trace.
func (s *Server) recoverPanic(w http.ResponseWriter, r *http.Request) {
	p := recover()
	if p == nil {
		return
	}
	if p == http.ErrAbortHandler {
		panic(p)
	}
	s.o.Log.Error("console: request panicked", "id", audited.RequestIDOf(r), "path", problem.Clip(r.URL.Path), "panic", problem.Clip(fmt.Sprint(p)),
		"stack", string(debug.Stack()))
	s.writeProblem(w, r, &problem.Problem{Status: http.StatusInternalServerError, Title: "internal error",
		Detail: "the node's log has the cause under this request ID", Next: "report this as a bug"})
}
