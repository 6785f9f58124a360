package server

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Broker is what the console asks of the broker in this process.
type Broker interface {
	InspectNode() inspect.Node
	InspectTopics() []inspect.Topic
	InspectTopic(name string) (inspect.Topic, bool)
	// InspectLite gives the queues of a lite topic: one of each broker group that has it.
	InspectLite(parent, name string) []inspect.Queue
	// InspectLiteQueue returns a consumer group's position in one lite topic, which InspectGroup omits.
	InspectLiteQueue(broker, group, parent string, queueID int32) (inspect.GroupQueue, bool)
	InspectGroups() []inspect.Group
	InspectGroup(name string) (inspect.Group, bool)
	InspectClients() []inspect.Client
	// InspectClient gives one client with its settings; addr "": of several with the id, the one that was heard last.
	InspectClient(id, addr string) (inspect.ClientDetail, bool)
	// MessagesAt gives the stored bytes of the messages at a log position, one of each broker group that has one there.
	MessagesAt(ctx context.Context, position int64) [][]byte
	// Find gives stored messages by key; unique: by UNIQ_KEY only.
	Find(ctx context.Context, topic, key string, unique bool) ([][]byte, error)
	// Read gives stored messages of a queue from an offset on, at most so many.
	Read(broker, topic string, queue int32, from int64, most int) ([]message.View, error)
}

// Options configure a Server.
type Options struct {
	Broker   Broker
	Flow     func() inspect.Flow   // what all nodes took in and handed out; nil: Broker's own
	Cluster  Cluster               // nil: the cluster cannot be changed
	Operator Operator              // nil: nothing can be done with messages and groups
	Trail    trail.Reader          // nil: no trail is kept
	Alarms   Alarms                // nil: nothing is looked for
	Post     func(trail.Happening) // keeps an event that somebody posted; nil: it cannot be kept
	Reports  Reports               // nil: reports of group checks are not kept
	People   People                // nil: whoever reaches it may use it
	Access   Access                // nil: access control is off
	Static   fs.FS                 // the built page; nil: the API alone
	Metrics  http.Handler          // nil: no /metrics
	// Findings returns the newest result of live diagnosis, or nil. It may be nil itself.
	Findings func() *findings.Report
	// Omitted returns the broker groups of which this node holds no replica. It may be nil.
	Omitted func() []string
	// LocalMetrics serves /metrics to this machine without sign-in.
	LocalMetrics bool
	// names by which browsers may call this, besides addresses, localhost and the machine's own; "*": any
	Hosts []string
	// of a tracing tool's page of one trace, with TracePlaceholder where its ID goes; "": none
	TraceURL string
	// NoChanges says why nothing may be changed through this console; "": it may.
	NoChanges string
	Log       *slog.Logger
	Version   string

	// Served is told of each answer of the API, after it; route is the template, not what was asked for. nil: nobody is
	// told.
	Served func(began time.Time, method, route string, status int)
}

// TracePlaceholder stands for the trace ID in Options.TraceURL.
const TracePlaceholder = "{traceId}"

// Server is the console. It is an http.Handler; HTTPServer makes the server with the right time-outs around it.
type Server struct {
	o         Options
	hosts     map[string]bool
	handler   http.Handler
	static    *static
	sessions  sessions
	posts     []string // paths of what can be changed, as templates
	live      *live
	lately    lately
	members   memberAnswers
	asking    chan struct{} // requests to the trail under way
	serving   chan struct{} // requests under way
	comparing chan struct{} // comparisons under way
	ended     context.Context
	end       context.CancelFunc
	wait      sync.WaitGroup
}

// Requests at a time: askingMax to the trail (a store of two cores is busy with fewer), servingMax of all kinds.
const (
	askingMax  = 16
	servingMax = 256
)

// New returns the console and starts its sampler.
func New(o Options) (*Server, error) {
	s, err := newServer(o)
	if err != nil {
		return nil, err
	}
	s.startSampler()
	return s, nil
}

func (s *Server) startSampler() { s.wait.Go(func() { s.live.run(s.ended) }) }

