package clickhouse

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	chproto "github.com/ClickHouse/ch-go/proto"
)

// driverAdapter changes two things in the requests of clickhouse-go. It passes their deadlines to the server, and it
// replaces the handshake query with one that the embedded engines of all releases support.
type driverAdapter struct {
	*http.Transport
	toEngine bool
}

func (o *Options) adapt(t *http.Transport) driverAdapter {
	return driverAdapter{Transport: t, toEngine: o.Dial != nil}
}

func (a driverAdapter) RoundTrip(r *http.Request) (*http.Response, error) {
	r = limitToDeadline(r)
	if a.toEngine && isHello(r) {
		return a.handshakeWithEngine(r)
	}
	return a.Transport.RoundTrip(r)
}

// serverGrace is how long a statement may outlive its request. The caller then sees its own deadline, and not the server's error.
const serverGrace = 5 * time.Second

// limitToDeadline replaces a statement's time limit with the deadline of its request, if that has one. A server does not stop a
// statement when its client gives up, so retries would otherwise pile up.
func limitToDeadline(r *http.Request) *http.Request {
	deadline, hasDeadline := r.Context().Deadline()
	isStatement := r.Method == http.MethodPost // transport.ping uses GET
	if !hasDeadline || !isStatement {
		return r
	}
	limit := max(time.Until(deadline), 0) + serverGrace
	params := r.URL.Query()
	params.Set("max_execution_time", strconv.Itoa(int(limit.Seconds())))
	r = r.Clone(r.Context())
	r.URL.RawQuery = params.Encode()
	return r
}

// hello is the query that the driver sends when it connects. Engines before 0.7.0 support only shortHello.
const (
	hello      = "SELECT displayName(), version(), revision(), serverTimezone(), toUInt8(getSetting('readonly'))"
	shortHello = "SELECT displayName(), version(), revision(), timezone()"
)

func isHello(r *http.Request) bool {
	if r.ContentLength != int64(len(hello)) || r.GetBody == nil {
		return false
	}
	body, err := r.GetBody()
	if err != nil {
		return false
	}
	defer body.Close()
	query, err := io.ReadAll(body)
	return err == nil && string(query) == hello
}

// columnCountAt is the position of the number of columns in a Native block, after the block's info.
const columnCountAt = 8

// handshakeWithEngine sends shortHello in place of hello, and adds the missing column to the response. Without it, an upgraded
// node could not read or write the trail on a node that has yet to be upgraded. The response must be uncompressed, so
// driverOptions must not turn compression on.
func (a driverAdapter) handshakeWithEngine(r *http.Request) (*http.Response, error) {
	_ = r.Body.Close() // it is in memory
	short, err := http.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), strings.NewReader(shortHello))
	if err != nil {
		return nil, err
	}
	short.Header = r.Header
	resp, err := a.Transport.RoundTrip(short)
	if err != nil || resp.StatusCode != http.StatusOK {
		return resp, err
	}
	defer resp.Body.Close()
	var block chproto.Buffer
	if block.Buf, err = io.ReadAll(resp.Body); err != nil {
		return nil, err
	}
	if len(block.Buf) <= columnCountAt {
		return nil, io.ErrUnexpectedEOF
	}
	block.Buf[columnCountAt]++
	block.PutString("readonly")
	block.PutString("UInt8")
	block.PutBool(false) // the driver's revision has a flag for custom serialization
	block.PutUInt8(0)
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(block.Buf)), int64(len(block.Buf))
	return resp, nil
}
