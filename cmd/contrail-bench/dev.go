package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// devRun holds the flags of the dev command.
type devRun struct {
	contrail string
	engines  []string
	runs     int
}

func devCommand() *cobra.Command {
	var s devRun
	c := &cobra.Command{
		Use: "dev -- COMMAND…", Short: "Measure the time that contrail dev adds to a command, and its memory", Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, command []string) error {
			if s.runs <= 0 {
				return errors.New("--runs must be positive")
			}
			ctx, stop := interruptible(cmd)
			defer stop()
			return s.compare(ctx, cmd.OutOrStdout(), command)
		},
	}
	f := c.Flags()
	f.StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	f.StringSliceVar(&s.engines, "engines", []string{"memory", "embedded"}, "the values of trail.engine to compare")
	f.IntVar(&s.runs, "runs", 5, "how often to run the command with each")
	return c
}

// A devSample describes one run of contrail dev.
type devSample struct {
	before, command, after time.Duration
	peakBytes              int64 // resident, of the node and its engine
}

func (s *devRun) compare(ctx context.Context, out io.Writer, command []string) error {
	if err := evict(ctx, s.contrail); err != nil {
		return err
	}
	samples := map[string][]devSample{}
	for range s.runs {
		for _, engine := range s.engines { // in turn, so that a change in the machine's load affects all
			sample, err := s.measure(ctx, engine, command)
			if err != nil {
				return fmt.Errorf("with trail.engine=%s: %w", engine, err)
			}
			samples[engine] = append(samples[engine], sample)
		}
	}
	fmt.Fprintf(out, "The times are the medians of %d runs, and the memory is their maximum.\n\n", s.runs)
	fmt.Fprintln(out, "| `trail.engine` | Start | Command | Report and stop | Added | Peak memory |\n|---|--:|--:|--:|--:|--:|")
	for _, engine := range s.engines {
		var before, took, after, added []time.Duration
		var peak int64
		for _, x := range samples[engine] {
			before, took, after = append(before, x.before), append(took, x.command), append(after, x.after)
			added, peak = append(added, x.before+x.after), max(peak, x.peakBytes)
		}
		fmt.Fprintf(out, "| `%s` | %.2f s | %.1f s | %.2f s | %.2f s | %d MiB |\n", engine, median(before).Seconds(), median(took).Seconds(),
			median(after).Seconds(), median(added).Seconds(), peak>>20)
	}
	return nil
}

// evict removes a program from the page cache. Linux caches a newly written file in large units and maps each unit whole, so
// about 20 MiB that the program never reads would count as its memory.
func evict(ctx context.Context, program string) error {
	path, err := exec.LookPath(program)
	if err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, "sh", "-c", `sync "$1" && dd if="$1" iflag=nocache count=0`, "sh", path).CombinedOutput()
	if err != nil {
		return fmt.Errorf("remove %s from the page cache: %w: %s", path, err, out)
	}
	return nil
}

// timedScript runs its arguments after the first, which is a file for the times before and after.
const timedScript = `times=$1; shift; date +%s%N > "$times"; "$@" || exit; date +%s%N >> "$times"`

// memoryInterval is the time between two samples of the memory.
const memoryInterval = 20 * time.Millisecond

func (s *devRun) measure(ctx context.Context, engine string, command []string) (sample devSample, err error) {
	dir, err := os.MkdirTemp("", "contrail-bench-dev")
	if err != nil {
		return sample, err
	}
	defer os.RemoveAll(dir)
	times := filepath.Join(dir, "times")
	arguments := []string{"dev", "--fast", "--strict", "--set", "trail.engine=" + engine, "--", "sh", "-c", timedScript, "sh", times}
	cmd := exec.CommandContext(ctx, s.contrail, append(arguments, command...)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it deletes its directory
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return sample, err
	}
	sampling, stopSampling := context.WithCancel(ctx)
	peak := make(chan int64)
	go func() { peak <- peakMemory(sampling, cmd.Process.Pid) }()
	err = cmd.Wait()
	ended := time.Now()
	stopSampling()
	sample.peakBytes = <-peak
	if err != nil {
		return sample, fmt.Errorf("%w:\n%s", err, &output)
	}
	text, err := os.ReadFile(times)
	var from, to int64
	if err == nil {
		_, err = fmt.Sscan(string(text), &from, &to)
	}
	sample.before, sample.command, sample.after = time.Unix(0, from).Sub(began), time.Duration(to-from), ended.Sub(time.Unix(0, to))
	return sample, err
}

// peakMemory returns the sum of the highest resident sizes of a node and its engine, once ctx ends.
func peakMemory(ctx context.Context, node int) int64 {
	var ofNode, ofEngine int64
	for ; ctx.Err() == nil; time.Sleep(memoryInterval) {
		ofNode = max(ofNode, peakRSSOf(node))
		for _, child := range childrenOf(node) {
			// That leaves out the command, and a child that still has the node's command line and memory.
			if !strings.Contains(commandLineOf(child), timedScript) {
				ofEngine = max(ofEngine, peakRSSOf(child))
			}
		}
	}
	return ofNode + ofEngine
}

func commandLineOf(pid int) string {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return string(line)
}

// peakRSSOf returns the highest resident size that a process has had, or 0 if it has exited.
func peakRSSOf(pid int) int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(status)) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "VmHWM:" {
			kibibytes, _ := strconv.ParseInt(fields[1], 10, 64)
			return kibibytes << 10
		}
	}
	return 0
}
