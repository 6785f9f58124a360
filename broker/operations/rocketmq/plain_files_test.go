package rocketmq

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The files are those that PlainPermissionManager of RocketMQ 4.9.3 and later loads.
func TestFilesOfABroker(t *testing.T) {
	home := t.TempDir()
	account := func(name, perm string) string {
		return fmt.Sprintf("- {accessKey: %s, secretKey: hunter22, defaultTopicPerm: %s}\n", name, perm)
	}
	for name, accounts := range map[string]string{
		"conf/plain_acl.yml":   account("in-main", "PUB") + account("differs", "PUB") + account("is-equal", "SUB"),
		"conf/acl/a.yml":       account("in-file-a", "PUB") + account("differs", "SUB") + account("is-equal", "SUB"),
		"conf/acl/team/b.yaml": account("in-file-b", "PUB"),
		"conf/acl/a.yml.bak":   account("in-backup", "PUB"),
		"copy/plain_acl.yml":   account("in-copy", "PUB"),
	} {
		path := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("accounts:\n"+accounts), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	read := func(path string) (string, error) {
		b, err := os.ReadFile(path)
		return string(b), err
	}
	for _, c := range []struct{ file, version, want string }{
		{"conf/plain_acl.yml", "", "in-main !differs is-equal in-file-a in-file-b"},
		{"conf/plain_acl.yml", "4.9.2", "in-main differs is-equal"},
		{"conf/acl/a.yml", "5.3.1", "in-file-a !differs is-equal"},
		{"copy/plain_acl.yml", "", "in-copy"},
	} {
		rules, _ := PlainRulesOf(c.version)
		path := filepath.Join(home, c.file)
		text, _ := read(path)
		acl, err := rules.Read(path, text, read)
		var names []string
		for _, u := range acl.Users {
			if u.Err != nil {
				u.Name = "!" + u.Name
			}
			names = append(names, u.Name)
		}
		if got := strings.Join(names, " "); got != c.want || err != nil || len(acl.Notes) != 1 {
			t.Errorf("%+v: got %s, %v, %q", c, got, err, acl.Notes)
		}
	}
}

func TestVersionsWithoutPlainACL(t *testing.T) {
	for _, version := range []string{"5", "5.3.3", "4.3.2", "latest"} {
		if _, err := PlainRulesOf(version); err == nil {
			t.Errorf("%s was accepted", version)
		}
	}
}
