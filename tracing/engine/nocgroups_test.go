//go:build exhaustive && unix

package engine_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/engine"
)

// A healthy engine prints nothing at startup, even on a machine without cgroups.
func TestQuietStart(t *testing.T) {
	lib, self := library(t)
	without := []string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs none /sys/fs/cgroup && exec "$0"`}
	if out, err := exec.Command(without[0], append(without[1:], "true")...).CombinedOutput(); err != nil {
		t.Fatalf("cannot hide cgroups in a mount namespace: %v: %s\n"+
			"run as root, and install the Debian packages util-linux and mount or run make test-deps", err, out)
	}
	var said bytes.Buffer // the logger locks its writes, and it is read only after Close
	e, err := engine.Start(context.Background(), engine.Options{
		Library: lib, Dir: t.TempDir(), Sockets: shortDir(t), Command: append(without, self),
		Log: slog.New(slog.NewTextHandler(&said, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	err = e.Ready(context.Background())
	err = errors.Join(err, e.Close())
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(said.String(), "embedded engine output") {
		t.Error(said.String())
	}
}
