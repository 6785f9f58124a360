package security

import (
	"fmt"
	"io"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// tokenClient runs the subcommands of "token".
type tokenClient struct{ cli.ConsoleClient }

const tokensPath = "/api/v1/tokens"

// TokenCommand returns the "contrail token" command.
func TokenCommand() *cobra.Command {
	var c tokenClient
	t := &cobra.Command{Use: "token", Short: "Manage API tokens, with which programs call the console's API"}
	c.Flags(t)
	t.AddCommand(c.createTokenCommand(), &cobra.Command{
		Use: "list", Short: "List your API tokens or, as a super user, all of them", Args: cli.ArgsFromUse,
		Example: "  contrail token list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var all api.Tokens
			return c.Call(cmd, tokensPath, nil, &all, func(w io.Writer) { printTokens(w, all.Tokens) })
		},
	}, &cobra.Command{
		Use: "revoke ID", Short: "Revoke an API token", Args: cli.ArgsFromUse, Example: "  contrail token revoke k3j5h2q7xa",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.Send(cmd, tokensPath+"/"+url.PathEscape(args[0])+"/revoke", api.None{}, &api.None{},
				func(io.Writer) { fmt.Fprintln(cmd.ErrOrStderr(), "revoked token", args[0]) })
		},
	})
	return connect.Ignores(t, "lang", "unmask")
}

func (c *tokenClient) createTokenCommand() *cobra.Command {
	var b api.CreateToken
	create := &cobra.Command{
		Use: "create NAME", Short: "Create an API token, and print it once", Args: cli.ArgsFromUse,
		Long: "Create an API token, and print it once.\n\n" +
			"The manual (docs/access.md) explains what a token allows, and when it stops working.",
		Example: "  contrail token create nightly-report --read-only --expires-in 90d",
		RunE: func(cmd *cobra.Command, args []string) error {
			b.Name = args[0]
			var created api.CreatedToken
			return c.Send(cmd, tokensPath, b, &created, func(w io.Writer) {
				fmt.Fprintf(cmd.ErrOrStderr(), "created token %s for %s; it expires at %s and is not shown again\n",
					created.Token.ID, created.Token.User, terminal.FormatTime(created.Token.ExpiresAt))
				fmt.Fprintln(w, created.Secret)
			})
		},
	}
	f := create.Flags()
	f.StringVar(&b.ExpiresIn, "expires-in", "30d", "lifetime of the token, from 1m to 366d")
	f.BoolVar(&b.ReadOnly, "read-only", false, "allow no changes with the token")
	f.StringVar(&b.User, "user", "", "the user whose permissions the token has; needs a super user (default: you)")
	return create
}

func printTokens(w io.Writer, tokens []api.Token) {
	terminal.WriteRow(w, "ID", "NAME", "USER", "ACCESS", "STATE", "EXPIRES", "CREATED BY")
	for _, t := range tokens {
		access := "full"
		if t.ReadOnly {
			access = "read-only"
		}
		terminal.WriteRow(w, t.ID, t.Name, t.User, access, t.State, terminal.FormatTime(t.ExpiresAt), t.CreatedBy)
	}
}
