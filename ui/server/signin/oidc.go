package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// Paths of the flow.
const (
	OidcPath = SessionPath + "/oidc"
	// OIDCCallbackPath is the path of the redirect URI that must be registered with the provider.
	OIDCCallbackPath = api.OIDCCallbackPath
)

const (
	AttemptCookie   = "contrail-oidc"
	attemptLifetime = 10 * time.Minute
	providerTimeout = 10 * time.Second
	maxPageBytes    = 2000 // a cookie holds 4,096 bytes
	// maxProviderCalls keeps a provider that hangs from taking the request slots that other users need.
	maxProviderCalls = 32
)

// oidcFlow holds the state of the sign-ins at the identity provider.
type oidcFlow struct {
	users *ExternalUsers
	calls chan struct{} // semaphore for calls to the provider
}

var errNoProvider = &problem.Problem{Status: http.StatusNotFound, Title: "there is no identity provider",
	Detail: "console.oidc is not set on this node, or access.mode is not enforce",
	Next:   "sign in with a user name and secret"}

// call runs f with the time and concurrency limits for the provider.
func (s *oidcFlow) call(r *http.Request, f func(context.Context) error) error {
	select {
	case s.calls <- struct{}{}:
		defer func() { <-s.calls }()
	default:
		return fmt.Errorf("%w: %d sign-ins are waiting for it", sources.ErrProviderDown, maxProviderCalls)
	}
	ctx, cancel := context.WithTimeout(r.Context(), providerTimeout)
	defer cancel()
	return f(ctx)
}

type oidcStart struct {
	Page string `query:"page" max:"@url" doc:"The console's page to open after signing in, such as /topics."`
}

// StartOidcSignIn sends the browser to the provider.
func StartOidcSignIn(c *call.Call, in *oidcStart) (string, error) {
	if c.Provider == nil {
		return "", errNoProvider
	}
	r, scheme := c.Request, "http"
	if isHTTPS(r) {
		scheme = "https"
	}
	a := &sources.Attempt{State: rand.Text(), Nonce: rand.Text(), Verifier: rand.Text() + rand.Text(),
		RedirectURL: scheme + "://" + r.Host + call.BasePathOf(r) + OIDCCallbackPath, Page: localPage(in.Page)}
	var to string
	if err := authOf(c).oidc.call(r, func(ctx context.Context) (err error) {
		to, err = c.Provider.AuthURL(ctx, a)
		return err
	}); err != nil {
		return failSignIn(c, a.Page, "", err)
	}
	encoded, _ := json.Marshal(a) // it cannot fail
	setAttemptCookie(c.Echo, base64.RawURLEncoding.EncodeToString(encoded), int(attemptLifetime.Seconds()))
	return to, nil
}

var (
	errNoAttempt = errors.New("the browser has no matching sign-in in progress")
	errDeclined  = errors.New("the identity provider declined the sign-in")
)

type oidcCallback struct {
	State       string `query:"state" max:"@url" doc:"Set by the provider."`
	Code        string `query:"code" max:"@url" doc:"Set by the provider."`
	Error       string `query:"error" max:"@url" doc:"Set by the provider."`
	Description string `query:"error_description" max:"@url" doc:"Set by the provider."`
}

// FinishOidcSignIn handles the browser's return from the provider.
func FinishOidcSignIn(c *call.Call, in *oidcCallback) (string, error) {
	if c.Provider == nil {
		return "", errNoProvider
	}
	r, a := c.Request, attemptOf(c.Request)
	if a.State == "" || subtle.ConstantTimeCompare([]byte(a.State), []byte(in.State)) != 1 {
		return failSignIn(c, "/", "", errNoAttempt)
	}
	setAttemptCookie(c.Echo, "", -1)
	if in.Error != "" {
		return failSignIn(c, a.Page, "", fmt.Errorf("%w: %s: %s", errDeclined, in.Error, in.Description))
	}
	var id sources.Identity
	err := authOf(c).oidc.call(r, func(ctx context.Context) (err error) {
		id, err = c.Provider.Identify(ctx, &a, in.Code)
		return err
	})
	var user sources.User
	if err == nil || errors.Is(err, sources.ErrNoAccess) {
		var denied error
		id.Mapping = c.Mapping
		user, denied = admitIdentity(c, id)
		err = cmp.Or(err, denied)
	}
	if err != nil {
		return failSignIn(c, a.Page, id.Name, err)
	}
	if id.Incomplete != nil {
		authOf(c).log.Warn("console: the user may lack permissions", "id", audited.RequestIDOf(r), "user", user.Name,
			"err", problem.Clip(id.Incomplete.Error()))
	}
	openSession(c, user, &id)
	audited.RecordSignIn(r, user.Name, audited.SignInOIDC, nil)
	return call.BasePathOf(r) + localPage(a.Page), nil
}

