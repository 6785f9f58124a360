package node

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// The example that goes to servers is one that a node takes.
func TestTheExampleForServersIsTaken(t *testing.T) {
	c, err := config.Load("../../../../deploy/server/node.yaml")
	if err == nil {
		err = c.Check()
	}
	if err != nil || len(c.Replication.Nodes) != 3 {
		t.Errorf("%v: %+v", err, c.Replication)
	}
}

// systemd waits until the ports listen, and is told when the end begins.
func TestSystemdIsTold(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	c := config.Default()
	c.Dir, c.Roles, c.NameServer.Listen = t.TempDir(), []string{config.RoleNamesrv}, "127.0.0.1:0"
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- Serve(ctx, c) }()
	said := func(want string) {
		t.Helper()
		b := make([]byte, 100)
		_ = l.SetReadDeadline(time.Now().Add(time.Minute))
		if n, err := l.Read(b); err != nil || string(b[:n]) != want {
			t.Fatalf("%q %v, expected %s", b[:n], err, want)
		}
	}
	said("READY=1")
	cancel()
	said("STOPPING=1")
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
