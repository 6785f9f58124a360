package resources

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
)

// schemaClient runs the subcommands of "schema".
type schemaClient struct{ cli.ConsoleClient }

func schemaPath(topic string) string { return "/api/v1/topics/" + url.PathEscape(topic) + "/schema" }

// SchemaCommand returns the "contrail schema" command.
func SchemaCommand() *cobra.Command {
	var c schemaClient
	s := &cobra.Command{Use: "schema", Short: "Manage the Protobuf descriptors with which a topic's bodies are decoded"}
	c.Flags(s)
	var dryRun bool
	remove := &cobra.Command{
		Use: "delete TOPIC", Short: "Delete a topic's schema; its messages are not affected", Args: cli.ArgsFromUse,
		Example: "  contrail schema delete orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.changeSchema(cmd, args[0], &api.SetTopicSchema{Delete: true, DryRun: dryRun})
		},
	}
	remove.Flags().BoolVar(&dryRun, "dry-run", false, "show the result without changing anything")
	s.AddCommand(c.setSchemaCommand(), remove, connect.Ignores(&cobra.Command{
		Use: "show TOPIC", Short: "Show a topic's schema", Args: cli.ArgsFromUse, Example: "  contrail schema show orders",
		RunE: func(cmd *cobra.Command, args []string) error {
			var schema api.TopicSchema
			return c.Call(cmd, schemaPath(args[0]), nil, &schema, func(w io.Writer) { printSchema(w, &schema) })
		},
	}, "unmask"))
	return connect.Ignores(s, "lang")
}

func (c *schemaClient) setSchemaCommand() *cobra.Command {
	var r api.SetTopicSchema
	var file string
	set := &cobra.Command{
		Use: "set TOPIC", Short: "Set a topic's schema, and try it on the newest messages", Args: cli.ArgsFromUse,
		Long: "Set a topic's schema, and try it on the newest messages.\n\n" +
			"You need the Update permission on the topic and, if the topic is masked, the right to unmask it.",
		Example: "  contrail schema set orders --descriptors shop.binpb --type shop.Order --tag-type refund=shop.Refund",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if file == "" && r.Type == "" && len(r.TagTypes) == 0 {
				return errors.New("pass at least one of --descriptors, --type and --tag-type")
			}
			if file != "" {
				if r.DescriptorSet, err = readDescriptors(file); err != nil {
					return fmt.Errorf("--descriptors: %w", err)
				}
			}
			return c.changeSchema(cmd, args[0], &r)
		},
	}
	f := set.Flags()
	f.StringVar(&file, "descriptors", "", "file written by protoc --include_imports --descriptor_set_out (default: the stored descriptors)")
	f.StringVar(&r.Type, "type", "", "message type of the bodies; optional if the descriptors define only one")
	f.StringToStringVar(&r.TagTypes, "tag-type", nil, "TAG=TYPE: message type of the bodies with one tag; can be repeated")
	f.BoolVar(&r.DryRun, "dry-run", false, "try the schema without saving it")
	return set
}

func readDescriptors(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, bodies.MaxDescriptorBytes+1))
	switch {
	case err != nil:
		return nil, err
	case len(b) == 0:
		return nil, fmt.Errorf("%s is empty", name)
	case len(b) > bodies.MaxDescriptorBytes:
		return nil, fmt.Errorf("%s exceeds the limit of %d bytes", name, bodies.MaxDescriptorBytes)
	}
	return b, nil
}

func (c *schemaClient) changeSchema(cmd *cobra.Command, topic string, r *api.SetTopicSchema) error {
	var schema api.TopicSchema
	return c.Send(cmd, schemaPath(topic), r, &schema, func(w io.Writer) {
		printSchema(w, &schema)
		if r.DryRun {
			fmt.Fprintln(w, "dry run: nothing was changed")
		}
	})
}

func printSchema(w io.Writer, s *api.TopicSchema) {
	if !s.Defined {
		terminal.WriteRow(w, "topic "+s.Topic+" has no schema")
		return
	}
	if s.Type != "" {
		terminal.WriteRow(w, "type", s.Type)
	}
	for _, tag := range slices.Sorted(maps.Keys(s.TagTypes)) {
		terminal.WriteRow(w, "tag "+tag, s.TagTypes[tag])
	}
	terminal.WriteRow(w, "available", strings.Join(s.Types, ", "))
	if s.ChangedAt != 0 {
		terminal.WriteRow(w, "changed", terminal.FormatTime(s.ChangedAt)+" by "+s.ChangedBy)
	}
	if t := s.Trial; t != nil {
		terminal.WriteRow(w, "decoded", fmt.Sprintf("%d of %s", t.Decoded, format.Plural(t.Messages, "recent message")))
		if t.UnknownFields > 0 {
			terminal.WriteRow(w, "warning", "fields that the schema does not define are in "+format.Plural(t.UnknownFields, "message"))
		}
		if t.Error != "" {
			terminal.WriteRow(w, "warning", t.Error)
		}
	}
}