func newServer(o Options) (*Server, error) {
	if o.Broker == nil {
		return nil, errors.New("console: no broker")
	}
	if o.Trail == nil {
		o.Trail = noTrail{}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{o: o, hosts: hostNames(o.Hosts), asking: make(chan struct{}, askingMax),
		serving: make(chan struct{}, servingMax), comparing: make(chan struct{}, comparingMax)}
	s.ended, s.end = context.WithCancel(context.Background())
	if o.Flow == nil {
		o.Flow = func() inspect.Flow {
			n := o.Broker.InspectNode()
			return inspect.Flow{MessagesIn: n.MessagesIn, MessagesOut: n.MessagesOut, BytesIn: n.BytesIn,
				BytesOut: n.BytesOut}
		}
	}
	s.live = newLive(o.Broker, o.Flow, o.Trail)
	if o.Static != nil {
		var err error
		s.static, err = newStatic(o.Static)
		if err != nil {
			return nil, err
		}
	}
	s.handler = s.guard(http.NewCrossOriginProtection().Handler(s.routes()))
	return s, nil
}

// Close ends the sampler and all streams. Call it before the http.Server's Shutdown, which waits for streams.
func (s *Server) Close() error {
	s.members.mu.Lock()
	s.end()
	s.members.mu.Unlock()
	s.wait.Wait()
	return nil
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// HTTPServer is a server for h with time-outs that a slow or silent client meets. Answers have their own deadlines,
// because streams last longer.
func HTTPServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 64 << 10, // a key in a path may be long
	}
}

// omitted lists the broker groups whose topics, backlog and dead letters this node does not see.
func (s *Server) omitted() string {
	if s.o.Omitted == nil {
		return ""
	}
	return strings.Join(s.o.Omitted(), ", ")
}

// namingOmitted adds api.OmittedHeader to the responses of h.
func (s *Server) namingOmitted(h echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		if groups := s.omitted(); groups != "" {
			c.Response().Header().Set(api.OmittedHeader, groups)
		}
		return h(c)
	}
}

func (s *Server) routes() http.Handler {
	e := echo.New()
	e.HTTPErrorHandler = s.failed
	v1 := e.Group("/api/v1")
	reads := map[string]echo.HandlerFunc{
		"/overview": s.overview, "/node": s.node, "/trail": s.trailStatus, "/topics": s.topics,
		"/topics/:topic": s.topic, "/topics/:topic/tail": s.topicTail,
		"/groups": s.groups, "/groups/:group": s.group, "/clients": s.clients, "/clients/:client": s.client,
		"/cluster": s.cluster, "/messages": s.messages, "/messages/stream": s.messagesStream,
		"/messages/:id": s.message, "/messages/:id/body": s.messageBody, "/messages/:id/raw": s.messageRaw,
		"/scheduled": s.scheduled, "/scheduled/next": s.scheduledNext, "/transactions": s.transactions,
		"/dead-letters/:group":        s.deadLetters,
		"/dead-letters/:group/export": s.exportLetters, "/actions": s.actions, "/session": s.session,
		"/access": s.access, "/access/right": s.accessRight, "/alarms": s.alarms, "/alarms/:id": s.alarm,
		"/happenings": s.happenings, "/rates": s.rates, "/live": s.liveStream, "/openapi.json": s.document,
	}
	maps.Copy(reads, diagnosis{s}.reads())
	for path, h := range reads {
		h = s.told(s.namingOmitted(h))
		v1.GET(path, h)
		v1.HEAD(path, h)
	}
	s.changes(v1)
	e.GET("/healthz", s.healthz)
	e.GET("/readyz", s.readyz)
	e.GET("/metrics", func(c echo.Context) error {
		if s.o.Metrics == nil {
			// not the page: a scraper would try to read it
			return notFound("no metrics are served", c.Request().URL.Path)
		}
		s.o.Metrics.ServeHTTP(c.Response(), c.Request())
		return nil
	})
	s.debug(e)
	e.Any("/api/*", func(c echo.Context) error { return notFound("no such endpoint", c.Request().URL.Path) })
	e.Any("/*", s.page)
	return e
}

