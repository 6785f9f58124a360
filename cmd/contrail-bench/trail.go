package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
)

const withTrail = "with trail" // a target's name

// trailRun measures the same load with and without the trail. Every message is produced and consumed once (scenario
// 10).
type trailRun struct {
	settings
	rates   []int
	members int
}

func trailCommand() *cobra.Command {
	var s trailRun
	c := &cobra.Command{
		Use: "trail", Short: "Measure the cost of the trail and check that it is complete (scenario 10)",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.run(cmd.OutOrStdout()) },
	}
	c.Flags().StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	c.Flags().StringVar(&s.before, "before", "", "another contrail program to compare with, with the trail on")
	c.Flags().IntVar(&s.pairs, "pairs", 5, "number of windows each with and without the trail")
	c.Flags().DurationVar(&s.warm, "warm", 3*time.Second, "warm-up time before each window")
	c.Flags().DurationVar(&s.window, "window", 10*time.Second, "length of a window")
	c.Flags().IntSliceVar(&s.rates, "rate", []int{2_000, 8_000, 20_000},
		"rates to measure, in messages per second; 0 means as fast as possible")
	c.Flags().IntVar(&s.members, "members", 1,
		"replicas in the broker group: 1 or 3; 3 runs six brokers and needs more than two cores")
	c.Flags().Int64Var(&s.touchGiB, "touch", 0, "GiB of free memory to touch before each window (see run --touch)")
	return c
}

func (s *trailRun) run(out io.Writer) error {
	if s.members != 1 && s.members != initialNodes {
		return fmt.Errorf("invalid --members %d: must be 1 or %d", s.members, initialNodes)
	}
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	r := &row{Scenario: "10", Text: fmt.Sprintf("%d replicas, produced and consumed once, fdatasync, 1 KB", s.members)}
	engines := map[string]string{withTrail: "embedded", "without": "off"}
	r.order = []string{withTrail, "without"}
	if s.before != "" {
		r.Text += "; before: another version, with a trail"
		engines["before"], r.order = "embedded", append(r.order, "before")
	}
	var targets []*target
	var e *engine
	for _, name := range r.order {
		program := s.contrail
		if name == "before" {
			program = s.before
		}
		t, err := s.target(program, filepath.Join(dir, strings.ReplaceAll(name, " ", "-")), engines[name])
		if err != nil {
			return err
		}
		defer t.stop()
		t.name = name
		if name == withTrail {
			e, err = engineOf(filepath.Join(dir, "with-trail", "node1"))
			if err != nil {
				return err
			}
		}
		if err := createTopic(t.addr, topic, queues); err != nil {
			return err
		}
		targets = append(targets, t)
	}
	err = e.awaitTables()
	if err != nil {
		return err
	}
	settled(targets[0].pid)
	var costs []trailCost
	for _, rate := range s.rates {
		c, err := s.at(out, rate, targets, r, e)
		if err != nil {
			return err
		}
		costs = append(costs, c)
	}
	printCosts(out, costs)
	return nil
}

// trailCost is what the embedded engine costs at one rate.
type trailCost struct {
	rate   int
	engine float64   // CPU per message in µs; 0 if unknown
	merged int64     // messages merged during this rate's windows, as a percentage of those consumed
	p99    []float64 // with a trail / without, by pair
}

func printCosts(out io.Writer, costs []trailCost) {
	fmt.Fprintf(out, "\n%10s %28s %8s %28s\n", "messages/s", "engine CPU per message, us", "merged",
		"p99 with / without a trail")
	for _, c := range costs {
		fmt.Fprintf(out, "%10d %28.1f %7d%% %28s%s\n", c.rate, c.engine, c.merged, spread(c.p99),
			certainty("p99", c.p99))
	}
	if slices.ContainsFunc(costs, func(c trailCost) bool { return c.merged < 50 }) {
		fmt.Fprintln(out, "The engine merges 24 blocks at a time. Where few messages were merged, its CPU is too low:",
			"increase --pairs.")
	}
}

