package signin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Authenticator identifies the user of each request.
type Authenticator struct {
	log      *slog.Logger
	users    sources.People // may be nil
	Tokens   tokenService
	Sessions *sessions
	oidc     oidcFlow
	failures signInFailures
}

// NewAuthenticator returns the authenticator for a server. If there is an identity provider, it adds its users to o.People.
func NewAuthenticator(o *sources.Options, tasks *cached.TaskGroup) *Authenticator {
	var external *ExternalUsers
	if o.People == nil {
		o.Provider = nil
	} else if o.Provider != nil {
		external = &ExternalUsers{Local: o.People, mapping: o.Mapping, ByName: map[string]ExternalUser{}}
		o.People = external
	}
	return &Authenticator{users: o.People, log: o.Log, Tokens: tokenService{users: o.People, registry: o.Registry},
		oidc: oidcFlow{users: external, calls: make(chan struct{}, maxProviderCalls)},
		Sessions: &sessions{registry: o.Registry, external: external, tasks: tasks, log: o.Log,
			publishing: make(chan struct{}, maxPublications), active: map[string]activity{}}}
}

type authenticatorKey struct{}

func authOf(c *call.Call) *Authenticator { return c.Ctx.Value(authenticatorKey{}).(*Authenticator) }

// Authenticate returns r with its user in the context. Unless r is public, it rejects it if it has none.
func (s *Authenticator) Authenticate(w http.ResponseWriter, r *http.Request, public bool) (*http.Request, error) {
	r = r.WithContext(context.WithValue(r.Context(), authenticatorKey{}, s))
	if s.users == nil || public {
		return r, nil
	}
	user, err := s.identify(w, r)
	audited.AuditOf(r).User, audited.AuditOf(r).TokenID = user.Name, user.TokenID
	if err != nil {
		return r, err
	}
	ctx, from := context.WithValue(r.Context(), sources.UserKey{}, &user), sources.AddrOf(r)
	if !user.Super {
		ctx = context.WithValue(ctx, masked.ReadableKey{},
			func(topic string) bool { return s.users.MayRead(user.Name, []byte(topic), from) == nil })
	}
	return r.WithContext(ctx), nil
}

// recheckEvery is how often the user of a running request is checked again.
const recheckEvery = 500 * time.Millisecond

// WhileAllowed returns r with a context that ends when its user loses access to the cluster or a team, or gets a new
// secret, or when its session or token ends, so that streams and exports end too. The caller must call stop.
func (s *Authenticator) WhileAllowed(r *http.Request) (_ *http.Request, stop func()) {
	user := sources.UserOf(r)
	if user == nil {
		return r, func() {}
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	ticket, hasSession := s.Sessions.ticketOf(r, time.Now())
	go func() {
		tick := time.NewTicker(recheckEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				ended := hasSession && !s.Sessions.lasts(&ticket, time.Now())
				now, ok := s.users.Person(user.Name, sources.AddrOf(r))
				if ended || !ok || now.Mark != user.Mark || now.Restricted != user.Restricted || !slices.Equal(now.Teams, user.Teams) ||
					user.TokenID != "" && !s.Tokens.lasts(user.TokenID, time.Now()) {
					cancel(sources.ErrSignedOut)
				}
			}
		}
	}()
	return r.WithContext(ctx), func() { cancel(nil) }
}

const SessionPath = "/api/v1/session"

// identify returns the user of a request, from its session cookie, its HTTP Basic credentials or its API token.
func (s *Authenticator) identify(w http.ResponseWriter, r *http.Request) (sources.User, error) {
	if t, ok := s.Sessions.ticketOf(r, time.Now()); ok {
		if user, ok := s.users.Person(t.User, sources.AddrOf(r)); ok && user.Mark == t.Mark {
			s.Sessions.touch(w, r, t, time.Now())
			return user, nil
		}
		if s.Sessions.registry.Current().Err() == nil { // otherwise this node may just not know the user yet
			s.Sessions.end(&t) // so that enabling the user again does not revive it
		}
	}
	return s.Credentials(r)
}

