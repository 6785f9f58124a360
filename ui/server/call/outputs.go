package call

import (
	"bufio"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/ui/api"
)

// A Download is the output of an operation that responds with a file. The handler calls Whole, or calls Start and then
// writes. The sources are masked, but data from elsewhere must pass through Redacted.
type Download struct {
	*bufio.Writer
	c *Call
}

func NewDownload(c *Call) *Download { return &Download{bufio.NewWriter(partWriter{c}), c} }

// Whole sends a file at once.
func (d *Download) Whole(name string, contents []byte) error {
	d.sendHeader(name, "Content-Length", Itoa(len(contents)))
	_, err := d.Write(contents)
	return err
}

func (d *Download) Start(name string) { d.sendHeader(name, "Trailer", api.TruncatedTrailer) }

func (d *Download) sendHeader(name, field, value string) {
	h := d.c.Echo.Response().Header()
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set(field, value)
	d.c.startParts(MediaFile)
}

// Truncated reports in a trailer why the file is incomplete.
func (d *Download) Truncated(reason string) {
	d.c.Echo.Response().Header().Set(api.TruncatedTrailer, url.QueryEscape(reason))
}

// Hint sends advice in a trailer, unless text is empty.
func (d *Download) Hint(text string) {
	if text != "" {
		d.c.Echo.Response().Header().Set(http.TrailerPrefix+api.HintTrailer, url.QueryEscape(text))
	}
}

// A Stream is the output of an operation that responds with JSON lines or server-sent events.
type Stream[T any] struct {
	c         *Call
	mediaType string
}

func NewStream[T any](c *Call, mediaType string) *Stream[T] { return &Stream[T]{c, mediaType} }

// Start sends the header, and reports whether the client wants more.
func (s *Stream[T]) Start() bool {
	s.c.startParts(s.mediaType)
	if s.c.Request.Method == http.MethodHead {
		return false
	}
	return s.mediaType != MediaEvents || s.write([]byte("retry: 2000\n\n")) == nil
}

func (s *Stream[T]) Send(v *T) error {
	text, err := s.c.Encode(v, false)
	if err != nil {
		return err
	}
	if s.mediaType == MediaEvents {
		text = slices.Concat([]byte("event: tick\ndata: "), text, []byte("\n"))
	}
	return s.write(append(text, '\n'))
}

func (s *Stream[T]) write(part []byte) error {
	if _, err := (partWriter{s.c}).Write(part); err != nil {
		return err
	}
	return http.NewResponseController(s.c.Echo.Response()).Flush()
}

// startParts sends the header of a response that is written in parts.
func (c *Call) startParts(mediaType string) {
	h := c.Echo.Response().Header()
	h.Set("Content-Type", mediaType)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // disable buffering in nginx
	c.Echo.Response().WriteHeader(http.StatusOK)
}

// A partWriter allows the client WriteTimeout for reading each part.
type partWriter struct{ c *Call }

func (w partWriter) Write(part []byte) (int, error) {
	w.c.AllowWriting(0)
	if w.c.job.isExport { // HTTP/2 resets a stream at its deadline, even while the handler is computing the next part
		defer w.c.AllowWriting(JobTimeout)
	}
	return w.c.Echo.Response().Write(part)
}

// CsvStart makes Excel read a file as UTF-8 rather than in the system's legacy code page.
const CsvStart = "\ufeff"

// WriteCSV writes one row, modifying cells in place. encoding/csv is not used because it rewrites
// line endings inside cells.
func WriteCSV(w io.Writer, cells []string) error {
	for i, cell := range cells {
		cells[i] = SafeCell(cell)
		if strings.ContainsAny(cell, "\",\r\n") || strings.HasPrefix(cell, " ") {
			cells[i] = `"` + strings.ReplaceAll(cells[i], `"`, `""`) + `"`
		}
	}
	_, err := io.WriteString(w, strings.Join(cells, ",")+"\r\n")
	return err
}

// TimeOf converts Unix ms to a time, and 0 to the zero time.
func TimeOf(millis int64) time.Time {
	if millis <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

func FormatInt(n int64) string { return strconv.FormatInt(n, 10) }

// Iso formats Unix ms in ISO 8601, and 0 as "".
func Iso(millis int64) string {
	if millis <= 0 {
		return ""
	}
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}

// SafeCell prefixes an apostrophe to text that a spreadsheet would run as a formula.
func SafeCell(text string) string {
	if text != "" && strings.ContainsRune("=+-@\t\r", rune(text[0])) {
		return "'" + text
	}
	return text
}

// The media types of responses. A redirect has none.
const (
	MediaJSON   = "application/json"
	MediaFile   = "application/octet-stream"
	MediaLines  = "application/x-ndjson"
	MediaEvents = "text/event-stream"
)

func Itoa(n int) string { return strconv.Itoa(n) }
