package manifests

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/cmd/contrail/alerting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/ui/api"
)

const rulesKey = "alertRules"

func exportRules(ctx context.Context, c *apiclient.Console) (map[string]*yaml.Node, error) {
	var all api.Alerting
	b, err := c.Get(ctx, alerting.Path, nil)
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
	alerting.PrintWarnings(out, changed)
	summary := "alert rules: %d created, %d changed, %d unchanged\n"
	if o.dryRun {
		summary = "alert rules: %d to create, %d to change, %d unchanged\n"
	}
	_, err = fmt.Fprintf(out, summary, counts["create"], counts["update"], counts["none"])
	return err
}

// decodeRule decodes and validates an entry of alertRules.
func decodeRule(entry *yaml.Node) (r policy.Rule, err error) {
	fields := append([]alerting.RuleField{{Key: "name", Value: &r.Name}}, alerting.RuleFields(&r)...)
	err = eachKey(entry, func(key string, value *yaml.Node) error {
		var keys []string
		for _, f := range fields {
			if strings.EqualFold(f.Key, key) {
				return value.Decode(f.Value)
			}
			keys = append(keys, f.Key)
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

func postAlerting(ctx context.Context, c *apiclient.Console, b *api.ChangeAlerting) (changed api.AlertingChanged, err error) {
	body, err := c.Post(ctx, alerting.Path, b)
	if err == nil {
		err = json.Unmarshal(body, &changed)
	}
	return changed, err
}
