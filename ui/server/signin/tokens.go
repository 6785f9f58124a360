package signin

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// A storedToken is an API token in the registry, where its ID is the object's name.
type storedToken struct {
	Name      string `json:"name"`
	User      string `json:"user"`
	ReadOnly  bool   `json:"readOnly,omitempty"`
	ExpiresAt int64  `json:"expiresAt"` // Unix ms
	// Hash covers the token's secret and the user's Mark. So the token ends when the user gets a new secret, and does
	// not pass to a later user of the same name.
	Hash []byte `json:"hash"`
	// MarkHint is the start of the Mark. It lets a list show that the token has ended, but is too short to confirm a
	// guess at the user's secret.
	MarkHint string `json:"markHint"`
}

func tokenHash(secret, mark string) []byte {
	sum := sha256.Sum256([]byte(secret + "\x00" + mark))
	return sum[:]
}

func markHint(mark string) string { return mark[:min(len(mark), 4)] }

func decodeToken(o registry.Object) (t storedToken) {
	_ = json.Unmarshal(o.Spec, &t) // a token that cannot be decoded has no user, and has expired
	return t
}

// tokenService verifies and manages API tokens.
type tokenService struct {
	users    sources.People // may be nil
	registry sources.Registry
}

// Verify returns the user of a bearer token.
func (s *tokenService) Verify(token string, from netip.Addr, now time.Time) (sources.User, error) {
	reject := func(detail string) (sources.User, error) {
		return sources.User{}, &problem.Problem{Status: http.StatusUnauthorized, Title: "the API token is not valid", Detail: detail,
			Next: "check its state with contrail token list, or create a new one"}
	}
	rest, ok := strings.CutPrefix(token, api.TokenPrefix)
	id, secret, _ := strings.Cut(rest, "_")
	if !ok || secret == "" {
		return reject("a token has the form " + api.TokenPrefix + "ID_SECRET")
	}
	state := s.registry.Current()
	o, known := state.Get(sources.TokenKind, id)
	if !known && state.Err() != nil {
		return sources.User{}, cannotVerify(state.Err())
	}
	t := decodeToken(o)
	user, ok := s.users.Person(t.User, from)
	if !ok || subtle.ConstantTimeCompare(t.Hash, tokenHash(secret, user.Mark)) != 1 {
		return reject("it is incomplete or was revoked, or its user has a new secret or can no longer sign in")
	}
	if now.UnixMilli() >= t.ExpiresAt {
		return reject("it expired at " + time.UnixMilli(t.ExpiresAt).UTC().Format(time.RFC3339))
	}
	user.TokenID = id
	user.IsLimitedByToken = user.MayChange && t.ReadOnly
	user.MayChange = user.MayChange && !t.ReadOnly
	return user, nil
}

// lasts reports whether a token that was verified earlier has neither expired nor been revoked.
func (s *tokenService) lasts(id string, now time.Time) bool {
	o, _ := s.registry.Current().Get(sources.TokenKind, id)
	return now.UnixMilli() < decodeToken(o).ExpiresAt
}

func (s *tokenService) describe(o registry.Object, from netip.Addr, now time.Time) api.Token {
	t := decodeToken(o)
	out := api.Token{ID: o.Name, Name: t.Name, User: t.User, ReadOnly: t.ReadOnly, State: api.TokenActive,
		CreatedBy: o.ChangedBy, CreatedAt: o.ChangedAt, ExpiresAt: t.ExpiresAt}
	// A user whose policies name other addresses still has a Mark, and its token works from there.
	if user, _ := s.users.Person(t.User, from); now.UnixMilli() >= t.ExpiresAt {
		out.State = api.TokenExpired
	} else if user.Name == "" || markHint(user.Mark) != t.MarkHint {
		out.State = api.TokenInvalid
	}
	return out
}

// MayManageTokens returns an error unless the user has signed in with a secret or a session. A token that could create
// another would never expire.
func MayManageTokens(c *call.Call) error {
	switch user := c.User; {
	case user == nil:
		return &problem.Problem{Status: http.StatusConflict, Title: "there are no API tokens",
			Detail: "the API requires no sign-in", Next: "set access.mode to enforce"}
	case user.TokenID != "":
		return &problem.Problem{Status: http.StatusForbidden, Title: "a token cannot create or revoke tokens",
			Detail: "token " + user.TokenID, Next: "sign in with a user name and secret"}
	}
	return nil
}

func Tokens(c *call.Call, _ *call.None) (*api.Tokens, error) {
	user := c.User
	if user == nil {
		return &api.Tokens{}, nil
	}
	out, now := api.Tokens{MayCreate: !isExternal(user.Name), Super: user.Super}, time.Now()
	for _, o := range c.Registry.Current().List(sources.TokenKind) {
		if t := authOf(c).Tokens.describe(o, sources.AddrOf(c.Request), now); user.Super || t.User == user.Name {
			out.Tokens = append(out.Tokens, t)
		}
	}
	slices.SortStableFunc(out.Tokens, func(a, b api.Token) int { return cmp.Compare(b.CreatedAt, a.CreatedAt) })
	return &out, nil
}

