package main

import (
	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/backups"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

func backupCommands() []*cobra.Command {
	shell := &backups.Shell{Args: argsFromUse, Version: version + " " + revision()}
	var nodeConf nodeFlags
	restore := backups.Restore(shell, nodeConf.load)
	nodeConf.define(restore)
	backup, salvage := backups.Backup(shell), backups.Salvage(shell, nodeConf.load)
	nodeConf.define(salvage)
	connect.Local(salvage)
	backup.AddCommand(salvage)
	return []*cobra.Command{backup, restore, siteCommand()}
}

// nodeFlags are the flags that select a node's configuration.
type nodeFlags struct {
	file      string
	overrides serveFlags
}

func (f *nodeFlags) define(c *cobra.Command) {
	c.Flags().StringVar(&f.file, "config", "", "the node's YAML configuration file (default: the settings of a single node)")
	c.Flags().StringVar(&f.overrides.dir, "dir", "", "data directory (default data)")
	c.Flags().Uint64Var(&f.overrides.id, "id", 0, "this node's ID in the cluster; overrides replication.id")
}

func (f *nodeFlags) load() (config.Config, error) {
	c, err := config.Load(f.file)
	if err == nil {
		f.overrides.apply(&c)
		err = c.Check()
	}
	return c, err
}
