package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
)

// The fixed parts of the steady load.
const (
	steadyTopic     = "orders"
	steadyQueues    = 16
	steadyBodyBytes = 200
	steadyProducers = 4 // connections
	steadyConsumers = 2 // connections per group
	steadyMaxRate   = 1_000_000
)

// steadyRun holds the flags of the steady command.
type steadyRun struct {
	contrail, dir   string
	keep            bool
	rate, logGiB    int
	duration, every time.Duration
}

func steadyCommand() *cobra.Command {
	var s steadyRun
	c := &cobra.Command{
		Use: "steady", Short: "Run one node at a fixed rate, and report its CPU time, memory, latency and disk over time",
		Long: "Run one node at a fixed rate, and report its CPU time, memory, latency and disk over time.\n\n" +
			"Messages have random bodies of 200 bytes, keys and trace contexts. Three groups consume them, and one retries 1%. " +
			"The console gets a query every 10 s. At the end, the trail and each group's reconciliation must match the " +
			"load generator's counts.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			// The generator shares its cores with the node. One thread is enough, and keeps the scheduler from
			// spinning.
			runtime.GOMAXPROCS(1)
			debug.SetGCPercent(400)
			return s.run(ctx, cmd.OutOrStdout())
		},
	}
	f := c.Flags()
	f.StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	f.IntVar(&s.rate, "rate", 25_000, "messages per second")
	f.DurationVar(&s.duration, "duration", time.Hour, "how long to send")
	f.DurationVar(&s.every, "every", 10*time.Minute, "length of the interval that one row describes")
	f.IntVar(&s.logGiB, "log-gib", 4, "the node's log.keepBytes, in GiB")
	f.StringVar(&s.dir, "dir", "", "new directory for the node's configuration, output and data (default ./bench-NUMBER)")
	f.BoolVar(&s.keep, "keep", false, "stop the node cleanly and keep that directory")
	return c
}

func (s *steadyRun) check() error {
	var errs []error
	if s.rate < 1 || s.rate > steadyMaxRate {
		errs = append(errs, fmt.Errorf("invalid --rate %d: must be between 1 and %d", s.rate, steadyMaxRate))
	}
	if s.duration < time.Second || s.every < time.Second {
		errs = append(errs, fmt.Errorf("invalid --duration %s or --every %s: both must be at least 1s", s.duration, s.every))
	}
	if s.logGiB < 1 {
		errs = append(errs, fmt.Errorf("invalid --log-gib %d: must be at least 1", s.logGiB))
	}
	return errors.Join(errs...)
}

// makeDir creates the run's directory. It rejects an existing one, because the directory is deleted afterward.
func (s *steadyRun) makeDir() (string, error) {
	if s.dir == "" {
		return os.MkdirTemp(".", "bench-")
	}
	if err := os.Mkdir(s.dir, 0o755); err != nil {
		return "", fmt.Errorf("invalid --dir: must name a new directory: %w", err)
	}
	return filepath.Abs(s.dir)
}

func (s *steadyRun) run(ctx context.Context, out io.Writer) error {
	if err := s.check(); err != nil {
		return err
	}
	dir, err := s.makeDir()
	if err != nil {
		return err
	}
	if !s.keep {
		defer os.RemoveAll(dir)
	}
	node, err := startDefaultNode(s.contrail, dir, fmt.Sprintf("log: {keepBytes: %dGiB}\n", s.logGiB))
	if err != nil {
		return err
	}
	defer node.stop()
	if s.keep {
		defer func() {
			node.shutDown()
			fmt.Fprintf(out, "\nTo inspect the data: %s serve --config %s\n", s.contrail, filepath.Join(dir, "node1.yaml"))
		}()
	}
	l := &steadyLoad{steadyRun: s, node: node, dataDir: filepath.Join(dir, "node1"),
		console: consoleClient{node.console, &http.Client{Timeout: consoleTimeout}},
		groups:  []*consumerGroup{{name: "billing", failShare: 0.01}, {name: "shipping"}, {name: "analytics"}}}
	if l.engine, err = engineOf(l.dataDir); err != nil {
		return err
	}
	if err := l.engine.awaitTables(); err != nil {
		return err
	}
	if err := createTopic(node.addr, steadyTopic, steadyQueues); err != nil {
		return err
	}
	return l.run(ctx, out)
}

// A steadyLoad holds the traffic of one run and the node under test.
type steadyLoad struct {
	*steadyRun
	node      *target
	dataDir   string
	engine    *engine
	console   consoleClient
	producers []*pacedProducer
	groups    []*consumerGroup
	start     time.Time
	recorder  intervalRecorder
}

// run connects the clients, sends for the whole duration, and verifies the trail. The consumers keep running until
// verification ends.
func (l *steadyLoad) run(ctx context.Context, out io.Writer) error {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	g, running := errgroup.WithContext(running)
	for _, group := range l.groups {
		for i := range steadyConsumers {
			c, err := dialPushConsumer(l.node.addr, group, i, &l.recorder)
			if err != nil {
				return err
			}
			g.Go(func() error { return c.run(running) })
		}
	}
	for i := range steadyProducers {
		p, err := dialPacedProducer(l.node.addr, i, &l.recorder)
		if err != nil {
			return err
		}
		defer p.conn.Close()
		l.producers = append(l.producers, p)
	}
	g.Go(func() error {
		err := l.send(running, out)
		if err == nil {
			err = l.verify(running, out)
		}
		if err == nil {
			cancel()
		}
		return err
	})
	return g.Wait()
}

// send runs the producers and the console queries, and prints a row for each interval.
func (l *steadyLoad) send(ctx context.Context, out io.Writer) error {
	l.start = time.Now()
	g, ctx := errgroup.WithContext(ctx)
	for i, p := range l.producers {
		g.Go(func() error { return p.run(ctx, newSendSchedule(l.start, l.duration, l.rate, i)) })
	}
	g.Go(func() error { l.query(ctx); return nil })
	g.Go(func() error { return l.report(ctx, out) })
	return g.Wait()
}

// sendCounts returns the number of sends so far, and how many of them were stored and rejected.
func (l *steadyLoad) sendCounts() (sent, stored, rejected uint64) {
	for _, p := range l.producers {
		sent, stored, rejected = sent+p.sent.Load(), stored+p.stored.Load(), rejected+p.rejected.Load()
	}
	return sent, stored, rejected
}
