package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/starts"
	"github.com/contrailmq/contrail/cmd/contrail/manifests"
)

// ConfigCommand returns the "contrail config" command.
func ConfigCommand() *cobra.Command {
	c := &cobra.Command{Use: "config", Short: "Check a node's configuration without starting the node"}
	var flags cli.NodeFlags
	var all bool
	check := &cobra.Command{
		Use: "check [FILE]", Short: "Validate a node's settings, and show where each one comes from", Args: cobra.MaximumNArgs(1),
		Long: "Validate a node's settings, and show where each one comes from. This command takes the same flags as \"serve\". " +
			cli.SettingSources,
		Example: "  contrail config check /etc/contrail/node.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && flags.File != "" {
				return errors.New("pass the file as an argument or with --config, not both")
			}
			if len(args) > 0 {
				flags.File = args[0]
			}
			return checkConfig(cmd.OutOrStdout(), &flags, all)
		},
	}
	flags.DefineAll(check)
	check.Flags().BoolVar(&all, "all", false, "list every setting, with the name of its environment variable")
	c.AddCommand(check)
	return c
}

func checkConfig(out io.Writer, flags *cli.NodeFlags, all bool) error {
	c, err := flags.Load()
	if err == nil {
		err = manifests.LoadDefinitions(&c)
	}
	for _, note := range c.Notes() {
		fmt.Fprintf(out, "Note: %s\n", note)
	}
	if err != nil {
		return err
	}
	if warnings := c.Warnings(); len(warnings) > 0 {
		return fmt.Errorf("%s:\n%s", strings.TrimSpace("configuration "+flags.File), strings.Join(warnings, "\n"))
	}
	settings, name := config.Settings(c, config.Default()), cmp.Or(flags.File, "these settings")
	c.ApplyNodeEntry()
	if err := starts.Confine(&c); err != nil {
		return err
	}
	foreign := c.ProbeHosts()
	if foreign != nil && c.Replication.On() { // not an error: the files of all nodes are often checked on one machine
		fmt.Fprintf(out, "This file is for another machine:\n%v\n\n", foreign)
		foreign = nil
	}
	if err := errors.Join(checkFiles(&c), foreign); err != nil {
		return fmt.Errorf("a node with %s would not start on this machine: %w", name, err)
	}
	did, err := describeNode(&c)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "A node with %s\n  %s\n\n", name, strings.Join(did, "\n  "))
	return printSettings(out, &c, settings, all)
}

