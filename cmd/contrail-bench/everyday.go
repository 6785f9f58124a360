package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// everydayRun holds the flags of the everyday command.
type everydayRun struct {
	contrail, before, demo string
	nodes, tries           int
	warm                   time.Duration
}

// everydayQuestions are commands of contrail. KEY and MESSAGE stand for those of a dead letter.
var everydayQuestions = []string{
	"explain KEY",
	"explain MESSAGE",
	"explain shipping",
	"message search --topic orders",
	"reconcile --topic orders --group invoicing --from 15m",
	"compare retried",
	"review --from 15m",
	"map",
}

// demoSetup are the commands that create what the demo's gRPC services need.
var demoSetup = []string{
	"topic create returns --type fifo",
	"topic create vouchers --type delay",
	"topic create gifts --type transaction",
	"group create refunds --ordered --max-retries 2 --backoff 2s,5s",
}

// backgroundPeriod is how long the CPU use without questions is measured.
const backgroundPeriod = 10 * time.Second

func everydayCommand() *cobra.Command {
	var s everydayRun
	c := &cobra.Command{
		Use: "everyday", Short: "Measure the CPU time of everyday questions about the demo's traffic",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			return s.run(ctx, cmd.OutOrStdout())
		},
	}
	f := c.Flags()
	f.StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	f.StringVar(&s.before, "before", "", "path of another build of contrail, to compare with")
	f.StringVar(&s.demo, "demo", "bin/contrail-demo", "path of the demo program")
	f.IntVar(&s.nodes, "nodes", 1, "1, which is also asked after a restart, or 3, of which a follower is asked")
	f.IntVar(&s.tries, "tries", 9, "repetitions of each question")
	f.DurationVar(&s.warm, "warm", 2*time.Minute, "how long the demo runs before the first question")
	return c
}

// A costColumn holds the median CPU time of each of everydayQuestions in one situation.
type costColumn struct {
	situation string
	costs     []time.Duration
}

func (s *everydayRun) run(ctx context.Context, out io.Writer) error {
	if s.nodes != 1 && s.nodes != initialNodes || s.tries < 1 {
		return fmt.Errorf("invalid --nodes %d or --tries %d: must be 1 or %d, and at least 1", s.nodes, s.tries, initialNodes)
	}
	columns, err := s.measure(ctx, s.contrail)
	if err != nil {
		return err
	}
	var before []costColumn
	if s.before != "" {
		if before, err = s.measure(ctx, s.before); err != nil {
			return err
		}
	}
	for i, c := range columns {
		fmt.Fprintf(out, "\n| %s | CPU (ms) | Before | Ratio |\n|---|--:|--:|--:|\n", c.situation)
		for k, cost := range c.costs {
			comparison := "| |"
			if before != nil {
				other := before[i].costs[k]
				comparison = fmt.Sprintf("%d | %.2f |", other.Milliseconds(), cost.Seconds()/other.Seconds())
			}
			fmt.Fprintf(out, "| `%s` | %d | %s\n", everydayQuestions[k], cost.Milliseconds(), comparison)
		}
	}
	return nil
}

// A demoSystem is the node or cluster under test. Its console address is that of the node that receives the queries.
type demoSystem struct {
	*target
	program string
	restart func() error // nil for a cluster
}

// measure starts one build and the demo, and asks the questions.
func (s *everydayRun) measure(ctx context.Context, program string) ([]costColumn, error) {
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	start, situation := startDemoNode, "One node"
	if s.nodes > 1 {
		start, situation = startDemoCluster, "A follower of three nodes"
	}
	otlp, err := freeAddr()
	if err != nil {
		return nil, err
	}
	system, err := start(program, dir, fmt.Sprintf("otlp: {listen: %q}\n", otlp))
	if err != nil {
		return nil, err
	}
	defer func() { system.stop() }() // a restart replaces the target
	if err := system.prepare(ctx); err != nil {
		return nil, err
	}
	demo, err := spawn("demo", dir, system.addr, s.demo, "-name-server", system.nameServer, "-grpc", system.grpc, "-otlp", otlp)
	if err != nil {
		return nil, err
	}
	defer demo.stop()
	if err := sleep(ctx, s.warm); err != nil {
		return nil, err
	}
	costs, err := system.askAll(ctx, s.tries)
	columns := []costColumn{{situation, costs}}
	if err != nil || system.restart == nil {
		return columns, err
	}
	if err := errors.Join(system.restart(), sleep(ctx, backgroundPeriod)); err != nil {
		return nil, err
	}
	costs, err = system.askAll(ctx, s.tries)
	return append(columns, costColumn{"After a restart", costs}), err
}