// admitIdentity records a sign-in for all nodes, and returns its user. Even if that user has no access, the new mapping
// applies to the person's other sessions.
func admitIdentity(c *call.Call, id sources.Identity) (sources.User, error) {
	name, now := externalPrefix+id.Name, time.Now()
	authOf(c).Sessions.Load(name)
	changed, err := authOf(c).oidc.users.Remember(id, now)
	if err != nil {
		return sources.User{}, err
	}
	if changed {
		authOf(c).Sessions.publish(name, func(record *sessionRecord) {
			if record.SignedIn <= now.UnixMilli() {
				record.Identity, record.SignedIn = &id, now.UnixMilli()
			}
		})
	}
	user, ok := c.People.Person(name, sources.AddrOf(c.Request))
	if !ok {
		return sources.User{}, fmt.Errorf("%w: none of the cluster users %q exists, is enabled and has a permission", sources.ErrNoAccess, id.Users)
	}
	return user, nil
}

// failSignIn logs the cause, and sends the browser back to the sign-in page. That page gets only a code and the request's ID,
// because it would otherwise show the text of any link.
func failSignIn(c *call.Call, page, name string, err error) (string, error) {
	code := api.SignInFailed
	switch {
	case errors.Is(err, sources.ErrTooManyGroups):
		code = api.SignInTooManyGroups
	case errors.Is(err, sources.ErrProviderDown):
		code = api.SignInProviderDown
	case errors.Is(err, sources.ErrNoAccess):
		code = api.SignInNoAccess
	case errors.Is(err, errNoAttempt):
		code = api.SignInExpired
	case errors.Is(err, errDeclined):
		code = api.SignInDeclined
	}
	if name != "" {
		name = externalPrefix + name
	}
	authOf(c).signInFailed(c.Request, name, err)
	audited.RecordSignIn(c.Request, name, audited.SignInOIDC, errors.New(code)) // the provider's own text may quote a secret
	to, _ := url.Parse(localPage(page))                                         // localPage has parsed it
	query := to.Query()
	query.Set("signIn", code+"."+audited.RequestIDOf(c.Request))
	to.RawQuery = query.Encode()
	return call.BasePathOf(c.Request) + to.String(), nil
}

// localPage returns page if it is a page of this console, and otherwise the home page.
func localPage(page string) string {
	u, err := url.Parse(page)
	// Browsers read a backslash as a slash, and two leading slashes as the start of a host name.
	if err != nil || len(page) > maxPageBytes || !strings.HasPrefix(page, "/") || strings.HasPrefix(page, "//") ||
		strings.HasPrefix(u.Path, "//") || strings.Contains(page, `\`) || strings.HasPrefix(u.Path, "/api/") {
		return "/"
	}
	return page
}

// attemptOf returns the attempt in the request's cookie, or the zero value.
func attemptOf(r *http.Request) (a sources.Attempt) {
	if c, err := r.Cookie(cookieName(r, AttemptCookie)); err == nil {
		encoded, _ := base64.RawURLEncoding.DecodeString(c.Value)
		_ = json.Unmarshal(encoded, &a)
	}
	return a
}

// setAttemptCookie uses SameSite=Lax, because the browser returns from another site.
func setAttemptCookie(c echo.Context, value string, seconds int) {
	c.SetCookie(&http.Cookie{Name: cookieName(c.Request(), AttemptCookie), Value: value, MaxAge: seconds,
		Path: call.BasePathOf(c.Request()) + "/", HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: isHTTPS(c.Request())})
}
