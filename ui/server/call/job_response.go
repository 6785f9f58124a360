package call

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"strings"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// RespondToJob responds with the JSON that work returns. If the client asks for a job, the response is a stream of
// api.JobLine. Its header is sent with the first line, so an earlier error keeps its HTTP status.
func (c *Call) RespondToJob(work func() ([]byte, error)) error {
	if !asksForJob(c.Request) {
		result, err := work()
		if err != nil {
			return c.suggestJob(err)
		}
		return WriteJSON(c.Echo, result)
	}
	out := jobWriter{c: c}
	stop := every(jobTick, func() {
		if p := c.job.progress.Load(); p != nil {
			_ = out.send(api.JobLine{Progress: p}) // a failed write cancels the request's context
		}
	})
	defer stop()
	var last api.JobLine
	err := c.runJob(func() (err error) {
		last.Result, err = work()
		return err
	})
	stop()
	if err != nil {
		if out.w == nil {
			return err
		}
		last = api.JobLine{Problem: ReportProblem(c.Log, c.Request, err)}
	}
	if err := out.send(last); err != nil && c.Request.Context().Err() == nil {
		return err
	}
	return nil
}

// asksForJob reports whether MediaLines comes first in the Accept header. A later position does not count, because
// generated clients list every media type of an operation.
func asksForJob(r *http.Request) bool {
	first, _, _ := strings.Cut(r.Header.Get("Accept"), ",")
	media, _, _ := mime.ParseMediaType(first)
	return media == MediaLines && r.Method != http.MethodHead
}

// suggestJob adds a hint about jobs to err if the request reached its usual time limit.
func (c *Call) suggestJob(err error) error {
	if ctx := c.job.attempt; !errors.Is(err, context.DeadlineExceeded) && (ctx == nil || ctx.Err() != context.DeadlineExceeded) {
		return err
	}
	p := *problem.ProblemOf(err)
	p.Next += "; to run it as a job with more time, send the header Accept: " + MediaLines
	return &p
}

// A jobWriter writes the lines of a job, compressed if the client accepts that.
type jobWriter struct {
	c *Call
	w io.Writer // nil before the first line
}

func (o *jobWriter) send(line api.JobLine) error {
	response := o.c.Echo.Response()
	if o.w == nil {
		o.w = partWriter{o.c}
		if AcceptsGzip(o.c.Request) {
			response.Header().Set("Content-Encoding", "gzip")
			o.w, _ = gzip.NewWriterLevel(o.w, gzip.BestSpeed) // only an invalid level fails
		}
		o.c.startParts(MediaLines)
	}
	err := json.NewEncoder(o.w).Encode(line)
	if z, ok := o.w.(*gzip.Writer); ok && line.Progress != nil {
		err = errors.Join(err, z.Flush())
	} else if ok {
		err = errors.Join(err, z.Close())
	}
	return errors.Join(err, http.NewResponseController(response).Flush())
}
