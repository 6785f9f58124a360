package consumption

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/ui/server/cached"
)

func TestWorstIncludesOldestBacklog(t *testing.T) {
	var groups []inspect.Group
	for i := range 100 {
		groups = append(groups,
			inspect.Group{Name: fmt.Sprint("busy", i), LagMessages: int64(1000 + i), OldestWaiting: int64(500 + i)})
	}
	groups = append(groups, inspect.Group{Name: "still", LagMessages: 1, OldestWaiting: 3}, inspect.Group{Name: "idle"})
	got := Worst(groups)
	if len(got) != 2*cached.MaxWorst || got[0].Name != "busy99" || got[len(got)-1].Name != "still" {
		t.Errorf("%d groups, from %s to %s", len(got), got[0].Name, got[len(got)-1].Name)
	}
}
