package site

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestOnlyAStandbyBlocksARemoval(t *testing.T) {
	if got := (*Agent)(nil).ObstaclesTo(&inspect.Removal{}); got != nil {
		t.Errorf("without sites: %+v", got)
	}
	if got := new(Agent).ObstaclesTo(&inspect.Removal{}); len(got) != 1 || got[0].Code != "has-standby" || got[0].Effect != inspect.Blocks {
		t.Errorf("with sites: %+v", got)
	}
}
