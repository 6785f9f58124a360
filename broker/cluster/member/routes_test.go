package member

import (
	"testing"

	"github.com/contrailmq/contrail/broker/cluster/groups"
)

func TestMissingRoutesOfASingleNode(t *testing.T) {
	routed := false
	m := &Member{Groups: &groups.Set{}, Routes: func(_, _ string) bool { return routed }}
	for _, step := range []struct {
		name    string
		do      func()
		missing bool
	}{
		{"only the name server runs", func() {}, true},
		{"the broker recovers its log", func() { m.Groups.Add(&groups.Replica{Name: "broker-a"}) }, true},
		{"it has registered", func() { routed = true }, false},
		{"a started node serves queries even if it is not in the routes", func() { routed = false; m.Groups.Started.Store(true) }, false},
	} {
		step.do()
		if why := m.MissingRoutes(); (why != "") != step.missing {
			t.Errorf("%s: got %q", step.name, why)
		}
	}
}
