package server

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/signin"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Server is the console's http.Handler. Serve it with [HTTPServer] to get suitable timeouts.
type Server struct {
	o          sources.Options
	hosts      map[string]bool // accepted host names
	handler    http.Handler
	router     *echo.Echo
	static     *static
	operations map[string]*Operation // by method and route
	auth       *signin.Authenticator
	call.Shared
}

// New returns a Server and starts its sampler.
func New(o sources.Options) (*Server, error) {
	s, err := newServer(o)
	if err != nil {
		return nil, err
	}
	s.startSampler()
	return s, nil
}

func (s *Server) startSampler() { s.Tasks.Start(s.Sampler.Run) }

func newServer(o sources.Options) (*Server, error) {
	if o.Broker == nil {
		return nil, errors.New("console: Options.Broker is required")
	}
	if o.People != nil && o.Registry == nil {
		return nil, errors.New("console: Options.People needs Options.Registry")
	}
	if o.ReadTrail == nil {
		o.ReadTrail = func(trail.Scope) trail.Reader { return notrail.NoTrail{} }
	}
	if o.Registry == nil {
		o.Registry = sources.NoRegistry{}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{hosts: hostNames(o.Hosts)}
	s.Tasks = cached.NewTaskGroup()
	s.auth = signin.NewAuthenticator(&o, s.Tasks)
	s.o = o
	s.Events = &cached.EventCaches{ReadTrail: o.ReadTrail, Tasks: s.Tasks}
	s.Schemas = bodies.NewSchemas(o.Registry.Current)
	s.Requests, s.LiveStreams = call.NewSlots("concurrent requests", call.MaxRequests), call.NewSlots("live streams", call.MaxSubscribers)
	s.LongJobs = call.NewSlots("long jobs", call.MaxLongJobs)
	heavy := min(cmp.Or(o.HeavyQueryLimit, call.MaxHeavyQueries), call.MaxHeavyQueries)
	s.Queries, s.HeavyQueries = call.NewSlots("concurrent trail queries", call.MaxQueries), call.NewSlots("large queries", heavy)
	s.Waits = call.NewSlots("requests that wait for an outcome", call.MaxWaits)
	s.BodySearches = call.NewSlots("concurrent searches inside bodies", call.MaxBodySearches)
	if o.Flow == nil {
		o.Flow = func() inspect.Flow {
			n := o.Broker.InspectNode()
			return inspect.Flow{MessagesIn: n.MessagesIn, MessagesOut: n.MessagesOut, BytesIn: n.BytesIn,
				BytesOut: n.BytesOut}
		}
	}
	if o.Backlog == nil {
		o.Backlog = func() int64 { return inspect.LagOf(o.Broker.InspectGroups()) }
	}
	s.Sampler = call.NewLive(o.Broker, o.Flow, o.Backlog, o.ReadTrail(trail.Everything))
	if o.Static != nil {
		var err error
		s.static, err = newStatic(o.Static, o.BasePath)
		if err != nil {
			return nil, err
		}
	}
	if err := s.route(); err != nil {
		return nil, err
	}
	s.handler = withBasePath(o.BasePath, s.guard(http.NewCrossOriginProtection().Handler(s.router)))
	return s, nil
}

// Close stops the sampler and ends all streams. Call it before http.Server.Shutdown, which would
// wait for the streams.
func (s *Server) Close() error {
	s.Tasks.Close()
	return nil
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// HTTPServer returns a server for h with timeouts for slow and idle clients. It has no write
// timeout, because handlers set their own deadlines and streams need longer ones.
func HTTPServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 64 << 10, // a message key in the path may be long
	}
}

// observed reports each response of h to Options.Served. It handles errors itself, because the
// status is known only afterward.
func (s *Server) observed(h echo.HandlerFunc) echo.HandlerFunc {
	if s.o.Served == nil {
		return h
	}
	return func(c echo.Context) error {
		began, status := time.Now(), http.StatusInternalServerError // the status if h panics
		defer func() { s.o.Served(began, c.Request().Method, c.Path(), status) }()
		if err := h(c); err != nil {
			c.Error(err)
		}
		status = c.Response().Status
		return nil
	}
}

// debug registers the pprof endpoints. Profiles can reveal memory contents, so they are served only
// to local clients, and never if sign-in is required.
func (s *Server) debug(e *echo.Echo) {
	localOnly := func(h http.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if s.o.People != nil || !isLocal(c.Request()) {
				return problem.NotFound("no such page", c.Request().URL.Path)
			}
			h(c.Response(), c.Request())
			return nil
		}
	}
	e.GET("/debug/pprof/*", localOnly(pprof.Index))
	e.GET("/debug/pprof/profile", localOnly(pprof.Profile))
	e.GET("/debug/pprof/trace", localOnly(pprof.Trace))
	e.GET("/debug/pprof/symbol", localOnly(pprof.Symbol))
}

// hostNames returns the set of accepted host names.
func hostNames(more []string) map[string]bool {
	names := map[string]bool{"localhost": true}
	if own, err := os.Hostname(); err == nil {
		names[strings.ToLower(own)] = true
	}
	for _, n := range more {
		names[hostName(n)] = true
	}
	return names
}

// hostName reduces a host name, host:port or URL to the name.
func hostName(text string) string {
	if _, rest, ok := strings.Cut(text, "://"); ok {
		text = rest
	}
	text, _, _ = strings.Cut(strings.TrimSpace(text), "/")
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	return strings.ToLower(strings.TrimSuffix(text, "."))
}
