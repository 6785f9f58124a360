package engine

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// front is the front end that serves ClickHouse's HTTP interface using chDB connections.
type front struct {
	name, version, timezone string
	pool                    *pool
	admission               *admission
	admin                   *admin
	readonly                bool
	limits                  ReadOnlyLimits
	outside                 map[string]bool // functions that the read-only socket forbids
	running                 *atomic.Uint64  // statement counter for KILL, shared by both front ends
	readers                 *readGate       // shared by both front ends
	log                     *slog.Logger
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/ping":
		f.ping(w)
	case readersPath:
		if f.readonly {
			http.NotFound(w, r)
			return
		}
		f.readers.ServeHTTP(w, r)
	case "/", "":
		if r.Method != http.MethodPost && r.Method != http.MethodGet {
			w.Header().Set("Allow", "GET, POST")
			http.Error(w, "GET or POST", http.StatusMethodNotAllowed)
			return
		}
		f.query(w, r)
	default:
		http.NotFound(w, r)
	}
}

// ping runs a query, so that a hung engine does not appear healthy.
func (f *front) ping(w http.ResponseWriter) {
	if _, err := f.admin.queryText("SELECT 1"); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, "Ok.\n")
}

func (f *front) query(w http.ResponseWriter, r *http.Request) {
	q, err := readRequest(r)
	a := f.newResponse(w, q)
	defer a.release()
	kind := r.Header.Get(trail.QueryKindHeader)
	defer f.admission.begin(kind)()
	if err == nil && reads(r, q) {
		f.readers.flushWriters(r.Context())
	}
	if err == nil && !f.readonly && edits(r, q) {
		defer f.readers.noteEdit() // also after a failure, which may have had an effect
	}
	if err == nil {
		err = f.admission.run(r.Context(), kind, func() error { return f.run(r.Context(), q, a) })
	}
	if err != nil {
		e := asException(err)
		f.log.Debug("statement failed", "code", e.Code, "error", e.Text)
		a.fail(e)
	}
}

// run runs a statement on a session of the pool.
func (f *front) run(ctx context.Context, q *request, a *response) error {
	isHello := q.text == hello || q.text == shortHello
	if isHello && q.revision > 0 && q.output == "Native" {
		if err := a.write(f.helloBlock(q)); err != nil {
			return err
		}
		return a.finish(summary{})
	}
	s, err := f.take(ctx, q)
	if err != nil {
		return err
	}
	defer f.pool.put(s)
	if err := f.createExternal(ctx, s, q.external); err != nil {
		return err
	}
	n := f.running.Add(1)
	var sum summary
	switch {
	case q.data != nil:
		sum, err = f.insert(ctx, s, q, n, a.waitForBody)
	case q.streams:
		sum, err = f.stream(ctx, s, q, n, a)
	default:
		sum, err = f.whole(ctx, s, q, n, a)
	}
	if err != nil {
		s.endFailedStatement()
		return unmarked(err, n)
	}
	return a.finish(sum)
}

// take returns a session prepared for the request. If preparing fails on a session that still has an
// earlier request's settings, those may be the cause, so it discards that session and tries another.
func (f *front) take(ctx context.Context, q *request) (*session, error) {
	for {
		s, err := f.pool.take(ctx, q.sessionSettings())
		if err != nil {
			return nil, err
		}
		lent := len(s.asked) > 0
		err = f.prepare(s, q)
		if err == nil {
			return s, nil
		}
		s.spent = s.spent || lent
		f.pool.put(s)
		if !lent {
			return nil, err
		}
	}
}

// prepare applies the request's database and settings to the session.
func (f *front) prepare(s *session, q *request) error {
	if q.session {
		s.spent = true // its changes must not outlive the request
	}
	if f.readonly {
		if err := f.restrict(q); err != nil {
			return err
		}
	}
	if err := s.use(q.database); err != nil {
		return err
	}
	if err := s.set(q.sessionSettings()); err != nil || !f.readonly {
		return err
	}
	return s.exec("SET readonly = 1") // last, because it forbids further changes
}

