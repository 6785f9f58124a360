package clusters

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/status"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

// clusterClient runs the "cluster" subcommands. It can connect to any replica, because followers
// forward changes to the leader.
type clusterClient struct {
	cluster       transport.Cluster
	group, output string
	out, stderr   io.Writer
	change        startedChange
}

// A startedChange is the JSON output of a subcommand that changes the topology.
type startedChange struct {
	Change      string   `json:"change"` // the name of the subcommand
	BrokerGroup string   `json:"brokerGroup,omitempty"`
	IDs         []uint64 `json:"ids,omitempty"` // of the nodes or replicas that the user named
	DryRun      bool     `json:"dryRun,omitempty"`
	inspect.ChangeResult
}

// ClusterCommand returns the "contrail cluster" command.
func ClusterCommand() *cobra.Command {
	a := &clusterClient{}
	c := &cobra.Command{Use: "cluster", Short: "Show and change nodes, broker groups, replicas, leaders and retention"}
	connect.Cluster(c, &a.cluster)
	c.PersistentFlags().StringVar(&a.group, "broker-group", "",
		"broker group (default: the one at --broker, or else the first; all of them for status)")
	cli.AliasFlag(c.PersistentFlags(), "broker-group", "group")
	c.PersistentFlags().StringVar(&a.output, "output", "text", "output format: text or json")
	c.AddCommand(
		a.statusCommand(),
		a.command("move-leader MEMBER", "2 --broker-group broker-a", "Transfer a broker group's leadership to another replica without failing requests",
			func(ids []uint64) error {
				return a.changeGroup("leadership transfer started", func(group string) error { return a.cluster.MoveLeader(group, ids[0]) })
			}),
		a.command("add-member MEMBER", "4 --broker-group broker-a", "Add a replica on a configured node; it becomes a voter once it has caught up",
			func(ids []uint64) error {
				return a.changeGroup("adding the replica", func(group string) error { return a.cluster.UpdateMembers(group, ids[0], 0) })
			}),
		a.command("remove-member MEMBER", "3 --broker-group broker-a", "Remove a replica that is not the leader", func(ids []uint64) error {
			return a.changeGroup("removing the replica", func(group string) error { return a.cluster.UpdateMembers(group, 0, ids[0]) })
		}),
		a.command("replace-member OLD NEW", "3 4 --broker-group broker-a",
			"Replace one replica with another, in one step once the new one has caught up", func(ids []uint64) error {
				return a.changeGroup("replacing the replica",
					func(group string) error { return a.cluster.UpdateMembers(group, ids[1], ids[0]) })
			}),
		a.command("undrain NODE", "3", "Allow a drained node to lead broker groups again", func(ids []uint64) error {
			_, err := a.cluster.Change(inspect.ClusterChange{Kind: inspect.Undrain, Node: ids[0]})
			return a.report("the node is no longer drained", err)
		}),
		a.drainCommand(), a.addGroupCommand(), a.retireGroupCommand(), a.removeGroupCommand(), a.retentionCommand(),
		a.advertiseCommand(),
	)
	for _, sub := range c.Commands() {
		switch sub.Name() {
		case "drain", "undrain", "add-group":
			connect.Ignores(sub, "broker-group", "group")
		case "advertise", "retention", "retire-group", "remove-group":
			connect.Rejects(sub, "broker-group", "group")
		}
		sub.PreRunE = func(*cobra.Command, []string) error { return cli.CheckOutput(a.output) }
	}
	return c
}

// command returns a subcommand whose arguments are all node or replica IDs.
func (a *clusterClient) command(use, example, short string, run func([]uint64) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cli.ArgsFromUse, Example: cli.Example("cluster", use, example),
		RunE: func(cmd *cobra.Command, args []string) error {
			a.out, a.stderr = cmd.OutOrStdout(), cmd.ErrOrStderr()
			ids, err := parseIDs(args)
			if err != nil {
				return err
			}
			a.change = startedChange{Change: cmd.Name(), IDs: ids}
			return run(ids)
		},
	}
}

