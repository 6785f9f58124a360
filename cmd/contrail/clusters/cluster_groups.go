package clusters

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
)

const (
	groupStartWait = 15 * time.Second
	groupStartPoll = 200 * time.Millisecond
)

// addGroup adds a broker group and describes the outcome. It waits for the group's leader, so that the next command of a
// script can use the group.
func (a *clusterClient) addGroup(c inspect.ClusterChange) (string, error) {
	done := "added broker group " + c.Group
	if before, err := a.cluster.Status(); err == nil && slices.Contains(manage.GroupNames(before.Groups), c.Group) {
		done = "broker group " + c.Group + " already exists"
		if len(c.Addrs) > 0 {
			done += ", and now has the given addresses"
		}
	}
	if _, err := a.cluster.Change(c); err != nil {
		return "", err
	}
	for end := time.Now().Add(groupStartWait); time.Now().Before(end); time.Sleep(groupStartPoll) {
		cluster, err := a.cluster.Status()
		if err != nil { // the user may be allowed only to change the cluster
			return done, nil
		}
		if g, err := admin.Select(cluster.Groups, []string{c.Group}); err == nil && g[0].Leader != 0 {
			return done, nil
		}
	}
	return done + ", but it has no leader yet", nil
}

func (a *clusterClient) retireGroupCommand() *cobra.Command {
	var undo, force bool
	c := a.groupCommand("retire-group NAME", "broker-d", "Route new messages away from a broker group, so that it can be removed",
		func(name string) error {
			if undo {
				a.change.Change = inspect.UnretireGroup
				return a.request("broker group "+name+" gets new messages again",
					inspect.ClusterChange{Kind: inspect.UnretireGroup, Group: name, Force: force})
			}
			return a.request("retired broker group "+name+"; once it is consumed, run contrail cluster remove-group "+name,
				inspect.ClusterChange{Kind: inspect.RetireGroup, Group: name, Force: force})
		})
	c.Flags().BoolVar(&undo, "undo", false, "route new messages to the group again")
	c.Flags().BoolVar(&force, "force", false, "go ahead even if ordered messages could be overtaken, a topic is in no other group, or a group does not respond")
	return c
}

func (a *clusterClient) removeGroupCommand() *cobra.Command {
	var yes, force bool
	c := a.groupCommand("remove-group NAME", "broker-d --yes", "Remove a retired broker group whose messages have been consumed",
		func(name string) error {
			done := "removed broker group " + name
			if a.change.DryRun = !yes; a.change.DryRun {
				done = "nothing was changed: add --yes to remove broker group " + name + ", after which its messages cannot be read"
			}
			return a.request(done, inspect.ClusterChange{Kind: inspect.RemoveGroup, Group: name, Force: force, DryRun: !yes})
		})
	c.Flags().BoolVar(&yes, "yes", false, "remove the group instead of only checking it")
	c.Flags().BoolVar(&force, "force", false, "list the data that the removal discards, such as unconsumed messages; add --yes to discard it")
	return c
}

// request is like report for a change that can meet obstacles. It lists what a forced removal discards.
func (a *clusterClient) request(done string, c inspect.ClusterChange) error {
	result, err := a.cluster.Change(c)
	forcesRemoval := c.Kind == inspect.RemoveGroup && c.Force
	if result != nil {
		a.change.ChangeResult = *result
	}
	switch {
	case a.output == "json" && len(a.change.Obstacles) > 0:
		return errors.Join(err, a.writeJSON(a.change))
	case a.output != "json" && err == nil && forcesRemoval:
		writeDiscards(a.out, a.change.Discards, c.DryRun)
	}
	return a.report(done, err)
}

func writeDiscards(w io.Writer, discards []inspect.Obstacle, dryRun bool) {
	switch {
	case len(discards) == 0 && dryRun:
		fmt.Fprintln(w, "Nothing would be discarded.")
	case len(discards) == 0:
		fmt.Fprintln(w, "Nothing was discarded.")
	case dryRun:
		fmt.Fprintln(w, "The removal would discard this:")
	default:
		fmt.Fprintln(w, "The removal has discarded this:")
	}
	for _, o := range discards {
		fmt.Fprintln(w, " ", o.Text)
	}
}

// groupCommand returns a subcommand whose argument is a broker group.
func (a *clusterClient) groupCommand(use, example, short string, run func(name string) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cli.ArgsFromUse, Example: cli.Example("cluster", use, example),
		RunE: func(cmd *cobra.Command, args []string) error {
			a.out, a.change = cmd.OutOrStdout(), startedChange{Change: cmd.Name(), BrokerGroup: args[0]}
			return run(args[0])
		},
	}
}
