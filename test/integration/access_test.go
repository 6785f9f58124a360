package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// as is a program's command line as a user of the broker.
func as(name, secret string, command ...string) []string {
	return append([]string{"ACCESS_KEY=" + name, "SECRET_KEY=" + secret}, command...)
}

// TestClientsWithAccessControl: unmodified clients that sign do what their user may; who does not sign, or may not, is
// refused and told why.
func TestClientsWithAccessControl(t *testing.T) {
	if testing.Short() {
		t.Skip("needs Maven and a minute")
	}
	t.Parallel()
	classpath := buildJava(t, "5.5.0")
	program := filepath.Join(t.TempDir(), "goclient")
	prepare(t, "goclient", "go", "build", "-o", program, ".")
	grpc := filepath.Join(t.TempDir(), "grpcclient")
	prepare(t, "grpcclient", "go", "build", "-o", grpc, ".")
	p := Start(t, Options{Extra: "access: {mode: enforce}\n"})
	admin := filepath.Join(p.Dir, "data", "admin.secret")
	contrail := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(Binary(t),
			append(args, "--broker", p.Broker, "--access-key", "admin", "--secret-file", admin)...).CombinedOutput()
		if err != nil {
			t.Fatalf("contrail %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("tester's secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	contrail("user", "create", "tester", "--new-secret-file", secret)
	contrail("user", "allow", "tester", "Topic:t-*", "--actions", "Pub,Sub")
	contrail("user", "allow", "tester", "Group:t-*", "--actions", "Sub")
	contrail("topic", "create", "t-normal")

	java := func(scenario string, settings ...string) []string {
		return slices.Concat([]string{"java"}, settings,
			[]string{"-Xmx256m", "-Duser.home=" + t.TempDir(), "-cp", classpath, "contrail.Suite", p.NameServer,
				scenario, "t-"})
	}
	Client(t, time.Minute, "env", as("tester", "tester's secret", program, p.NameServer, "all", "t-")...)
	Client(t, time.Minute, "env", as("tester", "tester's secret", grpc, p.GRPC, "normal", "t-")...)
	Client(t, 3*time.Minute, "env", as("tester", "tester's secret", java("first-half")...)...)
	Client(t, 3*time.Minute, "env", as("tester", "tester's secret", java("second-half", "-Dtls.enable=true")...)...)
	root, err := os.ReadFile(admin)
	if err != nil {
		t.Fatal(err)
	}
	Client(t, 3*time.Minute, "env", as("admin", strings.TrimSpace(string(root)), java("users")...)...)

	for _, c := range []struct{ name, secret, prefix, says string }{
		{"tester", "another", "t-", "check signature failed"},
		{"tester", "tester's secret", "x-", "no permission to access Topic:x-"}, {"", "", "t-", "not signed"},
	} {
		out, err := exec.Command("env", as(c.name, c.secret, program, p.NameServer,
			"all", c.prefix)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.says) {
			t.Errorf("as %q with %q: %v\n%s", c.name, c.prefix, err, out)
		}
	}
	p.Stop()
	p.Run()
	if list := contrail("user", "list"); !strings.Contains(list, "tester") ||
		strings.Contains(list, "tester's secret") {
		t.Errorf("after a restart:\n%s", list)
	}
}
