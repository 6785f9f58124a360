package migrate

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Feature returns the migration as an inspect.Feature. Its routes at Apache's name servers rely on every broker group.
func Feature(current func() *registry.State) inspect.Feature {
	return inspect.FeatureFunc(func(*inspect.Removal) []inspect.Obstacle {
		if !current().Migrating() {
			return nil
		}
		return []inspect.Obstacle{inspect.NewObstacle(inspect.Blocks, "migrating")}
	})
}
