package clusters

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// siteClient runs the "site" subcommands, through a node of either site.
type siteClient struct{ addr, output string }

// SiteCommand returns the "contrail site" command.
func SiteCommand() *cobra.Command {
	a := &siteClient{}
	c := &cobra.Command{Use: "site", Short: "Show the standby site, switch to it, or promote it after the loss of the primary"}
	connect.Broker(c, &a.addr)
	status := a.command("status", "Show which site is the primary, and how far the standby is behind", "",
		func(cmd *cobra.Command, s *site.Survey, _ []string) error { return a.status(cmd.OutOrStdout(), s) })
	status.Example = "  contrail site status"
	c.AddCommand(status, a.lostCommand(),
		a.change("switch SITE", "Make the standby the primary without losing anything",
			"Both sites must have a majority of their nodes. If the command is interrupted, the primary may reject writes until "+
				"you repeat it or run cancel.", "", (*site.Operator).Switch),
		a.change("promote SITE", "Make the standby the primary after the other site is lost",
			"It states the time up to which the standby has everything, assuming that the sites' clocks agree. Repeating it changes nothing.",
			"promote although the primary is running, or a broker group has not been copied", (*site.Operator).Promote),
		a.change("cancel", "Undo an interrupted switch or promotion",
			"The primary accepts writes again, and the standby follows it. To reverse a finished switch, switch again.",
			"cancel although an unreachable node of the standby may already be promoted",
			func(o *site.Operator, ctx context.Context, _ string) error { return o.Cancel(ctx) }))
	return c
}

func (a *siteClient) command(use, short, details string, run func(*cobra.Command, *site.Survey, []string) error) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: strings.TrimSpace(short + ". " + details), Args: cli.ArgsFromUse,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.CheckOutput(a.output); err != nil {
				return err
			}
			s, err := site.TakeSurvey(a.addr)
			if err != nil {
				return err
			}
			return run(cmd, s, args)
		}}
	c.Flags().StringVar(&a.output, "output", "text", "output format: text or json")
	return c
}

// change returns a subcommand that changes the sites. With --output json, it ends by printing their status.
func (a *siteClient) change(use, short, details, force string, run func(*site.Operator, context.Context, string) error) *cobra.Command {
	var o site.Operator
	c := a.command(use, short, details, func(cmd *cobra.Command, s *site.Survey, args []string) error {
		progress := cmd.OutOrStdout()
		if a.output == "json" {
			progress = cmd.ErrOrStderr()
		}
		o.Survey, o.Logf = s, func(format string, args ...any) { fmt.Fprintf(progress, format+"\n", args...) }
		if err := run(&o, cmd.Context(), cmp.Or(args...)); err != nil || a.output != "json" {
			return err
		}
		return a.status(cmd.OutOrStdout(), s)
	})
	c.Example = "  contrail site " + strings.Replace(use, "SITE", "west --yes", 1)
	if strings.HasSuffix(use, "SITE") {
		c.Flags().BoolVar(&o.Apply, "yes", false, "apply the change; without it, only show what would happen")
	}
	if force != "" {
		c.Flags().BoolVar(&o.Force, "force", false, force)
	}
	return c
}

func (a *siteClient) status(out io.Writer, s *site.Survey) error {
	if a.output == "json" {
		return json.NewEncoder(out).Encode(s)
	}
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	switch {
	case s.Switching:
		fmt.Fprintf(w, "A switch or promotion to site %s has not finished. Repeat its command, or run `contrail site cancel`.\n", s.Standby)
	case s.Serving():
		fmt.Fprintf(w, "Site %s is the primary and serves clients.\n", s.Primary)
	default:
		fmt.Fprintf(w, "Site %s is the primary, but not all of its broker groups can be reached from here.\n", s.Primary)
	}
	if s.Standby != "" && !s.Promotable() {
		fmt.Fprintf(w, "Site %s cannot be promoted, because too few of its nodes respond.\n", s.Standby)
	}
	if s.CompleteUntil > 0 {
		fmt.Fprintf(w, "The standby is %v behind. ", lagOf(s.LagMillis))
	}
	if s.Standby != "" {
		fmt.Fprintln(w, site.Completeness(s.Standby, s.CompleteUntil))
	}
	fmt.Fprintln(w, "\nSITE\tADDRESS\tROLE\tBEHIND\tPROBLEM")
	for _, n := range s.Nodes {
		role, lag, problem := "unknown", "", n.Error
		if n.Report != nil {
			role, problem = "primary", n.Obstacle()
			if n.Standby {
				role, lag = "standby", "unknown"
			}
			if n.Complete() > 0 {
				lag = lagOf(n.Now - n.Complete()).String()
			}
			if n.Epoch < s.Epoch() {
				problem = "it has not learned of the last promotion; if that persists, stop it"
			}
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", n.Site, n.Addr, role, lag, problem)
	}
	for i, p := range s.History {
		if i == 0 {
			fmt.Fprintln(w, "\nPROMOTION\tSITE\tAT\tLOST")
		}
		lost := "nothing (planned switch)"
		if p.Forced {
			lost = fmt.Sprintf("see contrail site lost --promotion %d", p.Epoch)
		}
		if p.Forced && p.CompleteUntil > 0 {
			lost = fmt.Sprintf("nothing before %s; %s", site.Time(p.CompleteUntil), lost)
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\n", p.Epoch, p.Site, site.Time(p.At), lost)
	}
	return w.Flush()
}

func lagOf(millis int64) time.Duration {
	return (time.Duration(millis) * time.Millisecond).Round(100 * time.Millisecond)
}
