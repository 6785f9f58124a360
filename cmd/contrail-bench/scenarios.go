package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// A scenario is one benchmark of the run command.
type scenario struct {
	name string
	text string
	mode mode
	load load // what producers send
	pull int  // if > 0, store a backlog and pull batches of this size

	follow      bool // consume what is produced
	replicated  bool // three replicas, acknowledged by a majority
	viaFollower bool // send to a follower, and compare that with sending to the leader
	pop         acking
}

const topic, queues = "contrail_bench", 4

func produceLoad(conns, inFlight, size int) load {
	return load{topic: topic, queues: queues, conns: conns, inFlight: inFlight, size: size}
}

// inJSON switches a load to JSON headers, the default of the Java and Go clients.
func inJSON(l load) load {
	l.json = true
	return l
}

func openLoad(rate int) load {
	return load{topic: topic, queues: queues, conns: 16, rate: rate, size: 1024}
}

var scenarios = []scenario{
	{name: "1a", text: "pipelined produce, page cache, 4x64, 1 KB",
		mode: pageCache, load: produceLoad(4, 64, 1024)},
	{name: "1b", text: "pipelined produce, page cache, 4x64, 128 B",
		mode: pageCache, load: produceLoad(4, 64, 128)},
	{name: "1c", text: "pipelined produce, page cache, 4x64, 1 KB, JSON headers",
		mode: pageCache, load: inJSON(produceLoad(4, 64, 1024))},
	{name: "2a", text: "durable produce, fdatasync, 4x64, 1 KB",
		mode: synced, load: produceLoad(4, 64, 1024)},
	{name: "2b", text: "durable produce, fdatasync, 16x1, 1 KB",
		mode: synced, load: produceLoad(16, 1, 1024)},
	{name: "3a", text: "three replicas, fdatasync on a majority, 4x64, 1 KB",
		mode: synced, load: produceLoad(4, 64, 1024), replicated: true},
	{name: "3b", text: "three replicas, fdatasync on a majority, 4x256, 1 KB",
		mode: synced, load: produceLoad(4, 256, 1024), replicated: true},
	{name: "3c", text: "three replicas, fdatasync on a majority, 4x64, 128 B",
		mode: synced, load: produceLoad(4, 64, 128), replicated: true},
	{name: "3d", text: "three replicas, through a follower and to the leader, 4x64, 1 KB",
		mode: synced, load: produceLoad(4, 64, 1024), replicated: true, viaFollower: true},
	{name: "4a", text: "one in flight, page cache, 16x1, 1 KB",
		mode: pageCache, load: produceLoad(16, 1, 1024)},
	{name: "4b", text: "one in flight, page cache, 64x1, 1 KB",
		mode: pageCache, load: produceLoad(64, 1, 1024)},
	{name: "4c", text: "three replicas, one in flight, fdatasync on a majority, 16x1, 1 KB",
		mode: synced, load: produceLoad(16, 1, 1024), replicated: true},
	{name: "4d", text: "three replicas, one in flight, fdatasync on a majority, 64x1, 1 KB",
		mode: synced, load: produceLoad(64, 1, 1024), replicated: true},
	{name: "5a", text: "open loop 1,000/s, page cache, 1 KB",
		mode: pageCache, load: openLoad(1000)},
	{name: "5b", text: "open loop 8,000/s, page cache, 1 KB",
		mode: pageCache, load: openLoad(8000)},
	{name: "5c", text: "open loop 20,000/s, page cache, 1 KB",
		mode: pageCache, load: openLoad(20000)},
	{name: "5d", text: "open loop 4,000/s, fdatasync, 1 KB",
		mode: synced, load: openLoad(4000)},
	{name: "5e", text: "three replicas, open loop 2,000/s, fdatasync on a majority, 1 KB",
		mode: synced, load: openLoad(2000), replicated: true},
	{name: "5f", text: "three replicas, open loop 4,000/s, fdatasync on a majority, 1 KB",
		mode: synced, load: openLoad(4000), replicated: true},
	{name: "5g", text: "three replicas, open loop 8,000/s, fdatasync on a majority, 1 KB",
		mode: synced, load: openLoad(8000), replicated: true},
	{name: "5h", text: "three replicas, open loop 20,000/s, fdatasync on a majority, 1 KB",
		mode: synced, load: openLoad(20000), replicated: true},
	{name: "5i", text: "three replicas, open loop 2,000/s, page cache of a majority, 1 KB",
		mode: pageCache, load: openLoad(2000), replicated: true},
	{name: "5j", text: "three replicas, open loop 4,000/s, page cache of a majority, 1 KB",
		mode: pageCache, load: openLoad(4000), replicated: true},
	{name: "6a", text: "hot pull, 32 per request, 1 KB",
		mode: pageCache, load: produceLoad(4, 64, 1024), pull: 32},
	{name: "6b", text: "hot pull, up to 512 per request, 1 KB",
		mode: pageCache, load: produceLoad(4, 64, 1024), pull: 512},
	{name: "6c", text: "hot pull, 32 per request, interleaved queues, 1 KB",
		mode: pageCache, load: produceLoad(16, 1, 1024), pull: 32},
	{name: "6d", text: "pop 32 with one ack per message, 16 connections, 1 KB",
		mode: pageCache, load: produceLoad(4, 64, 1024), pull: 32, pop: ackEach},
	{name: "6e", text: "pop 32 with one batched ack, 16 connections, 1 KB",
		mode: pageCache, load: produceLoad(4, 64, 1024), pull: 32, pop: ackAll},
	{name: "6f", text: "pop 32 with one ack per message, fdatasync, 16 connections, 1 KB",
		mode: synced, load: produceLoad(4, 64, 1024), pull: 32, pop: ackEach},
}