// at measures at one rate.
func (s *trailRun) at(out io.Writer, rate int, targets []*target, r *row, e *engine) (trailCost, error) {
	one := *r
	one.Text, one.Windows = fmt.Sprintf("%s, %d/s: with trail / without", r.Text, rate), map[string][]window{}
	before, messages := childrenCPU(targets[0].pid), followed.Load()
	mergedBefore, err := e.merged()
	if err != nil {
		return trailCost{}, err
	}
	err = s.measure(rate, targets, &one)
	if err != nil {
		return trailCost{}, err
	}
	one.print(out)
	for _, name := range r.order {
		fmt.Fprintf(out, "  p99 of each window, ms, %s: %.1f\n", name, pick(one.Windows[name], p99))
	}
	for _, name := range r.order[2:] {
		beside := one
		beside.Text, beside.order = "the same windows: "+name+" / without", []string{name, "without"}
		beside.print(out)
	}
	err = completeness(out, e)
	if err != nil {
		return trailCost{}, err
	}
	settled(targets[0].pid)
	c := trailCost{rate: rate, p99: ratios(one.Windows[withTrail], one.Windows["without"], p99)}
	consumed := int64(max(followed.Load()-messages, 1))
	if took := childrenCPU(targets[0].pid) - before; before > 0 && took > 0 { // otherwise the engine restarted
		c.engine = float64(took.Microseconds()) / float64(consumed)
	}
	merged, err := e.merged()
	c.merged = (merged - mergedBefore) * 100 / consumed
	return c, err
}

// The engine counts as settled if it is nearly idle for settledFor. The function settled waits at most settledMost for
// that.
const (
	settledFor  = 2 * time.Second
	settledMost = time.Minute
)

// settled waits until the engine has finished merging.
func settled(pid int) {
	for end := time.Now().Add(settledMost); time.Now().Before(end); {
		before := childrenCPU(pid)
		time.Sleep(settledFor)
		if childrenCPU(pid)-before < settledFor/20 {
			return
		}
	}
}

// measure measures the targets in turn.
func (s *trailRun) measure(rate int, targets []*target, r *row) error {
	sc := scenario{load: openLoad(rate), follow: true}
	if rate == 0 {
		sc.load = produceLoad(4, 64, 1024)
	}
	for range s.pairs {
		for _, t := range targets {
			err := touchMemory(s.touchGiB << 30)
			if err != nil {
				return err
			}
			w, err := sc.measure(t, s.warm, s.window)
			if err != nil {
				return err
			}
			r.Windows[t.name] = append(r.Windows[t.name], w)
		}
	}
	return nil
}

// target starts a broker group in dir. Its first node has the data directory node1.
func (s *trailRun) target(program, dir, trail string) (*target, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	if s.members == 1 {
		return startContrail(program, dir, "node1", synced, trail)
	}
	return clusterTarget(program, dir, synced, trail)
}

// completeness waits for the trail to catch up, and prints its counts next to the number of consumed messages.
func completeness(out io.Writer, e *engine) error {
	stored := int64(followed.Load())
	began := time.Now()
	for {
		found, err := e.query("SELECT count() FROM contrail.messages WHERE topic = '" + topic + "'")
		if err == nil && found >= stored {
			delivered, _ := e.query(
				"SELECT sum(messages) FROM contrail.deliveries WHERE piece = 0 AND topic = '" + topic + "'")
			bytes, _ := e.query("SELECT sum(bytes_on_disk) FROM system.parts WHERE active AND database = 'contrail'")
			return json.NewEncoder(out).Encode(map[string]any{
				"consumedByTheBench": stored, "messagesInTrail": found, "deliveredInTrail": delivered,
				"bytesOnDiskForEach": bytes / max(found, 1),
				"caughtUpAfter":      time.Since(began).Round(time.Millisecond).String(),
			})
		}
		if time.Since(began) > 3*time.Minute {
			return fmt.Errorf("the trail has %d of %d messages after %s: %w", found, stored, time.Since(began), err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// followed counts the messages consumed from the target with the trail, over all windows.
var followed atomic.Uint64

// follow consumes one queue until ctx ends, from where the previous window stopped.
func follow(ctx context.Context, t *target, q int) error {
	return followQueue(ctx, t.addr, topic, q, t.consumed[q].Load(), func(n uint64, next int64) {
		if t.name == withTrail {
			followed.Add(n)
		}
		t.consumed[q].Store(next)
	})
}
