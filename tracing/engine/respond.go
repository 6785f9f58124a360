package engine

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/ClickHouse/ch-go/compress"
)

// frameBytes is the uncompressed size of a frame. maxBufferedBytes limits a result buffered for
// wait_end_of_query.
const (
	frameBytes       = 1 << 20
	maxBufferedBytes = 64 << 20
)

// response writes an HTTP response. Headers are sent with the first data, so an earlier error can
// set the status. A later error is written into the body between markers, as ClickHouse does.
type response struct {
	w       http.ResponseWriter
	control *http.ResponseController
	frames  *compress.Writer // nil if the response is not compressed
	tag     string
	begun   bool
	held    *bytes.Buffer // buffers the result for wait_end_of_query
}

func (f *front) newResponse(w http.ResponseWriter, q *request) *response {
	a := &response{w: w, control: http.NewResponseController(w), tag: rand.Text()[:16]}
	h := w.Header()
	h.Set("X-ClickHouse-Server-Display-Name", f.name)
	if q == nil {
		return a
	}
	h.Set("X-ClickHouse-Timezone", f.timezone)
	h.Set("X-ClickHouse-Format", q.outputFormat())
	h.Set("X-ClickHouse-Query-Id", q.id)
	h.Set("X-ClickHouse-Exception-Tag", a.tag)
	h.Set("Content-Type", contentType(q.outputFormat()))
	if q.compress != compress.None {
		a.frames = compress.NewWriter(compress.LevelZero, q.compress)
	}
	if q.waitEnd {
		a.held = &bytes.Buffer{}
	}
	return a
}

func contentType(format string) string {
	switch format {
	case "JSON", "JSONCompact", "JSONStrings":
		return "application/json; charset=UTF-8"
	case "JSONEachRow", "JSONLines", "NDJSON":
		return "application/x-ndjson; charset=UTF-8"
	case "CSV", "CSVWithNames":
		return "text/csv; charset=UTF-8"
	case "TabSeparated", "TSV", "TabSeparatedWithNames", "TSVWithNames", "TSVRaw":
		return "text/tab-separated-values; charset=UTF-8"
	}
	return "application/octet-stream"
}

// write sends or buffers data.
func (a *response) write(data []byte) error {
	if a.held == nil {
		return a.send(data)
	}
	if a.held.Len()+len(data) > maxBufferedBytes {
		return exceptionf(396, "the result exceeds the %d bytes that wait_end_of_query can buffer",
			maxBufferedBytes)
	}
	a.held.Write(data)
	return nil
}

func (a *response) send(data []byte) error {
	a.begin()
	_ = a.control.SetWriteDeadline(time.Now().Add(stall))
	if a.frames == nil {
		_, err := a.w.Write(data)
		return err
	}
	for len(data) > 0 {
		n := min(len(data), frameBytes)
		if err := a.frames.Compress(data[:n]); err != nil {
			return err
		}
		if _, err := a.w.Write(a.frames.Data); err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}

func (a *response) begin() {
	if !a.begun {
		a.begun = true
		a.w.WriteHeader(http.StatusOK)
	}
}

// flush sends pending data, so that the client sees the rows of a slow query as they arrive.
func (a *response) flush() {
	if a.held == nil {
		_ = a.control.Flush()
	}
}

// finish completes a successful response.
func (a *response) finish(s summary) error {
	if !a.begun {
		a.w.Header().Set("X-ClickHouse-Summary", fmt.Sprintf(
			`{"read_rows":"%d","read_bytes":"%d","written_rows":"%d","written_bytes":"%d","elapsed_ns":"%d"}`,
			s.rowsRead, s.bytesRead, s.rowsWritten, s.bytesWritten, s.elapsedNanos))
	}
	if a.held != nil && a.held.Len() > 0 {
		return a.send(a.held.Bytes())
	}
	if !a.begun {
		a.w.Header().Set("Content-Length", "0")
		a.begin()
	}
	return nil
}

// waitForBody sets the deadline for the next read of the body. It clears the deadline after the
// body, when reads serve only to detect a disconnect.
func (a *response) waitForBody(more bool) {
	deadline := time.Time{}
	if more {
		deadline = time.Now().Add(stall)
	}
	_ = a.control.SetReadDeadline(deadline)
}

// release clears the deadlines, so that they do not affect the connection's next request.
func (a *response) release() {
	_ = a.control.SetReadDeadline(time.Time{})
	_ = a.control.SetWriteDeadline(time.Time{})
}

// fail ends the response with an exception.
func (a *response) fail(e *Exception) {
	_ = a.control.SetWriteDeadline(time.Now().Add(stall))
	if !a.begun {
		h := a.w.Header()
		h.Del("X-ClickHouse-Exception-Tag")
		h.Set("X-ClickHouse-Exception-Code", strconv.Itoa(e.Code))
		h.Set("Content-Type", "text/plain; charset=UTF-8")
		a.w.WriteHeader(e.status())
		_, _ = a.w.Write([]byte(e.Text + "\n"))
		return
	}
	// Write outside the compressed frames, because clients look for the marker in the raw bytes.
	fmt.Fprintf(a.w, "\r\n__exception__\r\n%s\r\n%s\n%d %s\r\n__exception__\r\n", a.tag, e.Text, len(e.Text)+1, a.tag)
}
