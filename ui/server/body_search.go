package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	bodysearch "github.com/contrailmq/contrail/ui/bodies/search"
)

// Limits of searches inside bodies.
const (
	maxBodySearches      = 2 // at the same time on one node
	defaultSearchBytes   = 10 << 30
	defaultSearchTimeout = time.Minute
	maxSearchTimeout     = time.Hour
	searchPause          = 500 * time.Microsecond
)

// Ranges opens the messages that q selects in each broker group. before holds the value of q.Before by broker group.
type Ranges func(ctx context.Context, q inspect.RangeQuery, before map[string]int64) []inspect.Range

// bodySearchService serves searches inside bodies.
type bodySearchService struct {
	ranges  Ranges // may be nil; it is not restricted for team users
	perms   *permissions
	store   *messageStore
	running chan struct{} // semaphore
	tasks   *taskGroup
}

// search streams a search as JSON lines. Closing the connection cancels it.
func (s *bodySearchService) search(c echo.Context) error {
	topic, err := pathParam(c, "topic")
	if err != nil {
		return err
	}
	if err := s.perms.mayRead(c.Request(), []byte(topic)); err != nil {
		return err
	}
	p := paramsOf(c)
	scan, q := p.bodySearch(topic)
	locale, err := localeOf(c)
	if err := cmp.Or(p.err, err); err != nil {
		return err
	}
	if usesKeys.MatchString(p.values.Get("where")) {
		if err := requireKeys(c.Request().Context(), topic); err != nil {
			return err
		}
	}
	if s.ranges == nil {
		_, err := requireOperator(nil)
		return err
	}
	select {
	case s.running <- struct{}{}:
		defer func() { <-s.running }()
	default:
		return &problem{Status: http.StatusServiceUnavailable, Title: "too many concurrent searches inside bodies",
			Detail: "this node's limit of " + itoa(maxBodySearches) + " has been reached", Next: "try again in a moment"}
	}
	ctx, cancel := context.WithCancel(c.Request().Context())
	defer cancel()
	defer context.AfterFunc(s.tasks.ctx, cancel)()
	scan.Ranges = s.ranges(ctx, q, scan.Cursor.Before())
	if !slices.ContainsFunc(scan.Ranges, func(r inspect.Range) bool { return r.Exists || r.Err != nil || r.Unconfirmed }) {
		return notFound("no such topic", topic)
	}
	scan.Schemas, scan.Transform = s.store.schemas, s.transform(ctx, topic)

	// The text and the condition are not recorded, because they often quote the contents that are looked for.
	auditOf(c.Request()).addDetails("from", time.UnixMilli(q.FromMillis).UTC().Format(time.RFC3339),
		"to", time.UnixMilli(q.ToMillis).UTC().Format(time.RFC3339))
	h := c.Response().Header()
	h.Set("Content-Type", "application/x-ndjson")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // disable buffering in nginx
	c.Response().WriteHeader(http.StatusOK)
	if c.Request().Method == http.MethodHead {
		return nil
	}
	err = scan.Run(ctx, func(line *api.BodySearch) error { return writeSearchLine(c, line, locale) })
	if ctx.Err() != nil { // canceling is not a failure, and the client notices that the last line is missing
		return nil
	}
	return err
}

// usesKeys matches a condition that may refer to the variable keys.
var usesKeys = regexp.MustCompile(`(^|[^.\w"'])keys\b`)

// transform returns the request's transform, extended to hide the retries and dead letters that a team user does not see.
func (s *bodySearchService) transform(ctx context.Context, topic string) bodies.Transform {
	transform, t := s.store.transform(ctx, topic), teamOf(ctx)
	if t == nil {
		return transform
	}
	return func(v message.View) message.View {
		if !t.seesMessage(v) {
			return nil
		}
		return transform.Apply(v)
	}
}

func writeSearchLine(c echo.Context, line *api.BodySearch, l catalog.Locale) error {
	control := http.NewResponseController(c.Response())
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout))
	localized := filled(reflect.ValueOf(line), func(part any) { localize(part, l) })
	if err := json.NewEncoder(c.Response()).Encode(localized.Interface()); err != nil {
		return err
	}
	return control.Flush()
}

// bodySearch parses the parameters of a search inside bodies. The caller must open the scan's ranges with q.
func (p *params) bodySearch(topic string) (scan *bodysearch.Scan, q inspect.RangeQuery) {
	query := bodysearch.Query{Text: p.text("text"), MatchCase: p.flag("matchCase"),
		Condition: strings.TrimSpace(p.longText("where", bodysearch.MaxConditionBytes))}
	if query.Text == "" && query.Condition == "" {
		p.fail(badParam("text", "", "the text to find, a condition in where, or both"))
	}
	scan = &bodysearch.Scan{Limit: p.limit(), MaxBytes: p.size("maxBytes", defaultSearchBytes), Pause: searchPause,
		Timeout: p.searchTimeout()}
	var err error
	if scan.Matcher, err = bodysearch.NewMatcher(query); err != nil {
		p.fail(&problem{Status: http.StatusBadRequest, Title: "invalid condition", Detail: clip(err.Error()),
			Next: `write a CEL expression on body, text, properties, tag or keys, such as body.amount > 100 && tag == "paid"`})
	}
	lite := p.text("lite")
	cursor := &scan.Cursor
	cursor.Search = bodysearch.Fingerprint(topic, lite, query)
	if next := strings.TrimSpace(p.longText("next", bodysearch.MaxCursorBytes)); next == "" {
		now := time.Now()
		if cursor.FromMicros, cursor.ToMicros = p.span(now); cursor.FromMicros < now.UnixMicro() {
			cursor.ToMicros = min(cursor.ToMicros, now.UnixMicro()) // the result must not claim to cover the future
		}
	} else if *cursor, err = bodysearch.ParseCursor(next, cursor.Search); err != nil {
		p.fail(badParam("next", next, err.Error()))
	}
	// Store times have only milliseconds, so the range is rounded outward.
	return scan, inspect.RangeQuery{Topic: topic, Lite: lite, FromMillis: cursor.FromMicros / 1000,
		ToMillis: (cursor.ToMicros-1)/1000 + 1}
}

func (p *params) searchTimeout() time.Duration {
	text := p.text("timeout")
	if text == "" {
		return defaultSearchTimeout
	}
	d, err := parse.Duration(text)
	if err != nil || d <= 0 || d > maxSearchTimeout {
		p.fail(badParam("timeout", text, fmt.Sprintf("a duration with a unit, such as 30s, up to %v", maxSearchTimeout)))
	}
	return d
}

// size returns a positive size in bytes, which may have a unit.
func (p *params) size(name string, fallback int64) int64 {
	text := p.text(name)
	if text == "" {
		return fallback
	}
	n, err := parse.Size(text)
	if err != nil || n <= 0 {
		p.fail(badParam(name, text, "a size such as 500MiB"))
	}
	return min(n, 1<<60)
}

// flag returns a boolean parameter, which is false by default.
func (p *params) flag(name string) bool {
	text := strings.ToLower(p.text(name))
	if !slices.Contains([]string{"", "0", "false", "1", "true"}, text) {
		p.fail(badParam(name, text, "1 or 0"))
	}
	return text == "1" || text == "true"
}