// markOf returns the SQL comment by which KILL finds a statement.
func markOf(n uint64) string { return fmt.Sprintf("/* contrail:%d */", n) }

// unmarked removes the comment of markOf(n) from an error's text, because the client did not write it.
func unmarked(err error, n uint64) error {
	e := asException(err)
	text := strings.ReplaceAll(strings.ReplaceAll(e.Text, " "+markOf(n), ""), markOf(n), "")
	return &Exception{e.Code, text}
}

// whole runs a statement whose result is returned in one piece.
func (f *front) whole(ctx context.Context, s *session, q *request, n uint64, a *response) (summary, error) {
	text := q.text + " " + markOf(n) // appended, so that positions in errors match the client's text
	if q.values {
		text = markOf(n) + " " + q.text // everything after VALUES is data
	}
	defer f.guard(ctx, n)()
	r := s.conn.query(text, q.output, q.params)
	defer r.free()
	if err := r.err(); err != nil {
		return summary{}, err
	}
	if data := r.bytes(); len(data) > 0 {
		return r.summary(), a.write(data)
	}
	return r.summary(), nil
}

// plain runs a statement and discards its output.
func (f *front) plain(ctx context.Context, s *session, q *request, text string, n uint64) (summary, error) {
	defer f.guard(ctx, n)()
	r := s.conn.query(text, "Null", q.params)
	defer r.free()
	return r.summary(), r.err()
}

// stream runs a SELECT and sends the result in chunks.
func (f *front) stream(ctx context.Context, s *session, q *request, n uint64, a *response) (summary, error) {
	defer f.guard(ctx, n)()
	stream := s.conn.stream(q.text+" "+markOf(n), q.output, q.params)
	defer stream.free()
	if err := stream.err(); err != nil {
		return summary{}, err
	}
	for {
		more, err := f.chunk(s, stream, a)
		if err != nil {
			s.conn.cancel(stream)
			return summary{}, err
		}
		if !more {
			return summary{}, nil
		}
		if ctx.Err() != nil {
			s.conn.cancel(stream)
			return summary{}, exceptionf(codeCancelled, "the client is gone: %v", context.Cause(ctx))
		}
	}
}

// streamEnded is the library's error for a fetch after a result without rows, whose only chunk also
// ends the stream.
const streamEnded = "No active streaming query"

func (f *front) chunk(s *session, stream result, a *response) (more bool, err error) {
	chunk := s.conn.fetch(stream)
	defer chunk.free()
	if err := chunk.err(); err != nil {
		if strings.Contains(err.Error(), streamEnded) {
			return false, nil
		}
		return false, err
	}
	data := chunk.bytes()
	if len(data) == 0 {
		return false, nil
	}
	if err := a.write(data); err != nil {
		return false, err
	}
	a.flush()
	return true, nil
}

// guard kills the statement if ctx is canceled before the returned function is called.
func (f *front) guard(ctx context.Context, n uint64) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() { f.kill(n, done) })
	return func() {
		cancel()
		close(done)
	}
}

// killTries limits the attempts to kill a statement, which may not have started yet or may not
// react at once.
const killTries = 100

// kill stops a statement from another session. The engine assigns its own query IDs, so the
// statement is found by its comment.
func (f *front) kill(n uint64, done <-chan struct{}) {
	sql := fmt.Sprintf("KILL QUERY WHERE position(query, 'contrail:%d ' || '*/') > 0 ASYNC", n)
	for try := range killTries {
		select {
		case <-done:
			return
		case <-time.After(time.Duration(try) * 50 * time.Millisecond):
		}
		if err := f.admin.exec(sql); err != nil {
			f.log.Warn("cannot kill an abandoned statement", "error", err)
		}
	}
	f.log.Error("an abandoned statement is still running after repeated kills", "statement", n)
}
