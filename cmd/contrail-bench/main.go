package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

func main() {
	c := &cobra.Command{Use: "contrail-bench", Short: "Measure Contrail, and compare it with other brokers",
		SilenceUsage: true, SilenceErrors: true}
	c.AddCommand(steadyCommand(), tableCommand(), questionsCommand(), everydayCommand(), companyCommand(), idsCommand(), devCommand(),
		sendCommand())
	if err := c.Execute(); err != nil {
		fmt.Fprintln(os.Stderr, "contrail-bench:", err)
		os.Exit(1)
	}
}

// interruptible returns a context that Ctrl-C cancels, so that a command can stop its servers and delete their data.
func interruptible(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
}
