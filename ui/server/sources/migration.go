package sources

import (
	"context"

	"github.com/contrailmq/contrail/ui/api"
)

// Migration moves clients from an Apache RocketMQ cluster to this one.
type Migration interface {
	Status() (*api.Migration, error)
	// Step plans a step. If apply is set and the plan is not blocked, it also starts the step on behalf of a user.
	Step(ctx context.Context, step *api.MigrationStep, apply bool, by string) (*api.MigrationPlan, error)
}
