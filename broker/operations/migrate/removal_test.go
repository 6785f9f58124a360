package migrate

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
)

func TestOnlyAMigrationBlocksARemoval(t *testing.T) {
	state := registry.Of(1)
	feature := Feature(func() *registry.State { return state })
	if got := feature.ObstaclesTo(&inspect.Removal{}); got != nil {
		t.Errorf("before a migration: %+v", got)
	}
	state = registry.Of(2, registry.Object{Kind: registry.KindMigration, Name: registry.MigrationName, Spec: []byte("{}")})
	if got := feature.ObstaclesTo(&inspect.Removal{}); len(got) != 1 || got[0].Code != "migrating" || got[0].Effect != inspect.Blocks {
		t.Errorf("during one: %+v", got)
	}
}
