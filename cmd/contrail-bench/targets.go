package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/child"
)

// A target is a server under load.
type target struct {
	name string
	addr string
	argv []string
	pid  int
	stop func() // kills the server
	// shutDown stops a single server gracefully, and waits for it to exit.
	shutDown func()

	others []int // other processes whose CPU time counts

	nameServer, grpc, console string // further addresses, if they are known
}

// A mode selects when a server acknowledges.
type mode string

const (
	pageCache mode = "page-cache"
	synced    mode = "fdatasync"
)

var usedAddrs sync.Map // addresses that freeAddr has returned

// freeAddr returns a free loopback address. Its port is below the ephemeral range, so that an outgoing connection
// cannot take it before the server listens.
func freeAddr() (string, error) {
	for range 100 {
		addr := fmt.Sprintf("127.0.0.1:%d", 12_000+rand.IntN(18_000))
		if _, taken := usedAddrs.LoadOrStore(addr, true); taken {
			continue
		}
		if l, err := net.Listen("tcp", addr); err == nil {
			return addr, l.Close()
		}
	}
	return "", errors.New("no free port from 12000 to 30000")
}

// waitFor waits until addr accepts connections.
func waitFor(addr string, timeout time.Duration) error {
	var err error
	for end := time.Now().Add(timeout); time.Now().Before(end); {
		var c net.Conn
		c, err = net.Dial("tcp", addr)
		if err == nil {
			return c.Close()
		}
		time.Sleep(2 * time.Millisecond)
	}
	return fmt.Errorf("nothing is listening on %s after %s: %w", addr, timeout, err)
}

// spawn starts a server as a child; its log goes to a file in dir.
func spawn(name, dir, addr string, argv ...string) (*target, error) {
	logFile, err := os.OpenFile(filepath.Join(dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer logFile.Close()
	cmd := exec.CommandContext(context.Background(), argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = logFile, logFile
	cmd.SysProcAttr = child.KillWithParent()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	t := &target{name: name, addr: addr, argv: argv, pid: cmd.Process.Pid}
	t.stop = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	t.shutDown = func() {
		defer time.AfterFunc(stallTimeout, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	}
	if err := waitFor(addr, 60*time.Second); err != nil {
		t.stop()
		b, _ := os.ReadFile(logFile.Name())
		return nil, errors.Join(err, fmt.Errorf("%s wrote: %s", name, b))
	}
	return t, nil
}
