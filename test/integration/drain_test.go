//go:build integration

package integration

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

func awaitCheck(t *testing.T, n *harness.Node, path string, want bool) {
	t.Helper()
	testenv.Await(t, path, func() error {
		_, err := harness.Get(n.Console, path)
		return harness.Unless((err == nil) == want, "node %d: %v", n.ID, err)
	})
}

// The load never leaves its node, and the limit is far away, so only the event under test can end a drain.
func TestDrainEnds(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{Extra: "shutdown: {drainFor: 10m}\n"})
	n, other := c.Nodes[0], c.Nodes[1]
	c.AwaitBalanced()
	n.Contrail("topic", "create", "t", "--queues", "4")
	load, stop := &harness.Load{Addr: n.Broker(), Topic: "t", Conns: 1}, make(chan struct{})
	defer close(stop)
	go load.Run(stop)
	awaitSends := func() {
		before := len(load.Acked())
		testenv.Eventually(t, "more sends", func() bool { return len(load.Acked()) > before+20 })
	}
	names := rpc.Client{Addr: other.NameServer, Timeout: testenv.Timeout}
	defer names.Close()
	awaitRouted := func(want bool) {
		testenv.Eventually(t, "the route", func() bool {
			f, err := names.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: "t"}}, nil)
			return err == nil && f.Code == 0 && bytes.Contains(f.Body, []byte(n.Broker())) == want
		})
	}
	for _, end := range []struct {
		name string
		do   func()
		code int
	}{
		{"a kill", func() { n.Signal(syscall.SIGKILL) }, -1},
		{"a second signal", func() { n.Signal(syscall.SIGTERM) }, 0},
		{"the loss of another node", c.Nodes[2].Kill, 0},
	} {
		awaitCheck(t, n, "/readyz?safeToStop", true)
		awaitRouted(true)
		awaitSends()
		n.Signal(syscall.SIGTERM)
		awaitRouted(false)
		awaitCheck(t, n, "/readyz", false)
		awaitCheck(t, other, "/readyz?safeToStop", false)
		awaitSends()
		end.do()
		if code := n.Wait(testenv.Timeout); code != end.code {
			t.Fatalf("after %s, the exit code is %d", end.name, code)
		}
		n.Start()
	}
	awaitSends()
	acked, stored := load.Acked(), map[int64]int64{}
	for queue := range int64(harness.Queues) {
		testenv.Await(t, "the stored messages", func() (err error) {
			stored[queue], err = harness.Drain(other.Broker(), "t", queue, func(message.View) error { return nil })
			return err
		})
	}
	seen := map[[2]int64]bool{}
	for _, a := range acked {
		if a.Offset >= stored[a.Queue] || seen[[2]int64{a.Queue, a.Offset}] {
			t.Fatalf("a message at the offset of %+v is lost", a)
		}
		seen[[2]int64{a.Queue, a.Offset}] = true
	}
}

func TestStopKeepsTheMajority(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{Extra: "shutdown: {keepMajorityFor: 1h}\n"})
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	awaitCheck(t, first, "/readyz?safeToStop", true)
	if code := first.Drain(); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	second.Signal(syscall.SIGTERM)
	third.AwaitStatus("the wait", func(s *inspect.Cluster) bool {
		return s.Health != nil && slices.ContainsFunc(s.Health.Problems, func(p inspect.ClusterProblem) bool { return p.Code == "node-stopping-needed" })
	})
	third.Contrail("topic", "create", "t")

	// The node that returns runs as under systemd, and must not report its start while it is too early to stop another.
	socket := "@contrail-test-" + first.Console
	systemd, err := net.ListenPacket("unixgram", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	first.Program = filepath.Join(t.TempDir(), "unit")
	if err := os.WriteFile(first.Program, []byte("#!/bin/sh\nNOTIFY_SOCKET="+socket+" exec "+harness.Binary(t)+` "$@"`), 0o755); err != nil {
		t.Fatal(err)
	}
	first.Start()
	_ = systemd.SetDeadline(time.Now().Add(3 * time.Minute))
	for state, b := "", make([]byte, 1000); !strings.HasPrefix(state, "READY=1"); {
		size, _, err := systemd.ReadFrom(b)
		if err != nil {
			t.Fatal(err)
		}
		state = string(b[:size])
	}
	var s inspect.Cluster
	if err := harness.API(first.Console, "/cluster", &s); err != nil || s.Health.Nodes[0].Status.SettlesIn != 0 {
		t.Errorf("the node reported its start too early: %v", err)
	}
	if code := second.Wait(testenv.Timeout); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// A node's replicas vote and lead while it still starts its console, so a signal at that time must not skip the drain.
func TestSignalAtTheEndOfAStart(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{})
	n := c.Nodes[0]
	n.Stop()
	earlier := len(n.Log())
	n.Start()
	// The alerts start just before the console. The time between the two is too short for the pauses of testenv.Await.
	for end := time.Now().Add(testenv.Timeout); !strings.Contains(n.Log()[earlier:], "there is no receiver"); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the node has not started its alerts")
		}
	}
	if code := n.Drain(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if endOfDrain := regexp.MustCompile(`msg=drained|not waiting for clients|stopping although`); !endOfDrain.MatchString(n.Log()[earlier:]) {
		t.Error("the node stopped without a drain")
	}
}
