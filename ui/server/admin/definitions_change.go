package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

var applyModes = []string{api.ModeCreate, api.ModeUpdate, api.ModeMerge, api.ModeReplace}

func ApplyDefinitions(c *call.Call, _ *call.None, r *api.ApplyDefinitions) (*api.ResourceChanges, error) {
	if !slices.Contains(applyModes, r.Mode) {
		return nil, problem.BadParam("mode", r.Mode, problem.OneOf(applyModes...))
	}
	if err := call.CheckCount("topics and groups", len(r.Topics)+len(r.Groups), call.MaxBatchEntries); err != nil {
		return nil, err
	}
	steps, err := c.Operator.As(c.Actor()).PlanApply(r)
	if err != nil {
		return nil, settingsUnavailable(err)
	}
	return runBatch(c, manage.Applying(c.Registry.Current(), r, steps))
}

func DeleteDefinitions(c *call.Call, _ *call.None, r *api.DeleteDefinitions) (*api.ResourceChanges, error) {
	if err := call.CheckCount("topics and groups", len(r.Topics)+len(r.Groups), call.MaxBatchEntries); err != nil {
		return nil, err
	}
	steps, err := c.Operator.As(c.Actor()).PlanDelete(r)
	if err != nil {
		return nil, settingsUnavailable(err)
	}
	return runBatch(c, manage.Deleting(c.Registry.Current(), r, steps))
}

// runBatch validates a batch as a whole, and then previews or executes it.
func runBatch(c *call.Call, b *manage.Batch) (*api.ResourceChanges, error) {
	out := api.ResourceChanges{DryRun: b.DryRun}
	invalid := validateBatch(c, b)
	switch {
	case invalid != nil && !b.DryRun:
		return nil, invalid
	case invalid != nil:
		out.Error = invalid.Detail
	case !b.DryRun:
		out.Error = executeBatch(c, b)
	}
	for i := range b.Steps {
		out.Changes = append(out.Changes, b.Steps[i].ResourceChange)
	}
	return &out, nil
}

// validateBatch sets the status of each step to planned or invalid, and returns a problem if the batch must not run.
func validateBatch(c *call.Call, b *manage.Batch) *problem.Problem {
	p := &problem.Problem{Status: http.StatusBadRequest, Title: "nothing was changed",
		Next: "correct the request; a dry run lists every invalid entry"}
	p.Detail = problem.HideTokens(b.Validate(func(step *sources.Step) error {
		check := call.ChangeCheck{Cluster: checkPolicies(step), Team: func(t *teams.TeamScope, _ string) error { return t.MayApply(step) }}
		err := c.MayChange(check, step.Name)
		if err != nil {
			p.Status, p.Next = http.StatusForbidden, problem.ProblemOf(err).Next
		}
		return err
	}))
	if p.Detail != "" {
		return p
	}
	if err := checkRegistrySize(c, b); err != nil {
		p.Detail, p.Next = err.Error(), "shorten the descriptions, or try again"
		return p
	}
	return nil
}

// checkPolicies returns a check that no policy denies the step to a user. name is that of the step's topic or group.
func checkPolicies(s *sources.Step) func(users sources.People, user, name string, from netip.Addr) error {
	return func(users sources.People, user, name string, from netip.Addr) error {
		mayChange := users.MayChangeGroup
		if s.Kind == api.KindTopic {
			mayChange = users.MayChangeTopic
		}
		return cmp.Or(mayChange(user, name, from), users.MayCreateOrDelete(user, &s.ResourceChange, from))
	}
}

// checkRegistrySize returns an error if the registry would reject the batch's edits. They are saved last, when it is
// too late to reject the batch.
func checkRegistrySize(c *call.Call, b *manage.Batch) error {
	change := registry.Change{By: c.Actor(), Edits: b.Edits()}
	if len(change.Edits) == 0 {
		return nil
	}
	_, err := teams.TryEdits(c.Registry.Current(), teams.ShareOf(c.User), &change)
	return err
}

// executeBatch runs a batch and audits its steps. It returns the reason why the batch is incomplete, or "".
func executeBatch(c *call.Call, b *manage.Batch) string {
	c.AllowWriting(manage.BatchTimeout + call.StreamTimeout)
	deleted := definedValues(c, b.Steps)
	failure := b.Run(c.Ctx, func(edits []registry.Edit) error { // even if the client has disconnected
		ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), api.RequestTimeout)
		defer cancel()
		return c.SaveEditsWithin(ctx, edits)
	})
	for i := range b.Steps {
		auditStep(c, &b.Steps[i], deleted)
	}
	return failure
}

func auditStep(c *call.Call, step *sources.Step, deleted map[string]audit.Values) {
	if step.Action == api.ActionNone || step.Status == api.StatusNotStarted {
		return
	}
	auditDefinition(c, step, deleted[audit.Resource(step.Kind, step.Name)])
	var err error
	if step.Error != "" {
		err = &problem.Problem{Title: step.Status, Detail: step.Error}
	}
	var changes []string
	for _, v := range step.Settings {
		changes = append(changes, fmt.Sprintf("%s: %q to %q", v.Name, v.From, v.To))
	}
	c.LogAction(step.Action+" "+step.Kind, err, step.Kind, step.Name, "changes", strings.Join(changes, ", "),
		"brokerGroups", strings.Join(step.Applied, ","))
}
