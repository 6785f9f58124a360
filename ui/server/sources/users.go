package sources

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/contrailmq/contrail/ui/api"
)

// User is an authenticated user of the console.
type User struct {
	Name      string
	MayChange bool
	Super     bool // may manage users
	// Mark changes whenever the user's secret does, which invalidates existing sessions.
	Mark string
	// Restricted marks a team user: one who may not view the whole cluster, and sees only the topics and consumer
	// groups on which it has rights.
	Restricted bool
	// CannotCreate is set if no policy lets a Restricted user create anything, so that the console can hide its buttons.
	CannotCreate bool
	// Teams lists the teams of which the user is a member. A Restricted user may manage their alerts. The access
	// that a team grants is part of People.Policies.
	Teams []string
	// TokenID identifies the API token with which the request was authenticated, if it was.
	TokenID string
	// IsLimitedByToken reports that the user may make changes, but that token may not.
	IsLimitedByToken bool
}

func (u *User) Session() api.Session {
	return api.Session{Needed: true, Name: u.Name, MayChange: u.MayChange, Restricted: u.Restricted,
		MayCreate: u.Restricted && !u.CannotCreate, Teams: u.Teams}
}

// ErrUsersNotLoaded is the error of a node that cannot verify credentials yet.
var ErrUsersNotLoaded = errors.New("this node has not loaded the cluster's users yet")

// People authenticates console users and checks their permissions.
type People interface {
	// SignIn verifies a name and secret. If they are correct but the user may not view anything,
	// it returns both the user and an error.
	SignIn(name, secret string, from netip.Addr) (User, error)
	// Person returns a user's current state, or false if the user may no longer view anything.
	Person(name string, from netip.Addr) (User, bool)
	// MayRead returns an error unless the user may read a topic's messages. Retry and dead-letter
	// topics use the permissions of their consumer group.
	MayRead(name string, topic []byte, from netip.Addr) error
	// MaySend returns an error unless the user may send to a topic.
	MaySend(name string, topic []byte, from netip.Addr) error
	// The Update permission on the cluster allows every change in the console, unless a policy
	// denies it for the resource. These methods return an error if one does: for a topic's settings
	// and offsets, for a consumer group, and for canceling or deciding a topic's messages.
	MayChangeTopic(name, topic string, from netip.Addr) error
	MayChangeGroup(name, group string, from netip.Addr) error
	MayChangeMessages(name, topic string, from netip.Addr) error
	// MayCreateOrDelete returns an error if change creates or deletes a topic or consumer group, and a policy denies
	// that action on it.
	MayCreateOrDelete(name string, change *api.ResourceChange, from netip.Addr) error
	// Policies returns the rights that a user's policies allow on a topic or consumer group, and those that they deny.
	// kind is api.KindTopic or api.KindGroup.
	Policies(name, kind, resource string, from netip.Addr) (allowed, denied Rights)
}

// AddrOf returns the peer address of a request. For a request that came through a proxy, that is the proxy's address.
func AddrOf(r *http.Request) netip.Addr {
	a, _ := netip.ParseAddrPort(r.RemoteAddr) // on error, the zero address matches no network in a policy
	return a.Addr().Unmap()
}

type UserKey struct{}

// UserOf returns the request's authenticated user, or nil if the request needs no sign-in.
func UserOf(r *http.Request) *User {
	p, _ := r.Context().Value(UserKey{}).(*User)
	return p
}

var ErrSignedOut = errors.New("the user was disabled, its secret or rights changed, or its session or token ended")

// A Provider signs users in with the authorization code flow of OpenID Connect.
type Provider interface {
	// Label returns the provider's name on the sign-in page.
	Label() string
	// AuthURL returns the provider's page at which a user signs in.
	AuthURL(ctx context.Context, a *Attempt) (string, error)
	// Identify redeems the code that the provider returned for an attempt. With ErrNoAccess, it also returns the identity.
	Identify(ctx context.Context, a *Attempt, code string) (Identity, error)
}

// Errors that a Provider wraps.
var (
	ErrProviderDown = errors.New("the identity provider is unavailable")
	ErrNoAccess     = errors.New("none of the user's groups has access")
	// ErrTooManyGroups means that the person's access is unknown.
	ErrTooManyGroups = errors.New("the user has too many groups for a token")
)

// An Attempt is a sign-in that is in progress at the provider. The browser keeps it in a cookie, so that
// unauthenticated requests take no memory.
type Attempt struct {
	State, Nonce, Verifier string
	RedirectURL            string // the callback at the host that the browser uses
	Page                   string // the console's page to return to, without the base path
}

// An Identity is a person whom the identity provider has authenticated.
type Identity struct {
	Subject string // the provider's stable ID for the person
	Name    string
	Users   []string // the cluster's users to which the person's groups are mapped
	// Teams lists, for each of Users, the teams that the person has in addition to that user's.
	Teams map[string][]string
	// Mapping is the Options.Mapping under which Users and Teams were determined.
	Mapping string
	// Incomplete, if not nil, explains why the person may belong to further groups.
	Incomplete error `json:"-"`
}

// Limits of API tokens.
const (
	DefaultTokenLifetime = 30 * 24 * time.Hour
	MinTokenLifetime     = time.Minute
	MaxTokenLifetime     = 366 * 24 * time.Hour
	KeepExpiredTokens    = 30 * 24 * time.Hour // so that an expired token is reported as expired rather than unknown
	MaxTokensPerUser     = 50
	MaxTokens            = 5000
	MaxTokenNameChars    = 100
)

const (
	TokenKind = "token"
)