// told tells how a request was answered. An error is answered here already, because only then its status is known.
func (s *Server) told(h echo.HandlerFunc) echo.HandlerFunc {
	if s.o.Served == nil {
		return h
	}
	return func(c echo.Context) error {
		began, status := time.Now(), http.StatusInternalServerError // what a panic is answered with
		defer func() { s.o.Served(began, c.Request().Method, c.Path(), status) }()
		if err := h(c); err != nil {
			c.Error(err)
		}
		status = c.Response().Status
		return nil
	}
}

// debug serves profiles, which show what is in memory, to this machine only, and not at all with access control.
func (s *Server) debug(e *echo.Echo) {
	here := func(h http.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if s.o.People != nil || !fromHere(c.Request()) {
				return notFound("no such page", c.Request().URL.Path)
			}
			h(c.Response(), c.Request())
			return nil
		}
	}
	e.GET("/debug/pprof/*", here(pprof.Index))
	e.GET("/debug/pprof/profile", here(pprof.Profile))
	e.GET("/debug/pprof/trace", here(pprof.Trace))
	e.GET("/debug/pprof/symbol", here(pprof.Symbol))
}

func (s *Server) document(c echo.Context) error {
	return s.blob(c, "application/json", api.Document)
}

// healthz says that the process answers; readyz that the broker serves. The trail is not part of it: the broker works
// without.
func (s *Server) healthz(c echo.Context) error { return c.String(http.StatusOK, "ok\n") }

func (s *Server) readyz(c echo.Context) error {
	n := s.o.Broker.InspectNode()
	if n.Stopped != "" {
		return c.String(http.StatusServiceUnavailable, "the broker stopped: "+n.Stopped+"\n")
	}
	for _, g := range n.Groups { // a follower serves, too: it hands on what only the leader can do
		if g.Elsewhere { // restarting this node would neither help that group nor harm it
			continue
		}
		if g.Leader == 0 {
			return c.String(http.StatusServiceUnavailable, "broker group "+g.Name+" has no leader\n")
		}
		if c.QueryParams().Has("caughtUp") && !caughtUp(&g) {
			return c.String(http.StatusServiceUnavailable,
				"this node is behind the leader of broker group "+g.Name+"\n")
		}
	}
	if len(n.Groups) > 0 && !slices.ContainsFunc(n.Groups, func(g inspect.BrokerGroup) bool { return g.Leader != 0 }) {
		return c.String(http.StatusServiceUnavailable, "this node reaches no leader\n")
	}
	return c.String(http.StatusOK, "ready\n")
}

// caughtUp says that this node's member of a group has what the leader has: another node may be restarted.
func caughtUp(g *inspect.BrokerGroup) bool {
	return g.Leads || slices.ContainsFunc(g.Members, func(m inspect.BrokerMember) bool {
		return m.ID == g.Member && m.InStep()
	})
}

// hostNames are the names by which this console may be called.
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

// noTrail answers where no trail is kept.
type noTrail struct{}

const noTrailText = "no trail is kept (trail.engine: off)"

func (noTrail) Search(context.Context, trail.Query) (trail.Matches, error) {
	return trail.Matches{Answer: trail.NotRecorded, Reason: noTrailText,
		Coverage: trail.Uncovered(trail.GapOff, noTrailText)}, nil
}

func (noTrail) Life(context.Context, string) (trail.Life, error) {
	return trail.Life{Answer: trail.NotRecorded, Reason: noTrailText,
		Coverage: trail.Uncovered(trail.GapOff, noTrailText)}, nil
}

func (noTrail) Happenings(context.Context, int64, int64, int, ...string) ([]trail.Happening, error) {
	return nil, errNoTrail
}

func (noTrail) Refusals(context.Context, int64, int64, int, string, string) ([]trail.Happening, error) {
	return nil, errNoTrail
}

func (noTrail) Rates(context.Context, int64, int64, int64, string, string) ([]trail.Rate, error) {
	return nil, errNoTrail
}

func (noTrail) Status() trail.Status { return trail.Status{StoreText: noTrailText} }

var errNoTrail = errors.New(noTrailText)

func (noTrail) Coverage(context.Context, int64, int64) trail.Coverage {
	return trail.Uncovered(trail.GapOff, noTrailText)
}
