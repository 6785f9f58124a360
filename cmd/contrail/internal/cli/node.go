package cli

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// SettingSources is the help of the commands that read a node's settings.
const SettingSources = "Each setting can come from the configuration file, from an environment variable or from --set. " +
	"For example, log.keepFor has the variable CONTRAIL_LOG_KEEP_FOR. Variables override the file, and flags override both."

// NodeFlags are the flags that select a node's configuration.
type NodeFlags struct {
	File string
	set  []string

	// Shorthands for the most commonly changed settings.
	dir, console, ack, engine, otlp string
	roles                           []string
	id                              uint64
}

// Define adds the flags of a command that works on a node's data.
func (f *NodeFlags) Define(c *cobra.Command) {
	c.Flags().StringVar(&f.File, "config", "", "the node's YAML configuration file (default: the settings of a single node)")
	c.Flags().StringArrayVar(&f.set, "set", nil, "a setting as NAME=VALUE, such as log.keepFor=3d; can be repeated")
	c.Flags().StringVar(&f.dir, "dir", "", "data directory (default data)")
	c.Flags().Uint64Var(&f.id, "id", 0, "this node's ID in the cluster; overrides replication.id")
}

// DefineAll also adds the flags that matter only to a running node.
func (f *NodeFlags) DefineAll(c *cobra.Command) {
	f.Define(c)
	c.Flags().StringVar(&f.console, "console", "", "listen address of the console (default 127.0.0.1:8080)")
	c.Flags().StringVar(&f.otlp, "otlp", "", "listen address for the traces and logs of applications, such as 127.0.0.1:4318 (default off)")
	c.Flags().StringVar(&f.ack, "ack", "", "when a message counts as stored: fdatasync (default) or page-cache")
	c.Flags().StringVar(&f.engine, "trail", "",
		"trail store: embedded (default), off, or clickhouse://user:password@host:port/database")
	c.Flags().StringSliceVar(&f.roles, "roles", nil, "roles of this process (default namesrv,broker,console)")
}

// Load returns the validated settings from the file, the environment and the flags.
func (f *NodeFlags) Load() (config.Config, error) {
	c, err := config.Load(f.File)
	if err != nil {
		return c, err
	}
	overrides, err := f.overrides()
	if err != nil {
		return c, err
	}
	if err := c.Override(os.Environ(), overrides...); err != nil {
		return c, err
	}
	err = c.Check()
	return c, c.WithEnvironment(err)
}

func (f *NodeFlags) overrides() (all []config.Override, err error) {
	for _, arg := range f.set {
		o, err := config.ParseOverride(arg)
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	if f.id > 0 {
		all = append(all, config.Override{Source: "--id", Name: "replication.id", Value: strconv.FormatUint(f.id, 10)})
	}
	shorthands := []config.Override{
		{Source: "--dir", Name: "dir", Value: f.dir},
		{Source: "--console", Name: "console.listen", Value: f.console},
		{Source: "--otlp", Name: "otlp.listen", Value: f.otlp},
		{Source: "--ack", Name: "log.ack", Value: f.ack},
		{Source: "--trail", Name: "trail.engine", Value: f.engine},
		{Source: "--roles", Name: "roles", Value: strings.Join(f.roles, ",")},
	}
	return append(all, slices.DeleteFunc(shorthands, func(o config.Override) bool { return o.Value == "" })...), nil
}

// SalvageLogging returns the logging settings after Load has failed.
func (f *NodeFlags) SalvageLogging() config.Logging {
	overrides, _ := f.overrides()
	return config.SalvageLogging(f.File, os.Environ(), overrides...)
}
