package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
)

// A contrailCompany runs the company on three nodes of one build, with three broker groups of three replicas.
type contrailCompany struct {
	program string
	demo    string // empty for none
	tries   int    // of each question
}

func (b contrailCompany) start(ctx context.Context, dir string, plan *companyPlan) (*companySystem, error) {
	c := &cluster{binary: b.program, dir: dir, moreGroups: companyBrokers[1:]}
	all, err := c.startAll()
	if err != nil {
		return nil, err
	}
	all.nameServer, all.console = c.nodes[0].nameServer, c.nodes[initialNodes-1].console // that node has no engine
	nodes := &demoSystem{target: all, program: b.program}
	system := &companySystem{pids: append([]int{all.pid}, all.others...), stop: all.stop}
	if b.tries > 0 {
		system.ask = func(ctx context.Context, cores float64) ([]figure, error) {
			return b.ask(ctx, nodes, c.nodes[0].dir, plan, cores)
		}
	}
	if err := b.prepare(ctx, c, nodes, system, plan); err != nil {
		system.stop()
		return nil, err
	}
	return system, nil
}

// prepare notes where the brokers are, creates the topics and groups, and starts the demo.
func (b contrailCompany) prepare(ctx context.Context, c *cluster, nodes *demoSystem, system *companySystem, plan *companyPlan) error {
	// Node N is the preferred leader of the Nth broker group.
	for i, name := range companyBrokers {
		if err := c.settledOn(name, i); err != nil {
			return err
		}
		var addrs []string
		for k := range c.nodes {
			addrs = append(addrs, c.nodes[(i+k)%len(c.nodes)].brokers[name])
		}
		system.brokers = append(system.brokers, addrs)
		system.nameServers = append(system.nameServers, c.nodes[i].nameServer)
	}
	if err := nodes.prepare(ctx); err != nil {
		return err
	}
	file := filepath.Join(c.dir, "company.yaml")
	if err := os.WriteFile(file, plan.definitions(), 0o644); err != nil {
		return err
	}
	if _, err := nodes.command(ctx, "apply -f "+file); err != nil || b.demo == "" {
		return err
	}
	demo, err := spawn("demo", c.dir, nodes.addr, b.demo, "-name-server", nodes.nameServer, "-grpc", nodes.grpc)
	if err != nil {
		return err
	}
	system.stop = func() {
		demo.stop()
		nodes.stop()
	}
	return nil
}

// ask times the questions, and then measures the trail of the node in engineDir.
func (b contrailCompany) ask(ctx context.Context, nodes *demoSystem, engineDir string, plan *companyPlan, steadyCores float64) (
	figures []figure, err error) {
	for _, q := range companyQuestions(plan) {
		cpu, took, err := nodes.medianCost(ctx, b.tries, steadyCores, q.line)
		if err != nil {
			return nil, err
		}
		figures = append(figures, figure{"Time of `" + q.name + "` (ms)", float64(took.Milliseconds()), 0},
			figure{"CPU of `" + q.name + "` (ms)", float64(cpu.Milliseconds()), 0})
	}
	e, err := engineOf(engineDir)
	if err != nil {
		return nil, err
	}
	if err := e.mergeAll(ctx); err != nil {
		return nil, err
	}
	size, err := e.query("SELECT intDiv(sum(bytes_on_disk), greatest(1, sumIf(rows, table = 'messages'))) FROM system.parts " +
		"WHERE active AND database = 'contrail'")
	return append(figures, figure{"Trail of one replica (bytes per message)", float64(size), 0}), err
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
