package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/dev"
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
		version = info.Main.Version // built by go install
	}
	node.Version, node.Revision = version, revision()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o, child, err := engine.ChildOptionsFromEnv(); child { // a node started this process to run its trail engine
		if err == nil {
			err = engine.RunChild(ctx, o)
		}
		exit(err)
	}
	c := rootCommand()
	c.SetOut(terminal.Guard(os.Stdout))
	ran, err := c.ExecuteContextC(ctx)
	// An interrupted request with another method may still have changed something, so it keeps its full error.
	if request, ok := err.(*url.Error); ok && ctx.Err() != nil && request.Op == "Get" {
		exit(fmt.Errorf("canceled: %w", context.Cause(ctx)))
	}
	exit(connect.WithNextStep(ran, err))
}

func exit(err error) {
	if status, ok := errors.AsType[dev.ExitStatus](err); ok {
		if err.Error() != status.Error() { // the node has failed too
			fmt.Fprintln(terminal.Guard(os.Stderr), "contrail:", err)
		}
		os.Exit(int(status))
	}
	if err != nil {
		fmt.Fprintln(terminal.Guard(os.Stderr), "contrail:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func rootCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "contrail", Short: "An observability-first message broker for RocketMQ clients",
		SilenceUsage: true, SilenceErrors: true, Version: strings.TrimSuffix(version+" "+revision(), " unknown"),
	}
	connect.Define(c)
	task := func(title string, commands ...*cobra.Command) {
		c.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, sub := range commands {
			sub.GroupID = title
		}
		c.AddCommand(commands...)
	}
	task("Get started", devCommand(), serveCommand(), messages.ProduceCommand(), messages.ConsumeCommand(), connect.Command(argsFromUse))
	task("Manage topics and consumer groups", topicCommand(), groupCommand(), schemaCommand(), quotaCommand(), exportCommand(),
		applyCommand())
	task("Find out what happened to messages", explainCommand(), waitCommand(), messageCommand(), flowCommand(), reconcileCommand(), statementsCommand())
	task("Diagnose problems", findingsCommand(), applicationCommand(), reviewCommand(), compareCommand(), changesCommand(), mapCommand(),
		alertsCommand(), mcpCommand())
	task("Resend, cancel and resolve messages", dlqCommand(), replayCommand(), scheduleCommand(), txnCommand())
	task("Control access", userCommand(), teamCommand(), tokenCommand(), maskingCommand(), auditCommand())
	task("Operate a cluster", append(backupCommands(), clusterCommand(), configCommand(), logCommand(), engineCommand())...)
	task("Move from Apache RocketMQ", importCommand(), migrateCommand())
	addExamples(c)
	addDetails(c)
	for _, sub := range c.Commands() {
		if sub.HasSubCommands() && !sub.Runnable() {
			sub.RunE = rejectUnknown
			connect.HelpOnly(sub)
		}
	}
	return c
}

// rejectUnknown is the RunE of commands that only group subcommands. It prints help, or fails if an
// unknown subcommand was given.
func rejectUnknown(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%s: unknown command %q; see %s --help", c.CommandPath(), args[0],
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
