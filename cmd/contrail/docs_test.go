package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
)

var (
	codeSpan  = regexp.MustCompile("`([^`\n]+)`")
	codeLine  = regexp.MustCompile("(?m)^    +(.+)$")
	shellEnds = regexp.MustCompile(` +(?:#|&&|\||<|>) *`)
	shellWord = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
)

func manualPages() (all []string) {
	for _, pattern := range []string{"README*.md", "docs/*.md", "docs/zh/*.md"} {
		pages, _ := filepath.Glob("../../" + pattern)
		all = append(all, pages...)
	}
	return all
}

// Every command line in the docs must have a valid command, arguments and flags.
func TestDocumentedCommandsExist(t *testing.T) {
	seen := 0
	for _, page := range manualPages() {
		b, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		code := append(codeSpan.FindAllStringSubmatch(string(b), -1), codeLine.FindAllStringSubmatch(string(b), -1)...)
		for _, m := range code {
			for _, part := range shellEnds.Split(m[1], -1) {
				words := shellWord.FindAllString(part, -1)
				if len(words) < 2 || words[0] != "contrail" {
					continue
				}
				seen++
				err := checkCommandLine(words[1:], m[0][0] == '`')
				if err != nil {
					t.Errorf("%s: %s: %v", filepath.Base(page), part, err)
				}
			}
		}
	}
	if seen < 80 {
		t.Errorf("only %d commands were found", seen)
	}
}

// checkCommandLine returns an error if words are not a valid invocation of contrail. If inline is
// true, a command name without its arguments is accepted too.
func checkCommandLine(words []string, inline bool) error {
	c, args, err := rootCommand().Find(words)
	if err != nil || inline && len(args) == 0 {
		return err
	}
	err = c.ParseFlags(args)
	if errors.Is(err, pflag.ErrHelp) {
		return nil
	}
	if rest := c.Flags().Args(); err == nil && c.HasSubCommands() && c.Args == nil && len(rest) > 0 {
		err = cli.RejectUnknown(c, rest)
	}
	if err == nil {
		err = c.ValidateArgs(c.Flags().Args())
	}
	return err
}

// Every flag that the docs mention on its own must belong to some command. The page about
// contrail-bench is skipped.
func TestDocumentedFlagsExist(t *testing.T) {
	flags := map[string]bool{"--help": true}
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		add := func(f *pflag.Flag) { flags["--"+f.Name] = true }
		c.Flags().VisitAll(add)
		c.PersistentFlags().VisitAll(add)
		for _, part := range c.Commands() {
			walk(part)
		}
	}
	walk(rootCommand())
	for _, page := range manualPages() {
		name := filepath.Base(page)
		if name == "measuring.md" {
			continue
		}
		b, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range codeSpan.FindAllStringSubmatch(string(b), -1) {
			for word := range strings.FieldsSeq(m[1]) {
				flag, _, _ := strings.Cut(word, "=")
				if strings.HasPrefix(m[1], "--") && strings.HasPrefix(flag, "--") && !flags[flag] {
					t.Errorf("%s: no command has %s", name, flag)
				}
			}
		}
	}
}
