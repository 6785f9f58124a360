package diagnose

import (
	"context"
	"errors"
	"os"

	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/mcpserver"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// MCPCommand returns the "contrail mcp" command.
func MCPCommand() *cobra.Command {
	var console apiclient.Console
	c := &cobra.Command{
		Use: "mcp", Short: "Serve read-only diagnosis tools to an AI assistant, with the Model Context Protocol", Args: cli.ArgsFromUse,
		Long: "Serve read-only diagnosis tools to an AI assistant, with the Model Context Protocol on standard input and " +
			"output. The assistant starts this command. It calls a node's API with your credentials, so it sees only what " +
			"you may see, and never masked values.",
		Example: "  contrail mcp --server https://contrail.example.com --token-file assistant.token",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := catalog.ParseLanguage(console.Language); err != nil {
				return err
			}
			if terminal.Is(os.Stdin) {
				cmd.PrintErrln("waiting for an MCP client on standard input; add this command to your assistant's configuration")
			}
			err := mcpserver.New(console, release.Version).Run(cmd.Context(), &mcp.StdioTransport{})
			if errors.Is(err, context.Canceled) {
				return nil
			}
			return err
		},
	}
	connect.Console(c, &console.Server)
	c.Flags().StringVar(&console.Language, "lang", os.Getenv("CONTRAIL_LANG"),
		"language of diagnoses: en or zh; defaults to CONTRAIL_LANG, then en")
	return c
}
