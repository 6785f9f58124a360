package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// companyRun holds the flags of the company command.
type companyRun struct {
	contrail, before, demo, rocketmq string
	size, rate                       float64
	warm, duration                   time.Duration
	runs, tries                      int
	narrow                           bool
}

// narrowShare is the size of the company that shows what idle topics and groups cost, relative to the measured one.
const narrowShare = 0.1

func companyCommand() *cobra.Command {
	var s companyRun
	c := &cobra.Command{
		Use: "company", Short: "Measure three nodes with hundreds of topics and groups, and little traffic",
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
	f.StringVar(&s.rocketmq, "rocketmq", "", "directory with the JAR files of Apache RocketMQ, to compare with; no system then gets the demo")
	f.StringVar(&s.demo, "demo", "bin/contrail-demo", "path of the demo program, whose applications use the official Go clients; empty for none")
	f.Float64Var(&s.size, "size", 1, "1 is 60 applications, 400 topics and 690 groups")
	f.Float64Var(&s.rate, "rate", 300, "messages a second, whatever the size")
	f.DurationVar(&s.warm, "warm", time.Minute, "how long the company runs before it is measured; a JVM repeats this until its CPU time stops falling")
	f.DurationVar(&s.duration, "duration", 3*time.Minute, "how long its steady cost is measured in each run")
	f.IntVar(&s.runs, "runs", 1, "how many such periods to measure in a row; each figure is their median")
	f.IntVar(&s.tries, "tries", 3, "repetitions of each question; 0 asks none")
	f.BoolVar(&s.narrow, "narrow", true, "also measure a tenth of the topics and groups with the same traffic")
	return c
}

// A companySystem is a running cluster that has the company's topics and groups.
type companySystem struct {
	pids        []int // the CPU time of their children counts too
	jvm         bool  // it becomes faster as its code is compiled
	nameServers []string
	brokers     [][]string // the addresses of each broker group's replicas, the leader first
	// ask returns the figures that only this kind of system has. It may be nil.
	ask  func(ctx context.Context, steadyCores float64) ([]figure, error)
	stop func()
}

// A companyStart starts a system for a plan, with its data in dir.
type companyStart func(ctx context.Context, dir string, plan *companyPlan) (*companySystem, error)

// A figure is one row of the result.
type figure struct {
	name   string
	value  float64
	digits int // after the decimal point
}

// A companyResult is one column of the result. Its first figure is the steady CPU use.
type companyResult struct {
	system  string
	figures []figure
	notes   []string
}

func (s *companyRun) run(ctx context.Context, out io.Writer) error {
	if s.size <= 0 || s.rate <= 0 || s.runs < 1 || s.duration <= 0 || s.warm <= 0 || s.tries < 0 {
		return fmt.Errorf("--size %g, --rate %g, --runs %d, --duration %s and --warm %s must be positive, and --tries %d must not be negative",
			s.size, s.rate, s.runs, s.duration, s.warm, s.tries)
	}
	type contender struct {
		name  string
		start companyStart
	}
	demo := s.demo
	if s.rocketmq != "" {
		demo = "" // its gRPC clients would need RocketMQ's proxy
	}
	all := []contender{{contrailName, contrailCompany{s.contrail, demo, s.tries}.start}}
	if s.before != "" {
		all = append(all, contender{"Before", contrailCompany{s.before, demo, s.tries}.start})
	}
	if s.rocketmq != "" {
		all = append(all, contender{"Apache RocketMQ", rocketmqCompany{jars: s.rocketmq}.start})
	}
	var results []companyResult
	for _, c := range all {
		result, err := s.measure(ctx, c.start, s.size)
		if err != nil {
			printCompanies(out, results)
			return fmt.Errorf("%s: %w", c.name, err)
		}
		result.system = c.name
		results = append(results, result)
	}
	printCompanies(out, results)
	if !s.narrow {
		return nil
	}
	narrow, err := s.measure(ctx, contrailCompany{s.contrail, demo, 0}.start, s.size*narrowShare)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\nA tenth of the company with the same traffic needs %.2f cores, so ten times the topics and groups cost %.2f times as much.\n",
		narrow.figures[0].value, results[0].figures[0].value/narrow.figures[0].value)
	return nil
}

