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

// Limits of an export. One that ends at them says so in its last line.
const (
	exportMax      = 100_000   // letters
	exportBytesMax = 256 << 20 // of what is written
	exportFlush    = 500       // letters between two flushes
)

// exportFormats are the forms of a file.
var exportFormats = []string{"csv", "json", "jsonl", "xlsx"}

// exportLetters answers with a group's dead letters as a file, letter by letter as they are read.
func (s *Server) exportLetters(c echo.Context) error {
	p := paramsOf(c)
	f, format := p.letters(), p.text("format")
	bodies, stories := p.text("bodies") == "1" || format == "json", p.text("stories") == "1"
	switch {
	case !slices.Contains(exportFormats, format):
		p.fail(badParam("format", format, strings.Join(exportFormats, ", ")))
	case stories && format != "jsonl":
		p.fail(badParam("stories", "1", "with format jsonl"))
	}
	_, w, err := s.walkLetters(c, p, nil)
	if err != nil {
		return err
	}
	startDownload(c, "dead-letters."+format)
	e := &export{walk: w, filter: f, out: bufio.NewWriter(c.Response()), max: exportMax, bytesMax: exportBytesMax}
	if groups := s.omitted(); groups != "" {
		e.omits = "this node holds no replica of " + groups + "; export from a node that does"
	}
	if bodies {
		e.body = func(ctx context.Context, d *inspect.DeadLetter) message.View { return s.letterBody(ctx, d) }
	}
	if stories {
		e.story = s.letterStory
	}
	e.form(format)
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

// startDownload sends the headers of a file that is streamed. The caller sets api.TruncatedTrailer at the end.
func startDownload(c echo.Context, name string) {
	h := c.Response().Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no")
	h.Set("Trailer", api.TruncatedTrailer)
	c.Response().WriteHeader(http.StatusOK)
}

// letterBody finds a letter's bytes; nil: retention took them.
func (s *Server) letterBody(ctx context.Context, d *inspect.DeadLetter) message.View {
	for _, raw := range s.o.Broker.MessagesAt(ctx, d.Position) {
		if v, err := message.Parse(raw); err == nil && v.QueueOffset() == d.Offset &&
			strings.HasSuffix(string(v.Topic()), "%"+d.Group) {
			return v
		}
	}
	return nil
}

// export writes letters in a form.
type export struct {
	walk      *letterWalk
	filter    letterFilter
	out       *bufio.Writer
	flush     func() error
	body      func(context.Context, *inspect.DeadLetter) message.View // nil: bodies are not wanted
	story     func(context.Context, *inspect.DeadLetter) any          // nil: stories are not wanted
	max       int
	bytesMax  int64
	written   int64
	omits     string // why the file is incomplete even if it reaches the last dead letter
	truncated string // why the file ends early; empty if it is complete

	begin func() error
	write func(l *exported) error
	end   func(text string) error // says why it ends before the last letter; "": it does not
}

// exported is a letter with what was asked for besides.
type exported struct {
	*inspect.DeadLetter
	stored message.View // nil: not asked for, or retention took it
	story  any
}

func (e *export) run(ctx context.Context) error {
	if err := e.begin(); err != nil {
		return err
	}
	for n := 0; ; {
		d, ok, err := e.walk.next()
		if err != nil {
			return e.cut(fmt.Sprintf("%d letters are written; reading the next one failed: %s", n, clip(err.Error())))
		}
		if !ok {
			return e.cut(e.omits)
		}
		if !e.filter.match(&d) {
			continue
		}
		if why := e.over(ctx, n); why != "" {
			return e.cut(why)
		}
		l := exported{DeadLetter: &d}
		if e.body != nil {
			l.stored = e.body(ctx, &d)
		}
		if e.story != nil {
			l.story = e.story(ctx, &d)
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

// over says which limit the next letter would pass; "": none.
func (e *export) over(ctx context.Context, n int) string {
	switch {
	case n >= e.max:
		return fmt.Sprintf("truncated after %d letters, which is the limit; %d are kept", n, e.walk.total)
	case e.written >= e.bytesMax:
		return fmt.Sprintf("truncated after %d letters: the file has reached its limit of %d bytes", n, e.bytesMax)
	case errors.Is(context.Cause(ctx), errSignedOut):
		return fmt.Sprintf("truncated after %d letters: %v", n, errSignedOut)
	case ctx.Err() != nil:
		return fmt.Sprintf("truncated after %d letters: it took longer than %v", n, streamTimeout)
	}
	return ""
}

func (e *export) cut(why string) error {
	e.truncated = why
	if err := e.end(why); err != nil {
		return err
	}
	return e.flush()
}
