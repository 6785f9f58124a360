package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/ui/api"
)

const alertingPath = "/api/v1/alerting"

// ruleField is a text field of a rule, with its key in YAML and its flag.
type ruleField struct {
	key, flag string
	value     *string
	help      string
}

func ruleFields(r *policy.Rule) []ruleField {
	return []ruleField{
		{"type", "type", &r.Type, "override, signal, finding or trail (default: follows from --built-in, --signal, --finding or --event)"},
		{"builtIn", "built-in", &r.BuiltIn, "ID of the built-in rule to override, such as group-late"},
		{"signal", "signal", &r.Signal, "backlog, age, arrival-rate, failure-share, dead-letters or silence"},
		{"finding", "finding", &r.Finding, "code of the problem; omit it with --type finding for any incident"},
		{"event", "event", &r.Event, "messages to count in the trail: stored, retried, dead-lettered, late or unmatched"},
		{"tag", "tag", &r.Tag, "with --event, count only messages with this tag"},
		{"window", "window", &r.Window, "with --event, the time over which to count, from 1m to 1h"},
		{"within", "within", &r.Within, "with --event late or unmatched, the time that each message has, from 10s to 1h"},
		{"otherTopic", "other-topic", &r.OtherTopic, "with --event unmatched, the topic in which the keys must appear"},
		{"otherTag", "other-tag", &r.OtherTag, "with --event unmatched, the tag with which they must appear (default any)"},
		{"keyPrefix", "key-prefix", &r.KeyPrefix, "with --event unmatched, expect only the keys that start with this text"},
		{"idField", "id-field", &r.IDField, "with --event unmatched, expect this business ID instead of the keys, such as orderSn"},
		{"otherIdField", "other-id-field", &r.OtherIDField, "with --event unmatched, the business ID in which it must appear (default any, with --id-field)"},
		{"group", "group", &r.Group, "consumer groups that the rule applies to; * stands for any text"},
		{"topic", "topic", &r.Topic, "topics that the rule applies to; * stands for any text"},
		{"team", "team", &r.Team, "team whose groups or topics the rule applies to"},
		{"threshold", "threshold", &r.Threshold, "value that must be exceeded, such as 500, 5m or 20%"},
		{"hold", "hold", &r.Hold, "how long the condition must last before the alert fires"},
		{"severity", "severity", &r.Severity, "critical, major or warning (default major, or that of the built-in rule)"},
		{"title", "title", &r.Title, "title of the alerts (default the name)"},
		{"firstStep", "first-step", &r.FirstStep, "what to do when the alert fires"},
	}
}

func (c *consoleClient) ruleCommand() *cobra.Command {
	var r policy.Rule
	set := &cobra.Command{
		Use: "set NAME", Short: "Create or replace an alert rule, or an override of a built-in rule", Args: argsFromUse,
		Example: "  contrail alerts rule set billing-backlog --signal backlog --group billing --threshold 5000 --hold 2m\n" +
			"  contrail alerts rule set nightly --built-in group-offline --group 'nightly-*' --off\n" +
			"  contrail alerts rule set refunds --event dead-lettered --topic orders --tag refund --window 5m --threshold 10\n" +
			"  contrail alerts rule set billing-slo --event late --topic orders --group billing --within 30s --window 1h --threshold 1%",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.Name = args[0]
			return c.changeAlerting(cmd, &api.ChangeAlerting{Rules: []api.SaveRule{{Rule: r}}})
		},
	}
	for _, f := range ruleFields(&r) {
		set.Flags().StringVar(f.value, f.flag, "", f.help)
	}
	set.Flags().BoolVar(&r.Off, "off", false, "disable the rule; with --built-in, disable that rule for the selected groups")
	x := &cobra.Command{Use: "rule", Short: "Manage your own alert rules, and overrides of the built-in ones", RunE: rejectUnknown}
	x.AddCommand(set, c.listAlerting("rule", printRules),
		c.deleteAlerting("rule", func(b *api.ChangeAlerting) *[]string { return &b.DeleteRules }))
	return x
}

func printRules(w io.Writer, all *api.Alerting) {
	writeRow(w, "NAME", "TYPE", "SETTINGS", "CHANGED", "BY")
	for i := range all.Rules {
		saved := &all.Rules[i]
		var settings []string
		for _, f := range ruleFields(&saved.Rule) {
			if *f.value != "" && !slices.Contains([]string{"type", "title", "firstStep"}, f.key) {
				settings = append(settings, f.flag+"="+*f.value)
			}
		}
		if saved.Rule.Off {
			settings = append(settings, "off")
		}
		writeRow(w, saved.Rule.Name, saved.Rule.Type, strings.Join(settings, " "), formatTime(saved.Revision.At),
			saved.Revision.By)
	}
}

