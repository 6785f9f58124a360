//go:build exhaustive

package handlers

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
	"github.com/contrailmq/contrail/tracing/trail"
)

var round = flag.Duration("round", 30*time.Second, "how long a load of spans lasts")

// startReceiver runs one node, and returns it with the URL of its receiver once its trail is up.
func startReceiver(t testing.TB, program string) (*harness.Process, string) {
	addr := testenv.FreeAddr(t)
	p := harness.Start(t, harness.Options{Trail: "embedded", Program: program, Extra: fmt.Sprintf("otlp: {listen: %q}\n", addr)})
	p.Contrail(t, "topic", "create", topic)
	awaitTrail(t, p)
	return p, "http://" + addr
}

func awaitTrail(t testing.TB, p *harness.Process) {
	testenv.Await(t, "the trail to be current", func() error {
		var s trail.Status
		err := harness.API(p.Console, "/trail", &s)
		return harness.Unless(err == nil && s.StoreUp && s.LagMicros < 3e6, "got %+v, %v", s, err)
	})
}

// logCounters logs the receiver's metrics.
func logCounters(t testing.TB, p *harness.Process) {
	text, err := harness.Get(p.Console, "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "contrail_otlp_") && !strings.HasSuffix(line, " 0\n") {
			t.Log(strings.TrimSpace(line))
		}
	}
}

// cpuOf returns the CPU time of a process, and that of its running children.
func cpuOf(t testing.TB, pid string) (own, children time.Duration) {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))[11:13] { // utime and stime
		ticks, _ := strconv.Atoi(field)
		own += time.Duration(ticks) * 10 * time.Millisecond
	}
	lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, name := range lists {
		list, _ := os.ReadFile(name)
		for child := range strings.FieldsSeq(string(list)) {
			its, below := cpuOf(t, child)
			children += its + below
		}
	}
	return own, children
}

// BenchmarkSpans reports the cores that a node and its engine use for 10,000 spans a second, above those of the same node when it
// is idle. The target is 0.25.
func BenchmarkSpans(b *testing.B) {
	p, url := startReceiver(b, "")
	cores := func(during func()) (node, engine float64) {
		began := time.Now()
		nodeBefore, engineBefore := cpuOf(b, strconv.Itoa(p.Pid()))
		during()
		nodeAfter, engineAfter := cpuOf(b, strconv.Itoa(p.Pid()))
		took := time.Since(began).Seconds()
		return (nodeAfter - nodeBefore).Seconds() / took, (engineAfter - engineBefore).Seconds() / took
	}
	time.Sleep(5 * time.Second) // the engine's start is not idle time
	idleNode, idleEngine := cores(func() { time.Sleep(*round / 3) })
	var load spanLoad
	node, engine := cores(func() {
		for b.Loop() {
			ctx, cancel := context.WithTimeout(b.Context(), *round)
			load.run(ctx, b, url, 10_000)
			cancel()
		}
	})
	logCounters(b, p)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(load.accepted.Load())/b.Elapsed().Seconds(), "spans/s")
	b.ReportMetric(idleNode+idleEngine, "idle-cores")
	b.ReportMetric(node-idleNode, "added-node-cores")
	b.ReportMetric(engine-idleEngine, "added-engine-cores")
	b.ReportMetric(node+engine-idleNode-idleEngine, "added-cores")
}

// TestFloodOfSpansFailsNoSend offers 100,000 spans a second to a node that runs with its engine in a 1 GiB cgroup.
func TestFloodOfSpansFailsNoSend(t *testing.T) {
	cage := harness.NewCage(t, 1<<30)
	p, url := startReceiver(t, cage.Program)
	ctx, cancel := context.WithTimeout(t.Context(), *round)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	var spans spanLoad
	sends, stop := harness.Load{Addr: p.Broker, Topic: topic, Conns: 4}, make(chan struct{})
	context.AfterFunc(ctx, func() { close(stop) })
	all.Go(func() { spans.run(ctx, t, url, 100_000) })
	all.Go(func() { sends.Run(stop) })
	peak := int64(0)
	for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
		peak = max(peak, cage.Anonymous(t))
	}
	all.Wait()
	t.Logf("%.0f spans a second were offered and %.0f accepted, beside %d sends; anonymous memory peaked at %d MiB",
		float64(spans.offered.Load())/round.Seconds(), float64(spans.accepted.Load())/round.Seconds(), sends.Sent(), peak>>20)
	cage.Check(t, "after the flood")
	logCounters(t, p)
	if failed := sends.Sent() - int64(len(sends.Acked())); failed > 0 || sends.Sent() == 0 {
		t.Errorf("%d of %d sends failed", failed, sends.Sent())
	}
	if spans.accepted.Load() == 0 {
		t.Error("no span was accepted")
	}
	awaitTrail(t, p)
}