// Credentials returns the user of a request, from its HTTP Basic credentials or its API token.
func (s *Authenticator) Credentials(r *http.Request) (sources.User, error) {
	if name, secret, ok := r.BasicAuth(); ok {
		user, err := s.signIn(r, name, secret)
		audited.RecordSignIn(r, name, audited.SignInBasic, err)
		return user, err
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		user, err := s.Tokens.Verify(strings.TrimSpace(token), sources.AddrOf(r), time.Now())
		audited.AuditOf(r).TokenID = user.TokenID
		audited.RecordSignIn(r, user.Name, audited.SignInToken, err)
		return user, err
	}
	return sources.User{}, &problem.Problem{Status: http.StatusUnauthorized, Title: "authentication required",
		Detail: "access control is enabled on this cluster",
		Next:   "sign in to the console, or send an API token, or a user name and secret with HTTP Basic authentication"}
}

func (s *Authenticator) signIn(r *http.Request, name, secret string) (sources.User, error) {
	addr := sources.AddrOf(r)
	key := failureKey{addr, problem.Clip(name)}
	if !s.failures.mayTry(time.Now(), key) {
		return sources.User{}, &problem.Problem{
			Status: http.StatusTooManyRequests, Title: "too many failed sign-in attempts", Next: "wait a minute",
			Detail: fmt.Sprintf("the limit is %d per user and %d in total per minute from %v", MaxUserFailures, maxAddrFailures, addr),
		}
	}
	user, err := s.users.SignIn(name, secret, addr)
	if errors.Is(err, sources.ErrUsersNotLoaded) {
		return sources.User{}, cannotVerify(err)
	}
	if err != nil && user.Name != "" {
		return sources.User{}, &problem.Problem{Status: http.StatusForbidden, Title: "you may not view this cluster",
			Detail: problem.Clip(err.Error()), Next: "ask a super user for permissions (contrail user allow)"}
	}
	if err != nil {
		s.failures.add(time.Now(), key)
		s.signInFailed(r, name, err)
		return sources.User{}, &problem.Problem{Status: http.StatusUnauthorized, Title: "sign-in failed", Detail: problem.Clip(err.Error()),
			Next: "check the user name and secret"}
	}
	return user, nil
}

// cannotVerify is the error for credentials that may well be right. It does not count as a failed attempt.
func cannotVerify(cause error) error {
	return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot verify credentials yet", Detail: problem.Clip(cause.Error()),
		Next: "try again in a moment, or use another node"}
}

func (s *Authenticator) signInFailed(r *http.Request, name string, err error) {
	s.log.Warn("console: sign-in failed", "id", audited.RequestIDOf(r), "user", problem.Clip(name), "address", sources.AddrOf(r),
		"err", problem.Clip(err.Error()))
}

// openSession signs the browser in. id is nil unless the user is one of the identity provider.
func openSession(c *call.Call, user sources.User, id *sources.Identity) {
	now := time.Now()
	t := ticket{ID: rand.Text(), User: user.Name, Mark: user.Mark, Began: now.UnixMilli(), Identity: id}
	authOf(c).Sessions.touch(c.Echo.Response(), c.Request, t, now)
	c.Log.Info("console: signed in", "id", audited.RequestIDOf(c.Request), "user", user.Name, "address", c.Request.RemoteAddr)
}

// describeSession adds the identity provider to a session.
func describeSession(c *call.Call, session api.Session) *api.Session {
	if c.Provider != nil {
		session.Provider = c.Provider.Label()
	}
	return &session
}

// Session returns the signed-in user.
func Session(c *call.Call, _ *call.None) (*api.Session, error) {
	if c.People == nil {
		return &api.Session{}, nil
	}
	user, err := authOf(c).identify(c.Echo.Response(), c.Request)
	if err != nil {
		return describeSession(c, api.Session{Needed: true}), nil
	}
	return describeSession(c, user.Session()), nil
}

func SignIn(c *call.Call, _ *call.None, b *api.SignIn) (*api.Session, error) {
	if c.People == nil {
		return &api.Session{}, nil
	}
	user, err := authOf(c).signIn(c.Request, b.Name, b.Secret)
	audited.RecordSignIn(c.Request, b.Name, audited.SignInPassword, err)
	if err != nil {
		return nil, err
	}
	openSession(c, user, nil)
	return describeSession(c, user.Session()), nil
}

func SignOut(c *call.Call, _ *call.None, _ *api.None) (*api.Session, error) {
	if t, ok := authOf(c).Sessions.ticketOf(c.Request, time.Now()); ok {
		authOf(c).Sessions.end(&t)
	}
	setCookie(c.Echo.Response(), c.Request, "", -1)
	return describeSession(c, api.Session{Needed: c.People != nil}), nil
}
