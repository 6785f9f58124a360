package clusters

import (
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/status"
)

func (a *clusterClient) retentionCommand() *cobra.Command {
	var change inspect.RetentionChange
	var reset bool
	c := a.command("retention", "--keep-for 7d", "Show or change how long messages are kept, without a restart", func([]uint64) error {
		if reset {
			change.KeepFor, change.KeepBytes, change.KeepLetters = inspect.FromFile, inspect.FromFile, inspect.FromFile
		}
		if change == (inspect.RetentionChange{}) {
			return a.showRetention()
		}
		if parse.MayMeanMonths(change.KeepFor) || parse.MayMeanMonths(change.KeepLetters) {
			fmt.Fprintln(a.stderr, "warning:", setting.Explain(setting.WarnMinutes))
		}
		return a.changeRetention(change)
	})
	c.Long = c.Short + ". The limits are stored in the cluster and replace those in the nodes' configuration files. " +
		`The value "file" returns one limit to the files' value. A change that deletes stored messages needs --yes.` + "\n\n" +
		"The preview counts the messages in whole segments on the leaders. It leaves out lite topics, and groups that have " +
		"never committed an offset.\n\n" +
		"The manual (docs/cluster.md) explains how messages are deleted."
	c.Example += "\n  contrail cluster retention --keep-for 24h --dry-run\n" +
		"  contrail cluster retention --reset"
	f := c.Flags()
	f.StringVar(&change.KeepFor, "keep-for", "", "retention time of messages, such as 72h or 7d")
	f.StringVar(&change.KeepBytes, "keep-bytes", "", "size limit of each broker group's log, such as 200GiB; 0 for none")
	f.StringVar(&change.KeepLetters, "keep-dead-letters-for", "", "retention time of dead letters, if it is longer")
	f.BoolVar(&reset, "reset", false, "return all limits to the values in the configuration files")
	f.BoolVar(&change.DryRun, "dry-run", false, "only show what the change would delete")
	f.BoolVar(&change.Force, "yes", false, "apply the change even if it deletes stored messages")
	for _, limit := range []string{"keep-for", "keep-bytes", "keep-dead-letters-for"} {
		c.MarkFlagsMutuallyExclusive("reset", limit)
	}
	return c
}

// health returns the cluster as one node sees it, or an error if that node does not report its health.
func (a *clusterClient) health() (status.View, error) {
	c, err := a.cluster.Status()
	if err == nil && c.Health == nil {
		err = errors.New("the node is starting; try again")
	}
	return status.View{Cluster: c, Now: time.Now()}, err
}

func (a *clusterClient) showRetention() error {
	v, err := a.health()
	if err != nil {
		return err
	}
	if a.output != "json" {
		return v.WriteRetention(a.out)
	}
	nodes := map[string]*inspect.NodeRetention{} // null for a node that did not report
	for _, n := range v.Health.Nodes {
		nodes[n.Name] = nil
		if n.Status != nil {
			nodes[n.Name] = &n.Status.Retention
		}
	}
	return a.writeJSON(map[string]any{"stored": v.Health.Retention, "nodes": nodes})
}

// changeRetention previews a change, and applies it unless it is a dry run or needs a confirmation that is missing.
func (a *clusterClient) changeRetention(change inspect.RetentionChange) error {
	preview := change
	preview.DryRun = true
	plan, err := a.cluster.ChangeRetention(preview)
	unconfirmed := plan.NeedsForce && !change.Force
	if err == nil && !change.DryRun && !unconfirmed {
		change.IfVersion = new(plan.Version)
		plan, err = a.cluster.ChangeRetention(change)
	}
	if err != nil {
		return err
	}
	if a.output == "json" {
		err = a.writeJSON(plan)
	} else {
		err = a.writePlan(&plan)
	}
	if err == nil && unconfirmed && !change.DryRun {
		return errors.New("nothing was changed; to delete these messages for good, repeat the command with --yes")
	}
	return err
}

func (a *clusterClient) writePlan(p *inspect.RetentionPlan) error {
	w := tabwriter.NewWriter(a.out, 0, 0, 3, ' ', 0)
	before, after := status.Limits(p.Before), status.Limits(p.After)
	fmt.Fprintln(w, "LIMIT\tBEFORE\tAFTER")
	for i, name := range []string{"keep for", "keep bytes", "keep dead letters for"} {
		fmt.Fprintf(w, "%s\t%s\t%s\n", name, before[i], after[i])
	}
	fmt.Fprintln(w)
	if !p.NeedsForce {
		fmt.Fprintln(w, "Nothing would be deleted now. Messages are deleted a whole segment at a time.")
	}
	for _, g := range p.Groups {
		switch {
		case g.Error != "":
			fmt.Fprintf(w, "%s: unknown what would be deleted: %s\n", g.Group, g.Error)
		case g.Bytes > 0:
			fmt.Fprintf(w, "%s: deletes %s, with %s and %s; %d unconsumed\n", g.Group, format.Bytes(g.Bytes),
				format.Plural(g.Messages, "message"), format.Plural(g.DeadLetters, "dead letter"), g.Unconsumed)
		}
		for _, b := range g.Backlogs {
			fmt.Fprintf(w, "  %s has not consumed %s of %s\n", b.Group, format.Plural(b.Messages, "message"), b.Topic)
		}
		if g.BacklogsOmitted > 0 {
			fmt.Fprintf(w, "  and %s\n", format.Plural(g.BacklogsOmitted, "smaller backlog"))
		}
		if g.LiteTopics {
			fmt.Fprintln(w, "  messages of lite topics may be deleted too, and are not counted")
		}
	}
	if len(p.UnknownNodes) > 0 {
		fmt.Fprintf(w, "The limits of %s are unknown. This assumes the strictest ones of the other nodes, so less may be deleted.\n",
			strings.Join(p.UnknownNodes, ", "))
	}
	if p.Applied {
		fmt.Fprintln(w, "The limits are stored, and every running node applies them within seconds.")
	}
	return w.Flush()
}
