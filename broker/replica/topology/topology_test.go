package topology

import (
	"strings"
	"testing"
)

var threeNodes = Cluster{Nodes: []uint64{1, 2, 3}, Groups: []string{"broker-a", "broker-b", "broker-c"}}

func newGroup() Group {
	return Group{Name: "broker-d", InitialMembers: []uint64{1, 2, 3},
		Addrs: map[uint64]string{1: "10.0.0.1:1", 2: "10.0.0.2:1", 3: "10.0.0.3:1"}}
}

func must(t *testing.T, p Topology, err error) Topology {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestGroupIsAddedOnce(t *testing.T) {
	p, err := Topology{}.AddGroup(threeNodes, newGroup())
	p = must(t, p, err)
	if g, ok := p.Group("broker-d"); !ok || len(g.InitialMembers) != 3 || p.Version != 1 || p.Leaders["broker-d"] != 1 {
		t.Fatalf("%+v", p)
	}
	again, err := p.AddGroup(threeNodes, newGroup())
	again = must(t, again, err)
	if again.Version != p.Version {
		t.Fatal("adding the same group again changed the version")
	}
	other := newGroup()
	other.InitialMembers = []uint64{1, 2}
	if _, err := p.AddGroup(threeNodes, other); err == nil || !strings.Contains(err.Error(), "with initial members [1 2 3]") {
		t.Fatalf("a different group with the same name: %v", err)
	}
}

func TestErrorMessages(t *testing.T) {
	group := func(change func(*Group)) error {
		g := newGroup()
		change(&g)
		_, err := Topology{}.AddGroup(threeNodes, g)
		return err
	}
	drained := mustOK(Topology{}.Drain(threeNodes, 2, 0, 1))
	second := mustOK(drained.Drain(threeNodes, 3, 0, 1))
	for want, err := range map[string]error{
		`"a b": must contain only letters, digits`: group(func(g *Group) { g.Name = "a b" }),
		"101 bytes, must have 1 to 100":            group(func(g *Group) { g.Name = strings.Repeat("x", 101) }),
		"already exists":                           group(func(g *Group) { g.Name = "broker-a" }),
		"node 9 is not in the cluster":             group(func(g *Group) { g.InitialMembers = []uint64{1, 9} }),
		"node 1 is listed twice":                   group(func(g *Group) { g.InitialMembers = []uint64{1, 1} }),
		"no nodes given":                           group(func(g *Group) { g.InitialMembers = nil }),
		`"here" is not ip:port`:                    group(func(g *Group) { g.Addrs[2] = "here" }),
		"node 2 is drained":                        errorOf(drained.Lead(threeNodes, "broker-a", 2)),
		`"broker-x" is not in this`:                errorOf(drained.Lead(threeNodes, "broker-x", 1)),
		"node 1: it is the last undrained":         errorOf(second.Drain(threeNodes, 1, 0, 1)),
		"node 2 is drained and cannot take over":   errorOf(drained.Drain(threeNodes, 1, 2, 1)),
		"cannot take over its own":                 errorOf(drained.Drain(threeNodes, 1, 1, 1)),
		"node 7 is not in the cluster, ":           errorOf(drained.Undrain(threeNodes, 7)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

func mustOK(p Topology, err error) Topology {
	if err != nil {
		panic(err)
	}
	return p
}

func errorOf(_ Topology, err error) error { return err }

func TestReplacementFollowsTheChain(t *testing.T) {
	p := mustOK(mustOK(Topology{}.Drain(threeNodes, 1, 2, 1)).Drain(threeNodes, 2, 3, 1))
	if got := []uint64{p.Replacement(1), p.Replacement(2), p.Replacement(3)}; got[0] != 3 || got[1] != 3 || got[2] != 0 {
		t.Errorf("replacements = %v, want 3, 3 and none", got)
	}
	if got := mustOK(p.Undrain(threeNodes, 2)).Replacement(1); got != 2 {
		t.Errorf("after Undrain, the replacement is %d, want 2", got)
	}
}

// Methods return a modified copy and leave the receiver unchanged, because other goroutines may be reading it.
func TestTopologyIsImmutable(t *testing.T) {
	p := mustOK(mustOK(Topology{}.AddGroup(threeNodes, newGroup())).Drain(threeNodes, 3, 0, 1))
	before := string(p.Encode())
	_ = mustOK(p.SetAddr(threeNodes, "broker-d", 2, "10.0.0.9:9"))
	_ = mustOK(p.Lead(threeNodes, "broker-d", 2))
	_, _ = p.GroupDone("broker-d"), p.DrainDone(3)
	_ = mustOK(p.Undrain(threeNodes, 3))
	if got := string(p.Encode()); got != before {
		t.Fatalf("%s became %s", before, got)
	}
	if back, err := Parse(p.Encode()); err != nil || string(back.Encode()) != before {
		t.Fatalf("%+v %v", back, err)
	}
}
