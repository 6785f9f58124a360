package call

import (
	"compress/gzip"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/base/fill"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// ReportProblem logs a request's error, and converts it to the problem that is sent to the client.
func ReportProblem(log *slog.Logger, r *http.Request, err error) *api.Problem {
	p := problem.ProblemOf(err)
	audited.AuditOf(r).Problem = p
	level := log.Debug
	if p.Status >= 500 {
		level = log.Warn
	}
	level("console: request failed", "id", audited.RequestIDOf(r), "path", problem.Clip(r.URL.Path), "status", p.Status,
		"err", problem.Clip(err.Error()), "cause", problem.CauseText(p.Cause))
	fields := parse.FieldErrors(err)
	for i := range fields {
		fields[i].Detail = problem.HideTokens(fields[i].Detail)
	}
	return &api.Problem{Type: "about:blank", Title: p.Title, Status: p.Status, Detail: p.Detail, Next: p.Next,
		ID: audited.RequestIDOf(r), Fields: fields, Choice: p.Choice}
}

// minGzipBytes is the size from which a response is compressed.
const minGzipBytes = 4 << 10

// Encode returns v as JSON. Nil slices become empty lists, as the OpenAPI document requires. Keys and tags that the user
// may not read are removed, and text is rendered in the requested locale, unless that is English and v already has it.
func (c *Call) Encode(v any, hasEnglish bool) ([]byte, error) {
	redact := masked.Redactor(c.Ctx)
	return json.Marshal(fill.Copy(v, func(part any) {
		if redact != nil {
			redact(part)
		}
		if !hasEnglish || c.Locale != (catalog.Locale{}) {
			localize(part, c.Locale)
		}
	}))
}

// EncodeResult returns a handler's result as JSON, or its error.
func (c *Call) EncodeResult(v any, err error) ([]byte, error) {
	if err = c.ExplainStop(err); err != nil {
		return nil, err
	}
	return c.Encode(v, true)
}

// WriteJSON responds with encoded JSON.
func WriteJSON(c echo.Context, body []byte) error {
	h := c.Response().Header()
	h.Set("Content-Type", MediaJSON)
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept-Encoding")
	if len(body) < minGzipBytes || !AcceptsGzip(c.Request()) {
		c.Response().WriteHeader(http.StatusOK)
		_, err := c.Response().Write(body)
		return err
	}
	h.Set("Content-Encoding", "gzip")
	c.Response().WriteHeader(http.StatusOK)
	z, err := gzip.NewWriterLevel(c.Response(), gzip.BestSpeed)
	if err != nil {
		return err
	}
	if _, err := z.Write(body); err != nil {
		return err
	}
	return z.Close()
}

func AcceptsGzip(r *http.Request) bool {
	for part := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		name, quality, _ := strings.Cut(strings.TrimSpace(part), ";")
		if strings.EqualFold(strings.TrimSpace(name), "gzip") && strings.TrimSpace(quality) != "q=0" {
			return true
		}
	}
	return false
}
