package signin

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Session limits (OWASP ASVS 5.0, V7).
const (
	SessionIdle     = 30 * time.Minute
	SessionLifetime = 12 * time.Hour
	maxSessions     = 10_000      // whose activity one node remembers
	ticketRenewal   = time.Minute // how old the time of activity in a cookie may get
	MaxEndedPerUser = 32          // beyond this, a sign-out also ends the user's oldest sessions
	maxCookieBytes  = 3800        // browsers allow 4,096, including the name
	SessionCookie   = "contrail-session"
)

const (
	sessionsKind = "sessions"        // in the registry, where the object's name is the user's
	ticketName   = "console session" // to which tickets are sealed; no object with a secret can have this name

	PublishWait     = 2 * time.Second // how long a request waits until the registry has its change
	maxPublications = 256             // that wait for the registry
)

// A ticket is a session. The browser keeps it in a cookie, encrypted with the cluster's key, so every node accepts it and
// signing in needs no quorum.
type ticket struct {
	ID, User, Mark string
	Began, Seen    int64             // Unix ms
	Identity       *sources.Identity `json:",omitempty"`
}

// A sessionRecord is the registry object that invalidates one user's outdated tickets.
type sessionRecord struct {
	Ended     map[string]int64  `json:"ended,omitempty"`     // the start time of each signed-out session, by ID
	EndedUpTo int64             `json:"endedUpTo,omitempty"` // sessions that started at or before this time have ended too
	Identity  *sources.Identity `json:"identity,omitempty"`  // from the latest sign-in at the identity provider
	SignedIn  int64             `json:"signedIn,omitempty"`  // the time of that sign-in
}

// sessions issues and verifies tickets.
type sessions struct {
	registry   sources.Registry
	external   *ExternalUsers // nil without an identity provider
	tasks      *cached.TaskGroup
	log        *slog.Logger
	publishing chan struct{} // semaphore

	mu     sync.Mutex
	active map[string]activity // by ticket ID
}

// An activity is what this node has seen of a session. It keeps a session alive for a program that ignores renewed
// cookies, and ends one here even if the registry cannot be changed.
type activity struct {
	seen         int64
	begun, ended bool // on this node
}

// ticketOf returns the ticket in r's cookie, if its session has not ended.
func (s *sessions) ticketOf(r *http.Request, now time.Time) (t ticket, ok bool) {
	c, err := r.Cookie(cookieName(r, SessionCookie))
	if err != nil {
		return t, false
	}
	sealed, _ := base64.RawURLEncoding.DecodeString(c.Value)
	text, err := s.registry.Unseal(ticketName, sealed)
	ok = err == nil && json.Unmarshal([]byte(text), &t) == nil && s.lasts(&t, now)
	return t, ok
}

// lasts reports whether a session has not ended. It also brings a user of the identity provider up to date.
func (s *sessions) lasts(t *ticket, now time.Time) bool {
	s.mu.Lock()
	here := s.active[t.ID]
	s.mu.Unlock()
	record := s.Load(t.User)
	_, ended := record.Ended[t.ID]
	unknown := !here.begun && s.registry.Current().Err() != nil // it may have been signed out
	if ended || unknown || here.ended || t.Began <= record.EndedUpTo || now.Sub(time.UnixMilli(t.Began)) > SessionLifetime ||
		now.Sub(time.UnixMilli(max(t.Seen, here.seen))) > SessionIdle {
		return false
	}
	s.external.learn(t.Identity, t.Began)
	return true
}

// Load returns a user's record, and applies its identity.
func (s *sessions) Load(user string) (record sessionRecord) {
	if o, ok := s.registry.Current().Get(sessionsKind, user); ok {
		record = sources.SpecOf[sessionRecord](&o)
		s.external.learn(record.Identity, record.SignedIn)
	}
	return record
}

// touch records a session's activity, and sets its cookie if that is new or old.
func (s *sessions) touch(w http.ResponseWriter, r *http.Request, t ticket, now time.Time) {
	s.note(t.ID, activity{seen: now.UnixMilli(), begun: t.Seen == 0})
	if now.Sub(time.UnixMilli(t.Seen)) < ticketRenewal {
		return
	}
	t.Seen = now.UnixMilli()
	value := s.seal(&t)
	if len(value) > maxCookieBytes { // other nodes then depend on the registry for the identity
		t.Identity = nil
		value = s.seal(&t)
	}
	setCookie(w, r, value, int(time.UnixMilli(t.Began).Add(SessionLifetime).Sub(now).Seconds())+1)
}

