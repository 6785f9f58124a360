package server

import (
	"encoding/json"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// handleError is echo's error handler.
func (s *Server) handleError(err error, c echo.Context) {
	if c.Response().Committed {
		s.o.Log.Warn("console: response interrupted", "id", audited.RequestIDOf(c.Request()), "path", problem.Clip(c.Request().URL.Path),
			"err", problem.Clip(err.Error()))
		return
	}
	s.writeProblem(c.Response(), c.Request(), err)
}

// writeProblem logs err and responds with it as a problem.
func (s *Server) writeProblem(w http.ResponseWriter, r *http.Request, err error) {
	p := call.ReportProblem(s.o.Log, r, err)
	body, _ := json.Marshal(p)
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	h.Del("Content-Disposition")
	h.Del("Content-Encoding")
	switch p.Status {
	case http.StatusMethodNotAllowed:
		h.Set("Allow", "GET, HEAD")
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		h.Set("Retry-After", "2")
	}
	w.WriteHeader(p.Status)
	_, _ = w.Write(append(body, '\n'))
}
