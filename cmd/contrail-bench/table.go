package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// Protocols of the table's rows.
const (
	viaRemoting = "remoting"
	viaGRPC     = "gRPC"
	viaNative   = "" // the only protocol of NATS and of Kafka
)

// The load of every row. A connection has up to tableInFlight single messages or tableBatches batches in flight, if the
// protocol allows that many.
const (
	queues         = 4 // also the number of connections
	tableBodyBytes = 1024
	tableBatch     = 32
	tableInFlight  = 64
	tableBatches   = 8
)

// A workload is a protocol and a batch size.
type workload struct {
	protocol string
	batch    int  // messages per request
	paced    bool // it sends pacedRate messages a second, instead of as many as it can
}

func (w workload) inFlight() int {
	if w.batch > 1 {
		return tableBatches
	}
	return tableInFlight
}

// A system is a broker that the table can measure.
type system struct {
	name      string
	workloads []workload
	jvm       bool // it becomes faster as its code is compiled
	// open prepares the system for a workload. The caller must call the result's close.
	open func(workload) (*deployment, error)
}

// A peer is a running broker that the user has named.
type peer struct {
	addrs []string
	pids  []int
}

// tableRun holds the flags of the table command.
type tableRun struct {
	contrail, before, ack        string
	nodes, runs                  int
	warm, duration               time.Duration
	external                     bool
	touchGiB                     int64
	rocketmq, proxy, nats, kafka peer
}

func tableCommand() *cobra.Command {
	var s tableRun
	c := &cobra.Command{
		Use:   "table [WORD ...]",
		Short: "Measure whole systems with default settings; each message is sent and consumed once",
		Long: "Measure whole systems with default settings; each message is sent and consumed once.\n\n" +
			"Words such as remoting, grpc, single, batch or paced select the rows that have all of them. Start each peer with the " +
			"number of nodes and the durability that --nodes and --ack name.",
		RunE: func(cmd *cobra.Command, words []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			// The client libraries allocate a lot but keep little, so by default grpc-go spends a quarter of its time in the
			// garbage collector. That time is better left to the servers.
			debug.SetGCPercent(1600)
			return s.run(ctx, cmd.OutOrStdout(), cmd.ErrOrStderr(), words)
		},
	}
	f := c.Flags()
	f.StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	f.StringVar(&s.before, "before", "", "another contrail program to compare with")
	f.BoolVar(&s.external, "external", false, "also measure three nodes through HAProxy and their external listeners")
	f.IntVar(&s.nodes, "nodes", 1, "number of replicas: 1 or 3")
	f.StringVar(&s.ack, "ack", string(synced), "when a send is acknowledged: fdatasync or page-cache")
	f.DurationVar(&s.warm, "warm", 15*time.Second, "how long to send before each run; a JVM repeats this until its CPU time stops falling")
	f.DurationVar(&s.duration, "duration", 15*time.Second, "how long to send in each run")
	f.IntVar(&s.runs, "runs", 3, "how often to measure each row; the table shows the run with the median CPU time per message")
	f.Int64Var(&s.touchGiB, "touch", 0, "GiB of free memory to touch before each row, for virtual machines whose host reclaims unused memory")
	for _, p := range s.peers() {
		f.StringSliceVar(&p.addrs, p.flag, nil, p.usage)
		f.IntSliceVar(&p.pids, p.flag+"-pid", nil, "IDs of the processes behind --"+p.flag)
	}
	return c
}

type peerFlag struct {
	*peer
	flag, usage string
}

func (s *tableRun) peers() []peerFlag {
	return []peerFlag{
		{&s.rocketmq, "rocketmq", "host:port of a master broker of Apache RocketMQ that is named broker-a"},
		{&s.proxy, "rocketmq-proxy", "gRPC host:port of that broker's proxy"},
		{&s.nats, "nats", "host:port of all NATS servers, with JetStream enabled"},
		{&s.kafka, "kafka", "host:port of Kafka brokers"},
	}
}