func (s *sessions) seal(t *ticket) string {
	text, _ := json.Marshal(t) // it cannot fail
	return base64.RawURLEncoding.EncodeToString(s.registry.Seal(ticketName, string(text)))
}

func (s *sessions) note(id string, a activity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.active[id]
	if !known && len(s.active) >= maxSessions {
		maps.DeleteFunc(s.active, func(_ string, other activity) bool {
			return a.seen-other.seen > SessionLifetime.Milliseconds() || !other.ended && a.seen-other.seen > SessionIdle.Milliseconds()
		})
		maps.DeleteFunc(s.active, func(string, activity) bool { return len(s.active) >= maxSessions })
	}
	s.active[id] = activity{a.seen, a.begun || old.begun, a.ended || old.ended}
}

// end ends a session on this node at once, and on the others through the registry.
func (s *sessions) end(t *ticket) {
	now := time.Now()
	s.note(t.ID, activity{seen: now.UnixMilli(), ended: true})
	s.publish(t.User, func(record *sessionRecord) {
		ended, oldest := map[string]int64{t.ID: t.Began}, t.ID
		for id, began := range record.Ended {
			if now.Sub(time.UnixMilli(began)) <= SessionLifetime {
				ended[id] = began
				if began < ended[oldest] {
					oldest = id
				}
			}
		}
		record.Ended = ended
		if len(ended) > MaxEndedPerUser {
			record.EndedUpTo = max(record.EndedUpTo, ended[oldest])
			delete(ended, oldest)
		}
	})
}

// publish changes a user's record. If that takes longer than PublishWait, as while the meta group has no quorum, it
// continues in the background.
func (s *sessions) publish(user string, change func(*sessionRecord)) {
	select {
	case s.publishing <- struct{}{}:
	default:
		s.log.Warn("console: other nodes will not learn of a change to a session", "user", user, "limit", maxPublications)
		return
	}
	done := make(chan struct{})
	s.tasks.Start(func(ctx context.Context) {
		defer func() { <-s.publishing; close(done) }()
		ctx, cancel := context.WithTimeout(ctx, SessionLifetime)
		defer cancel()
		for wait := PublishWait / 10; s.store(ctx, user, change) != nil && ctx.Err() == nil; wait = min(2*wait, PublishWait) {
			select {
			case <-time.After(wait):
			case <-ctx.Done():
			}
		}
	})
	select {
	case <-done:
	case <-time.After(PublishWait):
		s.log.Warn("console: other nodes have not learned of a change to a session yet; will retry", "user", user)
	}
}

// store changes a user's record, and deletes the records that are too old to affect any session.
func (s *sessions) store(ctx context.Context, user string, change func(*sessionRecord)) error {
	state := s.registry.Current()
	old, _ := state.Get(sessionsKind, user)
	record := sources.SpecOf[sessionRecord](&old)
	change(&record)
	spec, _ := json.Marshal(record) // it cannot fail
	edits := []registry.Edit{{Kind: sessionsKind, Name: user, Spec: spec, IfVersion: &old.Version}}
	for _, o := range state.List(sessionsKind) {
		if o.Name != user && len(edits) < api.MaxLimit && time.Since(time.UnixMilli(o.ChangedAt)) > 2*SessionLifetime {
			edits = append(edits, registry.Edit{Kind: sessionsKind, Name: o.Name, IfVersion: &o.Version})
		}
	}
	return s.registry.Change(ctx, &registry.Change{By: user, Edits: edits})
}

// cookieName returns the full name of a cookie. HTTPS has its own, because a browser does not let a plaintext page
// replace a Secure cookie: with one name, signing in with HTTPS would prevent signing in with HTTP on the same host.
// The prefix makes browsers accept the cookie only from this host and over HTTPS. Below a base path it can require
// only HTTPS, because a cookie for the whole host would be sent to the host's other applications and consoles.
func cookieName(r *http.Request, name string) string {
	switch {
	case r.TLS == nil:
		return name
	case call.BasePathOf(r) != "":
		return "__Secure-" + name
	}
	return "__Host-" + name
}

// isHTTPS reports whether the browser uses HTTPS, to this node or to a proxy.
func isHTTPS(r *http.Request) bool {
	return r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
}

func setCookie(w http.ResponseWriter, r *http.Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: cookieName(r, SessionCookie), Value: value, Path: call.BasePathOf(r) + "/", MaxAge: seconds, HttpOnly: true,
		SameSite: http.SameSiteStrictMode, Secure: isHTTPS(r),
	})
}
