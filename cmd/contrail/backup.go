package main

import (
	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/backups"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func backupCommands() []*cobra.Command {
	shell := &backups.Shell{Args: asUsed, Version: version + " " + revision()}
	var of nodeFlags
	restore := backups.Restore(shell, of.load)
	of.define(restore)
	backup, salvage := backups.Backup(shell), backups.Salvage(shell, of.load)
	of.define(salvage)
	backup.AddCommand(salvage)
	return []*cobra.Command{backup, restore}
}

// nodeFlags say which node's configuration is meant.
type nodeFlags struct {
	file string
	set  serveFlags
}

func (f *nodeFlags) define(c *cobra.Command) {
	c.Flags().StringVar(&f.file, "config", "", "the node's YAML file; without it the defaults of a single node")
	c.Flags().StringVar(&f.set.dir, "dir", "", "where data is kept (default data)")
	c.Flags().Uint64Var(&f.set.id, "id", 0, "which node of the cluster this is: replication.id (default the file's)")
}

func (f *nodeFlags) load() (config.Config, error) {
	c, err := config.Load(f.file)
	if err == nil {
		f.set.apply(&c)
		err = c.Check()
	}
	return c, err
}
