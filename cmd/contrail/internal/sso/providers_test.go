package sso

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/go-jose/go-jose/v4"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/server"
)

const clientSecret = "0123456789abcdef0123456789abcdef"

// snippet returns the configuration that the manual gives for a provider.
func snippet(t *testing.T, provider string) *config.Config {
	t.Helper()
	manual, err := os.ReadFile("../../../../docs/access.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(manual), "\n### "+provider+"\n")
	_, text, _ = strings.Cut(text, "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	c := config.Default()
	err = config.Read([]byte("access: {mode: enforce}\n"+text), &c)
	if err = errors.Join(err, c.Check()); err != nil || c.Console.OIDC.Issuer == "" || len(c.Warnings()) > 0 {
		t.Fatalf("%s: error %v and warnings %q for:\n%s", provider, err, c.Warnings(), text)
	}
	return &c
}

// An account is what a provider reports about a person.
type account struct {
	id, access, userInfo claims // without access claims, the access token is opaque
	hmacKey              string // if set, it signs the ID token with HS256
	forgedAccess         bool   // the access token has another key's signature
	graph                []string
	graphStatus          int // if set, Graph fails with it
}

// signIn moves conf's issuer to a server on loopback that reports a, and signs in there.
func (a *account) signIn(t *testing.T, conf *config.OIDC) (server.Identity, error) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	mux := http.NewServeMux()
	s := httptest.NewServer(mux)
	defer s.Close()
	conf.Issuer = s.URL
	if conf.ClientSecretFile != "" {
		conf.ClientSecretFile = filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(conf.ClientSecretFile, []byte(clientSecret), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	payload := func(aud string, more claims) []byte {
		all := claims{"iss": s.URL, "aud": aud, "azp": conf.ClientID, "sub": "7", "nonce": "n",
			"exp": time.Now().Add(time.Hour).Unix()}
		maps.Copy(all, more)
		b, _ := json.Marshal(all)
		return b
	}
	id, access := oidctest.SignIDToken(key, "k", oidc.ES256, string(payload(conf.ClientID, a.id))), "opaque"
	if a.hmacKey != "" {
		signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(a.hmacKey)}, nil)
		signed, _ := signer.Sign(payload(conf.ClientID, a.id))
		id, _ = signed.CompactSerialize()
	}
	if accessKey := key; a.access != nil {
		if a.forgedAccess {
			accessKey, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		}
		access = oidctest.SignIDToken(accessKey, "k", oidc.ES256, string(payload("account", a.access)))
	}
	for path, body := range map[string]any{
		"/.well-known/openid-configuration": claims{"issuer": s.URL, "token_endpoint": s.URL + "/token", "jwks_uri": s.URL + "/keys",
			"userinfo_endpoint": s.URL + "/oidc/userinfo", "id_token_signing_alg_values_supported": []string{"HS256", "ES256"}},
		"/keys":          jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "k"}}},
		"/token":         claims{"access_token": access, "id_token": id},
		"/oidc/userinfo": json.RawMessage(payload("", a.userInfo)),
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(body)
		})
	}
	mux.HandleFunc("POST /v1.0/me/checkMemberGroups", func(w http.ResponseWriter, r *http.Request) {
		var ask struct{ GroupIDs []string }
		if a.graphStatus != 0 {
			w.WriteHeader(a.graphStatus)
		} else if r.Header.Get("Authorization") != "Bearer "+access {
			w.WriteHeader(http.StatusForbidden)
		} else if json.NewDecoder(r.Body).Decode(&ask) != nil || len(ask.GroupIDs) > 20 {
			w.WriteHeader(http.StatusBadRequest)
		}
		_ = json.NewEncoder(w).Encode(claims{"value": slices.DeleteFunc(ask.GroupIDs,
			func(g string) bool { return !slices.Contains(a.graph, g) })})
	})
	return New(conf).Identify(t.Context(), &server.Attempt{Nonce: "n"}, "code")
}

