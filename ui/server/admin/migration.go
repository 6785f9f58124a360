package admin

import (
	"errors"
	"net/http"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func Migration(c *call.Call, _ *call.None) (*api.Migration, error) {
	if c.Migration == nil {
		return &api.Migration{}, nil
	}
	m, err := c.Migration.Status()
	if err != nil {
		return nil, problem.BrokerFailed("the state of the migration is unknown", err)
	}
	if m.Carry != nil {
		render(&m.Carry.Note)
	}
	render(&m.Summary)
	renderAll(m.Notes, m.Topics)
	return m, nil
}

// render fills in a note's English text, which a response keeps unless the request asks for another locale.
func render(n *api.MigrationNote) {
	n.Text = api.MigrationTexts.Text(catalog.Locale{}, n.Code, n.Values)
}

func renderAll(notes []api.MigrationNote, topics []api.MigrationTopic) {
	for i := range notes {
		render(&notes[i])
	}
	for i := range topics {
		render(&topics[i].Note)
	}
}

func PreviewMigration(c *call.Call, _ *call.None, b *api.MigrationStep) (*api.MigrationPlan, error) {
	return migrationStep(c, b, false)
}

func Migrate(c *call.Call, _ *call.None, b *api.MigrationStep) (*api.MigrationPlan, error) {
	recorded := *b
	recorded.Secret = ""
	audited.AuditRecord(c.Request).Details = audit.ValuesOf(recorded)
	plan, err := migrationStep(c, b, true)
	if err != nil || !plan.Blocked {
		return plan, err
	}
	var reasons []string
	for _, n := range plan.Notes {
		if n.Level == inspect.NoteBlocker {
			reasons = append(reasons, api.MigrationTexts.Text(c.Locale, n.Code, n.Values))
		}
	}
	return nil, &problem.Problem{Status: http.StatusConflict, Title: "nothing was changed", Detail: strings.Join(reasons, " "),
		Next: "preview the step again"}
}

func migrationStep(c *call.Call, b *api.MigrationStep, apply bool) (*api.MigrationPlan, error) {
	if c.Migration == nil {
		return nil, problem.NothingSaved(sources.NotConnected, "use the console of a node with the broker role")
	}
	// A step may have to read every scheduled message of the Apache cluster.
	c.AllowWriting(call.JobTimeout)
	ctx, err := c.Acquire(call.JobTimeout)
	if err != nil {
		return nil, err
	}
	plan, err := c.Migration.Step(ctx, b, apply, c.Actor())
	if err != nil && !errors.As(err, new(*manage.InvalidError)) {
		return nil, problem.ChangeProblem(err)
	}
	if err == nil {
		renderAll(plan.Notes, plan.Topics)
	}
	return plan, err
}
