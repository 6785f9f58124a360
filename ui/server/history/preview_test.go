package history

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/diagnostics/preview"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type leaderless struct{ sources.Operator }

func (leaderless) PlanApply(*manage.ApplyDefinitions) ([]manage.Step, error) {
	return nil, errors.New("no leader")
}

func TestPreviewContinuesWithoutALeader(t *testing.T) {
	var p preview.SettingsPreview
	err := addStoredExpiry(leaderless{}, &p, "orders", "1d")
	if err != nil || len(p.Effects) != 1 || p.Effects[0].Code != "now.unknown" || !p.Effects[0].Harmful {
		t.Errorf("got %+v, %v", p.Effects, err)
	}
}