// printCompanies writes the results as Markdown. Each ratio divides the first system's figure by the one before it.
func printCompanies(out io.Writer, results []companyResult) {
	if len(results) == 0 {
		return
	}
	own, others := results[0], results[1:]
	header, line := "| All processes | "+own.system+" |", "|---|--:|"
	for _, other := range others {
		header, line = header+" "+other.system+" | Ratio |", line+"--:|--:|"
	}
	fmt.Fprintf(out, "%s\n%s\n", header, line)
	for _, f := range own.figures {
		fmt.Fprintf(out, "| %s | %.*f |", f.name, f.digits, f.value)
		for _, other := range others {
			switch i := slices.IndexFunc(other.figures, func(g figure) bool { return g.name == f.name }); {
			case i < 0:
				fmt.Fprint(out, " | |")
			case other.figures[i].value == 0:
				fmt.Fprint(out, " 0 | |")
			default:
				fmt.Fprintf(out, " %.*f | %.2f |", f.digits, other.figures[i].value, f.value/other.figures[i].value)
			}
		}
		fmt.Fprintln(out)
	}
	for _, r := range results {
		for _, note := range r.notes {
			fmt.Fprintf(out, "\n%s: %s\n", r.system, note)
		}
	}
}

// measure runs a company of a size on one system.
func (s *companyRun) measure(ctx context.Context, start companyStart, size float64) (companyResult, error) {
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return companyResult{}, err
	}
	defer os.RemoveAll(dir)
	plan := newCompanyPlan(size, s.rate)
	system, err := start(ctx, dir, plan)
	if err != nil {
		return companyResult{}, err
	}
	defer system.stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	load := &companyLoad{plan: plan, nameServers: system.nameServers, brokers: system.brokers, fail: cancel}
	result, err := s.measureLoad(ctx, system, load)
	return result, cmp.Or(context.Cause(ctx), err)
}

func (s *companyRun) measureLoad(ctx context.Context, system *companySystem, load *companyLoad) (r companyResult, err error) {
	if err := load.start(ctx); err != nil {
		return r, err
	}
	var warmUp []float64
	for len(warmUp) == 0 || system.jvm && !stoppedFalling(warmUp) && len(warmUp) < maxWarmUpPeriods {
		figures, err := system.during(ctx, load, s.warm)
		if err != nil {
			return r, err
		}
		warmUp = append(warmUp, figures[0].value)
	}
	var runs [][]figure
	var cores []float64
	for range s.runs {
		figures, err := system.during(ctx, load, s.duration)
		if err != nil {
			return r, err
		}
		runs, cores = append(runs, figures), append(cores, figures[0].value)
	}
	r.figures = medianFigures(runs)
	r.notes = []string{fmt.Sprintf("the warm-up took %.2f cores, and the runs took %.2f.", warmUp, cores)}
	if system.ask != nil {
		answers, err := system.ask(ctx, r.figures[0].value)
		if err != nil {
			return r, err
		}
		r.figures = append(r.figures, answers...)
	}
	r.figures = append(r.figures, figure{"Failed sends, with the warm-up", float64(load.failed.Load()), 0})
	return r, nil
}

// medianFigures returns the median of each figure. All runs have the same figures in the same order.
func medianFigures(runs [][]figure) []figure {
	medians := slices.Clone(runs[0])
	for i := range medians {
		var values []float64
		for _, run := range runs {
			values = append(values, run[i].value)
		}
		slices.Sort(values)
		medians[i].value = values[len(values)/2]
	}
	return medians
}
