package topology

import (
	"fmt"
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
	if _, err := resumed.RemoveGroup("c", 9, true); err == nil {
		t.Error("removed a group that is not retired")
	}
	removed, err := retired.RemoveGroup("c", 9, true)
	want := Retirement{Since: 1, Removed: true, RemovedAt: 9, Forced: true, FromVersion: retired.Version}
	if err != nil || len(removed.Groups)+len(removed.Leaders) != 0 || removed.Retired["c"] != want {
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

func TestRestoredKeepsOnlyWhatDoesNotReferToTheOldNodes(t *testing.T) {
	old := Topology{Version: 9, Leaders: map[string]uint64{"a": 2}, Drained: map[uint64]Drain{1: {Since: 1, By: 4}}}
	if got := old.Restored([]string{"a"}, []uint64{7}).Encode(); string(got) != string(Topology{}.Encode()) {
		t.Errorf("got %s, want the zero topology", got)
	}
	old.Groups = []Group{{Name: "listed", Addrs: map[uint64]string{1: "h:1"}}, {Name: "added", Addrs: map[uint64]string{1: "h:2"}, AddedAt: 3}}
	old.Retired = map[string]Retirement{"b": {Since: 4, Removed: true, RemovedAt: 5, Forced: true}, "added": {Since: 6}}
	want := Topology{Version: 9, Retired: old.Retired,
		Groups: []Group{{Name: "added", InitialMembers: []uint64{7}, Addrs: map[uint64]string{}, AddedAt: 3, Done: true}}}
	if got := old.Restored([]string{"a", "b", "listed"}, []uint64{7}).Encode(); string(got) != string(want.Encode()) {
		t.Errorf("got %s, want %s", got, want.Encode())
	}
}

func TestManyRemovalsKeepTheTopologySmall(t *testing.T) {
	large := Remains{Tags: map[string]map[string]string{}}
	for i := range 1500 {
		large.Tags[fmt.Sprint("company-orders-", i)] = map[string]string{fmt.Sprint("company-billing-", i): "paid || refunded"}
	}
	var p Topology
	for i := range GroupsMax {
		name := fmt.Sprint("g", i)
		p, _ = p.Retire(name, 1).RemoveGroup(name, 2, false)
		p = p.WithRemains(name, large.Bounded())
		if r := p.Retired[name].Remains; r == nil || len(r.Tags) != len(large.Tags) {
			t.Fatalf("removal %d has lost its tags", i)
		}
	}
	if size := len(p.Encode()); size > maxAllRemainsBytes+16<<10 || !p.Retired["g0"].Removed {
		t.Errorf("the topology has %d bytes, and g0 is %+v", size, p.Retired["g0"])
	}
}
