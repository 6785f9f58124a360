package migrate

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// An aclSet is the ACL files of one broker.
type aclSet struct {
	files  map[string]string // by path below conf; each ends with its list of accounts
	logins []wire.Credentials
	white  map[string]bool // the accounts with a white address that covers the tests' client
}

const (
	mainACLFile = "plain_acl.yml"
	traceTopic  = "RMQ_SYS_TRACE_TOPIC"
	aclSets     = 4
)

// generateACL returns the files of a seed. Each seed has another number of files, which makes a broker load all of them
// as it does when it starts.
func generateACL(seed int) aclSet {
	g := aclGenerator{Rand: rand.New(rand.NewPCG(uint64(seed), 1)), aclSet: aclSet{files: map[string]string{}, white: map[string]bool{}}}
	for i := range 8 + seed {
		name, accounts := fmt.Sprintf("acl/%s%d.%s", g.pick("", "", "team/"), i, g.pick("yml", "yml", "yaml")), 2+g.IntN(3)
		if i == 0 {
			name, accounts = mainACLFile, 30
		}
		text := g.pick("", "globalWhiteRemoteAddresses:\n", "globalWhiteRemoteAddresses:\n- 192.0.2.*\n")
		opensAll := seed == aclSets-1 && i == 1
		if opensAll {
			text = "globalWhiteRemoteAddresses: [127.0.0.1-5]\n"
		}
		text += "accounts:\n"
		for range accounts {
			text += g.account(seed)
		}
		g.files[name] = text
	}
	for _, login := range g.logins {
		g.white[login.AccessKey] = g.white[login.AccessKey] || seed == aclSets-1
	}
	return g.aclSet
}

type aclGenerator struct {
	*rand.Rand
	aclSet
}

func (g *aclGenerator) pick(from ...string) string { return from[g.IntN(len(from))] }

func (g *aclGenerator) perm() string {
	return g.pick("PUB", "PUB", "SUB", "SUB", "SUB", "PUB|SUB", "PUB|SUB", "SUB|PUB", "DENY", "DENY", "pub", "ANY", "PUB | SUB", "PUB|SUB\u00a0")
}

func (g *aclGenerator) account(seed int) string {
	n := len(g.logins)
	login := wire.Credentials{AccessKey: fmt.Sprintf("user-%d-%d", seed, n), SecretKey: fmt.Sprint(g.pick("secret-", "secret-", "secret-", "7654321"), n)}
	if g.IntN(15) == 0 {
		login.SecretKey = "0123456701" // octal in YAML 1.1; RocketMQ 4.9 loads no file if the decimal form has fewer than seven digits
	}
	if n > 0 && g.IntN(7) == 0 {
		earlier := g.logins[max(0, n-1-g.IntN(2)*g.IntN(n))] // the previous one, or any
		login.AccessKey = earlier.AccessKey
		login.SecretKey = g.pick(login.SecretKey, earlier.SecretKey)
	}
	if !slices.Contains(g.logins, login) {
		g.logins = append(g.logins, login)
	}
	text := fmt.Sprintf("- accessKey: %s\n  secretKey: %s\n", login.AccessKey, login.SecretKey)
	text += g.pick("", "", "", "  admin: false\n", "  admin: false\n", "  admin: off\n", "  admin: true\n", "  admin: yes\n")
	if g.IntN(5) == 0 {
		address := g.pick("", "192.0.2.*", "127.0.0.{2,3}", "127.0.1-9.*", "127.0.0.*", "127.0.0.2,127.0.0.1")
		text += "  whiteRemoteAddress: " + address + "\n"
		g.white[login.AccessKey] = g.white[login.AccessKey] || address == "127.0.0.*" || strings.HasSuffix(address, "0.1")
	}
	for _, key := range []string{"defaultTopicPerm", "defaultGroupPerm"} {
		if g.IntN(5) > 0 {
			text += fmt.Sprintf("  %s: %s\n", key, g.perm())
		}
	}
	text += g.list("topicPerms", "orders", "orders", "prices", "Orders", "ord*", "orders\u3000", "%RETRY%billing", "%DLQ%billing", traceTopic)
	return text + g.list("groupPerms", "billing", "billing", "audit", "*", "orders")
}

func (g *aclGenerator) list(key string, names ...string) string {
	if g.IntN(4) == 0 {
		return ""
	}
	text := "  " + key + ":\n"
	for range g.IntN(4) {
		text += fmt.Sprintf("  - '%s%s%s'\n", g.pick(names...), g.pick("=", "=", " = "), g.perm())
	}
	return text
}

// writeTo writes the files into a conf directory, and returns the path of the main one.
func (s aclSet) writeTo(t *testing.T, conf string) string {
	for name, text := range s.files {
		write(t, filepath.Join(conf, name), text)
	}
	return filepath.Join(conf, mainACLFile)
}

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
