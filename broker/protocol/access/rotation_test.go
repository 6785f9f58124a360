package access

import (
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func TestNodesAcceptTheSecondaryKey(t *testing.T) {
	guardWith := func(primary, secondary string) *Guard {
		g, err := NewGuard(Enforce, []byte(primary), []byte(secondary))
		if err != nil {
			t.Fatal(err)
		}
		return g
	}
	for _, x := range []struct {
		sender, receiver [2]string
		accepted         bool
	}{
		{[2]string{"old", "new"}, [2]string{"old"}, true},
		{[2]string{"new", "old"}, [2]string{"old", "new"}, true},
		{[2]string{"new", "old"}, [2]string{"old"}, false},
		{[2]string{"old", "new"}, [2]string{"new"}, false},
		{[2]string{}, [2]string{"new"}, false}, // no secondary key is not the same as an empty one
	} {
		f := &wire.Frame{Code: wire.Rules}
		f.Fields = guardWith(x.sender[0], x.sender[1]).Identity().Sign(f.Code, nil, nil)
		if a, _ := guardWith(x.receiver[0], x.receiver[1]).Authenticate(&Signed{}, f); a.IsNode() != x.accepted {
			t.Errorf("from %q to %q: accepted is %t", x.sender, x.receiver, a.IsNode())
		}
	}
}

func TestReencryptKeepsUnreadableSecrets(t *testing.T) {
	old, _ := NewSealer([]byte("old"))
	lost, _ := NewSealer([]byte("lost"))
	both, _ := NewSealer([]byte("new"), []byte("old"))
	before := Rules{Version: 7, Users: []User{{Name: "ann", Secret: old.Seal("ann", "ann's secret")},
		{Name: "bob", Secret: lost.Seal("bob", "bob's secret")}}}
	after, err := before.Apply(&Change{Kind: Reencrypt}, both)
	if err != nil || after.Version != 8 || both.KeyOf("ann", before.Users[0].Secret) != SecondaryKey {
		t.Fatalf("version %d, %v, or the old rules were modified", after.Version, err)
	}
	current, _ := NewSealer([]byte("new"))
	if secret, err := current.Open("ann", after.Users[0].Secret); string(secret) != "ann's secret" {
		t.Errorf("ann has %q, %v", secret, err)
	}
	if secret, err := lost.Open("bob", after.Users[1].Secret); string(secret) != "bob's secret" {
		t.Errorf("bob has %q, %v", secret, err)
	}
	if again, _ := after.Apply(&Change{Kind: Reencrypt}, both); again.Version != 8 {
		t.Errorf("a second pass made version %d", again.Version)
	}
}

// Tokens and sessions are bound to the fingerprint.
func TestAFingerprintNeverReturns(t *testing.T) {
	g, err := NewGuard(Enforce, []byte("key"))
	if err != nil {
		t.Fatal(err)
	}
	var rules Rules
	after := func(c Change, secret string) string {
		t.Helper()
		if c.User = "shop"; secret != "" {
			c.Secret = g.Sealer().Seal(c.User, secret)
		}
		if rules, err = rules.Apply(&c, g.Sealer()); err != nil {
			t.Fatal(err)
		}
		g.SetRules(rules)
		a, _ := g.Account("shop")
		if a == nil {
			return ""
		}
		return a.Fingerprint()
	}
	first := after(Change{Kind: CreateUser}, "old secret")
	for name, c := range map[string]Change{"teams": {Kind: UpdateUser, Teams: &[]string{"sales"}}, "apply": {Kind: SetUsers, Users: []User{{Name: "shop"}}}} {
		if after(c, "") != first {
			t.Errorf("%s has changed the fingerprint", name)
		}
	}
	if after(Change{Kind: UpdateUser}, "old secret") != first {
		t.Error("setting the same secret has changed the fingerprint")
	}
	after(Change{Kind: UpdateUser}, "new secret")
	restored := after(Change{Kind: UpdateUser}, "old secret")
	after(Change{Kind: DeleteUser}, "")
	if recreated := after(Change{Kind: CreateUser}, "old secret"); restored == first || recreated == first || recreated == restored {
		t.Errorf("the fingerprints are %s, %s with the secret restored, and %s for a new user", first, restored, recreated)
	}
}