// The accounts have the claims that each provider's documentation describes for its default settings.
func TestProviderSnippets(t *testing.T) {
	const platform = "0760b6cf-170e-4a14-91b3-4b78e0739963"
	ann := func(more claims) claims {
		all := claims{"preferred_username": "ann", "username": "ann", "email": "ann@example.com", "email_verified": false}
		maps.Copy(all, more)
		return all
	}
	roles := func(more claims) claims {
		more["realm_access"] = claims{"roles": []string{"offline_access", "mq-admin"}}
		return more
	}
	overage := ann(claims{"_claim_names": claims{"groups": "src1"}, "_claim_sources": claims{"src1": claims{}}})
	manyGroups := func(c *config.OIDC) {
		for i := range 45 {
			c.Groups = slices.Insert(c.Groups, 0, config.OIDCGroup{Group: fmt.Sprintf("%08d%s", i, platform[8:]), User: "other"})
		}
	}
	public := func(c *config.OIDC) { c.ClientSecretFile = "" }
	errOther := errors.New("any other error")
	for name, x := range map[string]struct {
		account
		change func(*config.OIDC)
		users  string
		err    error
	}{
		"Keycloak/role":             {account: account{id: ann(nil), access: roles(claims{})}, users: "admin"},
		"Keycloak/forged role":      {account: account{id: ann(nil), access: roles(claims{}), forgedAccess: true}, err: server.ErrNoAccess},
		"Keycloak/other client":     {account: account{id: ann(nil), access: roles(claims{"azp": "x"})}, err: server.ErrNoAccess},
		"Keycloak/other subject":    {account: account{id: ann(nil), access: roles(claims{"sub": "8"})}, err: server.ErrNoAccess},
		"Keycloak/top-level group":  {account: account{id: ann(claims{"groups": []string{"/payments-dev"}})}, users: "payments"},
		"Keycloak/subgroup by path": {account: account{id: ann(claims{"groups": []string{"/eng/search"}})}, users: "search"},
		"Keycloak/subgroup by name": {account: account{id: ann(claims{"groups": []string{"/guests/payments-dev"}})}, err: server.ErrNoAccess},

		"Entra ID/group":               {account: account{id: ann(claims{"groups": []string{platform}})}, users: "admin"},
		"Entra ID/app role":            {account: account{id: ann(claims{"roles": []string{"payments"}})}, users: "payments"},
		"Entra ID/overage":             {account: account{id: overage, graph: []string{platform}}, change: manyGroups, users: "admin"},
		"Entra ID/overage of outsider": {account: account{id: overage}, err: server.ErrNoAccess},
		"Entra ID/overage, no consent": {account: account{id: overage, graphStatus: 403}, err: server.ErrTooManyGroups},
		"Entra ID/overage, throttled":  {account: account{id: overage, graphStatus: 429}, err: server.ErrProviderDown},
		"Entra ID/overage, outage":     {account: account{id: overage, graphStatus: 503}, err: server.ErrProviderDown},
		"Entra ID/role in upper case":  {account: account{id: ann(claims{"roles": "PAYMENTS"})}, err: server.ErrNoAccess},
		"Entra ID/object ID in upper case": {account: account{id: ann(claims{"groups": []string{platform}})},
			change: func(c *config.OIDC) { c.Groups[0].Group = strings.ToUpper(platform) }, users: "admin"},
		"Entra ID/overage with names": {account: account{id: ann(claims{"hasgroups": true})},
			change: func(c *config.OIDC) { c.Groups[0].Group = "platform" }, err: server.ErrTooManyGroups},

		"Authing/HS256": {account: account{id: ann(nil), userInfo: claims{"roles": []string{"platform"}}, hmacKey: clientSecret},
			users: "admin"},
		"Authing/other key": {account: account{id: ann(claims{"roles": "platform"}), hmacKey: clientSecret + "x"}, err: errOther},
		"Authing/other audience": {account: account{id: ann(claims{"roles": "platform", "aud": "x"}), hmacKey: clientSecret},
			err: errOther},
		"Authing/public client": {account: account{id: ann(claims{"roles": "platform"}), hmacKey: clientSecret}, change: public,
			err: errOther},

		"Google/domain":           {account: account{id: claims{"email": "bob@example.com", "hd": "example.com"}}, users: "viewer"},
		"Google/person":           {account: account{id: claims{"email": "ann@example.com", "hd": "example.com"}}, users: "viewer admin"},
		"Google/personal account": {account: account{id: claims{"email": "bob@example.com"}}, err: server.ErrNoAccess},
		"Google/unverified address": {account: account{id: ann(nil)}, change: func(c *config.OIDC) { c.UserClaim = "sub" },
			err: server.ErrNoAccess},
	} {
		t.Run(name, func(t *testing.T) {
			provider, _, _ := strings.Cut(name, "/")
			conf := &snippet(t, provider).Console.OIDC
			if x.change != nil {
				x.change(conf)
			}
			id, err := x.signIn(t, conf)
			kind := err
			if err != nil {
				kind = errOther
			}
			for _, known := range []error{server.ErrProviderDown, server.ErrNoAccess, server.ErrTooManyGroups} {
				if errors.Is(err, known) {
					kind = known
				}
			}
			if kind != x.err || strings.Join(id.Users, " ") != x.users {
				t.Errorf("got the users %q and error %v, want %q and %v", id.Users, err, x.users, x.err)
			}
		})
	}
}

func TestEveryGroupAdmitsNoStrangers(t *testing.T) {
	c := snippet(t, "Google")
	conf, stranger := &c.Console.OIDC, claims{"email": "eve@gmail.com", "email_verified": true}
	conf.Groups = []config.OIDCGroup{{Group: config.EveryGroup, User: "viewer"}}
	if id, err := identityOf(conf, "7", stranger); !errors.Is(err, server.ErrNoAccess) {
		t.Errorf("a stranger got %+v, %v", id, err)
	}
	if err := c.Check(); err != nil || len(c.Warnings()) != 1 {
		t.Errorf("got the error %v and the warnings %q, want only a warning", err, c.Warnings())
	}
	conf.Issuer = "https://login.example.com"
	if id, err := identityOf(conf, "7", stranger); err != nil || len(id.Users) != 1 {
		t.Errorf("an account at a private provider got %+v, %v", id, err)
	}
}
