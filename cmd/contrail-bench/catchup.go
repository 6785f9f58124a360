package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	lostNode = 2 // node 3, counted from 0
	newNode  = 3
)

// catchup measures an empty replica that catches up while the others serve (scenario 9).
type catchup struct {
	binary, keep    string
	gib             float64
	rate            int
	warm, window    time.Duration
	timeout         time.Duration
	whole           bool
	touchGiB        int64
	out             io.Writer
	cluster         *cluster
	load            *recorder
	phases          []*phase
	bytes           int64 // size of the log when the new replica started
	began           time.Time
	learned, voting time.Duration
	moved           []movement
}

// A movement is the size of the new replica's data directory at one time.
type movement struct {
	at    time.Time
	bytes int64
}

func catchupCommand() *cobra.Command {
	c := &catchup{}
	cmd := &cobra.Command{Use: "catchup",
		Short: "Measure send latency and catch-up speed while a lost replica is replaced (scenario 9)",
		Args:  cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
			c.out = cmd.OutOrStdout()
			return c.run()
		}}
	f := cmd.Flags()
	f.StringVar(&c.binary, "contrail", "bin/contrail", "path of the contrail program")
	f.StringVar(&c.keep, "keep", "", "directory in which to keep data and logs (default: a temporary one)")
	f.Float64Var(&c.gib, "gib", 2, "size of the log in GiB when the new replica starts")
	f.IntVar(&c.rate, "rate", 2000, "1 KB messages per second, sent in an open loop on 16 connections")
	f.DurationVar(&c.warm, "warm", 10*time.Second,
		"warm-up time, in which the filled log is flushed to disk")
	f.DurationVar(&c.window, "window", 20*time.Second, "length of the baseline phase; the two-replica and final phases last half as long")
	f.DurationVar(&c.timeout, "patience", 10*time.Minute, "how long to wait for the new replica to catch up")
	f.BoolVar(&c.whole, "whole", false,
		"keep the whole log, so that the replica receives entries instead of segment files")
	f.Int64Var(&c.touchGiB, "touch", 0, "GiB of free memory to touch first (see run --touch)")
	return cmd
}

