package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
)

// RunsJobs sets run as the command's action, makes its requests run as jobs, and adds the --timeout flag.
func (c *ConsoleClient) RunsJobs(command *cobra.Command, run func(*cobra.Command) error) {
	var timeout time.Duration
	command.Flags().Var((*parse.DurationFlag)(&timeout), "timeout", "cancel after this long (default the node's limit of 1h)")
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		if timeout < 0 {
			return fmt.Errorf("invalid --timeout %v: must not be negative", timeout)
		}
		if timeout > 0 {
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, fmt.Errorf("no result within --timeout %v", timeout))
			defer cancel()
			cmd.SetContext(ctx)
		}
		screen := cmd.ErrOrStderr()
		if !terminal.Is(screen) {
			screen = io.Discard
		}
		c.OnProgress = func(p *api.JobProgress) { showProgress(screen, c.Locale(), p) }
		return run(cmd)
	}
}

// showProgress replaces the terminal's current line with a job's progress, or clears it if p is nil.
func showProgress(screen io.Writer, locale catalog.Locale, p *api.JobProgress) {
	var text string
	switch {
	case p == nil:
	case p.Waiting:
		text = findings.Reports.Text(locale, "job-waiting", nil)
	case p.Total <= 0:
		text = findings.Reports.Text(locale, "job-started", nil)
	default:
		text = findings.Reports.Text(locale, "job-progress", catalog.Values("percent", int(100*float64(p.Done)/float64(p.Total))))
	}
	fmt.Fprint(screen, terminal.EraseLine(), text)
}
