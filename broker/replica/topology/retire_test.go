package topology

import (
	"testing"
)

var twoGroups = Cluster{Nodes: []uint64{1, 2, 3}, Groups: []string{"a", "b"}}

func onPort(name, port string) Group {
	return Group{Name: name, InitialMembers: []uint64{1},
		Addrs: map[uint64]string{1: "10.0.0.1:" + port, 2: "10.0.0.2:" + port, 3: "node3:" + port}}
}

func TestGroupsDoNotShareAPort(t *testing.T) {
	p, _ := Topology{}.AddGroup(twoGroups, onPort("c", "31"))
	if _, err := p.AddGroup(twoGroups, onPort("d", "31")); err == nil {
		t.Error("two groups got one port")
	}
	p, err := p.AddGroup(twoGroups, onPort("d", "41"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.SetAddr(twoGroups, "d", 3, "10.0.0.3:31"); err == nil {
		t.Error("a group got the port on which another listens by name")
	}
}

func TestNodesThatLeftDoNotCountAsDrained(t *testing.T) {
	p := Topology{Drained: map[uint64]Drain{4: {}, 5: {}}}
	for _, id := range twoGroups.Nodes {
		var err error
		if p, err = p.Drain(twoGroups, id, 0, 1); (err != nil) != (id == 3) {
			t.Errorf("draining node %d: %v", id, err)
		}
	}
}

func TestRetireAndRemove(t *testing.T) {
	p, _ := Topology{}.AddGroup(twoGroups, onPort("c", "31"))
	for name, want := range map[string]bool{"a": false, "b": true, "c": true, "x": false} {
		if err := p.CheckRetirable(twoGroups, name); (err == nil) != want {
			t.Errorf("retiring %s: %v", name, err)
		}
	}
	retired := p.Retire("c", 1).Retire("c", 2)
	resumed, _ := retired.Unretire("c")
	if _, err := resumed.RemoveGroup("c"); err == nil {
		t.Error("removed a group that is not retired")
	}
	removed, err := retired.RemoveGroup("c")
	if err != nil || len(removed.Groups)+len(removed.Leaders) != 0 || removed.Retired["c"] != (Retirement{1, true}) {
		t.Fatalf("%+v, %v", removed, err)
	}
	if _, ok := retired.Group("c"); !ok || retired.Retired["c"].Removed {
		t.Errorf("the earlier version changed: %+v", retired)
	}
	if _, err := removed.Unretire("c"); err == nil {
		t.Error("resumed a removed group")
	}
	if _, err := removed.AddGroup(twoGroups, onPort("c", "31")); err == nil {
		t.Error("reused the name of a removed group")
	}
}
