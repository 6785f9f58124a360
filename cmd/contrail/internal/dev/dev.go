// Package dev runs a temporary node for development and tests. It is the ordinary node with other settings, in this process.
//
// The report after a command does not depend on the trail, which may lag, be full or be off. A witness is notified of each message
// that the broker stores, delivers or rejects during the run, before the client is. The broker's goroutines call it, and a mutex
// guards it. Only the errors of dead letters come from the trail.
//
// The report comes from witness.go, which the broker notifies of each message, and not from the trail.
package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
	"github.com/contrailmq/contrail/tracing/engine"
)

// Options are the flags and the arguments of "contrail dev".
type Options struct {
	Fast, Strict, KeepOpen bool
	Settings               []config.Override // they replace this package's own
	Command                []string          // empty to run until ctx ends
	// LoadDefinitions reads the file that the settings may name.
	LoadDefinitions func(*config.Config) error
	// Out gets the addresses if there is no command. Notes gets all other text, because standard output is the command's.
	Out, Notes io.Writer
}

// ExitStatus is the error of a command that has failed, and has already said why.
type ExitStatus int

func (s ExitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// Run starts a node, and runs the command or waits for ctx to end. It then stops the node and deletes its data.
func Run(ctx context.Context, o Options) (err error) {
	if err := checkCommand(o.Command); err != nil {
		return err
	}
	dir, err := newScratch()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.remove()) }()
	ownMetrics := variable{name: node.SelfMetrics, value: os.Getenv(node.SelfMetrics)} // before the node sets it
	n, err := startNode(ctx, &o, dir.path)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return ExitStatus(interruptedStatus)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.stop()) }()
	if len(o.Command) == 0 {
		printAddresses(o.Out, n.addresses, n.keptIn)
		return n.await(ctx)
	}
	fmt.Fprintf(o.Notes, "contrail: the name server is %s, and the console is %s\n", n.nameServer, n.consoleURL())
	failure := runCommand(ctx, o.Command, append(n.environment(), ownMetrics))
	// On a terminal, Ctrl-C can end the command before this process has noticed the signal.
	interrupted := ctx.Err() != nil || failure == ExitStatus(interruptedStatus)
	if interrupted { // such a run has nothing to report
		return statusAfterInterrupt(failure)
	}
	verdict := report(ctx, o.Notes, n)
	if ctx.Err() != nil {
		return statusAfterInterrupt(failure)
	}
	if o.KeepOpen {
		fmt.Fprintf(o.Notes, "contrail: the console stays open at %s until you press Ctrl-C\n", n.consoleURL())
		err = n.await(ctx)
	}
	if failure == nil && o.Strict {
		failure = verdict
	}
	return errors.Join(failure, err)
}

// statusAfterInterrupt returns the status of an interrupted run. It is no success even if the command has shut down cleanly.
func statusAfterInterrupt(failure error) ExitStatus {
	if status, failed := errors.AsType[ExitStatus](failure); failed {
		return status
	}
	return ExitStatus(interruptedStatus)
}

// progressInterval is the time between two lines about a download.
const progressInterval = 5 * time.Second

// fetchEngine downloads the trail's engine if it is missing. A node would do that in the background, while a test's waits time out.
func fetchEngine(ctx context.Context, notes io.Writer) error {
	var reported time.Time
	_, err := engine.Fetch(ctx, "", func(done, total int64) {
		if time.Since(reported) > progressInterval {
			reported = time.Now()
			fmt.Fprintln(notes, "contrail: downloading the trail's engine, once for this machine:", engine.Progress(done, total))
		}
	})
	if err != nil {
		return fmt.Errorf("%w; to run without a trail, pass --set trail.engine=off", err)
	}
	return nil
}
