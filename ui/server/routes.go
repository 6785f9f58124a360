package server

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// apiPrefix starts the path of each operation.
const apiPrefix = "/api/v1"

// document serves the OpenAPI document, which does not list it.
var document = Operation{"document", "/openapi.json",
	Handler{Method: http.MethodGet, run: func(c *call.Call, _ int64) error { return call.WriteJSON(c.Echo, api.Document) }},
	view, forTeams, masked.Metadata, onlyDenials, ""}

// route creates the router for all paths that the console serves.
func (s *Server) route() error {
	e := echo.New()
	e.HTTPErrorHandler = s.handleError
	s.router, s.operations = e, map[string]*Operation{}
	for _, section := range append(slices.Clip(Sections), Section{Operations: []Operation{document}}) {
		for _, op := range section.Operations {
			if err := s.add(&op); err != nil {
				return err
			}
		}
	}
	e.GET("/healthz", healthz)
	e.GET("/readyz", s.readyz)
	e.GET("/metrics", s.metrics)
	s.debug(e)
	e.Any("/api/*", noSuchEndpoint)
	e.Any("/*", s.page)
	return s.routeManual(e)
}

func noSuchEndpoint(c echo.Context) error {
	problem := problem.NotFound("no such endpoint", c.Request().URL.Path)
	problem.Next = "check the path; if a command sent it, use the command of this node's release"
	return problem
}

func (s *Server) add(op *Operation) error {
	if err := op.check(); err != nil {
		return err
	}
	methods := []string{op.Method}
	if op.Method == http.MethodGet {
		methods = append(methods, http.MethodHead)
	}
	for _, method := range methods {
		s.operations[method+" "+apiPrefix+op.Path] = op
		s.router.Add(method, apiPrefix+op.Path, s.observed(func(c echo.Context) error { return s.serve(op, c) }))
	}
	return nil
}

// A route is the router's match for a request, with the values of its path parameters.
type route struct {
	echo.Context
	op *Operation // nil if the request is not for an operation
}

// routeOf looks a request up before it reaches the router, because its operation determines how it is authenticated and audited.
func (s *Server) routeOf(r *http.Request) route {
	c := s.router.NewContext(r, nil)
	s.router.Router().Find(r.Method, echo.GetPath(r), c)
	return route{c, s.operations[r.Method+" "+c.Path()]}
}

// maxAuditedParams exceeds the number of parameters of any export, and leaves space in a record for the other details.
const maxAuditedParams = 24

// describeRoute sets the kind, action and resource of the request's record from its operation. The kind remains empty if
// only a denial of the request is recorded.
func (s *Server) describeRoute(r route, record *audit.Record) (batch bool) {
	op := cmp.Or(r.op, &Operation{})
	record.Action = audit.ActionRequest
	if op.audit.action != "" && (!op.audit.onlyCommand || record.Via == audit.ViaCLI) {
		record.Kind, record.Action = op.audit.kind, op.audit.action
	} else {
		record.Detail("request", r.Request().Method+" "+r.Path())
	}
	for _, p := range op.Parameters {
		switch value, err := p.inPath(r); {
		case !p.InPath || err != nil:
		case p.resource != "":
			record.Resource = audit.Resource(p.resource, value)
		default:
			record.Detail(p.Name, value)
		}
	}
	if record.Kind != audit.KindExport {
		return op.audit.batch
	}
	query := r.Request().URL.Query() // it identifies the exported data
	names := slices.Sorted(maps.Keys(query))
	for _, name := range names[:min(len(names), maxAuditedParams)] {
		if name == "key" && s.Masks.Of(s.o.Registry.Current()).KeyTopics() != nil { // the audit log is not masked
			record.Detail(name, masking.Mask)
		} else if name != audited.TokenDetail && record.Details[name] == "" { // it must not overwrite a detail that the node set
			record.Detail(name, query.Get(name))
		}
	}
	return false
}

func (s *Server) metrics(c echo.Context) error {
	if s.o.Metrics == nil {
		// Do not fall back to the web application, which a scraper would try to parse.
		return problem.NotFound("metrics are disabled", c.Request().URL.Path)
	}
	s.o.Metrics.ServeHTTP(c.Response(), c.Request())
	return nil
}

// serve enforces an operation's row, and then runs its handler.
func (s *Server) serve(op *Operation, e echo.Context) error {
	r := e.Request()
	c := &call.Call{Options: s.o, Shared: &s.Shared, Ctx: trail.Pin(r.Context()), Request: r, Echo: e, User: sources.UserOf(r),
		Rules: s.o.Registry.Current()}
	defer c.End()
	if err := admit(c, op); err != nil {
		return err
	}
	if c.User != nil && c.User.Restricted {
		c.RestrictToTeam()
	}
	if err := c.ApplyMasking(op.masking); err != nil {
		return err
	}
	c.HideUnreadableIDs()
	c.OpenTrail()
	if err := authorize(c, op); err != nil {
		return err
	}
	var err error
	if c.Locale, err = call.LocaleOf(r.Header); err != nil && op.MediaType != call.MediaFile {
		return err
	}
	response := e.Response()
	response.Before(func() { // only the handler's reads show which groups do not respond
		if groups := sources.OmittedGroups(s.o.Omitted); groups != "" {
			response.Header().Set(api.OmittedHeader, groups)
		}
	})
	if s.o.Registry.Current().Migrating() {
		e.Response().Header().Set(api.MigrationHeader, "true")
	}
	c.Store = &fromlog.MessageStore{Broker: c.Broker, Schemas: c.Schemas}
	if op.needs.changes {
		defer c.Responses.Clear()
	}
	return op.run(c, op.maxBody)
}
