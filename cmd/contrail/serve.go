package main

import (
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
)

const settingSources = "Each setting can come from the configuration file, from an environment variable or from --set. " +
	"For example, log.keepFor has the variable CONTRAIL_LOG_KEEP_FOR. Variables override the file, and flags override both."

func serveCommand() *cobra.Command {
	var flags nodeFlags
	c := &cobra.Command{
		Use: "serve", Short: "Run a node: the name server, the broker and the console", Args: argsFromUse,
		Long: "Run a node: the name server, the broker and the console. " + settingSources,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := flags.load()
			if err != nil {
				return exitIfJSON(flags.salvageLogging(), err)
			}
			if err := loadDefinitions(&c); err != nil {
				return exitIfJSON(c.Logging, err)
			}
			c.ApplyNodeEntry()
			redirectLibraryLogs(c.Logging)
			signal.Reset(syscall.SIGTERM) // it must not cancel the context, as it does for the other commands
			terms := make(chan os.Signal, 2)
			signal.Notify(terms, syscall.SIGTERM)
			defer signal.Stop(terms)
			return exitIfJSON(c.Logging, node.ServeUntil(cmd.Context(), c, terms))
		},
	}
	flags.defineAll(c)
	return c
}

// nodeFlags are the flags that select a node's configuration.
type nodeFlags struct {
	file string
	set  []string

	// Shorthands for the most commonly changed settings.
	dir, console, ack, engine, otlp string
	roles                           []string
	id                              uint64
}

// define adds the flags of a command that works on a node's data.
func (f *nodeFlags) define(c *cobra.Command) {
	c.Flags().StringVar(&f.file, "config", "", "the node's YAML configuration file (default: the settings of a single node)")
	c.Flags().StringArrayVar(&f.set, "set", nil, "a setting as NAME=VALUE, such as log.keepFor=3d; can be repeated")
	c.Flags().StringVar(&f.dir, "dir", "", "data directory (default data)")
	c.Flags().Uint64Var(&f.id, "id", 0, "this node's ID in the cluster; overrides replication.id")
}

// defineAll also adds the flags that matter only to a running node.
func (f *nodeFlags) defineAll(c *cobra.Command) {
	f.define(c)
	c.Flags().StringVar(&f.console, "console", "", "listen address of the console (default 127.0.0.1:8080)")
	c.Flags().StringVar(&f.otlp, "otlp", "", "listen address for the traces and logs of applications, such as 127.0.0.1:4318 (default off)")
	c.Flags().StringVar(&f.ack, "ack", "", "when a message counts as stored: fdatasync (default) or page-cache")
	c.Flags().StringVar(&f.engine, "trail", "",
		"trail store: embedded (default), off, or clickhouse://user:password@host:port/database")
	c.Flags().StringSliceVar(&f.roles, "roles", nil, "roles of this process (default namesrv,broker,console)")
}

// load returns the validated settings from the file, the environment and the flags.
func (f *nodeFlags) load() (config.Config, error) {
	c, err := config.Load(f.file)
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

func (f *nodeFlags) overrides() (all []config.Override, err error) {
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