func startDemoNode(program, dir, settings string) (*demoSystem, error) {
	node, err := startDefaultNode(program, dir, settings)
	if err != nil {
		return nil, err
	}
	system := &demoSystem{target: node, program: program}
	system.restart = func() error {
		node.shutDown()
		next, err := spawn(node.name, dir, node.addr, node.argv...)
		if err == nil {
			next.console, system.target = node.console, next
		}
		return err
	}
	return system, nil
}

// startDemoCluster starts three nodes. Only the leader gets the settings, and the last node is asked.
func startDemoCluster(program, dir, settings string) (*demoSystem, error) {
	c := &cluster{binary: program, dir: dir, firstSettings: settings}
	all, err := c.startAll()
	if err != nil {
		return nil, err
	}
	all.nameServer, all.console = c.nodes[0].nameServer, c.nodes[initialNodes-1].console
	return &demoSystem{target: all, program: program}, nil
}

func (d *demoSystem) prepare(ctx context.Context) error {
	if err := awaitTrail(ctx, d.console); err != nil {
		return err
	}
	for _, line := range demoSetup {
		if _, err := d.command(ctx, line); err != nil {
			return err
		}
	}
	return nil
}

func (d *demoSystem) command(ctx context.Context, line string) (string, error) {
	args := append(strings.Fields(line), "--server", "http://"+d.console, "--broker", d.addr)
	text, err := exec.CommandContext(ctx, d.program, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("contrail %s: %w: %s", line, err, text)
	}
	return string(text), nil
}

// cpuDuring returns the CPU time that the nodes and their engines use while f runs, and how long that is.
func (d *demoSystem) cpuDuring(f func() error) (cpu, took time.Duration, err error) {
	total := func() (sum time.Duration) {
		for _, pid := range append([]int{d.pid}, d.others...) {
			own, _ := cpuOf(pid) // if it has exited, the commands fail
			sum += own + childrenCPU(pid)
		}
		return sum
	}
	before, began := total(), time.Now()
	err = f()
	return total() - before, time.Since(began), err
}

var deadOrder = regexp.MustCompile(`(\w{32})\s+(order-\d+)`)

// askAll returns the median CPU time of each question, above the background. Each try uses the next dead letter.
func (d *demoSystem) askAll(ctx context.Context, tries int) (medians []time.Duration, err error) {
	background, period, err := d.cpuDuring(func() error { return sleep(ctx, backgroundPeriod) })
	if err != nil {
		return nil, err
	}
	list, err := d.command(ctx, "dlq list invoicing")
	if err != nil {
		return nil, err
	}
	letters := deadOrder.FindAllStringSubmatch(list, -1)
	if len(letters) == 0 {
		return nil, errors.New("the demo has no dead letter yet; raise --warm")
	}
	for _, question := range everydayQuestions {
		cost, _, err := d.medianCost(ctx, tries, background.Seconds()/period.Seconds(), func(try int) string {
			letter := letters[try%len(letters)]
			return strings.NewReplacer("MESSAGE", letter[1], "KEY", letter[2]).Replace(question)
		})
		if err != nil {
			return nil, err
		}
		medians = append(medians, cost)
	}
	return medians, nil
}

// medianCost runs a command several times. It returns the median of its CPU time above a background use of that many
// cores, and the median of its duration.
func (d *demoSystem) medianCost(ctx context.Context, tries int, backgroundCores float64, line func(try int) string) (
	cpu, took time.Duration, err error) {
	var costs, durations []time.Duration
	for try := range tries {
		if err := sleep(ctx, time.Second); err != nil { // so that there are new rows
			return 0, 0, err
		}
		cpu, took, err := d.cpuDuring(func() error {
			_, err := d.command(ctx, line(try))
			return err
		})
		if err != nil {
			return 0, 0, err
		}
		costs, durations = append(costs, cpu-time.Duration(backgroundCores*float64(took))), append(durations, took)
	}
	return median(costs), median(durations), nil
}
