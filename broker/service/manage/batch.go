package manage

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Limits of a batch.
const (
	MaxBatchEntries = 50_000
	BatchTimeout    = 5 * time.Minute // no further change is started after this time
	maxListedErrors = 5               // in the summary of an invalid batch
)

// InBatchField marks a broker request that deletes a topic or consumer group for a Batch. The batch deletes all its
// descriptions in one change, so the broker does not call Forget.
const InBatchField = "inBatch"

// A Step is the planned change to one topic or consumer group.
type Step struct {
	ResourceChange
	Missing bool // set by PlanDelete if the Error is that the topic or group does not exist
	// Apply makes the change in one of the Pending broker groups.
	Apply func(brokerGroup string) error

	edits []registry.Edit
	// BlockedBy is the consumer group that Error names, if its backlog prevents a change to a topic.
	BlockedBy string
}

// A Batch is a list of planned changes to topics and consumer groups, with their changes to the registry.
type Batch struct {
	Steps         []Step
	DryRun, force bool
}

// Applying returns the batch for the result of PlanApply.
func Applying(state *registry.State, r *ApplyDefinitions, steps []Step) *Batch {
	for i := range steps {
		step := &steps[i]
		if step.Error != "" {
			if len(step.Fields) > 0 { // a form shows all invalid fields at once
				_, err := planInfo(state, &Step{ResourceChange: ResourceChange{Kind: step.Kind, Name: step.Name, Index: step.Index}}, r)
				step.Fields = append(step.Fields, parse.FieldErrors(err)...)
			}
			continue
		}
		switch edit, err := planInfo(state, step, r); {
		case err != nil:
			step.Error, step.Fields = err.Error(), parse.FieldErrors(err)
		case edit != nil:
			step.edits = []registry.Edit{*edit}
			if step.Action == ActionNone {
				step.Action = ActionUpdate
			}
		}
		for _, kind := range historyKinds(step.Kind) {
			if _, ok := state.Get(kind, step.Name); ok && step.Action == ActionCreate { // a deleted namesake's
				step.edits = append(step.edits, registry.Edit{Kind: kind, Name: step.Name})
			}
		}
		step.InfoPending = len(step.edits) > 0
	}
	return &Batch{steps, r.DryRun, r.Force}
}

// Deleting returns the batch for the result of PlanDelete. A name that no longer exists can be deleted if a failure or
// an earlier release has left its description behind.
func Deleting(state *registry.State, r *DeleteDefinitions, steps []Step) *Batch {
	for i := range steps {
		step := &steps[i]
		if edits := forgetting(state, step.Kind, step.Name); len(edits) > 0 && (step.Error == "" || step.Missing) {
			for j := range edits {
				edits[j].IfVersion = nil // an edit during a long batch must not fail all its deletions
			}
			step.edits, step.InfoPending, step.Error = edits, true, ""
		}
	}
	return &Batch{steps, r.DryRun, r.Force}
}

// Edits returns the changes to the registry that Run saves if all steps succeed.
func (b *Batch) Edits() (edits []registry.Edit) {
	for i := range b.Steps {
		edits = append(edits, b.Steps[i].edits...)
	}
	return edits
}

// Validate sets the status of each step to planned or invalid. It calls allow for each step that changes something. It
// returns a summary of the invalid steps, or "" if the batch may run.
func (b *Batch) Validate(allow func(*Step) error) string {
	var reasons []string
	for i := range b.Steps {
		step := &b.Steps[i]
		if step.Action != ActionNone {
			if err := allow(step); err != nil {
				step.Error, step.Fields = err.Error(), nil
			}
		}
		if step.Error == "" && step.NeedsForce && !b.force && !b.DryRun {
			step.Error = step.ForceReason() + "; use force to change it anyway"
			if step.Action == ActionDelete {
				step.Error = "it has online consumers; stop them first, or use force"
			}
		}
		step.Status = StatusPlanned
		if step.Error != "" {
			step.Status = StatusInvalid
			reasons = append(reasons, fmt.Sprintf("%s %q: %s", step.Kind, clip(step.Name), step.Error))
		}
	}
	if n := len(reasons); n > maxListedErrors {
		reasons = append(reasons[:maxListedErrors], fmt.Sprintf("and %d more", n-maxListedErrors))
	}
	return strings.Join(reasons, "; ")
}

// Run applies the steps in order until one fails, and then passes the edits of the complete ones to save. It returns the
// reason why the batch is incomplete, or "".
func (b *Batch) Run(ctx context.Context, save func([]registry.Edit) error) (failure string) {
	ctx, cancel := context.WithTimeout(ctx, BatchTimeout)
	defer cancel()
	var edits []registry.Edit
	var edited []*Step
	for i := range b.Steps {
		step := &b.Steps[i]
		if failure == "" && len(step.Pending) > 0 && ctx.Err() != nil {
			failure = fmt.Sprintf("the request was canceled or reached its time limit of %v", BatchTimeout)
		}
		step.Status = StatusDone
		if failure != "" && step.Action != ActionNone {
			step.Status = StatusNotStarted
		} else if err := applyStep(step); err != nil {
			step.Status, step.Error = StatusFailed, clip(err.Error())
			failure = fmt.Sprintf("%s %q: %s", step.Kind, step.Name, step.Error)
		} else if len(step.edits) > 0 {
			edits, edited = append(edits, step.edits...), append(edited, step)
		}
	}
	if len(edits) == 0 {
		return failure
	}
	err := save(edits)
	for _, step := range edited {
		if step.InfoPending = err != nil; step.InfoPending {
			step.Status, step.Error = StatusFailed, "description, team and runbook: "+clip(err.Error())
			failure = cmp.Or(failure, "descriptions, teams and runbooks: "+err.Error())
		}
	}
	return failure
}

// applyStep applies a step in one broker group after another, moving each from Pending to Applied.
func applyStep(step *Step) error {
	for len(step.Pending) > 0 {
		name := step.Pending[0]
		if err := step.Apply(name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		step.Applied, step.Pending = append(step.Applied, name), step.Pending[1:]
	}
	return nil
}
