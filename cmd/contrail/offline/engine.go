package offline

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/tracing/engine"
)

// EngineCommand returns the "engine" command, which installs the library of the embedded trail
// engine without running a node.
func EngineCommand() *cobra.Command {
	c := &cobra.Command{Use: "engine", Short: "Install the library of the embedded trail engine"}
	c.AddCommand(&cobra.Command{
		Use:     "fetch",
		Short:   "Download the engine's library ahead of a node's first start, and print its path",
		Args:    cli.ArgsFromUse,
		Example: "  contrail engine fetch",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var reported time.Time
			library, err := engine.Fetch(cmd.Context(), "", func(done, total int64) {
				if time.Since(reported) > 5*time.Second {
					reported = time.Now()
					have := engine.Progress(done, total)
					fmt.Fprintln(cmd.ErrOrStderr(), "fetching the trail engine's library:", have)
				}
			})
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), library)
			}
			return err
		},
	}, engineAddCommand())
	return c
}

// slowAddNotice is how long "engine add" runs before it explains the delay. Unpacking the library
// takes less time.
const slowAddNotice = 30 * time.Second

func engineAddCommand() *cobra.Command {
	var o engine.AddOptions
	c := &cobra.Command{
		Use:   "add FILE",
		Short: "Install the engine's library from a file on a machine without registry access, and print its path",
		Args:  cli.ArgsFromUse,
		Long: "Install the engine's library from a file on a machine without registry access, and print its path.\n\n" +
			"FILE is libchdb.so, or an npm package, .tar.gz or .zip that contains it. The library in chDB's Python package does " +
			"not work.",
		Example: "  contrail engine add libchdb.so",
		RunE: func(cmd *cobra.Command, args []string) error {
			notice := time.AfterFunc(slowAddNotice, func() {
				fmt.Fprintln(cmd.ErrOrStderr(),
					"still waiting: a node on this machine may be downloading the library; stop that node to continue")
			})
			defer notice.Stop()
			library, known, err := engine.Add(cmd.Context(), "", args[0], o)
			if err != nil {
				return err
			}
			if !known {
				fmt.Fprintln(cmd.ErrOrStderr(),
					"warning: contrail was not tested with this library; nodes on this machine will load it anyway")
			}
			fmt.Fprintln(cmd.OutOrStdout(), library)
			return nil
		},
	}
	c.Flags().StringVar(&o.Digest, "digest", "",
		"the file's published digest: sha256:HEX, or sha512-BASE64 as shown by npm view")
	c.Flags().BoolVar(&o.Unknown, "unknown", false,
		"accept a library without verifying a digest; nodes will run its code")
	return c
}
