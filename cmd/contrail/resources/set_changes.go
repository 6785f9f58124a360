package resources

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/diagnostics/preview"
	"github.com/contrailmq/contrail/ui/api"
)

// PostDefinitions asks the console to create or change topics and consumer groups.
func PostDefinitions(ctx context.Context, c *apiclient.Console, r *api.ApplyDefinitions) (result api.ResourceChanges, err error) {
	b, err := c.Post(ctx, "/api/v1/definitions/apply", r)
	if err == nil {
		err = json.Unmarshal(b, &result)
	}
	return result, err
}

// PrintChanges prints each change and a summary. It returns an error if the batch is invalid or incomplete.
func PrintChanges(out io.Writer, result *api.ResourceChanges) error {
	count, undone := map[string]int{}, 0
	for i := range result.Changes {
		c := &result.Changes[i]
		if c.Status == api.StatusFailed || c.Status == api.StatusNotStarted {
			undone++
		} else {
			count[c.Action]++
		}
		if c.Action != api.ActionNone {
			fmt.Fprintf(out, "%s %s %s%s\n", c.Action, c.Kind, c.Name, describeProgress(c))
		} else if len(c.Warnings) > 0 {
			fmt.Fprintf(out, "%s %s is unchanged\n", c.Kind, c.Name)
		}
		for _, s := range c.Settings {
			if c.Action == api.ActionCreate {
				fmt.Fprintf(out, "  %s: %q\n", s.Name, s.To)
			} else {
				fmt.Fprintf(out, "  %s: %q -> %q\n", s.Name, s.From, s.To)
			}
		}
		for _, code := range c.Warnings {
			fmt.Fprintf(out, "  warning: %s\n", setting.Explain(code))
		}
		for _, e := range preview.Immediate(c.Expiry) {
			fmt.Fprintf(out, "  %s\n", cli.OneLine(e.Text))
		}
	}
	summary := "topics and consumer groups: %d created, %d changed, %d unchanged\n"
	if result.DryRun {
		summary = "topics and consumer groups: %d to create, %d to change, %d unchanged\n"
	}
	_, err := fmt.Fprintf(out, summary, count[api.ActionCreate], count[api.ActionUpdate], count[api.ActionNone])
	switch {
	case undone > 0:
		return fmt.Errorf("%s (%d not completed; it is safe to run the command again)", result.Error, undone)
	case result.Error != "":
		return errors.New(result.Error)
	}
	return err
}

// describeProgress says how far an incomplete change got. It returns "" for any other change.
func describeProgress(c *api.ResourceChange) string {
	switch {
	case c.Status == api.StatusNotStarted:
		return " (not started)"
	case c.Status != api.StatusFailed:
		return ""
	}
	missing := c.Pending
	if c.InfoPending {
		missing = append(missing, "description, team and runbook")
	}
	return fmt.Sprintf(" (failed; applied in: %s; not confirmed: %s)", cmp.Or(strings.Join(c.Applied, ", "), "none"),
		strings.Join(missing, ", "))
}

// ForceUsage describes the flag that allows a risky change of a topic.
const ForceUsage = "allow a change that rejects producers by their type, deletes stored messages, removes a longer retention or breaks the order of keys"
