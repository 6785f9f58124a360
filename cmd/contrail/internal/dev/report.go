package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
)

const noClientText = `contrail: no client connected to this node, so the tests may have used another broker, such as a shared cluster.
  Configuration from Nacos or Spring Cloud Config, or a profile or code with its own address, can override the variables that
  name this node. Turn that off for the tests. The build may also have skipped the tests, or taken their results from a cache.
`

// report prints a node's failures. It returns an error if there are any, or if that is unknown.
func report(ctx context.Context, out io.Writer, n *running) error {
	if err := n.Settle(ctx); ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil {
		fmt.Fprintln(out, "contrail: what became of the messages is unknown:", err)
		return errors.New("the run fails with --strict: what became of the messages is unknown")
	}
	w, hadClients := n.witness, n.HadClients()
	w.end()
	errorsOf := &reportedErrors{console: &apiclient.Console{Server: n.consoleURL()}, off: n.otlp == ""}
	dead, expected := w.deadLetters(func(l *letter) string { return errorsOf.describe(ctx, l) })
	unfinished := w.unfinished(n.Broker())
	unfinished.print(out)
	var failures []string
	for _, s := range []*section{dead, &w.discarded, w.unreceived(n.Broker()), &w.rejected} {
		s.print(out)
		if !s.empty() {
			failures = append(failures, "there are "+s.title)
		}
	}
	if !hadClients && w.rejected.empty() {
		fmt.Fprint(out, noClientText)
		failures = append(failures, "no client connected")
	}
	if len(failures) == 0 {
		letters := "dead letters"
		if !expected.empty() {
			letters = "unexpected dead letters"
		}
		reservation := ""
		if !unfinished.empty() {
			reservation = ", but the messages above may still fail"
		}
		fmt.Fprintf(out, "contrail: found no %s, no messages that no group received, and no rejected sends%s\n", letters, reservation)
	}
	expected.print(out)
	if len(failures) > 0 {
		return errors.New("the run fails with --strict: " + strings.Join(failures, "; "))
	}
	return nil
}