func CreateToken(c *call.Call, _ *call.None, b *api.CreateToken) (*api.CreatedToken, error) {
	lifetime, err := checkTokenRequest(b)
	if err != nil {
		return nil, err
	}
	owner, err := authOf(c).Tokens.owner(c.User, cmp.Or(strings.TrimSpace(b.User), c.User.Name), sources.AddrOf(c.Request))
	if err != nil {
		return nil, err
	}
	now := time.Now()
	edits, err := authOf(c).Tokens.MakeRoom(owner.Name, now)
	if err != nil {
		return nil, err
	}
	id, secret := strings.ToLower(rand.Text()[:10]), rand.Text()
	spec, _ := json.Marshal(storedToken{Name: b.Name, User: owner.Name, ReadOnly: b.ReadOnly, // it cannot fail
		ExpiresAt: now.Add(lifetime).UnixMilli(), Hash: tokenHash(secret, owner.Mark), MarkHint: markHint(owner.Mark)})
	edits = append(edits, registry.Edit{Kind: sources.TokenKind, Name: id, Spec: spec, IfVersion: new(uint64)})
	err = c.SaveEdits(edits...)
	c.LogAction("create token", err, "token", id, "user", owner.Name)
	auditToken(c, id, nil, spec, err)
	if err != nil {
		return nil, err
	}
	o, _ := c.Registry.Current().Get(sources.TokenKind, id)
	return &api.CreatedToken{Token: authOf(c).Tokens.describe(o, sources.AddrOf(c.Request), now),
		Secret: api.TokenPrefix + id + "_" + secret}, nil
}

// checkTokenRequest trims and validates b, and returns the token's lifetime.
func checkTokenRequest(b *api.CreateToken) (time.Duration, error) {
	b.Name = strings.TrimSpace(b.Name)
	if n := utf8.RuneCountInString(b.Name); n == 0 || n > sources.MaxTokenNameChars ||
		strings.ContainsFunc(b.Name, unicode.IsControl) {
		return 0, problem.BadParam("name", b.Name, fmt.Sprintf("1 to %d characters on one line", sources.MaxTokenNameChars))
	}
	if b.ExpiresIn == "" {
		return sources.DefaultTokenLifetime, nil
	}
	lifetime, err := parse.Duration(b.ExpiresIn)
	if err != nil || lifetime < sources.MinTokenLifetime || lifetime > sources.MaxTokenLifetime {
		return 0, problem.BadParam("expiresIn", b.ExpiresIn, "a duration from 1m to 366d")
	}
	return lifetime, nil
}

// owner returns the user for whom caller may create a token.
func (s *tokenService) owner(caller *sources.User, name string, from netip.Addr) (sources.User, error) {
	if name != caller.Name && !caller.Super {
		return sources.User{}, &problem.Problem{Status: http.StatusForbidden, Title: "only super users can create tokens for others",
			Detail: "user " + caller.Name, Next: "omit the user"}
	}
	if isExternal(name) {
		return sources.User{}, &problem.Problem{Status: http.StatusConflict, Title: "users of the identity provider cannot have tokens",
			Detail: "a token would outlast the user's account at the provider",
			Next:   "ask a super user to create a cluster user for the program, and a token for that user"}
	}
	owner, _ := s.users.Person(name, from)
	if owner.Name == "" {
		return sources.User{}, problem.BadParam("user", name, "an enabled user of the cluster")
	}
	return owner, nil
}

// MakeRoom returns edits that delete the tokens that expired long ago, or an error if user cannot have another token.
func (s *tokenService) MakeRoom(user string, now time.Time) (edits []registry.Edit, err error) {
	all, own := s.registry.Current().List(sources.TokenKind), 0
	for _, o := range all {
		if t := decodeToken(o); now.Sub(time.UnixMilli(t.ExpiresAt)) > sources.KeepExpiredTokens {
			edits = append(edits, registry.Edit{Kind: sources.TokenKind, Name: o.Name})
		} else if t.User == user {
			own++
		}
	}
	if kept := len(all) - len(edits); own >= sources.MaxTokensPerUser || kept >= sources.MaxTokens {
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "too many tokens", Next: "revoke a token that is not used",
			Detail: fmt.Sprintf("user %s has %d and the cluster %d; the limits are %d and %d", user, own, kept,
				sources.MaxTokensPerUser, sources.MaxTokens)}
	}
	return edits, nil
}

type tokenPath struct {
	ID string `path:"id" doc:"Token ID."`
}

func RevokeToken(c *call.Call, in *tokenPath, _ *api.None) (*api.None, error) {
	id, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(in.ID), api.TokenPrefix), "_") // it may be the token
	o, ok := c.Registry.Current().Get(sources.TokenKind, id)
	if !ok || !c.User.Super && decodeToken(o).User != c.User.Name {
		return nil, &problem.Problem{Status: http.StatusNotFound, Title: "no such token", Detail: strconv.Quote(problem.Clip(id)),
			Next: "use the ID that contrail token list shows"}
	}
	err := c.SaveEdits(registry.Edit{Kind: sources.TokenKind, Name: id})
	c.LogAction("revoke token", err, "token", id, "user", decodeToken(o).User)
	auditToken(c, id, o.Spec, nil, err)
	if err != nil {
		return nil, err
	}
	return &api.None{}, nil
}

// auditToken records the creation or revocation of an API token, given its stored form before and after.
func auditToken(c *call.Call, id string, before, after json.RawMessage, err error) {
	r := audited.AuditRecord(c.Request)
	r.Resource = audit.Resource("token", id)
	if err == nil {
		r.Changes = slices.DeleteFunc(audit.Diff(audit.ValuesOf(before), audit.ValuesOf(after)),
			func(c audit.Change) bool { return c.Name == "hash" || c.Name == "markHint" }) // both derive from secrets
	}
}
