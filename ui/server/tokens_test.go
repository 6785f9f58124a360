package server

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func tokenConsole(t *testing.T) (*console, *fakeUsers, *sealingRegistry) {
	r := &sealingRegistry{}
	p := &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true, Mark: "1"},
		"ann": {Name: "ann", Mark: "1"}}}
	return newConsole(t, func(o *sources.Options) { o.People, o.Cluster, o.Registry = p, &fakeCluster{}, r }), p, r
}

func createToken(t *testing.T, c *console, user, body string) (created api.CreatedToken) {
	t.Helper()
	w := post(c, "/tokens", body, basicAuth(user)...)
	if err := json.Unmarshal(w.Body.Bytes(), &created); err != nil || w.Code != http.StatusOK {
		t.Fatal(w.Code, w.Body)
	}
	return created
}

func bearer(secret string) []string { return []string{"Authorization", "Bearer " + secret} }

func listTokens(t *testing.T, c *console, user string) []api.Token {
	t.Helper()
	var all api.Tokens
	if w := c.get(t, "/api/v1/tokens", basicAuth(user)...); json.Unmarshal(w.Body.Bytes(), &all) != nil {
		t.Fatal(w.Code, w.Body)
	}
	return all.Tokens
}

func TestTokensHaveTheirUsersRights(t *testing.T) {
	c, _, r := tokenConsole(t)
	full := createToken(t, c, "root", `{"name":"deploy"}`)
	readOnly := createToken(t, c, "root", `{"name":"report","readOnly":true}`)
	anns := createToken(t, c, "ann", `{"name":"mine"}`) // a read-only user may have tokens too
	for _, x := range []struct {
		secret    string
		get, post int
	}{
		{full.Secret, 200, 200}, {readOnly.Secret, 200, 403}, {anns.Secret, 200, 403},
		{full.Secret[:len(full.Secret)-1], 401, 401}, {api.TokenPrefix + full.Token.ID + "_", 401, 401},
		{strings.Replace(anns.Secret, anns.Token.ID, full.Token.ID, 1), 401, 401}, {api.TokenPrefix + "_x", 401, 401},
	} {
		got := c.get(t, "/api/v1/topics", bearer(x.secret)...)
		posted := post(c, "/cluster/nodes/1/drain", "{}", bearer(x.secret)...)
		if got.Code != x.get || posted.Code != x.post {
			t.Errorf("%s: GET %d and POST %d %s, want %d and %d", x.secret, got.Code, posted.Code, posted.Body, x.get, x.post)
		}
	}
	for secret, advice := range map[string]string{readOnly.Secret: "use a token that", anns.Secret: "ask for the Update permission"} {
		wantProblem(t, post(c, "/cluster/nodes/1/drain", "{}", bearer(secret)...), 403, advice)
	}
	stored, _ := json.Marshal(r.Current().All())
	if secret := full.Secret[strings.LastIndex(full.Secret, "_")+1:]; strings.Contains(string(stored), secret) {
		t.Error("the registry holds the secret")
	}
	if all, own := listTokens(t, c, "root"), listTokens(t, c, "ann"); len(all) != 3 || len(own) != 1 || own[0].Name != "mine" {
		t.Errorf("root sees %+v, and ann %+v", all, own)
	}
}

func TestRejectedTokenRequests(t *testing.T) {
	c, _, _ := tokenConsole(t)
	roots := createToken(t, c, "root", `{"name":"deploy"}`)
	for _, x := range []struct {
		as         []string
		path, body string
		status     int
		want       string
	}{
		{basicAuth("ann"), "/tokens", `{"name":"x","user":"root"}`, 403, "only super users"},
		{basicAuth("root"), "/tokens", `{"name":"x","user":"nobody"}`, 400, "nobody"},
		{basicAuth("root"), "/tokens", `{"name":"x","user":"oidc:ann"}`, 409, "identity provider"},
		{basicAuth("root"), "/tokens", `{"name":" "}`, 400, "1 to 100"},
		{basicAuth("root"), "/tokens", `{"name":"x","expiresIn":"367d"}`, 400, "366d"},
		{basicAuth("root"), "/tokens", `{"name":"x","expiresIn":"never"}`, 400, "never"},
		{bearer(roots.Secret), "/tokens", `{"name":"x"}`, 403, "cannot create"},
		{basicAuth("ann"), "/tokens/" + roots.Token.ID + "/revoke", `{}`, 404, "no such token"},
	} {
		if w := post(c, x.path, x.body, x.as...); w.Code != x.status || !strings.Contains(w.Body.String(), x.want) {
			t.Errorf("%s %s: %d %s", x.path, x.body, w.Code, w.Body)
		}
	}
	for range sources.MaxTokensPerUser - 1 {
		createToken(t, c, "root", `{"name":"more"}`)
	}
	if w := post(c, "/tokens", `{"name":"x"}`, basicAuth("root")...); !strings.Contains(w.Body.String(), "too many tokens") {
		t.Error(w.Code, w.Body)
	}
}

func TestTokensEnd(t *testing.T) {
	c, p, _ := tokenConsole(t)
	token := createToken(t, c, "root", `{"name":"report","user":"ann","expiresIn":"1h"}`)
	tokens, expiry := &c.auth.Tokens, time.UnixMilli(token.Token.ExpiresAt)
	if _, err := tokens.Verify(token.Secret, netip.Addr{}, expiry.Add(-time.Second)); err != nil {
		t.Error(err)
	}
	if _, err := tokens.Verify(token.Secret, netip.Addr{}, expiry); err == nil || !strings.Contains(err.Error(), "expired at") {
		t.Errorf("at its expiry: %v", err)
	}
	if edits, _ := tokens.MakeRoom("ann", expiry.Add(sources.KeepExpiredTokens+time.Hour)); len(edits) != 1 {
		t.Errorf("an old token is not deleted: %+v", edits)
	}
	p.set(sources.User{Name: "ann", Mark: "2"})
	wantProblem(t, c.get(t, "/api/v1/topics", bearer(token.Secret)...), http.StatusUnauthorized)
	if state := listTokens(t, c, "root")[0].State; state != api.TokenInvalid {
		t.Errorf("after a new secret, the token is %s", state)
	}
}

func TestRevokingATokenEndsItsStream(t *testing.T) {
	c, _, _ := tokenConsole(t)
	token := createToken(t, c, "ann", `{"name":"watch"}`)
	server := httptest.NewServer(c)
	defer server.Close()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/api/v1/live", nil)
	r.Header.Set("Authorization", "bearer "+token.Secret)
	response, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatal(response, err)
	}
	defer response.Body.Close()
	if w := post(c, "/tokens/"+token.Secret+"/revoke", "{}", basicAuth("ann")...); w.Code != http.StatusOK {
		t.Fatal(w.Code, w.Body)
	}
	if _, err := io.ReadAll(response.Body); err != nil {
		t.Errorf("the stream did not end: %v", err)
	}
	wantProblem(t, c.get(t, "/api/v1/topics", bearer(token.Secret)...), http.StatusUnauthorized)
}
