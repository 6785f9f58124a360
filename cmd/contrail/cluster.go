package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/status"
)

// clusterAsk asks one member; a member that does not lead hands on what the leader must do.
type clusterAsk struct {
	admin.Client
	group, output string
	out           io.Writer
}

func clusterCommand() *cobra.Command {
	a := &clusterAsk{}
	c := &cobra.Command{Use: "cluster", Short: "Broker groups and nodes: who leads, members, and changes of all"}
	c.PersistentFlags().StringVar(&a.Addr, "broker", "127.0.0.1:10911",
		"address of any member of the cluster, as clients dial it")
	c.PersistentFlags().StringVar(&a.group, "group", "", "broker group (default that of --broker)")
	c.PersistentFlags().StringVar(&a.output, "output", "text", "text or json")
	c.AddCommand(
		a.command("status", "Show nodes, broker groups, members and changes under way",
			func([]uint64) error { return a.status() }),
		a.command("move-leader MEMBER", "Let another member lead from now on, without failing a request",
			func(ids []uint64) error {
				return a.ofGroup("the leader moves", func(group string) error { return a.MoveLeader(group, ids[0]) })
			}),
		a.command("add-member MEMBER", "Let a configured node's member join: it learns first, then votes",
			func(ids []uint64) error {
				return a.ofGroup("the member joins", func(group string) error { return a.Members(group, ids[0], 0) })
			}),
		a.command("remove-member MEMBER", "Remove a member that does not lead", func(ids []uint64) error {
			return a.ofGroup("the member goes", func(group string) error { return a.Members(group, 0, ids[0]) })
		}),
		a.command("replace-member OLD NEW",
			"Let a member take another's place, in one step once it has learned everything", func(ids []uint64) error {
				return a.ofGroup("the members change",
					func(group string) error { return a.Members(group, ids[1], ids[0]) })
			}),
		a.command("undrain NODE", "Let a drained node lead again", func(ids []uint64) error {
			return a.say("the node leads again", a.Change(inspect.ClusterChange{Kind: inspect.Undrain, Node: ids[0]}))
		}),
		a.drainCommand(), a.addGroupCommand(),
	)
	return c
}

// command is one whose arguments are ids of nodes or members.
func (a *clusterAsk) command(use, short string, run func([]uint64) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: asUsed, RunE: func(cmd *cobra.Command, args []string) error {
		a.out = cmd.OutOrStdout()
		ids, err := ids(args)
		if err != nil {
			return err
		}
		return run(ids)
	}}
}

func ids(args []string) (ids []uint64, err error) {
	for _, text := range args {
		id, err := strconv.ParseUint(text, 10, 64)
		if err != nil || id == 0 {
			return nil, fmt.Errorf("%q is no id; ids of nodes and members are numbers from 1 on", text)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func (a *clusterAsk) drainCommand() *cobra.Command {
	var by uint64
	c := a.command("drain NODE", "Let a node lead nothing until it is undrained, to work on it or to take it away",
		func(ids []uint64) error {
			return a.say("the node is drained",
				a.Change(inspect.ClusterChange{Kind: inspect.DrainOf, Node: ids[0], By: by}))
		})
	c.Flags().Uint64Var(&by, "replace-by", 0, "node that takes its members' places, too")
	return c
}

func (a *clusterAsk) addGroupCommand() *cobra.Command {
	var nodes, addrs []string
	c := &cobra.Command{Use: "add-group NAME",
		Short: "Add a broker group to the running cluster; its nodes start members at once", Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error {
			a.out = cmd.OutOrStdout()
			founders, err := ids(nodes)
			if err != nil {
				return fmt.Errorf("--nodes: %w", err)
			}
			c := inspect.ClusterChange{Kind: inspect.AddGroup, Group: args[0], Nodes: founders,
				Addrs: map[uint64]string{}}
			for _, text := range addrs {
				node, addr, _ := strings.Cut(text, "=")
				id, err := ids([]string{node})
				if err != nil || addr == "" {
					return fmt.Errorf("--address %q: NODE=IP:PORT is possible", text)
				}
				c.Addrs[id[0]] = addr
			}
			return a.say("the broker group "+args[0]+" is added; its members start within seconds", a.Change(c))
		}}
	c.Flags().StringSliceVar(&nodes, "nodes", nil,
		"nodes of its initial members, such as 1,2,3 (default those of the first broker groups)")
	c.Flags().StringSliceVar(&addrs, "address", nil,
		"NODE=IP:PORT where clients dial a member (default the next free port of the node)")
	return c
}

func (a *clusterAsk) say(done string, err error) error {
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(a.out, done+"; see contrail cluster status")
	return err
}

// ofGroup does something with the broker group that is meant.
func (a *clusterAsk) ofGroup(done string, change func(group string) error) error {
	name := a.group
	if name == "" {
		b, err := admin.Do(a.Addr, wire.BrokerGroupInfo, nil)
		var g inspect.BrokerGroup
		if err == nil {
			err = json.Unmarshal(b, &g)
		}
		if err != nil {
			return fmt.Errorf("--broker %s: %w", a.Addr, err)
		}
		name = g.Name
	}
	return a.say(name+": "+done, change(name))
}

func (a *clusterAsk) status() error {
	c, err := a.Cluster()
	if err != nil {
		return err
	}
	if a.output == "json" {
		if a.group != "" {
			c.Groups = slices.DeleteFunc(c.Groups, func(g inspect.BrokerGroup) bool { return g.Name != a.group })
		}
		e := json.NewEncoder(a.out)
		e.SetIndent("", "  ")
		return e.Encode(c)
	}
	v := status.View{Cluster: c, Now: time.Now()}
	v.AskOthers()
	return v.Write(a.out, a.group)
}
