package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
)

// Limits of an export. An export that reaches one reports that in its last record.
const (
	maxExportLetters = 100_000   // dead letters
	maxExportBytes   = 256 << 20 // size of the file
	exportFlush      = 500       // dead letters between flushes
)

// exportFormats lists the supported file formats.
var exportFormats = []string{"csv", "json", "jsonl", "xlsx"}

// exportLetters streams a group's dead letters as a file.
func (s *deadLetterService) exportLetters(c echo.Context) error {
	p := paramsOf(c)
	f, format := p.letterFilter(), p.text("format")
	bodies, lifecycles := p.text("bodies") == "1" || format == "json", p.text("stories") == "1"
	switch {
	case !slices.Contains(exportFormats, format):
		p.fail(badParam("format", format, oneOf(exportFormats...)))
	case lifecycles && format != "jsonl":
		p.fail(badParam("stories", "1", "format to be jsonl"))
	}
	_, w, err := s.walkLetters(c, p, nil)
	if err != nil {
		return err
	}
	startDownload(c, "dead-letters."+format)
	e := &export{walk: w, filter: f, out: bufio.NewWriter(c.Response()), max: maxExportLetters, maxBytes: maxExportBytes}
	if groups := omittedGroups(s.omitted); groups != "" {
		e.omits = "this node holds no replica of " + groups + "; export from a node that does"
	}
	if bodies {
		e.body = func(ctx context.Context, d *inspect.DeadLetter) message.View { return s.store.letterBody(ctx, d) }
	}
	if lifecycles {
		e.lifecycle = s.letterLifecycle
	}
	e.setFormat(format)
	flush := e.flush
	e.flush = func() error {
		_ = http.NewResponseController(c.Response()).SetWriteDeadline(time.Now().Add(writeTimeout))
		return flush()
	}
	ctx, cancel := context.WithTimeout(c.Request().Context(), streamTimeout)
	defer cancel()
	err = e.run(ctx)
	c.Response().Header().Set(api.TruncatedTrailer, url.QueryEscape(e.truncated))
	return err
}

// startDownload sends the headers of a streamed file. The caller sets api.TruncatedTrailer at the end.
func startDownload(c echo.Context, name string) {
	h := c.Response().Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no")
	h.Set("Trailer", api.TruncatedTrailer)
	c.Response().WriteHeader(http.StatusOK)
}

// letterBody returns a dead letter's stored message, or nil if retention has deleted it.
func (s *messageStore) letterBody(ctx context.Context, d *inspect.DeadLetter) message.View {
	for _, raw := range s.broker.MessagesAt(ctx, d.Position) {
		if v, err := message.Parse(raw); err == nil && v.QueueOffset() == d.Offset &&
			strings.HasSuffix(string(v.Topic()), "%"+d.Group) {
			return v
		}
	}
	return nil
}

// export writes dead letters in one file format.
type export struct {
	walk      *letterWalk
	filter    letterFilter
	out       *bufio.Writer
	flush     func() error
	body      func(context.Context, *inspect.DeadLetter) message.View // nil unless bodies were requested
	lifecycle func(context.Context, *inspect.DeadLetter) any          // nil unless lifecycles were requested
	max       int
	maxBytes  int64
	written   int64
	omits     string // why the file is incomplete even if it reaches the last dead letter
	truncated string // why the file ends early; empty if it is complete

	begin func() error
	write func(l *exported) error
	end   func(text string) error // text is the reason for truncation, or "" if the file is complete
}

// exported is a dead letter with the optional data that was requested.
type exported struct {
	*inspect.DeadLetter
	stored    message.View // nil if not requested or no longer stored
	lifecycle any
}

func (e *export) run(ctx context.Context) error {
	if err := e.begin(); err != nil {
		return err
	}
	for n := 0; ; {
		d, ok, err := e.walk.next()
		if err != nil {
			return e.finish(fmt.Sprintf("truncated after %d dead letters: cannot read the next one: %s", n, clip(err.Error())))
		}
		if !ok {
			return e.finish(e.omits)
		}
		if !e.filter.match(&d) {
			continue
		}
		if reason := e.limitReached(ctx, n); reason != "" {
			return e.finish(reason)
		}
		d = redacted(ctx, d)
		l := exported{DeadLetter: &d}
		if e.body != nil {
			l.stored = e.body(ctx, &d)
		}
		if e.lifecycle != nil {
			if l.lifecycle = e.lifecycle(ctx, &d); l.lifecycle != nil {
				l.lifecycle = redacted(ctx, l.lifecycle)
			}
		}
		if err := e.write(&l); err != nil {
			return err
		}
		n++
		if n%exportFlush == 0 {
			if err := e.flush(); err != nil {
				return err
			}
		}
	}
}

// limitReached returns the reason why the export must stop after n dead letters, or "" if it can continue.
func (e *export) limitReached(ctx context.Context, n int) string {
	switch {
	case n >= e.max:
		return fmt.Sprintf("truncated at the limit of %d dead letters; %d are stored", n, e.walk.total)
	case e.written >= e.maxBytes:
		return fmt.Sprintf("truncated after %d dead letters: the file reached its limit of %d bytes", n, e.maxBytes)
	case errors.Is(context.Cause(ctx), errSignedOut):
		return fmt.Sprintf("truncated after %d dead letters: %v", n, errSignedOut)
	case ctx.Err() != nil:
		return fmt.Sprintf("truncated after %d dead letters: the export timed out after %v", n, streamTimeout)
	}
	return ""
}

func (e *export) finish(reason string) error {
	e.truncated = reason
	if err := e.end(reason); err != nil {
		return err
	}
	return e.flush()
}