// A window holds the measurements of one target over one period.
type window struct {
	Target      string  `json:"target"`
	PerSecond   float64 `json:"messagesPerSecond"`
	CPUMicros   float64 `json:"serverCPUMicrosPerMessage"`
	OwnMicros   float64 `json:"generatorCPUMicrosPerMessage"`
	Steal       float64 `json:"stealPercent"`
	P50         float64 `json:"p50Millis"`
	P99         float64 `json:"p99Millis"`
	P999        float64 `json:"p999Millis"`
	Max         float64 `json:"maxMillis"`
	MemoryBytes int64   `json:"residentBytes"`
	Refused     uint64  `json:"refused"`
	Refusal     string  `json:"refusal,omitempty"`
}

// measure warms a target up and then measures one window.
func (s *scenario) measure(t *target, warm, length time.Duration) (window, error) {
	var measuring atomic.Bool
	stop, done := make(chan struct{}), make(chan error, 1)
	var r *result
	var wg sync.WaitGroup
	following, stopFollowing := context.WithCancel(context.Background())
	for q := range queues {
		if s.follow {
			wg.Add(1)
			go func() {
				defer wg.Done()
				if err := follow(following, t, q); err != nil {
					fmt.Fprintln(os.Stderr, "contrail-bench: consumer:", err)
				}
			}()
		}
	}
	defer wg.Wait()
	defer stopFollowing()
	go func() {
		var err error
		if s.pop != noPop {
			r, err = popAll(t.addr, topic, s.pull, s.pop, &measuring, stop)
		} else if s.pull > 0 {
			r, err = consume(t.addr, topic, queues, s.pull, &measuring, stop)
		} else {
			r, err = produce(t.addr, s.load, &measuring, stop)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return window{}, fmt.Errorf("%s: the load ended during the warm-up: %w", t.name, err)
	case <-time.After(warm):
	}
	before, err := read(t.pid, t.others...)
	if err != nil {
		return window{}, err
	}
	measuring.Store(true)
	time.Sleep(length)
	measuring.Store(false)
	after, err := read(t.pid, t.others...)
	close(stop)
	if e := <-done; e != nil {
		return window{}, e
	}
	if err != nil {
		return window{}, err
	}
	return newWindow(t.name, r, before, after), nil
}

func newWindow(name string, r *result, before, after usage) window {
	n := float64(max(r.messages, 1))
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	return window{
		Target: name, PerSecond: float64(r.messages) / after.at.Sub(before.at).Seconds(),
		CPUMicros: float64((after.cpu - before.cpu).Microseconds()) / n,
		OwnMicros: float64((after.own - before.own).Microseconds()) / n,
		Steal:     stealPercent(before, after), P50: ms(r.latencies.quantile(0.5)), P99: ms(r.latencies.quantile(0.99)),
		P999: ms(r.latencies.quantile(0.999)), Max: ms(r.latencies.max), MemoryBytes: after.rss, Refused: r.refused,
		Refusal: r.refusal,
	}
}

// startBroker starts a single node or a cluster, as the scenario requires.
func (s *scenario) startBroker(binary, dir, name string) (*target, error) {
	if !s.replicated {
		return startContrail(binary, dir, name, s.mode, "off")
	}
	dir = filepath.Join(dir, name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	t, err := clusterTarget(binary, dir, s.mode, "off")
	if err != nil {
		return nil, err
	}
	t.name = name
	return t, nil
}

// primed is how many 1 KB messages a server stores before it is measured, because the first segment of a new log is
// not prepared in advance like later ones.
const primed = 160 << 10

// prepare creates the topic and, for pulls, a backlog of about n messages per queue.
func (s *scenario) prepare(t *target, n uint64) error {
	if err := createTopic(t.addr, topic, queues); err != nil {
		return err
	}
	if s.pull == 0 {
		return store(t, produceLoad(4, 64, 1024), primed)
	}
	return store(t, s.load, n*queues)
}

// store sends at least n messages.
func store(t *target, l load, n uint64) error {
	var on atomic.Bool
	on.Store(true)
	for sent := uint64(0); sent < n; {
		stop := make(chan struct{})
		time.AfterFunc(time.Second, func() { close(stop) })
		r, err := produce(t.addr, l, &on, stop)
		if err != nil {
			return err
		}
		sent += r.messages
	}
	return nil
}
