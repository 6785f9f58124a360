package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"reflect"

	"github.com/labstack/echo/v4"
	"golang.org/x/sync/semaphore"

	"github.com/contrailmq/contrail/broker/base/bounded"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const (
	maxRequestValues = 40 * call.MaxBatchEntries // in one request
	maxLargeBodies   = 48 << 20                  // bytes in all running requests that are larger than maxRequestBytes
)

// largeBodies is shared by the whole process, as its memory is.
var largeBodies = semaphore.NewWeighted(maxLargeBodies)

// jsonBody decodes a JSON request body of at most limit bytes. It rejects unknown fields and accepts an empty body.
// Requiring the JSON media type also blocks cross-site requests, because browsers send it only after a CORS preflight,
// which this server never grants.
func jsonBody(c echo.Context, limit int64, into any) error {
	r := c.Request()
	media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || media != "application/json" {
		return &problem.Problem{Status: http.StatusUnsupportedMediaType, Title: "the request body is not JSON",
			Detail: fmt.Sprintf("Content-Type %q: expected application/json", problem.Clip(r.Header.Get("Content-Type"))),
			Next:   "set Content-Type to application/json"}
	}
	if err := reserveBody(r, limit); err != nil {
		return err
	}
	body, err := io.ReadAll(http.MaxBytesReader(c.Response(), r.Body, limit))
	if err != nil {
		return unparsable(fmt.Sprintf("%s (the size limit is %d bytes)", problem.Clip(err.Error()), limit))
	}
	entries := call.MaxBatchEntries
	if _, ok := into.(*api.KeyList); ok {
		entries = 2 * reconcile.MaxKeys // a list may repeat keys
	}
	if err := bounded.JSON(body, entries, maxRequestValues); err != nil {
		return unparsable(err.Error())
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil && !errors.Is(err, io.EOF) {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Type.Kind() == reflect.String {
			return unparsable(fmt.Sprintf("%s must be a string in quotes, not a JSON %s", problem.Clip(wrong.Field), problem.Clip(wrong.Value)))
		}
		return unparsable(problem.Clip(err.Error()))
	}
	audited.AuditOf(r).Decoded(into)
	return nil
}

// reserveBody charges a large body to largeBodies until its request ends. A body of unknown length counts as limit.
func reserveBody(r *http.Request, limit int64) error {
	size := limit
	if r.ContentLength >= 0 {
		size = min(r.ContentLength, limit)
	}
	if size <= maxRequestBytes || r.Context().Done() == nil { // a context that never ends would never release it
		return nil
	}
	if !largeBodies.TryAcquire(size) {
		return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "too many large requests are running",
			Detail: fmt.Sprintf("this one has %d bytes, and the limit for all together is %d", size, maxLargeBodies),
			Next:   "try again in a moment"}
	}
	context.AfterFunc(r.Context(), func() { largeBodies.Release(size) })
	return nil
}

func unparsable(detail string) error {
	return &problem.Problem{Status: http.StatusBadRequest, Title: "cannot parse the request body", Detail: detail,
		Next: "correct the request body"}
}