func parseIDs(args []string) (ids []uint64, err error) {
	for _, text := range args {
		id, err := strconv.ParseUint(text, 10, 64)
		if err != nil || id == 0 {
			return nil, fmt.Errorf("invalid ID %q: node and replica IDs are positive integers", text)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func (a *clusterClient) statusCommand() *cobra.Command {
	c := a.command("status", "--broker 10.0.0.1:10911", "Show the cluster's health, nodes, replicas, disks, certificates and backups",
		func([]uint64) error { return a.status() })
	c.Long = c.Short + ".\n\n" +
		"LAG is the number of log entries that a replica is missing. A question mark is a value that has not been reported. " +
		"Scripts can read the cluster's health from the health object of --output json.\n\n" +
		"The manual (docs/cluster.md) explains the levels of health."
	return c
}

func (a *clusterClient) drainCommand() *cobra.Command {
	var by uint64
	c := a.command("drain NODE", "3 --replace-by 4", "Move all leadership off a node for maintenance or removal, until it is undrained",
		func(ids []uint64) error {
			return a.request("draining the node", inspect.ClusterChange{Kind: inspect.DrainOf, Node: ids[0], By: by})
		})
	c.Long = c.Short + ".\n\nA drained node may remain a leader while too few other nodes are running."
	c.Flags().Uint64Var(&by, "replace-by", 0, "also move the node's replicas to the node with this ID")
	return c
}

func (a *clusterClient) addGroupCommand() *cobra.Command {
	var nodes, addrs []string
	c := &cobra.Command{Use: "add-group NAME",
		Short: "Add a broker group to the running cluster and start its replicas", Args: cli.ArgsFromUse,
		Long: "Add a broker group to the running cluster and start its replicas.\n\n" +
			"All chosen nodes must be running, and the first broker group must have a leader.\n\n" +
			"If a node cannot open its address, repeat the command with another one in --address.",
		Example: "  contrail cluster add-group broker-d --nodes 1,2,3",
		RunE: func(cmd *cobra.Command, args []string) error {
			a.out = cmd.OutOrStdout()
			initialMembers, err := parseIDs(nodes)
			if err != nil {
				return fmt.Errorf("--nodes: %w", err)
			}
			c := inspect.ClusterChange{Kind: inspect.AddGroup, Group: args[0], Nodes: initialMembers,
				Addrs: map[uint64]string{}}
			for _, text := range addrs {
				node, addr, _ := strings.Cut(text, "=")
				id, err := parseIDs([]string{node})
				if err != nil || addr == "" {
					return fmt.Errorf("invalid --address %q: must be NODE=IP:PORT", text)
				}
				c.Addrs[id[0]] = addr
			}
			a.change = startedChange{Change: cmd.Name(), BrokerGroup: args[0], IDs: initialMembers}
			return a.report(a.addGroup(c))
		}}
	c.Flags().StringSliceVar(&nodes, "nodes", nil,
		"IDs of the nodes for its initial replicas, such as 1,2,3 (default: the cluster's initial members)")
	c.Flags().StringSliceVar(&addrs, "address", nil,
		"client address of a replica, as NODE=IP:PORT (default: the node's next free port)")
	return c
}

func (a *clusterClient) advertiseCommand() *cobra.Command {
	return &cobra.Command{Use: "advertise HOST:PORT", Args: cli.ArgsFromUse,
		Short:   "Set the broker address in a single node's routes until it stops, such as a container's mapped port",
		Example: "  contrail cluster advertise localhost:40911",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := hostport.Check(args[0]); err != nil {
				return fmt.Errorf("invalid address: %w", err)
			}
			addr, err := a.cluster.BrokerAddr()
			if err != nil {
				return err
			}
			host, port, _ := net.SplitHostPort(args[0])
			_, err = admin.Do(addr, wire.UpdateBrokerConfig, fmt.Appendf(nil, "brokerIP1=%s\nlistenPort=%s\n", host, port))
			a.out, a.change = cmd.OutOrStdout(), startedChange{Change: cmd.Name()}
			return a.report("routes now have the address "+args[0], err)
		}}
}

// report returns err if it is not nil. Otherwise it prints a.change as JSON, or done and a pointer to "cluster status".
func (a *clusterClient) report(done string, err error) error {
	if err != nil {
		return err
	}
	if a.output == "json" {
		return a.writeJSON(a.change)
	}
	_, err = fmt.Fprintln(a.out, done+"; see contrail cluster status")
	return err
}

// changeGroup calls change with the broker group named by --broker-group, or else the default one, and
// prints done if it succeeds.
func (a *clusterClient) changeGroup(done string, change func(group string) error) error {
	name := a.group
	if name == "" {
		var err error
		name, err = a.cluster.DefaultBrokerGroup()
		if err != nil {
			return err
		}
	}
	a.change.BrokerGroup = name
	return a.report(name+": "+done, change(name))
}

func (a *clusterClient) status() error {
	c, err := a.cluster.Status()
	if err != nil {
		return err
	}
	if names := manage.GroupNames(c.Groups); a.group != "" && !slices.Contains(names, a.group) {
		fmt.Fprintf(a.stderr, "warning: broker group %.100q is not in this cluster; it has %s\n", a.group, strings.Join(names, ", "))
	}
	if a.output == "json" {
		if a.group != "" {
			c.Groups = slices.DeleteFunc(c.Groups, func(g inspect.BrokerGroup) bool { return g.Name != a.group })
		}
		return a.writeJSON(c)
	}
	v := status.View{Cluster: c, Now: time.Now()}
	a.cluster.QueryReplicas(&v)
	return v.Write(a.out, a.group)
}

func (a *clusterClient) writeJSON(v any) error {
	e := json.NewEncoder(a.out)
	e.SetIndent("", "  ")
	return e.Encode(v)
}
