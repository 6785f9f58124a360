package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

func main() {
	if err := root().Execute(); err != nil {
		fmt.Fprintln(os.Stderr, "contrail-bench:", err)
		os.Exit(1)
	}
}

func root() *cobra.Command {
	c := &cobra.Command{Use: "contrail-bench", Short: "Benchmark Contrail against other brokers",
		SilenceUsage: true, SilenceErrors: true}
	c.AddCommand(tableCommand(), listCommand(), runCommand(), lifeCommand(), idleCommand(), failoverCommand(),
		catchupCommand(), trailCommand(), questionsCommand(), machineCommand(), timersCommand(),
		stateCommand(), grpcCommand(), liteCommand(), wideCommand())
	return c
}

// collectRarely makes this process collect garbage rarely, which leaves more CPU time to the servers. The client libraries
// allocate a lot but keep little, so by default grpc-go spends a quarter of its time in the collector.
func collectRarely() { debug.SetGCPercent(1600) }

func listCommand() *cobra.Command {
	return &cobra.Command{Use: "list",
		Short: "List the scenarios of the run command", Args: cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			for _, s := range scenarios {
				fmt.Fprintf(cmd.OutOrStdout(), "%-4s %s\n", s.name, s.text)
			}
			fmt.Fprint(cmd.OutOrStdout(),
				"\nSeparate commands: table, life, idle, failover and catchup (9), timers (7), trail (10), questions, state, grpc, lite, wide, machine\n")
		}}
}

// settings holds the flags of a run.
type settings struct {
	contrail, peer, peerMode, out string
	before                        string // another version of contrail
	peerPID, pairs                int
	peerOthers                    []int
	warm, window                  time.Duration
	backlog                       uint64
	touchGiB                      int64
}

func runCommand() *cobra.Command {
	var s settings
	c := &cobra.Command{
		Use: "run [SCENARIO ...]", Short: "Run all scenarios, or the named ones (1 selects 1a to 1c)",
		RunE: func(cmd *cobra.Command, args []string) error { return s.run(cmd, args) },
	}
	c.Flags().StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program; empty to skip it")
	c.Flags().StringVar(&s.before, "before", "", "another contrail program to compare with")
	c.Flags().StringVar(&s.peer, "peer", "", "address of another running broker to compare with, such as Apache RocketMQ")
	c.Flags().IntVar(&s.peerPID, "peer-pid", 0, "process ID of the peer")
	c.Flags().IntSliceVar(&s.peerOthers, "peer-others", nil,
		"process IDs of the peer's other replicas, whose CPU time counts too; such a peer runs only the three-replica scenarios, whatever its mode")
	c.Flags().StringVar(&s.peerMode, "peer-mode", "page-cache",
		"when the peer acknowledges: page-cache or fdatasync; it skips the send scenarios of the other mode")
	c.Flags().IntVar(&s.pairs, "pairs", 5, "number of windows per target")
	c.Flags().DurationVar(&s.warm, "warm", 3*time.Second, "warm-up time before each window")
	c.Flags().DurationVar(&s.window, "window", 10*time.Second, "length of a window")
	c.Flags().Uint64Var(&s.backlog, "backlog", 250_000, "messages per queue to store before pulling")
	c.Flags().StringVar(&s.out, "out", "", "write all windows as JSON lines to this file")
	c.Flags().Int64Var(&s.touchGiB, "touch", 0,
		"GiB of free memory to touch before each window, for virtual machines whose host reclaims unused memory")
	acceptNoFloor(c)
	return c
}

// acceptNoFloor keeps scripts working that pass the former flag --no-floor.
func acceptNoFloor(c *cobra.Command) {
	c.Flags().Bool("no-floor", false, "has no effect")
	c.Flags().Lookup("no-floor").Hidden = true
}

func (s *settings) run(cmd *cobra.Command, args []string) error {
	if s.peer != "" && s.peerPID == 0 {
		return errors.New("--peer requires --peer-pid, to read its CPU time")
	}
	for i := range scenarios {
		sc := &scenarios[i]
		if len(args) > 0 && !slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(sc.name, a) }) {
			continue
		}
		r, err := s.scenario(sc)
		if err != nil {
			return fmt.Errorf("scenario %s: %w", sc.name, err)
		}
		r.print(cmd.OutOrStdout())
		if err := s.append(r); err != nil {
			return err
		}
	}
	if s.peer == "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "\nApache RocketMQ was not measured. To compare with it, pass --peer (see docs/measuring.md).")
	}
	return nil
}

func (s *settings) scenario(sc *scenario) (*row, error) {
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	targets, err := s.targets(sc, dir)
	defer func() {
		for _, t := range targets {
			t.stop()
		}
	}()
	if err != nil {
		return nil, err
	}
	r := &row{Scenario: sc.name, Text: s.text(sc), Windows: map[string][]window{}}
	for _, t := range targets {
		r.order = append(r.order, t.name)
		if err := sc.prepare(t, s.backlog); err != nil {
			return nil, err
		}
	}
	for range s.pairs {
		for _, t := range targets {
			if err := touchMemory(s.touchGiB << 30); err != nil {
				return nil, err
			}
			w, err := sc.measure(t, s.warm, s.window)
			if err != nil {
				return nil, err
			}
			r.Windows[t.name] = append(r.Windows[t.name], w)
		}
	}
	return r, nil
}

func (s *settings) targets(sc *scenario, dir string) (out []*target, err error) {
	for _, version := range []struct{ name, binary string }{{"contrail", s.contrail}, {"before", s.before}} {
		if version.binary == "" {
			continue
		}
		t, err := sc.startBroker(version.binary, dir, version.name)
		if err != nil {
			return out, err
		}
		out = append(out, t)
		if sc.viaFollower {
			out = append(out, &target{name: t.name + "-leader", addr: t.addr, pid: t.pid, others: t.others, stop: func() {}})
			t.addr = t.follower
		}
	}
	if s.joins(sc) {
		out = append(out, &target{name: "peer", addr: s.peer, pid: s.peerPID, others: s.peerOthers, stop: func() {}})
	}
	return out, nil
}

// joins reports whether the peer takes part in a scenario. A replicated peer is not comparable with a single node. No
// other broker for this protocol normally waits for fdatasync on a majority, so a replicated peer's mode is reported
// but need not match.
func (s *settings) joins(sc *scenario) bool {
	switch {
	case s.peer == "":
		return false
	case len(s.peerOthers) > 0:
		return sc.replicated
	}
	return mode(s.peerMode) == sc.mode || sc.pull > 0
}

// text returns a scenario's description, with the mode of a replicated peer.
func (s *settings) text(sc *scenario) string {
	if s.joins(sc) && len(s.peerOthers) > 0 {
		return fmt.Sprintf("%s; peer: %d processes, %s", sc.text, 1+len(s.peerOthers), s.peerMode)
	}
	return sc.text
}

func (s *settings) append(r *row) error {
	if s.out == "" {
		return nil
	}
	f, err := os.OpenFile(s.out, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	return json.NewEncoder(f).Encode(r)
}
