package server

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// pastTrail has 300 dead letters of the group billing, whose keys look like spreadsheet formulas.
type pastTrail struct {
	*fakeTrail
	err error
}

func (p *pastTrail) Past(_ context.Context, from, to int64) (trail.Past, error) {
	return trail.Past{Coverage: trail.Coverage{FromMicros: from, ToMicros: to, Gaps: p.gaps}}, p.err
}

func (p *pastTrail) Period(context.Context, trail.HistoryQuery, trail.PeriodVisitor) (int64, error) {
	return 0, nil
}

func (p *pastTrail) CountFailures(_ context.Context, _ trail.HistoryQuery, visit func(*trail.Copies) error) error {
	return visit(&trail.Copies{Count: 300, Message: trail.Message{Topic: "%DLQ%billing", OriginTopic: "orders"}})
}

func (p *pastTrail) Failures(_ context.Context, _ trail.HistoryQuery, _ int, visit func(*trail.Copies) error) (err error) {
	for i := 0; err == nil && i < 300; i++ {
		err = visit(&trail.Copies{Count: 1, Message: trail.Message{ID: fmt.Sprint("ID", i), Topic: "%DLQ%billing",
			OriginTopic: "orders", Keys: []string{"=secret()"}, Tag: "secret", AppendedMicros: 1_700_000_000_000_000}})
	}
	return err
}

func (*pastTrail) Repeats(context.Context, trail.HistoryQuery, func(*trail.Copies) error) error {
	return nil
}

func reviewConsole(t *testing.T) (*console, *pastTrail) {
	past := &pastTrail{fakeTrail: &fakeTrail{}}
	return newConsole(t, func(o *sources.Options) {
		o.ReadTrail = reading(past)
		o.Findings = func() *findings.Report {
			return &findings.Report{Periods: []findings.Period{{ToMicros: math.MaxInt64}}}
		}
	}), past
}

func TestReviewAndExport(t *testing.T) {
	c, past := reviewConsole(t)
	r := decode[api.Review](t, c.get(t, "/api/v1/review"))
	if len(r.Messages) != api.ReviewMessages || r.Review.Impact[0].DeadLettered != 300 || !r.Review.Complete {
		t.Errorf("%d messages of %+v", len(r.Messages), r.Review)
	}
	w := c.get(t, "/api/v1/review/export?format=csv")
	lines := strings.Split(strings.TrimSpace(w.Body.String()), "\r\n")
	if len(lines) != 301 || lines[1] != "dead-lettered,billing,orders,'=secret(),secret,ID0,2023-11-14T22:13:20.000Z,1,," ||
		w.Result().Trailer.Get(api.TruncatedTrailer) != "" {
		t.Errorf("%d lines, starting with %q", len(lines), lines[:2])
	}
	past.gaps = []trail.Gap{{Code: trail.GapLost, ToMicros: time.Now().UnixMicro()}}
	for _, format := range []string{"csv", "jsonl", "xlsx"} {
		w := c.get(t, "/api/v1/review/export?format="+format)
		if !strings.Contains(w.Result().Trailer.Get(api.TruncatedTrailer), "gap") ||
			format != "xlsx" && !strings.Contains(w.Body.String(), "the trail has a gap") {
			t.Errorf("%s does not report the gap", format)
		}
	}
	r = decode[api.Review](t, c.get(t, "/api/v1/review", api.LanguageHeader, "zh"))
	if r.Review.Complete || !strings.Contains(r.Review.Notes[0].Text, "有一段缺失") {
		t.Errorf("%+v", r.Review)
	}
}

func TestReviewRedactsKeys(t *testing.T) {
	c, _ := reviewConsole(t)
	for _, path := range []string{"/api/v1/review", "/api/v1/review/export?format=jsonl"} {
		ctx := context.WithValue(t.Context(), masked.ReadableKey{}, func(topic string) bool { return topic != "orders" })
		r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil), httptest.NewRecorder()
		r.Host = "localhost"
		c.ServeHTTP(w, r)
		if body := w.Body.String(); !strings.Contains(body, "ID0") || strings.Contains(body, "secret") {
			t.Errorf("%s: %.300s", path, body)
		}
	}
}

func TestReviewErrors(t *testing.T) {
	c, past := reviewConsole(t)
	wantProblem(t, c.get(t, "/api/v1/review?from=2d"), 400, "48h", "24h")
	wantProblem(t, c.get(t, "/api/v1/review?late=soon"), 400, "soon", "30s")
	wantProblem(t, c.get(t, "/api/v1/review?group=biling"), 404, "biling")
	wantProblem(t, c.get(t, "/api/v1/review/export?format=pdf"), 400, "pdf", "xlsx")
	past.err = errors.New("connection refused")
	wantProblem(t, c.get(t, "/api/v1/review"), 503, "connection refused")
	wantProblem(t, newConsole(t, func(o *sources.Options) { o.ReadTrail = nil }).get(t, "/api/v1/review"), 503, "trail.engine")
}
