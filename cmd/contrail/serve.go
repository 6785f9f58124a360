package main

import (
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"

	"github.com/spf13/cobra"
)

func serveCommand() *cobra.Command {
	var file string
	var set serveFlags
	c := &cobra.Command{
		Use: "serve", Short: "Run a node: the name server, the broker and the console", Args: argsFromUse,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := config.Load(file)
			if err != nil {
				return err
			}
			set.apply(&c)
			if err := c.Check(); err != nil {
				return err
			}
			c.ApplyNodeEntry()
			return node.Serve(cmd.Context(), c)
		},
	}
	c.Flags().StringVar(&file, "config", "", "YAML configuration file (default: the settings of a single node)")
	set.define(c)
	return c
}

// serveFlags are the most commonly changed settings. They override the configuration file.
type serveFlags struct {
	dir, console, ack, engine, otlp string
	roles                           []string
	id                              uint64
}

func (s *serveFlags) define(c *cobra.Command) {
	c.Flags().StringVar(&s.dir, "dir", "", "data directory (default data)")
	c.Flags().StringVar(&s.console, "console", "", "listen address of the console (default 127.0.0.1:8080)")
	c.Flags().StringVar(&s.otlp, "otlp", "", "listen address for the traces and logs of applications, such as 127.0.0.1:4318 (default off)")
	c.Flags().StringVar(&s.ack, "ack", "", "when a message counts as stored: fdatasync (default) or page-cache")
	c.Flags().StringVar(&s.engine, "trail", "",
		"trail store: embedded (default), off, or clickhouse://user:password@host:port/database")
	c.Flags().Uint64Var(&s.id, "id", 0, "this node's ID in the cluster; overrides replication.id")
	c.Flags().StringSliceVar(&s.roles, "roles", nil, "roles of this process (default namesrv,broker,console)")
}

func (s *serveFlags) apply(c *config.Config) {
	for from, to := range map[*string]*string{&s.dir: &c.Dir, &s.console: &c.Console.Listen, &s.ack: &c.Log.Ack,
		&s.engine: &c.Trail.Engine, &s.otlp: &c.OTLP.Listen} {
		if *from != "" {
			*to = *from
		}
	}
	if len(s.roles) > 0 {
		c.Roles = s.roles
	}
	if s.id > 0 {
		c.Replication.ID = s.id
	}
	c.ExpandPaths()
}
