package sources

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const NotConnected = "this console is not connected to a broker"

// Registry stores the objects that operators edit, in the cluster's replicated log.
type Registry interface {
	// Current returns the newest state that this node knows.
	Current() *registry.State
	// Change commits a change. Once it has returned nil, Current includes the change.
	Change(ctx context.Context, c *registry.Change) error
	// Seal encrypts a secret of the named object, and Unseal decrypts it.
	Seal(name, secret string) []byte
	Unseal(name string, sealed []byte) (string, error)
}

// NoRegistry is the Registry of a console that is not connected to a broker.
type NoRegistry struct{}

var errNoRegistry = problem.ReadOnlyError(NotConnected)

func (NoRegistry) Current() *registry.State { return &registry.State{} }

func (NoRegistry) Change(context.Context, *registry.Change) error { return errNoRegistry }

func (NoRegistry) Seal(string, string) []byte { return nil }

func (NoRegistry) Unseal(string, []byte) (string, error) { return "", errNoRegistry }

func IsOverBudget(err error) bool { return errors.As(err, new(*registry.BudgetError)) }

// RejectedEdits returns the problem for edits that cannot be applied.
func RejectedEdits(err error) error {
	if _, ok := errors.AsType[*registry.ConflictError](err); ok {
		return &problem.Problem{Status: http.StatusConflict, Title: "nothing was saved", Detail: err.Error(),
			Next: "load the current version and make your change again, or choose another name", Cause: err}
	}
	if IsOverBudget(err) {
		return &problem.Problem{Status: http.StatusConflict, Title: "the budget is used up", Detail: err.Error(),
			Next: "delete what is no longer needed, or ask an administrator of the cluster"}
	}
	return &problem.Problem{Status: http.StatusBadRequest, Title: "nothing was saved", Detail: err.Error(), Next: "correct the request"}
}

// SpecOf decodes an object. policy.Load reports those that cannot be decoded.
func SpecOf[T any](o *registry.Object) (spec T) {
	_ = json.Unmarshal(o.Spec, &spec)
	return spec
}

var RegistryKinds = manage.InfoKinds
