package serve

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
	"github.com/contrailmq/contrail/cmd/contrail/manifests"
)

// Command returns the "contrail serve" command.
func Command() *cobra.Command {
	var flags cli.NodeFlags
	c := &cobra.Command{
		Use: "serve", Short: "Run a node: the name server, the broker and the console", Args: cli.ArgsFromUse,
		Long:    "Run a node: the name server, the broker and the console. " + cli.SettingSources,
		Example: "  contrail serve --config /etc/contrail/node.yaml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := flags.Load()
			if err != nil {
				return exitIfJSON(flags.SalvageLogging(), err)
			}
			if err := manifests.LoadDefinitions(&c); err != nil {
				return exitIfJSON(c.Logging, err)
			}
			c.ApplyNodeEntry()
			redirectLibraryLogs(c.Logging)
			if runtime.GOOS == "windows" {
				c.Logging.Logger(os.Stderr).Warn("on Windows, Contrail is for development and tests, not for production; use Linux for that")
			}
			signal.Reset(syscall.SIGTERM) // it must not cancel the context, as it does for the other commands
			terms := make(chan os.Signal, 2)
			signal.Notify(terms, syscall.SIGTERM)
			defer signal.Stop(terms)
			return exitIfJSON(c.Logging, node.ServeUntil(cmd.Context(), c, terms))
		},
	}
	flags.DefineAll(c)
	return c
}
