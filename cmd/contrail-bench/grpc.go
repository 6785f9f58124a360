package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// grpcRun benchmarks the gRPC protocol of RocketMQ 5.
type grpcRun struct {
	settings
	peerBroker string // remoting address at which the peer's topic is created
}

const (
	grpcConns    = 4
	grpcInFlight = 64
	grpcBatch    = 32

	grpcReceivers = 4 // calls in flight per connection
	grpcTopic     = "bench_grpc"
)

func grpcCommand() *cobra.Command {
	var s grpcRun
	c := &cobra.Command{
		Use: "grpc [g2 g3 g4 g5]", Short: "Measure gRPC sends, receives and acks of 1 KB messages",
		Args: cobra.OnlyValidArgs, ValidArgs: []string{"g1", "g2", "g3", "g4", "g5"},
		RunE: func(cmd *cobra.Command, args []string) error { return s.run(cmd.OutOrStdout(), args) },
	}
	c.Flags().StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	c.Flags().StringVar(&s.before, "before", "", "another contrail program to compare with")
	c.Flags().StringVar(&s.peer, "peer", "", "gRPC address of another running broker to compare with")
	c.Flags().IntVar(&s.peerPID, "peer-pid", 0, "process ID of the peer")
	c.Flags().IntSliceVar(&s.peerOthers, "peer-others", nil,
		"other process IDs whose CPU time counts, such as the broker behind a proxy")
	c.Flags().StringVar(&s.peerBroker, "peer-broker", "",
		"remoting address of the peer's broker, for creating the topic")
	c.Flags().IntVar(&s.pairs, "pairs", 5, "number of windows per target")
	c.Flags().DurationVar(&s.warm, "warm", 3*time.Second, "warm-up time before each window")
	c.Flags().DurationVar(&s.window, "window", 10*time.Second, "length of a window")
	c.Flags().Int64Var(&s.touchGiB, "touch", 0, "GiB of free memory to touch before each window")
	acceptNoFloor(c)
	return c
}

// run measures g1 and the named scenarios, or all if there are no names.
func (s *grpcRun) run(out io.Writer, names []string) error {
	if s.peer != "" && (s.peerPID == 0 || s.peerBroker == "") {
		return errors.New("--peer needs --peer-pid and --peer-broker")
	}
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	targets, err := s.targets(dir)
	defer func() {
		for _, t := range targets {
			t.stop()
		}
	}()
	if err != nil {
		return err
	}
	rows := slices.DeleteFunc(grpcRows(), func(r *grpcRow) bool {
		return len(names) > 0 && r.Scenario != "g1" && !slices.Contains(names, r.Scenario)
	})
	for _, r := range rows {
		for _, t := range targets {
			r.order = append(r.order, t.name)
		}
	}
	for range s.pairs {
		err := s.windows(targets, rows)
		if err != nil {
			return err
		}
	}
	for _, r := range rows {
		r.print(out)
	}
	return nil
}

// A grpcRow is a scenario with its load.
type grpcRow struct {
	row
	load func(*grpcLoad)
}

// grpcRows returns the scenarios. The first sends the messages that the others receive.
func grpcRows() []*grpcRow {
	of := func(name, text string, load func(*grpcLoad)) *grpcRow {
		return &grpcRow{row{Scenario: name, Text: text, Windows: map[string][]window{}}, load}
	}
	return []*grpcRow{
		of("g1", "gRPC send, page cache: 4 connections, 64 in flight each, 1 KB",
			func(l *grpcLoad) { l.each(grpcInFlight, sender(grpcTopic, 1)) }),
		of("g2", "gRPC receive 32 with one batched ack, 4 calls in flight per connection",
			func(l *grpcLoad) { grpcReceive(l, grpcReceivers, ackTogether) }),
		of("g3", "like g2, with one ack per message, as push consumers do",
			func(l *grpcLoad) { grpcReceive(l, grpcReceivers, ackSingly) }),
		of("g4", "like g2, with 64 calls in flight per connection",
			func(l *grpcLoad) { grpcReceive(l, grpcInFlight, ackTogether) }),
		of("g5", "like g1, with 4 calls in flight per connection",
			func(l *grpcLoad) { l.each(grpcReceivers, sender(grpcTopic, 1)) }),
	}
}

// windows measures each target once with each load.
func (s *grpcRun) windows(targets []*target, rows []*grpcRow) error {
	for _, t := range targets {
		err := touchMemory(s.touchGiB << 30)
		if err != nil {
			return err
		}
		for _, r := range rows {
			w, err := s.measure(t, r.load)
			if err != nil {
				return err
			}
			r.Windows[t.name] = append(r.Windows[t.name], w)
		}
	}
	return nil
}

func (s *grpcRun) targets(dir string) (all []*target, err error) {
	start := func(name string, f func(name string) (*target, error)) {
		if err != nil {
			return
		}
		var t *target
		t, err = f(name)
		if t != nil {
			all = append(all, t)
		}
	}
	start("contrail", func(name string) (*target, error) { return startGRPC(dir, name, s.contrail) })
	if s.before != "" {
		start("before", func(name string) (*target, error) { return startGRPC(dir, name, s.before) })
	}
	if s.peer != "" && err == nil {
		all = append(all, &target{name: "peer", addr: s.peer, pid: s.peerPID, others: s.peerOthers, stop: func() {}})
		err = createTopic(s.peerBroker, grpcTopic, queues)
	}
	return all, err
}

// startGRPC starts a broker and creates the topic.
func startGRPC(dir, name, binary string) (*target, error) {
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	conf, broker, err := writeConfig(dir, name, pageCache, "off")
	if err == nil {
		err = listenGRPC(conf, addr)
	}
	if err != nil {
		return nil, err
	}
	t, err := spawn(name, dir, addr, binary, "serve", "--config", conf)
	if err != nil {
		return nil, err
	}
	return t, createTopic(broker, grpcTopic, queues)
}

// listenGRPC enables the gRPC port in a configuration file.
func listenGRPC(conf, addr string) error {
	b, err := os.ReadFile(conf)
	if err != nil {
		return err
	}
	return os.WriteFile(conf,
		[]byte(strings.Replace(string(b), `grpc: {listen: ""}`,
			fmt.Sprintf("grpc: {listen: %q, advertise: %q}", addr, addr), 1)), 0o644)
}

// measure runs f for the warm-up time and one window.
func (s *grpcRun) measure(t *target, f func(*grpcLoad)) (window, error) {
	l := &grpcLoad{target: t, stop: make(chan struct{})}
	if err := l.dial(); err != nil {
		return window{}, err
	}
	defer l.close()
	var running sync.WaitGroup
	running.Go(func() { f(l) })
	time.Sleep(s.warm)
	before, err := read(t.pid, t.others...)
	if err != nil {
		return window{}, err
	}
	l.measuring.Store(true)
	time.Sleep(s.window)
	l.measuring.Store(false)
	after, err := read(t.pid, t.others...)
	close(l.stop)
	running.Wait()
	if err == nil {
		err = l.err
	}
	if err != nil {
		return window{}, fmt.Errorf("%s: %w", t.name, err)
	}
	return newWindow(t.name, &l.result, before, after), nil
}
