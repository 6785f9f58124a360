package admin

import (
	"errors"
	"net/http"
	"strings"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
)

func Migration(c *call.Call, _ *call.None) (*api.Migration, error) {
	if c.Migration == nil {
		return nil, call.ReadOnlyError(call.NotConnected)
	}
	m, err := c.Migration.Status()
	if err != nil {
		return nil, call.BrokerFailed("the state of the migration is unknown", err)
	}
	return m, nil
}

func PreviewMigration(c *call.Call, _ *call.None, b *api.MigrationStep) (*api.MigrationPlan, error) {
	return migrationStep(c, b, false)
}

func Migrate(c *call.Call, _ *call.None, b *api.MigrationStep) (*api.MigrationPlan, error) {
	audited := *b
	audited.Secret = ""
	call.AuditRecord(c).Details = audit.ValuesOf(audited)
	plan, err := migrationStep(c, b, true)
	if err != nil || !plan.Blocked {
		return plan, err
	}
	var reasons []string
	for _, n := range plan.Notes {
		if n.Localize(c.Locale); n.Level == api.NoteBlocker {
			reasons = append(reasons, n.Text)
		}
	}
	return nil, &call.Problem{Status: http.StatusConflict, Title: "nothing was changed", Detail: strings.Join(reasons, " "),
		Next: "preview the step again"}
}

func migrationStep(c *call.Call, b *api.MigrationStep, apply bool) (*api.MigrationPlan, error) {
	if c.Migration == nil {
		return nil, call.ReadOnlyError(call.NotConnected)
	}
	// A step may have to read every scheduled message of the Apache cluster.
	c.AllowWriting(call.JobTimeout)
	ctx, err := c.Acquire(call.JobTimeout)
	if err != nil {
		return nil, err
	}
	plan, err := c.Migration.Step(ctx, b, apply, c.Actor())
	if err != nil && !errors.As(err, new(*manage.InvalidError)) {
		return nil, call.ChangeProblem(err)
	}
	return plan, err
}
