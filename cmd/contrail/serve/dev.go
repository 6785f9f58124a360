package serve

import (
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/dev"
	"github.com/contrailmq/contrail/cmd/contrail/manifests"
)

// DevCommand returns the "contrail dev" command.
func DevCommand() *cobra.Command {
	o := dev.Options{LoadDefinitions: manifests.LoadDefinitions}
	var set []string
	c := &cobra.Command{
		Use:   "dev [-- COMMAND…]",
		Short: "Run a temporary node for development, or run a command such as your tests against one",
		Long: "Run a temporary node for development, or run a command such as your tests against one. The node listens on " +
			"loopback, creates topics and consumer groups on their first use, and is deleted when it stops. It ignores the " +
			"settings in CONTRAIL_ variables.\n\nA command gets the node's addresses in its environment, and its exit status " +
			"becomes that of contrail. Afterwards, the dead letters, the messages that no group received and the rejected " +
			"sends are listed. The manual (docs/testing.md) has the variables and an example.",
		Example: "  contrail dev\n  contrail dev --fast -- mvn test",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && (o.Strict || o.KeepOpen) {
				return errors.New("--strict and --keep-open need a command, as in: contrail dev --strict -- mvn test")
			}
			for _, arg := range set {
				override, err := config.ParseOverride(arg)
				if err != nil {
					return err
				}
				o.Settings = append(o.Settings, override)
			}
			redirectLibraryLogs(config.Logging{Level: "error", Format: "text"})
			o.Command, o.Out, o.Notes = args, cmd.OutOrStdout(), cmd.ErrOrStderr()
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGHUP) // the terminal has closed
			defer stop()
			// A write to a closed pipe must not end the process before it has cleaned up. The command would inherit signal.Ignore.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
			return dev.Run(ctx, o)
		},
	}
	f := c.Flags()
	f.SetInterspersed(false) // the flags after the command are its own
	f.BoolVar(&o.Fast, "fast", false, "shorten delays 1,000 times, retry within 50 ms, and check transactions after 1 s")
	f.BoolVar(&o.Strict, "strict", false, "fail if there are unexpected dead letters, discarded messages, messages that no group received or rejected sends, or if no client connected")
	f.BoolVar(&o.KeepOpen, "keep-open", false, "keep the node and its console running after the command, until Ctrl-C")
	f.StringArrayVar(&set, "set", nil, "a node's setting as NAME=VALUE, such as definitionsFile=topics.yaml; can be repeated")
	return c
}