// printSettings lists the settings that were given a value, or all of them with their variables.
func printSettings(out io.Writer, c *config.Config, settings []config.Setting, all bool) error {
	settings = slices.DeleteFunc(settings, func(s config.Setting) bool { return !all && !s.Differs && c.Source(s.Name) == "" })
	if len(settings) == 0 {
		_, err := fmt.Fprintln(out, "All settings are the defaults.")
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	row := func(name, value, source, variable string) {
		if all {
			source += "\t" + variable
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", name, value, source)
	}
	row("SETTING", "VALUE", "SOURCE", "VARIABLE")
	for _, s := range settings {
		source := "default"
		if s.Differs {
			source = "derived" // by a YAML merge key or from another setting
			if s.Default != "" {
				s.Value += " (default " + s.Default + ")"
			}
		}
		row(s.Name, s.Value, cmp.Or(c.Source(s.Name), source), config.Variable(s.Name))
	}
	return w.Flush()
}

// checkFiles checks that the secret files named in the settings can be read and are valid, and that the data directory
// is not a file.
func checkFiles(c *config.Config) error {
	err := c.Replication.LoadKeys()
	if c.Access.On() && c.Access.SecretFile != "" {
		secret, refused := config.ReadSecret(c.Access.SecretFile)
		if refused == nil {
			refused = access.CheckSecret(secret)
		}
		if refused != nil {
			refused = fmt.Errorf("access.secretFile: %w", refused)
		}
		err = errors.Join(err, refused)
	}
	if blockedByFile(c.Dir) {
		err = errors.Join(err, fmt.Errorf("dir: %s is not a directory", c.Dir))
	}
	_, refused := c.Alerts.OpenReceivers(c.Cluster, c.ConsoleURL(), nil)
	return errors.Join(err, refused)
}

// blockedByFile reports whether dir, or the nearest of its parents that exists, is not a directory. ENOTDIR cannot tell, because
// Windows also returns it for a missing parent.
func blockedByFile(dir string) bool {
	info, err := os.Stat(dir)
	if err == nil {
		return !info.IsDir()
	}
	parent := filepath.Dir(dir)
	return parent != dir && blockedByFile(parent)
}

// describeNode returns a list of phrases that describe a node with these settings.
func describeNode(c *config.Config) (lines []string, err error) {
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return nil, err
	}
	say("stores its data in %s", dir)
	b := c.MemoryBudget()
	say("has a memory budget of %v (%s): %v for the broker and %v for the trail engine", b.Total, b.Source, b.Broker, b.Engine)
	if b.Overcommitted {
		say("may need more memory than that budget: %s", config.OvercommittedAdvice)
	}
	if c.Is(config.RoleNamesrv) {
		say("runs a name server on %s", c.NameServer.Listen)
	}
	if c.Is(config.RoleBroker) {
		if err := describeBrokers(c, say); err != nil {
			return nil, err
		}
	}
	if d := c.Definitions; len(d.Topics)+len(d.Groups) > 0 {
		say("creates the topics (%d) and consumer groups (%d) of %s that do not exist yet", len(d.Topics), len(d.Groups), c.DefinitionsFile)
	}
	if c.Is(config.RoleConsole) {
		say("serves the console on %s", c.Console.Listen)
	}
	switch c.Access.Mode {
	case "":
		say("serves only this machine, whose clients may do anything (access.mode)")
	case "off":
		say("allows any client that can connect to do anything (access.mode)")
	case "observe":
		say("reports requests that access control would reject, but allows them (access.mode)")
	default:
		say("rejects unknown users and requests without permission")
	}
	return lines, nil
}

func describeBrokers(c *config.Config, say func(string, ...any)) error {
	if r := &c.Replication; r.On() {
		say("is node %d of %v, with replicas of the broker groups %s", r.ID, r.IDs(), strings.Join(r.Groups(), ", "))
		if k, err := r.Keys(); err == nil && k.Secondary != nil {
			say("uses the cluster key %s, and also accepts %s", config.Fingerprint(k.Primary), config.Fingerprint(k.Secondary))
		}
	} else {
		dialled, _, err := c.Advertised()
		if err != nil {
			return err
		}
		if c.RoutesByInterface() && c.Is(config.RoleNamesrv) {
			dialled += ", or on the interface through which they reach the name server"
		}
		say("runs the broker group %s on %s, which clients dial as %s", c.Broker, c.Remoting.Listen, dialled)
	}
	if listen, dialled := c.GRPCAddresses(); listen != "" {
		say("accepts gRPC clients on %s, which they dial as %s", listen, dialled)
	}
	if e := &c.External; e.Listen != "" {
		say("accepts clients from other networks on %s, which they dial as %s", e.Listen,
			cmp.Or(e.Advertise, "the address on which their connection arrives"))
	}
	stored := "is on stable storage"
	if c.Log.Ack == "page-cache" {
		stored = "is in the page cache, where a power failure can lose it"
	}
	unless := " unless the cluster stores another retention"
	if c.Log.IgnoreStored {
		unless = ""
	}
	say("acknowledges a message when it %s, and keeps it for %v%s", stored, c.Log.KeepFor, unless)
	switch c.Trail.Engine {
	case config.TrailOff:
		say("does not record a trail")
	case config.TrailMemory:
		say("keeps up to %v of its own trail in memory, and rebuilds that from the log at each start", c.MemoryBudget().Rows)
	case config.TrailEmbedded:
		if nodes := c.TrailNodes(); !slices.Contains(nodes, c.Replication.ID) {
			by := fmt.Sprint("node ", nodes[0])
			if len(nodes) > 1 {
				by += fmt.Sprint(" and node ", nodes[1])
			}
			say("stores its trail on %s for %v", by, c.Trail.KeepFor)
			break
		}
		say("keeps the trail for %v in an embedded engine with up to %v of memory", c.Trail.KeepFor,
			c.MemoryBudget().Engine)
	default:
		o, err := c.TrailServer()
		if err != nil {
			return err
		}
		say("keeps the trail for %v in ClickHouse at %s", c.Trail.KeepFor, o.Addr)
	}
	return nil
}
