package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func configCommand() *cobra.Command {
	c := &cobra.Command{Use: "config", Short: "Check a node's configuration without starting it"}
	c.AddCommand(&cobra.Command{
		Use: "check FILE", Short: "Say what a node would do with a file, or what is wrong in it", Args: asUsed,
		RunE: func(cmd *cobra.Command, args []string) error { return checkConfig(cmd.OutOrStdout(), args[0]) },
	})
	return c
}

func checkConfig(out io.Writer, file string) error {
	c, err := config.Load(file)
	if err != nil {
		return err
	}
	if err := c.Check(); err != nil {
		return err
	}
	if warnings := c.Warnings(); len(warnings) > 0 {
		return fmt.Errorf("configuration %s:\n%s", file, strings.Join(warnings, "\n"))
	}
	changed := config.Differences(c, config.Default())
	c.Own()
	foreign := c.ProbeHosts()
	if foreign != nil && c.Replication.On() { // the files of all nodes are often checked in one place
		fmt.Fprintf(out, "This file is for another machine:\n%v\n\n", foreign)
		foreign = nil
	}
	if err := errors.Join(checkFiles(&c), foreign); err != nil {
		return fmt.Errorf("a node with %s would not start on this machine: %w", file, err)
	}
	did, err := does(&c)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "A node with %s\n  %s\n", file, strings.Join(did, "\n  "))
	if len(changed) == 0 {
		fmt.Fprintln(out, "\nAll settings are the defaults.")
		return nil
	}
	fmt.Fprintln(out, "\nSettings that are not the defaults:")
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	for _, s := range changed {
		was := ""
		if s.Default != "" {
			was = "(default " + s.Default + ")"
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\n", s.Name, s.Value, was)
	}
	return w.Flush()
}

// checkFiles reads the files that settings name.
func checkFiles(c *config.Config) error {
	_, err := c.Replication.ClusterKey()
	if c.Access.Mode != "off" && c.Access.SecretFile != "" {
		secret, refused := config.ReadSecret(c.Access.SecretFile)
		if refused == nil {
			refused = access.CheckSecret(secret)
		}
		if refused != nil {
			refused = fmt.Errorf("access.secretFile: %w", refused)
		}
		err = errors.Join(err, refused)
	}
	if info, failed := os.Stat(c.Dir); errors.Is(failed, syscall.ENOTDIR) || failed == nil && !info.IsDir() {
		err = errors.Join(err, fmt.Errorf("dir: %s is not a directory", c.Dir))
	}
	_, refused := c.Alerts.OpenReceivers(c.Cluster, nil)
	return errors.Join(err, refused)
}

// does tells in sentences what a node with these settings does.
func does(c *config.Config) (lines []string, err error) {
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return nil, err
	}
	say("keeps its data in %s", dir)
	if c.Is(config.RoleNamesrv) {
		say("runs a name server on %s", c.NameServer.Listen)
	}
	if c.Is(config.RoleBroker) {
		if err := doesBrokers(c, say); err != nil {
			return nil, err
		}
	}
	if c.Is(config.RoleConsole) {
		say("shows the console on %s", c.Console.Listen)
	}
	switch c.Access.Mode {
	case "off":
		say("lets everyone who reaches a port do everything (access.mode)")
	case "observe":
		say("reports clients that would be refused, and refuses none (access.mode)")
	default:
		say("refuses unknown users and requests without permission")
	}
	return lines, nil
}

func doesBrokers(c *config.Config, say func(string, ...any)) error {
	if r := &c.Replication; r.On() {
		say("is node %d of %v, with a member of the broker groups %s", r.ID, r.IDs(), strings.Join(r.Groups(), ", "))
	} else {
		dialled, _, err := c.Advertised()
		if err != nil {
			return err
		}
		say("runs the broker group %s on %s, which clients dial as %s", c.Broker, c.Remoting.Listen, dialled)
	}
	if listen, dialled := c.GRPCAt(); listen != "" {
		say("takes gRPC clients on %s, which they dial as %s", listen, dialled)
	}
	stored := "is on stable storage"
	if c.Log.Ack == "page-cache" {
		stored = "is in the page cache, which a loss of power takes"
	}
	say("acknowledges a message when it %s, and keeps it for %v", stored, c.Log.KeepFor)
	switch c.Trail.Engine {
	case config.TrailOff:
		say("keeps no trail")
	case config.TrailEmbedded:
		if nodes := c.TrailNodes(); !slices.Contains(nodes, c.Replication.ID) {
			by := fmt.Sprint("node ", nodes[0])
			if len(nodes) > 1 {
				by += fmt.Sprint(" and node ", nodes[1])
			}
			say("has its trail kept by %s, for %v", by, c.Trail.KeepFor)
			break
		}
		say("keeps the trail for %v in an engine of its own with up to %v of memory", c.Trail.KeepFor,
			c.Trail.MemoryBytes)
	default:
		o, err := config.ClickHouseAddress(c.Trail.Engine)
		if err != nil {
			return err
		}
		say("keeps the trail for %v in ClickHouse at %s", c.Trail.KeepFor, o.Addr)
	}
	return nil
}