func (s *tableRun) check() error {
	var errs []error
	if s.nodes != 1 && s.nodes != initialNodes {
		errs = append(errs, fmt.Errorf("invalid --nodes %d: must be 1 or %d", s.nodes, initialNodes))
	}
	if s.ack = strings.ToLower(s.ack); mode(s.ack) != synced && mode(s.ack) != pageCache {
		errs = append(errs, fmt.Errorf("invalid --ack %q: must be %s or %s", s.ack, synced, pageCache))
	}
	if s.external && s.nodes == 1 {
		errs = append(errs, errors.New("--external requires --nodes 3"))
	}
	if s.warm <= 0 || s.duration <= 0 {
		errs = append(errs, fmt.Errorf("invalid --warm %s or --duration %s: both must be positive", s.warm, s.duration))
	}
	if s.runs < 1 {
		errs = append(errs, fmt.Errorf("invalid --runs %d: must be positive", s.runs))
	}
	if len(s.proxy.addrs) > 0 && len(s.rocketmq.addrs) == 0 {
		errs = append(errs, errors.New("--rocketmq-proxy requires --rocketmq"))
	}
	for _, p := range s.peers() {
		least := s.nodes
		if p.peer == &s.proxy {
			least = 1
		}
		for i, addr := range p.addrs {
			// The address is not quoted, because a URL may contain a password.
			if _, port, err := net.SplitHostPort(addr); err != nil || port == "" || strings.ContainsAny(addr, "/@") {
				errs = append(errs, fmt.Errorf("invalid --%s: address %d must be host:port, without a scheme or a user", p.flag, i+1))
			}
		}
		for _, pid := range p.pids {
			if pid < 1 {
				errs = append(errs, fmt.Errorf("invalid --%s-pid %d: must be positive", p.flag, pid))
			}
		}
		if len(p.addrs) > 0 && len(p.pids) < least {
			errs = append(errs, fmt.Errorf("--%s requires --%[1]s-pid with the IDs of all its processes: got %d, want at least %d",
				p.flag, len(p.pids), least))
		}
	}
	return errors.Join(errs...)
}

// checkPeersRunning reports a wrong address or process ID before minutes are spent on Contrail's rows.
func (s *tableRun) checkPeersRunning() error {
	var errs []error
	for _, p := range s.peers() {
		for _, addr := range p.addrs {
			if conn, err := net.DialTimeout("tcp", addr, 5*time.Second); err != nil {
				errs = append(errs, fmt.Errorf("--%s: %w", p.flag, err))
			} else {
				conn.Close()
			}
		}
		for _, pid := range p.pids {
			if _, err := cpuOf(pid); err != nil {
				errs = append(errs, fmt.Errorf("--%s-pid %d: no such process", p.flag, pid))
			}
		}
	}
	return errors.Join(errs...)
}

var (
	remotingWorkloads = []workload{{viaRemoting, 1, false}, {viaRemoting, tableBatch, false}, {viaRemoting, 1, true}}
	grpcWorkloads     = []workload{{viaGRPC, 1, false}, {viaGRPC, tableBatch, false}}
)

const contrailName = "Contrail"

// systems returns the systems to measure, starting with Contrail.
func (s *tableRun) systems() []system {
	version := func(name, binary string, external bool) system {
		return system{name: name, workloads: slices.Concat(remotingWorkloads, grpcWorkloads), open: func(w workload) (*deployment, error) {
			return deployContrail(binary, s.nodes, fmt.Sprintf("log: {ack: %s}\n", s.ack), w.protocol, external)
		}}
	}
	running := func(name string, workloads []workload, d driver, pids ...[]int) system {
		return system{name: name, workloads: workloads, open: func(workload) (*deployment, error) {
			return &deployment{driver: d, pids: slices.Concat(pids...), close: func() {}}, nil
		}}
	}
	onJVM := func(s system) system {
		s.jvm = true
		return s
	}
	all := []system{version(contrailName, s.contrail, false)}
	if s.external {
		all = append(all, version("Contrail, external", s.contrail, true))
	}
	if s.before != "" {
		all = append(all, version("Contrail, before", s.before, false))
	}
	if p := s.rocketmq; len(p.addrs) > 0 {
		broker := remotingDriver{p.addrs[0]}
		all = append(all, onJVM(running("Apache RocketMQ", remotingWorkloads, broker, p.pids)))
		if len(s.proxy.addrs) > 0 {
			all = append(all, onJVM(running("Apache RocketMQ", grpcWorkloads, grpcDriver{broker, s.proxy.addrs[0]}, p.pids, s.proxy.pids)))
		}
	}
	if p := s.nats; len(p.addrs) > 0 {
		all = append(all, running("NATS JetStream", []workload{{viaNative, 1, false}, {viaNative, 1, true}}, natsDriver{p.addrs, s.nodes}, p.pids))
	}
	if p := s.kafka; len(p.addrs) > 0 {
		all = append(all, onJVM(running("Kafka", []workload{{viaNative, 1, false}, {viaNative, tableBatch, false}, {viaNative, 1, true}},
			kafkaDriver{p.addrs, s.nodes, mode(s.ack)}, p.pids)))
	}
	return all
}

