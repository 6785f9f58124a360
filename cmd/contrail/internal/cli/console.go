package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

// ConsoleClient runs commands that use the HTTP API of a node's console.
type ConsoleClient struct {
	apiclient.Console
	Output string
}

// Flags declares the console port, and adds --unmask, --output and --lang to cmd and its subcommands.
func (c *ConsoleClient) Flags(cmd *cobra.Command) {
	connect.Console(cmd, &c.Server)
	cmd.PersistentFlags().BoolVar(&c.Unmask, "unmask", false, apiclient.UnmaskUsage)
	cmd.PersistentFlags().StringVar(&c.Output, "output", "text", "output format: text or json")
	cmd.PersistentFlags().StringVar(&c.Language, "lang", os.Getenv("CONTRAIL_LANG"),
		"language of events and diagnoses: en or zh; defaults to CONTRAIL_LANG, then en")
}

// Call sends a GET request. With --output json it prints the response unchanged. Otherwise it
// decodes the response into into and calls text to print it.
func (c *ConsoleClient) Call(cmd *cobra.Command, path string, query url.Values, into any, text func(io.Writer)) error {
	if err := CheckOutput(c.Output); err != nil {
		return err
	}
	b, err := c.Get(cmd.Context(), path, query)
	c.Warn(cmd)
	if err != nil {
		return err
	}
	return c.Print(cmd, path, b, into, text)
}

// Send is like Call, for a POST request.
func (c *ConsoleClient) Send(cmd *cobra.Command, path string, request, into any, text func(io.Writer)) error {
	if err := CheckOutput(c.Output); err != nil {
		return err
	}
	body, err := c.Post(cmd.Context(), path, request)
	if err != nil {
		return err
	}
	c.WarnMigrating(cmd)
	return c.Print(cmd, path, body, into, text)
}

// Print prints a response as --output asks.
func (c *ConsoleClient) Print(cmd *cobra.Command, path string, body []byte, into any, text func(io.Writer)) error {
	if c.Output == "json" {
		_, err := cmd.OutOrStdout().Write(body)
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("cannot decode the response from %s: %w", path, err)
	}
	w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
	text(w)
	return w.Flush()
}

// Warn prints a warning if the last response covered only some of the brokers.
func (c *ConsoleClient) Warn(cmd *cobra.Command) {
	c.WarnMigrating(cmd)
	c.WarnOmitted(cmd.ErrOrStderr())
}

// WarnMigrating prints a warning if the last response covered only Contrail's share of the traffic.
func (c *ConsoleClient) WarnMigrating(cmd *cobra.Command) {
	if c.Migrating && cmd.Parent().Name() != "migrate" && cmd.Name() != "explain" { // their results say so
		fmt.Fprintln(cmd.ErrOrStderr(), api.MigrationTexts.Text(c.Locale(), "partial", nil))
	}
}
