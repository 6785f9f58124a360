package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// session is a chDB connection together with its current settings.
type session struct {
	conn     *connection
	base     []setting // settings that it was opened with
	now      map[string]string
	database string
	asked    []setting // by the last request
	spent    bool      // must not be reused
}

// exec runs an internal statement.
func (s *session) exec(sql string) error {
	r := s.conn.query(sql, "Null", nil)
	defer r.free()
	return r.err()
}

// endFailedStatement makes the library release a statement that has failed. It keeps a failed stream in the process list until the
// session runs another statement, and an idle session may not get one.
func (s *session) endFailedStatement() {
	if !s.spent && s.exec("SELECT 1") != nil {
		s.spent = true
	}
}

// use makes the database current.
func (s *session) use(database string) error {
	if database == s.database {
		return nil
	}
	if err := s.exec("USE " + identifier(database)); err != nil {
		return err
	}
	s.database = database
	return nil
}

// set applies the base settings and a request's settings, and resets those left by earlier
// requests. It sends only the differences, because each statement takes a millisecond or two and
// similar requests use the same settings. Resets come first, because a reset setting may be an
// alias of a requested one.
func (s *session) set(asked []setting) error {
	want := make(map[string]string, len(s.base)+len(asked))
	for _, v := range slices.Concat(s.base, asked) {
		want[v.name] = v.value
	}
	var changes, back []string
	for name, value := range want {
		if now, ok := s.now[name]; !ok || now != value {
			changes = append(changes, name+" = "+quote(value))
		}
	}
	for name := range s.now {
		if _, ok := want[name]; !ok {
			back = append(back, name+" = DEFAULT")
		}
	}
	for _, list := range [][]string{back, changes} {
		if len(list) == 0 {
			continue
		}
		slices.Sort(list)
		if err := s.exec("SET " + strings.Join(list, ", ")); err != nil {
			s.spent = true // its settings are now unknown
			return err
		}
	}
	s.now, s.asked = want, asked
	return nil
}

// sticky lists the settings that cannot be reset once they are set.
var sticky = []string{"readonly", "allow_ddl"}

// stuck reports whether the session has a setting that cannot be reset.
func (s *session) stuck() bool {
	return slices.ContainsFunc(sticky, func(name string) bool { _, set := s.now[name]; return set })
}

// setting is one ClickHouse setting of a request.
type setting struct{ name, value string }

// pool holds the sessions of a front end. Sessions are opened in advance and reused, because every connect
// briefly removes Go's signal handlers (see library.connect). A spent session is replaced on demand.
type pool struct {
	open  func() (*session, error)
	inUse chan struct{} // has an element for each session that is taken
	wait  time.Duration

	mu   sync.Mutex
	idle []*session // least recently used first
}

// newPool creates a pool of size sessions. If lazy is set, they are opened on first use.
func newPool(size int, wait time.Duration, lazy bool, open func() (*session, error)) (*pool, error) {
	p := &pool{open: open, inUse: make(chan struct{}, size), wait: wait}
	for !lazy && len(p.idle) < size {
		s, err := open()
		if err != nil {
			p.close()
			return nil, err
		}
		p.idle = append(p.idle, s)
	}
	return p, nil
}

// take returns a session, waiting at most p.wait for one. It prefers one that already has the given settings, because changing them takes
// as long as a small query.
func (p *pool) take(ctx context.Context, settings []setting) (*session, error) {
	timer := time.NewTimer(p.wait)
	defer timer.Stop()
	select {
	case p.inUse <- struct{}{}:
	case <-ctx.Done():
		return nil, exceptionf(codeCancelled, "the client is gone: %v", context.Cause(ctx))
	case <-timer.C:
		return nil, exceptionf(codeTooMany, "Too many simultaneous queries: all %d sessions were busy for %v",
			cap(p.inUse), p.wait)
	}
	if s := p.takeIdle(settings); s != nil {
		return s, nil
	}
	s, err := p.open()
	if err != nil {
		<-p.inUse
	}
	return s, err
}

func (p *pool) takeIdle(settings []setting) *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	i := max(0, slices.IndexFunc(p.idle, func(s *session) bool { return slices.Equal(s.asked, settings) }))
	s := p.idle[i]
	p.idle = slices.Delete(p.idle, i, i+1)
	return s
}

// put returns a session to the pool. A session that cannot be reused is closed, and a later take opens its
// replacement.
func (p *pool) put(s *session) {
	defer func() { <-p.inUse }()
	if s.spent || s.stuck() {
		s.conn.close()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, s)
}

// close closes the sessions that are not in use.
func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.idle {
		s.conn.close()
	}
	p.idle = nil
}

// admin is the session for internal queries and KILL. It also keeps the engine running when no
// other session is open.
type admin struct {
	mu struct {
		sync.Mutex
		session *session
	}
}

func (a *admin) exec(sql string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.session.exec(sql)
}

// queryText runs a query and returns its output as text.
func (a *admin) queryText(sql string) (string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.mu.session.conn.query(sql, "TSVRaw", nil)
	defer r.free()
	if err := r.err(); err != nil {
		return "", fmt.Errorf("%s: %w", sql, err)
	}
	return strings.TrimSuffix(string(r.bytes()), "\n"), nil
}
