package integration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The official Go client gets what the shell produced as it was given, and the shell reads what the client compressed.
func TestTheShellAndTheGoClient(t *testing.T) {
	if testing.Short() {
		t.Skip("builds an official client")
	}
	t.Parallel()
	program := filepath.Join(t.TempDir(), "goclient")
	build := exec.Command("go", "build", "-o", program, ".")
	build.Dir = "goclient"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	p := Start(t, Options{})
	run := func(input string, args ...string) string {
		t.Helper()
		cmd := exec.Command(Binary(t), args...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v %s", args, err, out)
		}
		return string(out)
	}
	run("", "topic", "create", "shipments", "--queues", "4", "--broker", p.Broker)
	run("", "produce", "shipments", "three boxes", "--key", "s-1 s-2", "--tag", "fragile", "--property", "to=Zürich",
		"--name-server", p.NameServer)
	run("", "produce", "shipments", "later", "--tag", "fragile", "--delay", "1s", "--name-server", p.NameServer)
	run("1\n2\n3\n", "produce", "shipments", "--tag", "ordered", "--ordered-by", "s-1", "--broker", p.Broker)
	Client(t, time.Minute, program, p.NameServer, "shell", "")
	want := strings.Repeat("a long letter ", 1000) + "\n"
	if got := run("", "consume", "shipments", "--tag", "long", "--name-server", p.NameServer); got != want {
		t.Errorf("%d bytes: %.100q", len(got), got)
	}
}
