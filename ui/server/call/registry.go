package call

import (
	"context"
	"errors"
	"net/http"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// SaveEdits commits edits under the name of the request's user, and returns any error as a problem.
func (c *Call) SaveEdits(edits ...registry.Edit) error { return c.SaveEditsWithin(c.Ctx, edits) }

func (c *Call) SaveEditsWithin(ctx context.Context, edits []registry.Edit) error {
	err := c.Registry.Change(ctx, &registry.Change{By: c.Actor(), Edits: edits})
	var conflict *registry.ConflictError
	var p *problem.Problem
	switch {
	case err == nil || errors.As(err, &p):
		return err
	case errors.As(err, &conflict) || sources.IsOverBudget(err) || ResponseCode(err) == problem.ResponseInvalid:
		return sources.RejectedEdits(err)
	}
	return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the change may not have been saved",
		Detail: err.Error(), Next: "check the cluster's status, and try again", Cause: err}
}
