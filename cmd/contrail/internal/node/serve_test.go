package node

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// The example configuration in deploy/server must be valid.
func TestExampleServerConfigIsValid(t *testing.T) {
	c, err := config.Load("../../../../deploy/server/node.yaml")
	if err == nil {
		err = c.Check()
	}
	if err != nil || len(c.Replication.Nodes) != 3 {
		t.Errorf("%v: %+v", err, c.Replication)
	}
}

// A node notifies systemd once its ports are open, and again when it starts to shut down.
func TestSystemdNotifications(t *testing.T) {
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
	expect := func(want string) {
		t.Helper()
		b := make([]byte, 100)
		_ = l.SetReadDeadline(time.Now().Add(time.Minute))
		if n, err := l.Read(b); err != nil || string(b[:n]) != want {
			t.Fatalf("got %q, %v; want %s", b[:n], err, want)
		}
	}
	expect("READY=1")
	cancel()
	expect("STOPPING=1")
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