// listAlerting returns the "list" command for one kind of object.
func (c *consoleClient) listAlerting(kind string, print func(io.Writer, *api.Alerting)) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the stored " + kind + "s", Args: argsFromUse, Example: "  contrail alerts " + kind + " list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var all api.Alerting
			return c.call(cmd, alertingPath, nil, &all, func(w io.Writer) {
				print(w, &all)
				for _, why := range all.Ignored {
					fmt.Fprintln(cmd.ErrOrStderr(), "warning:", oneLine(why))
				}
			})
		},
	}
}

// deleteAlerting returns the "delete" command for one kind of object. names selects the request's list for that kind.
func (c *consoleClient) deleteAlerting(kind string, names func(*api.ChangeAlerting) *[]string) *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME…", Short: "Delete " + kind + "s", Args: argsFromUse, Example: "  contrail alerts " + kind + " delete nightly",
		RunE: func(cmd *cobra.Command, args []string) error {
			var b api.ChangeAlerting
			*names(&b) = args
			return c.changeAlerting(cmd, &b)
		},
	}
}

func (c *consoleClient) changeAlerting(cmd *cobra.Command, b *api.ChangeAlerting) error {
	var changed api.AlertingChanged
	return c.send(cmd, alertingPath, b, &changed, func(w io.Writer) {
		for _, change := range changed.Changes {
			fmt.Fprintf(w, "%s %s: %s\n", change.Kind, change.Name, pastActions[change.Action])
		}
		printWarnings(cmd.ErrOrStderr(), changed)
	})
}

func printWarnings(w io.Writer, changed api.AlertingChanged) {
	for _, change := range changed.Changes {
		if change.Warning != "" {
			fmt.Fprintf(w, "warning: %s %s: %s\n", change.Kind, change.Name, change.Warning)
		}
	}
}

var pastActions = map[string]string{"create": "created", "update": "changed", "delete": "deleted", "none": "unchanged"}

func postAlerting(ctx context.Context, c *apiclient.Console, b *api.ChangeAlerting) (changed api.AlertingChanged, err error) {
	body, err := c.Post(ctx, alertingPath, b)
	if err == nil {
		err = json.Unmarshal(body, &changed)
	}
	return changed, err
}

const rulesKey = "alertRules"

func exportRules(ctx context.Context, c *apiclient.Console) (map[string]*yaml.Node, error) {
	var all api.Alerting
	b, err := c.Get(ctx, alertingPath, nil)
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	if err != nil || len(all.Rules) == 0 {
		return nil, err
	}
	var rules []policy.Rule
	for i := range all.Rules {
		rules = append(rules, all.Rules[i].Rule)
	}
	list, err := encodeList(rules)
	return map[string]*yaml.Node{rulesKey: list}, err
}

func applyRules(ctx context.Context, c *apiclient.Console, lists map[string]*yaml.Node, o applyOptions, out io.Writer) error {
	b := api.ChangeAlerting{DryRun: o.dryRun}
	for _, entry := range lists[rulesKey].Content {
		r, err := decodeRule(entry)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(b.Rules, func(other api.SaveRule) bool { return other.Rule.Name == r.Name }) {
			return fmt.Errorf("line %d: alert rule %q appears twice", entry.Line, r.Name)
		}
		b.Rules = append(b.Rules, api.SaveRule{Rule: r})
	}
	changed, err := postAlerting(ctx, c, &b)
	if err != nil {
		return err
	}
	counts := map[string]int{}
	for _, change := range changed.Changes {
		counts[change.Action]++
		if change.Action != "none" {
			fmt.Fprintf(out, "%s %s %s\n", change.Action, change.Kind, change.Name)
		}
	}
	printWarnings(out, changed)
	summary := "alert rules: %d created, %d changed, %d unchanged\n"
	if o.dryRun {
		summary = "alert rules: %d to create, %d to change, %d unchanged\n"
	}
	_, err = fmt.Fprintf(out, summary, counts["create"], counts["update"], counts["none"])
	return err
}

// decodeRule decodes and validates an entry of alertRules.
func decodeRule(entry *yaml.Node) (r policy.Rule, err error) {
	fields := append([]ruleField{{key: "name", value: &r.Name}}, ruleFields(&r)...)
	err = eachKey(entry, func(key string, value *yaml.Node) error {
		var keys []string
		for _, f := range fields {
			if strings.EqualFold(f.key, key) {
				return value.Decode(f.value)
			}
			keys = append(keys, f.key)
		}
		if strings.EqualFold(key, "off") {
			return value.Decode(&r.Off)
		}
		return fmt.Errorf("unknown key %.40q: must be one of %s, off", key, strings.Join(keys, ", "))
	})
	if err != nil {
		return r, err
	}
	if err := r.Normalize(); err != nil {
		return r, fmt.Errorf("line %d: alert rule %.80q: %w", entry.Line, r.Name, err)
	}
	return r, nil
}
