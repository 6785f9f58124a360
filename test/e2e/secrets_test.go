package e2e

import (
	"bytes"
	"encoding/base64"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// A recorder keeps everything that passes through its proxies.
type recorder struct {
	mu   sync.Mutex
	seen bytes.Buffer
}

func (r *recorder) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.seen.Write(b)
}

// take returns what has passed since the last call.
func (r *recorder) take() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.seen.Reset()
	return r.seen.String()
}

// proxy returns an address that leads to addr.
func (r *recorder) proxy(t *testing.T, addr string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	pass := func(to, from net.Conn) {
		defer to.Close()
		_, _ = io.Copy(to, io.TeeReader(from, r))
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", addr)
			if err != nil {
				in.Close()
				continue
			}
			go pass(out, in)
			go pass(in, out)
		}
	}()
	return l.Addr().String()
}

func TestCommandsEncryptSecrets(t *testing.T) {
	t.Parallel()
	const secret = "a-secret-4711"
	write := func(name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	file := write("secret", secret)
	acl := write("plain_acl.yml", "accounts:\n- {accessKey: imported, secretKey: "+secret+", admin: true}\n")
	var r recorder
	run := func(p *harness.Process, command string) string {
		t.Helper()
		out := harness.Contrail(t, append(strings.Fields(command), "--broker", r.proxy(t, p.Broker), "--server", "http://"+r.proxy(t, p.Console))...)
		seen := r.take()
		for _, plain := range []string{secret, base64.StdEncoding.EncodeToString([]byte("admin:" + secret)), "Authorization:"} {
			if seen == "" || strings.Contains(seen, plain) {
				t.Errorf("%s: %d bytes were sent, and must not contain %q", command, len(seen), plain)
			}
		}
		return out
	}

	enforcing := harness.Start(t, harness.Options{Trail: "off", Extra: "access: {mode: enforce, secretFile: " + file + "}\n"})
	asAdmin := " --access-key admin --secret-file " + file
	for _, command := range []string{"user create shop --new-secret-file " + file, "user set-secret shop --new-secret-file " + file,
		"import " + acl + " --from-version 4.9.8 --yes", "token create report"} {
		run(enforcing, command+asAdmin)
	}
	if users := run(enforcing, "user list --access-key imported --secret-file "+file); !strings.Contains(users, "shop") {
		t.Errorf("the users are %s", users)
	}
	run(harness.Start(t, harness.Options{Trail: "off"}), "alerts receiver set chat --type webhook --url http://127.0.0.1:1/"+secret)
}
