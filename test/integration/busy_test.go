//go:build exhaustive

package integration

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/child"
	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

// TestConsoleRespondsOnABusyMachine checks the console's response times while eight busy loops compete with a node
// that holds at least 3,000 messages. The load must not cause a restart of the trail engine, and search must work
// again within 30 seconds after the engine is killed.
func TestConsoleRespondsOnABusyMachine(t *testing.T) {
	p := harness.Start(t, harness.Options{Trail: "embedded"})
	l := &harness.Load{Addr: p.Broker, Topic: "busy", Conns: harness.Queues}
	stop, done := make(chan struct{}), make(chan struct{})
	go func() { l.Run(stop); close(done) }()
	testenv.Await(t, "3,000 messages", func() error { return harness.Unless(len(l.Acked()) >= 3000, "too few") })
	close(stop)
	<-done
	var total int64
	for queue := range int64(harness.Queues) {
		n, err := harness.Drain(p.Broker, "busy", queue, func(message.View) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		total += n
	}
	found := func(path string) error {
		var r struct{ Answer, Reason string }
		if err := harness.API(p.Console, path, &r); err != nil {
			return err
		}
		return harness.Unless(r.Answer == "found", "%s: %+v", path, r)
	}
	search := "/messages?key=key-" + l.Acked()[len(l.Acked())-1].ID
	testenv.Await(t, fmt.Sprint(total, " messages in the trail"), func() error { return found(search) })
	_, logged, _ := strings.Cut(p.Log(), `msg="embedded engine is up" pid=`)
	var engine int
	if _, err := fmt.Sscan(logged, &engine); err != nil {
		t.Fatalf("the log does not name the engine's process: %v", err)
	}

	p.Contrail(t, "group", "create", "busy")
	for range 8 {
		loop := exec.Command("sh", "-c", "while :; do :; done")
		loop.SysProcAttr = child.KillWithParent()
		if err := loop.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = loop.Process.Kill(); _ = loop.Wait() })
	}
	const groupFindings = "/findings?group=busy"
	limits := map[string]time.Duration{"/overview": 2 * time.Second, groupFindings: 2 * time.Second,
		"/map": 8 * time.Second, search: 5 * time.Second}
	slowest := map[string]time.Duration{}
	// longer than the 20 s between the supervisor's pings of the engine
	for end := time.Now().Add(25 * time.Second); time.Now().Before(end); {
		for path := range limits {
			began := time.Now()
			// The overview's events may not be known yet, and findings have no answer field.
			if err := found(path); err != nil && path != "/overview" && path != groupFindings {
				t.Error(err)
			}
			slowest[path] = max(slowest[path], time.Since(began))
		}
	}
	t.Logf("slowest responses: %v", slowest)
	for path, limit := range limits {
		if slowest[path] > limit {
			t.Errorf("%s took %v, want at most %v", path, slowest[path], limit)
		}
	}
	for _, path := range []string{"/overview", groupFindings} {
		if _, err := harness.Get(p.Console, "/api/v1"+path); err != nil {
			t.Error(err)
		}
	}
	if strings.Contains(p.Log(), "embedded engine exited") {
		t.Fatal("the engine was restarted")
	}

	if err := syscall.Kill(engine, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	testenv.Await(t, "the restarted engine", func() error {
		if strings.Count(p.Log(), "embedded engine is up") < 2 {
			return fmt.Errorf("it is not up")
		}
		return found(search)
	})
	took := time.Since(killed)
	t.Logf("search works %v after the engine was killed", took)
	if took > 30*time.Second {
		t.Error("want at most 30 s")
	}
}
