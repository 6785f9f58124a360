package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

var update = flag.Bool("update", false, "regenerate docs/cli.md")

func walkCommands(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		walkCommands(sub, visit)
	}
}

// Every command has an example, which invokes that command or a subcommand with valid arguments and flags.
func TestExamples(t *testing.T) {
	walkCommands(rootCommand(), func(c *cobra.Command) {
		for line := range strings.SplitSeq(c.Example, "\n") {
			words := shellWord.FindAllString(shellEnds.Split(line, 2)[0], -1)
			if !strings.HasPrefix(strings.Join(words, " "), c.CommandPath()) {
				t.Errorf("%s: missing or unrelated example %q", c.CommandPath(), line)
			} else if err := checkCommandLine(words[1:], false); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	})
}

func TestEveryCommandIsListedUnderATask(t *testing.T) {
	for _, c := range rootCommand().Commands() {
		if c.GroupID == "" {
			t.Errorf("%s has no group", c.CommandPath())
		}
	}
}

// TestReference checks that docs/cli.md matches the command definitions.
func TestReference(t *testing.T) {
	const page, regenerate = "../../docs/cli.md", "go test ./cmd/contrail -run TestReference -update"
	t.Setenv("CONTRAIL_LANG", "") // the default of --lang
	var b strings.Builder
	fmt.Fprintf(&b, "# Command reference\n\nThis page is generated from the command definitions. To regenerate it, run `%s`.\n", regenerate)
	walkCommands(rootCommand(), func(c *cobra.Command) {
		text := c.Long
		if text == "" {
			text = c.Short + "."
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n```text\nUsage:\n  %s\n", c.CommandPath(), text, c.UseLine())
		if len(c.Aliases) > 0 {
			fmt.Fprintf(&b, "\nAliases:\n  %s\n", c.NameAndAliases())
		}
		fmt.Fprintf(&b, "\nExamples:\n%s\n", c.Example)
		if c.HasAvailableLocalFlags() {
			b.WriteString("\nFlags:\n")
			for line := range strings.Lines(c.LocalFlags().FlagUsages()) {
				b.WriteString("  " + strings.TrimLeft(line, " "))
			}
		}
		b.WriteString("```\n")
		if port := connect.PortOf(c); c.Args != nil && port == connect.BrokerPort {
			b.WriteString("\nUses the [broker port](cluster.md#connect-the-commands).\n")
		}
		if p := c.Parent(); p != nil && p.HasParent() && p.HasAvailablePersistentFlags() {
			fmt.Fprintf(&b, "\nSee [%s](#contrail-%s) for inherited flags.\n", p.CommandPath(), p.Name())
		}
	})
	if *update {
		if err := os.WriteFile(page, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != b.String() {
		t.Errorf("docs/cli.md is out of date (read error: %v); run %s", err, regenerate)
	}
}