// A tableRow is a workload of a system, with its result.
type tableRow struct {
	system *system
	workload
	measurement               // the run with the median CPU time per message
	runs        []measurement // ordered by CPU time per message
}

// record adds a run to the row. Of an even number of runs, the costlier of the middle two counts as the median.
func (r *tableRow) record(m measurement) {
	r.runs = append(r.runs, m)
	slices.SortFunc(r.runs, func(a, b measurement) int { return cmp.Compare(a.perMessage(a.cpu), b.perMessage(b.cpu)) })
	r.measurement = r.runs[len(r.runs)/2]
}

// plan returns the rows that have all the words. Each row of Contrail is followed by those that it is compared with, so
// that the machine's speed has little time to drift between them.
func plan(systems []system, words []string) (rows []*tableRow) {
	for _, own := range systems[0].workloads {
		kind := "single"
		if own.batch > 1 {
			kind = "batch"
		} else if own.paced {
			kind = "paced"
		}
		if slices.ContainsFunc(words, func(w string) bool { return !strings.EqualFold(w, kind) && !strings.EqualFold(w, own.protocol) }) {
			continue
		}
		for i := range systems {
			for _, w := range systems[i].workloads {
				if w == own || w == (workload{viaNative, own.batch, own.paced}) && own.protocol == viaRemoting {
					rows = append(rows, &tableRow{system: &systems[i], workload: w})
				}
			}
		}
	}
	return rows
}

func (s *tableRun) run(ctx context.Context, out, progress io.Writer, words []string) error {
	if err := s.check(); err != nil {
		return err
	}
	rows := plan(s.systems(), words)
	if len(rows) == 0 {
		return fmt.Errorf("invalid row filter %q: must be remoting or grpc; single, batch or paced; or one of each", words)
	}
	if err := s.checkPeersRunning(); err != nil {
		return err
	}
	// Every row is measured once before any is repeated, so that a slow spell of the machine affects all systems alike.
	var failures []error
	for i := 0; i < s.runs*len(rows) && ctx.Err() == nil; i++ {
		r := rows[i%len(rows)]
		fmt.Fprintf(progress, "measuring %s, %s (%d of %d)\n", r.name(), r.sends(), i+1, s.runs*len(rows))
		if err := s.measure(ctx, r); err != nil {
			failures = append(failures, fmt.Errorf("%s, %s: %w", r.name(), r.sends(), err))
		}
	}
	if ctx.Err() != nil {
		rows = slices.DeleteFunc(rows, func(r *tableRow) bool { return len(r.runs) == 0 })
	}
	fmt.Fprintf(out, "\nNodes: %d. Acknowledged after: %s. Each row is the median of %d runs of %s, each after a warm-up of at least %s.\n\n",
		s.nodes, s.ack, s.runs, s.duration, s.warm)
	printTable(out, rows)
	for _, note := range s.differences() {
		fmt.Fprintf(out, "\n%s\n", note)
	}
	return errors.Join(failures...)
}

// differences describes how the work of each peer differs from Contrail's.
func (s *tableRun) differences() (notes []string) {
	if len(s.rocketmq.addrs) > 0 && s.nodes > 1 && mode(s.ack) == synced {
		notes = append(notes, "Apache RocketMQ's followers confirm a message before they sync it.")
	}
	if len(s.nats.addrs) > 0 {
		notes = append(notes, "NATS messages have no ID, tag or key, and the consumer requests 500 at a time instead of 32.")
	}
	if len(s.kafka.addrs) > 0 {
		notes = append(notes, "Kafka's producer has only 5 requests in flight per connection, and its consumer fetches up to "+
			"1 MiB per partition instead of 32 messages.")
	}
	return notes
}

