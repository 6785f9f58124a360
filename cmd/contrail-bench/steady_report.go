package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// An intervalRecorder collects the clients' latencies and errors for the current interval. It is safe for concurrent
// use.
type intervalRecorder struct {
	mu      sync.Mutex
	current clientEvents
}

type clientEvents struct {
	latencies    hist // of the stored messages
	slowestQuery string
	slowestTook  time.Duration
	problems     map[string]countedProblem // by kind
}

type countedProblem struct {
	count int
	last  string
}

func (r *intervalRecorder) stored(latencies []time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range latencies {
		r.current.latencies.add(d)
	}
}

func (r *intervalRecorder) rejected(requests string, f *wire.Frame) {
	r.problem("Rejected "+requests, fmt.Sprintf("code %d: %.200s", f.Code, f.Remark))
}

func (r *intervalRecorder) queried(name string, took time.Duration, err error) {
	if err != nil {
		r.problem("Failed queries ("+name+")", err.Error())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if took > r.current.slowestTook {
		r.current.slowestQuery, r.current.slowestTook = name, took
	}
}

func (r *intervalRecorder) problem(kind, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current.problems == nil {
		r.current.problems = map[string]countedProblem{}
	}
	r.current.problems[kind] = countedProblem{r.current.problems[kind].count + 1, text}
}

// take returns the events of the current interval, and starts the next.
func (r *intervalRecorder) take() (e clientEvents) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e, r.current = r.current, clientEvents{}
	return e
}

func (e *clientEvents) printProblems(out io.Writer) {
	for _, kind := range slices.Sorted(maps.Keys(e.problems)) {
		fmt.Fprintf(out, "%s: %d. The last: %s\n", kind, e.problems[kind].count, e.problems[kind].last)
	}
}

func (e *clientEvents) slowest() string {
	if e.slowestQuery == "" {
		return "none"
	}
	return fmt.Sprintf("%.2f s (%s)", e.slowestTook.Seconds(), e.slowestQuery)
}

// A memoryGauge holds samples of resident memory, in bytes.
type memoryGauge struct{ sum, peak, samples int64 }

func (g *memoryGauge) add(bytes int64) {
	g.sum, g.peak, g.samples = g.sum+bytes, max(g.peak, bytes), g.samples+1
}

func (g *memoryGauge) String() string {
	return fmt.Sprintf("%d / %d", g.sum/max(1, g.samples)>>20, g.peak>>20)
}

// nodeSamples summarizes the samples of one interval.
type nodeSamples struct {
	broker, engine memoryGauge
	engineCPU      time.Duration
	trailLag       time.Duration // peak
	backlog        uint64        // peak over all groups
}

// report samples the node every second, and prints a row at the end of each interval.
func (l *steadyLoad) report(ctx context.Context, out io.Writer) error {
	fmt.Fprintf(out, "%d messages/s for %s. CPU time is per message. Memory is resident, as mean / peak. Lag and backlog are peaks.\n\n",
		l.rate, l.duration)
	fmt.Fprintln(out, "| Until | Messages/s | Broker CPU (µs) | Engine CPU (µs) | Broker (MiB) | Engine (MiB) | p99 of sends (ms) | "+
		"Trail lag (s) | Backlog | Log (MiB) | Trail (MiB) | Trail bytes per message | Slowest query | Generator (cores) | Steal |")
	fmt.Fprintln(out, "|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|")
	engineCPU := map[int]time.Duration{}
	l.sample(ctx, new(nodeSamples), engineCPU)
	before, err := read(l.node.pid)
	for until := time.Duration(0); err == nil && until < l.duration; {
		until = min(until+l.every, l.duration)
		var samples nodeSamples
		for end, last := l.start.Add(until), false; !last; {
			wait := min(time.Second, time.Until(end))
			if err := sleep(ctx, wait); err != nil {
				return err
			}
			l.sample(ctx, &samples, engineCPU)
			last = wait < time.Second
		}
		var after usage
		if after, err = read(l.node.pid); err == nil {
			l.printRow(out, until, before, after, &samples)
			before = after
		}
	}
	return err
}

// sample adds one sample to s. engineCPU holds the previous reading of each engine process, so that the CPU time stays
// correct if the engine restarts.
func (l *steadyLoad) sample(ctx context.Context, s *nodeSamples, engineCPU map[int]time.Duration) {
	s.broker.add(rssOf(l.node.pid))
	var resident int64
	for _, pid := range childrenOf(l.node.pid) {
		cpu, err := cpuOf(pid)
		if err != nil {
			continue // it has exited
		}
		if _, known := engineCPU[pid]; !known && len(engineCPU) > 0 {
			l.recorder.problem("Restarts of the engine", fmt.Sprint("after ", time.Since(l.start).Round(time.Second)))
		}
		resident += rssOf(pid)
		s.engineCPU += cpu - engineCPU[pid]
		engineCPU[pid] = cpu
	}
	s.engine.add(resident)
	_, stored, _ := l.sendCounts()
	for _, g := range l.groups {
		s.backlog = max(s.backlog, stored-min(stored, g.received.Load()))
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var status struct{ LagMicros int64 }
	if err := l.console.get(ctx, "/trail", &status); err != nil {
		l.recorder.problem("Failed samples of the trail's lag", err.Error())
	}
	s.trailLag = max(s.trailLag, time.Duration(status.LagMicros)*time.Microsecond)
}

func (l *steadyLoad) printRow(out io.Writer, until time.Duration, before, after usage, s *nodeSamples) {
	events, seconds := l.recorder.take(), after.at.Sub(before.at).Seconds()
	messages := float64(events.latencies.total)
	trail := diskUsage(filepath.Join(l.dataDir, "trail"))
	fmt.Fprintf(out, "| %s | %.0f | %.1f | %.1f | %s | %s | %.1f | %.1f | %d | %d | %d | %s | %s | %.2f | %.0f%% |\n", until,
		messages/seconds, float64((after.cpu-before.cpu).Microseconds())/messages, float64(s.engineCPU.Microseconds())/messages,
		&s.broker, &s.engine, events.latencies.quantile(0.99).Seconds()*1000, s.trailLag.Seconds(), s.backlog,
		diskUsage(l.dataDir, "trail")>>20, trail>>20, l.trailBytesPerMessage(), events.slowest(),
		(after.own-before.own).Seconds()/seconds, stealPercent(before, after))
	events.printProblems(out)
}

// trailBytesPerMessage divides the size of all the trail's tables by the number of messages that were stored. Unlike the
// size of the directory, it leaves out the parts that a merge has replaced and that the engine deletes later.
func (l *steadyLoad) trailBytesPerMessage() string {
	bytes, err := l.engine.query("SELECT sum(bytes_on_disk) FROM system.parts WHERE active AND database = 'contrail'")
	if err != nil {
		l.recorder.problem("Failed samples of the trail's size", err.Error())
		return "unknown"
	}
	_, stored, _ := l.sendCounts()
	return fmt.Sprintf("%.1f", float64(bytes)/float64(stored))
}

// diskUsage returns the bytes allocated to the files below dir, except in the named subdirectories.
func diskUsage(dir string, except ...string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // deleted during the walk
		}
		if slices.ContainsFunc(except, func(name string) bool { return path == filepath.Join(dir, name) }) {
			return filepath.SkipDir
		}
		if info, err := d.Info(); err == nil {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return bytes
}
