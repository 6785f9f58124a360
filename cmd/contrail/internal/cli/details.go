package cli

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/brief"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

const detailsFlag = "details"

// AddDetailsFlag adds the flag that WantsDetails reads.
func AddDetailsFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().Bool(detailsFlag, false, usage+" (default unless the output is a terminal)")
}

// WantsDetails reports whether a command prints its long form. That is the default for a pipe or a file, because scripts search
// its lines, and because a ticket needs whole IDs and dates, which the short form cuts.
func WantsDetails(cmd *cobra.Command) bool {
	if f := cmd.Flag(detailsFlag); f.Changed {
		return f.Value.String() == "true"
	}
	return !terminal.Is(cmd.OutOrStdout())
}

// BriefPrinter returns a printer for the short form, in local time.
func (c *ConsoleClient) BriefPrinter(cmd *cobra.Command, w io.Writer) *brief.Printer {
	p := &brief.Printer{Out: w, Locale: c.Locale(), Width: brief.MaxWidth}
	p.Locale.Today = time.Now().Format(time.DateOnly)
	if n := terminal.Columns(); n > 0 && terminal.Is(cmd.OutOrStdout()) {
		p.Width = min(max(n, brief.MinWidth), brief.MaxWidth)
	}
	return p
}
