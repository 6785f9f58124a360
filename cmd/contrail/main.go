package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/cmd/contrail/messages"
	"github.com/contrailmq/contrail/tracing/engine"
)

// version is set by the linker.
var version = "dev"

func main() {
	info, ok := debug.ReadBuildInfo()
	if ok && version == "dev" && strings.HasPrefix(info.Main.Version, "v") {
		version = info.Main.Version // of go install
	}
	node.Version, node.Revision = version, revision()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o, child, err := engine.ChildOptionsFromEnv(); child { // this process is to be the trail engine
		if err == nil {
			err = engine.RunChild(ctx, o)
		}
		exit(err)
	}
	c := root()
	c.SetOut(terminal.Guard(os.Stdout))
	exit(withNextStep(c.ExecuteContextC(ctx)))
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(terminal.Guard(os.Stderr), "contrail:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func root() *cobra.Command {
	c := &cobra.Command{
		Use: "contrail", Short: "A message broker for RocketMQ's clients that tells each message's story",
		SilenceUsage: true, SilenceErrors: true, Version: strings.TrimSuffix(version+" "+revision(), " unknown"),
	}
	as := &user{}
	as.define(c)
	c.PersistentPreRunE = func(part *cobra.Command, _ []string) error {
		if asksNobody(part) {
			return nil
		}
		return as.take()
	}
	c.AddCommand(serveCommand(), configCommand(), clusterCommand(), topicCommand(), groupCommand(), userCommand(),
		messageCommand(), scheduleCommand(), txnCommand(), dlqCommand(), importCommand(), logCommand(), engineCommand())
	c.AddCommand(compareCommand(), mapCommand())
	c.AddCommand(messages.ProduceCommand(), messages.ConsumeCommand())
	c.AddCommand(findingsCommand(), reviewCommand(), explainCommand(), alarmsCommand())
	c.AddCommand(changesCommand())
	c.AddCommand(backupCommands()...)
	for _, part := range c.Commands() {
		if part.HasSubCommands() && !part.Runnable() {
			part.RunE = refuseUnknown
		}
	}
	return c
}

// asksNobody says that a command signs nothing: a name without a secret in the environment of a shell must not keep a
// node from starting in it.
func asksNobody(c *cobra.Command) bool {
	for ; c != nil; c = c.Parent() {
		if slices.Contains([]string{"serve", "config", "log", "engine", "restore", "salvage"}, c.Name()) {
			return true
		}
	}
	return false
}

// refuseUnknown is a command of which only parts can be run.
func refuseUnknown(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%s: there is no %q; %s --help tells what there is", c.CommandPath(), args[0],
			c.CommandPath())
	}
	return c.Help()
}

func revision() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value[:min(12, len(s.Value))]
			}
		}
	}
	return "unknown"
}