func (c *catchup) run() error {
	dir := c.keep
	if dir == "" {
		var err error
		dir, err = os.MkdirTemp(".", "bench-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	}
	if err := c.prepare(dir); err != nil {
		return err
	}
	defer c.cluster.stop()
	if err := touchMemory(c.touchGiB << 30); err != nil {
		return err
	}
	c.load = record(c.leader(), openLoad(c.rate))
	err := c.during()
	if err := errors.Join(err, c.load.end()); err != nil {
		return err
	}
	c.print()
	return nil
}

func (c *catchup) leader() string { return c.cluster.nodes[0].addr }

// prepare fills the log. Unless c.whole is set, it continues until retention has deleted the first entry.
func (c *catchup) prepare(dir string) (err error) {
	want := int64(c.gib * (1 << 30))
	keep := want
	if c.whole {
		keep = 1 << 40
	}
	l := layout{groups: []string{clusterGroup}, spare: 1, settings: loadedSettings(keep, synced, "off")}
	c.cluster, err = startCluster(c.binary, dir, l)
	if err != nil {
		return err
	}
	err = c.fill(want)
	if err != nil {
		c.cluster.stop()
	}
	return err
}

func (c *catchup) fill(want int64) error {
	if err := c.cluster.settled(60 * time.Second); err != nil {
		return err
	}
	if err := createTopic(c.leader(), topic, queues); err != nil {
		return err
	}
	t := &target{addr: c.leader()}
	for {
		first, end, err := logRange(c.leader())
		if err != nil {
			return err
		}
		if end >= want && (c.whole || first > 0) {
			return nil
		}
		if err := store(t, produceLoad(4, 64, 1024), 1); err != nil {
			return err
		}
	}
}

// during runs the phases while the load continues.
func (c *catchup) during() error {
	time.Sleep(c.warm)
	if err := c.phase("before, three replicas", func() error { time.Sleep(c.window); return nil }); err != nil {
		return err
	}
	lost := c.cluster.nodes[lostNode]
	lost.target.stop()
	if err := c.phase("two replicas",
		func() error { time.Sleep(c.window / 2); return os.RemoveAll(lost.dir) }); err != nil {
		return err
	}
	first, end, err := logRange(c.leader())
	if err != nil {
		return err
	}
	c.bytes = end - first
	if err := c.phase("while it catches up", c.replace); err != nil {
		return err
	}
	return c.phase("afterwards", func() error { time.Sleep(c.window / 2); return nil })
}

// phase runs do, and records its time range and resource usage.
func (c *catchup) phase(text string, do func() error) error {
	s := &phase{text: text}
	s.before = c.usage()
	s.from = time.Now()
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", text, err)
	}
	s.to = time.Now()
	s.after = c.usage()
	c.phases = append(c.phases, s)
	return nil
}

// usage returns each node's usage, which is zero for a stopped node.
func (c *catchup) usage() []usage {
	out := make([]usage, len(c.cluster.nodes))
	for i, n := range c.cluster.nodes {
		out[i], _ = read(n.pid)
	}
	return out
}

// replace starts the new node and waits until it has replaced the lost one.
func (c *catchup) replace() error {
	c.began = time.Now()
	if err := c.cluster.start(newNode); err != nil {
		return err
	}
	if err := c.requestReplace(); err != nil {
		return err
	}
	stop, done := make(chan struct{}), make(chan struct{})
	go func() { defer close(done); c.watch(stop) }()
	defer func() { close(stop); <-done }()
	for time.Since(c.began) < c.timeout {
		g, err := groupOf(c.leader())
		if err != nil {
			return err
		}
		if c.progress(&g) {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	return fmt.Errorf("the new replica is not a voter after %s", c.timeout)
}

// requestReplace sends the request of `contrail cluster replace-member`. The change continues in the background.
func (c *catchup) requestReplace() error {
	client := rpc.Client{Addr: c.leader(), Timeout: 10 * time.Second}
	defer client.Close()
	f, err := client.Do(wire.BrokerGroupMembers, []rpc.Field{
		{Name: "add", Value: strconv.Itoa(newNode + 1)}, {Name: "remove", Value: strconv.Itoa(lostNode + 1)},
	}, nil)
	if err == nil && f.Code != 0 {
		err = fmt.Errorf("replace the replica: code %d %s", f.Code, f.Remark)
	}
	return err
}

// progress records the new replica's progress, and reports whether it votes and the lost one is removed.
func (c *catchup) progress(g *inspect.BrokerGroup) bool {
	has := func(id uint64) int {
		return slices.IndexFunc(g.Members, func(m inspect.BrokerMember) bool { return m.ID == id })
	}
	i := has(newNode + 1)
	if i < 0 {
		return false
	}
	m := &g.Members[i]
	// The leader's view is as of its last tick. It also promotes a replica that is only nearly caught up.
	if c.learned == 0 && m.Active && m.MatchIndex > 0 && m.LagEntries <= 100 {
		c.learned = time.Since(c.began)
	}
	if m.State == "learner" || has(lostNode+1) >= 0 {
		return false
	}
	c.voting = time.Since(c.began)
	return true
}

// watch records the growth of the new replica's data directory.
func (c *catchup) watch(stop chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(100 * time.Millisecond):
			c.moved = append(c.moved, movement{time.Now(), dirBytes(c.cluster.nodes[newNode].dir)})
		}
	}
}

func dirBytes(dir string) (n int64) {
	_ = filepath.WalkDir(dir, func(_ string, d os.DirEntry, err error) error {
		if err != nil {
			return nil // it was renamed meanwhile
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			n += info.Size()
		}
		return nil
	})
	return n
}

func groupOf(addr string) (g inspect.BrokerGroup, err error) {
	err = queryJSON(addr, wire.BrokerGroupInfo, &g)
	return g, err
}

// logRange returns the start and end positions of the log.
func logRange(addr string) (first, end int64, err error) {
	var info struct {
		Table map[string]string `json:"table"`
	}
	err = queryJSON(addr, wire.BrokerRuntimeInfo, &info)
	if err != nil {
		return 0, 0, err
	}
	first, err = strconv.ParseInt(info.Table["commitLogMinOffset"], 10, 64)
	if err == nil {
		end, err = strconv.ParseInt(info.Table["commitLogMaxOffset"], 10, 64)
	}
	return first, end, err
}

func queryJSON(addr string, code int32, v any) error {
	client := rpc.Client{Addr: addr, Timeout: 10 * time.Second}
	defer client.Close()
	f, err := client.Do(code, nil, nil)
	if err != nil {
		return err
	}
	if f.Code != 0 {
		return fmt.Errorf("request %d to %s: code %d %s", code, addr, f.Code, f.Remark)
	}
	return json.Unmarshal(f.Body, v)
}
