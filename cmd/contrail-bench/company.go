package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// companyRun holds the flags of the company command.
type companyRun struct {
	contrail, before, demo string
	size, rate             float64
	warm, duration         time.Duration
	tries                  int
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
	f.StringVar(&s.demo, "demo", "bin/contrail-demo", "path of the demo program, whose applications use the official Go clients")
	f.Float64Var(&s.size, "size", 1, "1 is 60 applications, 400 topics and 690 groups")
	f.Float64Var(&s.rate, "rate", 300, "messages a second, whatever the size")
	f.DurationVar(&s.warm, "warm", time.Minute, "how long the company runs before it is measured")
	f.DurationVar(&s.duration, "duration", 3*time.Minute, "how long its steady cost is measured")
	f.IntVar(&s.tries, "tries", 3, "repetitions of each question")
	return c
}

// A figure is one row of the result.
type figure struct {
	name   string
	value  float64
	digits int // after the decimal point
}

func (s *companyRun) run(ctx context.Context, out io.Writer) error {
	if s.size <= 0 || s.rate <= 0 || s.tries < 1 || s.duration <= 0 {
		return fmt.Errorf("--size %g, --rate %g, --tries %d and --duration %s must all be positive", s.size, s.rate, s.tries, s.duration)
	}
	figures, err := s.measure(ctx, s.contrail, s.size, s.tries)
	if err != nil {
		return err
	}
	var before []figure
	if s.before != "" {
		if before, err = s.measure(ctx, s.before, s.size, s.tries); err != nil {
			return err
		}
	}
	printFigures(out, figures, before)
	narrow, err := s.measure(ctx, s.contrail, s.size*narrowShare, 0)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\nA tenth of the company with the same traffic needs %.2f cores, so ten times the topics and groups cost %.2f times as much.\n",
		narrow[0].value, figures[0].value/narrow[0].value)
	return nil
}

func printFigures(out io.Writer, figures, before []figure) {
	fmt.Fprint(out, "| All nodes and engines | This build | Before | Ratio |\n|---|--:|--:|--:|\n")
	for i, f := range figures {
		other, ratio := "", ""
		if before != nil {
			other = fmt.Sprintf("%.*f", f.digits, before[i].value)
		}
		if before != nil && before[i].value > 0 {
			ratio = fmt.Sprintf("%.2f", f.value/before[i].value)
		}
		fmt.Fprintf(out, "| %s | %.*f | %s | %s |\n", f.name, f.digits, f.value, other, ratio)
	}
}

// measure runs a company on one build. The first figure is the steady CPU use. With 0 tries it asks no questions.
func (s *companyRun) measure(ctx context.Context, program string, size float64, tries int) ([]figure, error) {
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	c := &cluster{binary: program, dir: dir, moreGroups: companyBrokers[1:]}
	all, err := c.startAll()
	if err != nil {
		return nil, err
	}
	defer all.stop()
	all.nameServer, all.console = c.nodes[0].nameServer, c.nodes[initialNodes-1].console // that node has no engine
	system := &demoSystem{target: all, program: program}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	load := &companyLoad{plan: newCompanyPlan(size, s.rate), fail: cancel}
	if err := prepareCompany(ctx, system, c, load); err != nil {
		return nil, err
	}
	demo, err := spawn("demo", dir, system.addr, s.demo, "-name-server", system.nameServer, "-grpc", system.grpc)
	if err != nil {
		return nil, err
	}
	defer demo.stop()
	figures, err := s.measureLoad(ctx, system, load, tries)
	return figures, cmp.Or(context.Cause(ctx), err)
}

// prepareCompany creates the topics and groups, and tells the load where the brokers are.
func prepareCompany(ctx context.Context, system *demoSystem, c *cluster, load *companyLoad) error {
	// Node N is the preferred leader of the Nth broker group.
	for i, name := range companyBrokers {
		if err := c.settledOn(name, i); err != nil {
			return err
		}
		var addrs []string
		for k := range c.nodes {
			addrs = append(addrs, c.nodes[(i+k)%len(c.nodes)].brokers[name])
		}
		load.brokers = append(load.brokers, addrs)
		load.nameServers = append(load.nameServers, c.nodes[i].nameServer)
	}
	if err := system.prepare(ctx); err != nil {
		return err
	}
	file := filepath.Join(c.dir, "company.yaml")
	if err := os.WriteFile(file, load.plan.definitions(), 0o644); err != nil {
		return err
	}
	_, err := system.command(ctx, "apply -f "+file)
	return err
}

func (s *companyRun) measureLoad(ctx context.Context, system *demoSystem, load *companyLoad, tries int) ([]figure, error) {
	if err := load.start(ctx); err != nil {
		return nil, err
	}
	if err := sleep(ctx, s.warm); err != nil {
		return nil, err
	}
	sent, delivered, written := load.sent.Load(), load.delivered.Load(), system.written()
	cpu, period, err := system.cpuDuring(func() error { return sleep(ctx, s.duration) })
	if err != nil {
		return nil, err
	}
	cores := cpu.Seconds() / period.Seconds()
	figures := []figure{
		{"Steady CPU (cores)", cores, 2},
		{"Written (GB an hour)", float64(system.written()-written) / 1e9 / period.Hours(), 1},
		{"Sends a second", float64(load.sent.Load()-sent) / period.Seconds(), 0},
		{"Deliveries a second", float64(load.delivered.Load()-delivered) / period.Seconds(), 0},
	}
	if tries == 0 {
		return figures, nil
	}
	for _, q := range companyQuestions(load.plan) {
		cost, err := system.medianCost(ctx, tries, cores, q.line)
		if err != nil {
			return nil, err
		}
		figures = append(figures, figure{"CPU of `" + q.name + "` (ms)", float64(cost.Milliseconds()), 0})
	}
	return append(figures, figure{"Failed sends", float64(load.failed.Load()), 0}), nil
}

// A companyQuestion is a command. line returns it for the given try.
type companyQuestion struct {
	name string
	line func(try int) string
}

func companyQuestions(p *companyPlan) []companyQuestion {
	busiest := p.topics[0]
	i := slices.IndexFunc(p.groups, func(g companyGroup) bool { return g.topic == p.topics[len(p.topics)/40].name })
	g := p.groups[i]
	always := func(line string) func(int) string { return func(int) string { return line } }
	return []companyQuestion{
		{"explain KEY", func(try int) string { return "explain " + busiest.key(10+try) }},
		{"explain GROUP", always("explain " + g.name)},
		{"reconcile", always("reconcile --topic " + g.topic + " --group " + g.name)},
		{"map", always("map")},
		{"review", always("review")},
	}
}

// written returns the bytes that the nodes and their engines have written to their disks.
func (d *demoSystem) written() (sum int64) {
	for _, pid := range append([]int{d.pid}, d.others...) {
		for _, process := range append(childrenOf(pid), pid) {
			sum += writtenBy(process)
		}
	}
	return sum
}
