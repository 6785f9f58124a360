package call

import (
	"context"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Migration moves clients from an Apache RocketMQ cluster to this one.
type Migration interface {
	Status() (*api.Migration, error)
	// Step plans a step. If apply is set and the plan is not blocked, it also starts the step on behalf of a user.
	Step(ctx context.Context, step *api.MigrationStep, apply bool, by string) (*api.MigrationPlan, error)
}

// MaybeOnApache returns the reason why a message that was not found may exist anyway, or "" if there is no migration.
func (c *Call) MaybeOnApache() string {
	if !c.Registry.Current().Migrating() {
		return ""
	}
	return api.MigrationTexts.Text(c.Locale, "maybe-on-apache", nil)
}

// QualifyAbsence adds MaybeOnApache to the reason of a search that found no message.
func (c *Call) QualifyAbsence(answer trail.Answer, reason *string) {
	if why := c.MaybeOnApache(); why != "" && (answer == trail.Nothing || answer == trail.NotRecorded) {
		*reason = strings.TrimSuffix(why+"; "+*reason, "; ")
	}
}
