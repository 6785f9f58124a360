package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// exportReport returns a check report as a file.
func (s *checkService) exportReport(c echo.Context) error {
	r, _, err := s.findReport(c)
	if err != nil {
		return err
	}
	p := paramsOf(c)
	format := p.text("format")
	if format != "xlsx" && format != "json" {
		p.fail(badParam("format", format, "xlsx or json"))
	}
	if p.err != nil {
		return p.err
	}
	h := c.Response().Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="check-%s.%s"`, r.ID, format))
	h.Set("Cache-Control", "no-store")
	c.Response().WriteHeader(http.StatusOK)
	if format == "json" {
		e := json.NewEncoder(c.Response())
		e.SetIndent("", "  ")
		return e.Encode(r)
	}
	return reportSheets(xlsx.New(c.Response()), r)
}

// reportSheets writes a report as three sheets: check results, consumers and subscriptions.
func reportSheets(w *xlsx.Writer, r *groups.Report) error {
	if err := w.Sheet("Check", "group", "at", "item", "verdict", "number", "found", "do first"); err != nil {
		return err
	}
	for i := range r.Items {
		it := &r.Items[i]
		err := w.Row(r.Group, time.UnixMilli(r.At), it.Code, it.Verdict, it.Number, it.Found.Text, it.Next.Text)
		if err != nil {
			return err
		}
	}
	if err := w.Sheet("Members", "client ID", "address", "language", "version", "consume type", "is pop", "is faulted",
		"problems", "message accumulation", "deadlock", "deadlocked threads", "stack", "not answered"); err != nil {
		return err
	}
	for i := range r.Members {
		m := &r.Members[i]
		err := w.Row(m.ClientID, m.Addr, m.Language, m.Version, m.ConsumeType, m.Pops, m.Faulted,
			strings.Join(m.Problems, ", "), m.Backlog, m.Deadlock, strings.Join(m.Blocked, "\n"), m.Threads, m.NoResponse)
		if err != nil {
			return err
		}
	}
	if err := w.Sheet("Subscriptions", "topic", "type", "expression", "members"); err != nil {
		return err
	}
	for i := range r.Subscriptions {
		b := &r.Subscriptions[i]
		if err := w.Row(b.Subscription.Topic, b.Subscription.Type, b.Subscription.Expression, b.Members); err != nil {
			return err
		}
	}
	return w.Close()
}