func (s *tableRun) measure(ctx context.Context, r *tableRow) error {
	d, err := r.system.open(r.workload)
	if err != nil {
		return err
	}
	defer d.close()
	topic := fmt.Sprintf("bench_%d_%d", os.Getpid(), time.Now().UnixMilli())
	// A peer keeps running between the runs, so its JVM needs the long warm-up only once for each workload.
	warm := warmUp{period: s.warm}
	if r.system.jvm && len(r.runs) == 0 {
		warm = warmUp{period: max(s.warm, minJVMPeriod), untilStable: true}
	}
	m, err := d.measure(ctx, topic, r.workload, warm, s.duration, s.touchGiB<<30)
	if err != nil {
		return err
	}
	r.record(m)
	return nil
}

func (r *tableRow) name() string {
	if r.protocol == viaNative {
		return r.system.name
	}
	return r.system.name + ", " + r.protocol
}

func (r *tableRow) sends() string {
	if r.paced {
		return fmt.Sprint(pacedRate, " a second")
	}
	if r.batch == 1 {
		return "single"
	}
	return fmt.Sprint("batches of ", r.batch)
}

// comparable reports whether a row has a result that rejected requests, which also cost CPU time, have not distorted.
func (r *tableRow) comparable() bool { return r.messages > 100*r.rejected*uint64(r.batch) }

// printTable writes the rows as Markdown. The ratio of a row compares it with the preceding row of Contrail.
func printTable(out io.Writer, rows []*tableRow) {
	fmt.Fprintln(out, "| System | Sends | Messages/s | p99 of sends | CPU per message | Trail engine's part | Contrail's CPU / this | Steal | Other programs | Send to delivery: median, p99 |")
	fmt.Fprintln(out, "|---|---|--:|--:|--:|--:|--:|--:|--:|--:|")
	var own *tableRow
	var notes []string
	for _, r := range rows {
		if r.system.name == contrailName {
			own = r
		}
		if r.messages == 0 {
			fmt.Fprintf(out, "| %s | %s | failed | | | | | | | |\n", r.name(), r.sends())
			continue
		}
		engine, ratio, delivery := "", "", ""
		if r.paced {
			delivery = fmt.Sprintf("%.1f, %.1f ms", r.delivery[0].Seconds()*1000, r.delivery[1].Seconds()*1000)
		}
		if r.engineCPU > 0 {
			engine = fmt.Sprintf("%.1f µs", r.perMessage(r.engineCPU))
		}
		if r != own && own.comparable() && r.comparable() {
			ratio = fmt.Sprintf("%.2f", own.perMessage(own.cpu)/r.perMessage(r.cpu))
		}
		fmt.Fprintf(out, "| %s | %s | %.0f | %.1f ms | %.1f µs | %s | %s | %.0f%% | %.2f cores | %s |\n", r.name(), r.sends(),
			float64(r.messages)/r.took.Seconds(), r.p99.Seconds()*1000, r.perMessage(r.cpu), engine, ratio, r.steal, r.otherCores, delivery)
		notes = append(notes, r.notesOnRuns()...)
		if r.rejected > 0 {
			notes = append(notes, fmt.Sprintf("%s, %s: %d requests were rejected (%s).", r.name(), r.sends(), r.rejected, r.rejection))
		}
		if !r.settled {
			notes = append(notes, fmt.Sprintf("%s, %s: still busy %s after the last message, so its CPU time is too low.", r.name(),
				r.sends(), settledMost))
		}
	}
	for _, note := range notes {
		fmt.Fprintf(out, "\n%s\n", note)
	}
}

// notesOnRuns shows how much the runs of a row differed, and how a JVM's warm-up went.
func (r *tableRow) notesOnRuns() (notes []string) {
	var costs []float64
	for _, m := range r.runs {
		costs = append(costs, m.perMessage(m.cpu))
		if len(m.warmUp) < 2 {
			continue
		}
		outcome := "had stopped falling"
		if !stoppedFalling(m.warmUp) {
			outcome = "was still falling, so it may be too high"
		}
		notes = append(notes, fmt.Sprintf("%s, %s: the warm-up took %.1f µs per message, and the figure %s.", r.name(), r.sends(), m.warmUp, outcome))
	}
	if len(costs) > 1 {
		notes = append(notes, fmt.Sprintf("%s, %s: the runs took %.1f µs per message.", r.name(), r.sends(), costs))
	}
	return notes
}
