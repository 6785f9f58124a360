package main

import (
	"strings"
	"testing"
)

func TestRevokeSaysWhetherThereWasAPolicy(t *testing.T) {
	addr, secret := serveNode(t)
	user := func(args ...string) string {
		t.Helper()
		out, err := runCommand(append([]string{"user", "--broker", addr, "--access-key", "admin", "--secret-file", secret}, args...)...)
		if err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		return out
	}
	user("create", "ann")
	user("allow", "ann", "Topic:keep", "--actions", "Pub")
	if out := user("revoke", "ann", "Topic:kep"); !strings.Contains(out, "nothing was revoked") {
		t.Errorf("after a typo: %s", out)
	}
	if out := user("revoke", "ann", "topic: keep"); !strings.Contains(out, "revoked the policies of ann") {
		t.Errorf("in another spelling: %s", out)
	}
	if out := user("list"); strings.Contains(out, "Topic:keep") {
		t.Errorf("the policy is still there: %s", out)
	}
}
