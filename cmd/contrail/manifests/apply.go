package manifests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/yamlfile"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/resources"
)

// applyTimeout limits one request of "apply". It exceeds the console's own limit for a batch.
const applyTimeout = 7 * time.Minute

// A manifestSection exports and applies some of the top-level keys of the YAML file.
type manifestSection struct {
	keys []string
	// export returns the list for each key. See encodeList.
	export func(context.Context, *apiclient.Console) (map[string]*yaml.Node, error)
	// apply previews or makes the changes that lists ask for, and describes them on out. A key that the file lacks is
	// missing from lists. It returns an error if any entry is invalid, also in a dry run.
	apply func(ctx context.Context, c *apiclient.Console, lists map[string]*yaml.Node, o applyOptions, out io.Writer) error
}

type applyOptions struct{ dryRun, force bool }

// manifestSections lists the sections in the order in which they are written and applied.
var manifestSections = []manifestSection{
	{keys: []string{"topics", "groups"}, export: exportDefinitions, apply: applyDefinitions},
	{keys: []string{applicationsKey}, export: exportApplications, apply: applyApplications},
	{keys: []string{rulesKey}, export: exportRules, apply: applyRules},
	{keys: []string{teamsKey}, export: exportTeams, apply: applyTeams},
	// Users come last, because changing them may end the caller's own access.
	{keys: []string{usersKey}, export: exportUsers, apply: applyUsers},
}

func manifestKeys() (keys []string) {
	for _, s := range manifestSections {
		keys = append(keys, s.keys...)
	}
	return keys
}

// ExportCommand returns the "contrail export" command.
func ExportCommand() *cobra.Command {
	var console apiclient.Console
	var file string
	c := &cobra.Command{
		Use: "export", Short: "Write topics, consumer groups, applications, alert rules, teams and users as YAML, for version control", Args: cli.ArgsFromUse,
		Long:    "Write topics, consumer groups, applications, alert rules, teams and users as YAML, in the form that \"apply\" reads. The output is sorted by name, and leaves out secrets, system topics, system groups and default settings.",
		Example: "  contrail export -f contrail.yaml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			all := map[string]*yaml.Node{}
			for _, s := range manifestSections {
				lists, err := s.export(cmd.Context(), &console)
				if err != nil {
					return err
				}
				maps.Copy(all, lists)
			}
			if file == "-" {
				return writeManifest(cmd.OutOrStdout(), manifestKeys(), all)
			}
			var text bytes.Buffer
			if err := writeManifest(&text, manifestKeys(), all); err != nil {
				return err
			}
			return os.WriteFile(file, text.Bytes(), 0o666) //nolint:gosec // the file holds no secrets
		},
	}
	connect.Console(c, &console.Server)
	c.Flags().StringVarP(&file, "file", "f", "-", "file to write or replace, or - for standard output")
	return c
}

// ApplyCommand returns the "contrail apply" command.
func ApplyCommand() *cobra.Command {
	console := apiclient.Console{Timeout: applyTimeout}
	var file string
	var o applyOptions
	c := &cobra.Command{
		Use: "apply", Short: "Create and change topics, consumer groups, applications, alert rules, teams and users to match a YAML file", Args: cli.ArgsFromUse,
		Long: "Create and change topics, consumer groups, applications, alert rules, teams and users to match a YAML file, such as the output of \"export\". A setting that an entry leaves out is reset to its default, except for queue counts and a keepFor that is longer than the cluster's retention. No topic, group, application, rule, team or user is ever deleted, and nothing is changed if any entry is invalid.\n\n" +
			"The manual (docs/managing.md) explains the file's fields.",
		Example: "  contrail apply -f contrail.yaml --dry-run\n  contrail apply -f contrail.yaml",
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := openManifest(file, cmd.InOrStdin())
			if err != nil {
				return err
			}
			return applyManifest(cmd.Context(), &console, m, o, cmd.OutOrStdout())
		},
	}
	connect.Console(c, &console.Server)
	c.Flags().StringVarP(&file, "file", "f", "", "YAML file to apply, or - for standard input (required)")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the changes without making them")
	c.Flags().BoolVar(&o.force, "force", false, resources.ForceUsage)
	return c
}

func openManifest(name string, in io.Reader) (manifest, error) {
	if name == "" {
		return manifest{}, errors.New("--file is required: the YAML file to apply, or - for standard input")
	}
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return manifest{}, err
		}
		defer f.Close()
		in = f
	}
	m, err := readManifest(in, manifestKeys())
	if err != nil {
		return m, fmt.Errorf("%s: %w", name, err)
	}
	return m, nil
}

// applyManifest does a dry run of every section before it applies any, so that an invalid entry changes nothing.
func applyManifest(ctx context.Context, c *apiclient.Console, m manifest, o applyOptions, out io.Writer) error {
	lists := m.lists
	sections := slices.DeleteFunc(slices.Clone(manifestSections), func(s manifestSection) bool {
		return !slices.ContainsFunc(s.keys, func(key string) bool { return lists[key] != nil && len(lists[key].Content) > 0 })
	})
	if len(sections) == 0 {
		_, err := fmt.Fprintln(out, "the file has no entries")
		return err
	}
	preview := io.Discard
	if o.dryRun {
		preview = out
	}
	for _, s := range sections {
		if err := s.apply(ctx, c, lists, applyOptions{dryRun: true, force: o.force}, preview); err != nil {
			return fmt.Errorf("nothing was changed: %w", yamlfile.Explain(m.text, err))
		}
	}
	if o.dryRun {
		_, err := fmt.Fprintln(out, "This was a dry run; run it without --dry-run to apply it.")
		return err
	}
	for _, s := range sections {
		if err := s.apply(ctx, c, lists, o, out); err != nil {
			return err
		}
	}
	return nil
}
