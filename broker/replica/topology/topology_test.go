package topology

import (
	"strings"
	"testing"
)

var three = Cluster{Nodes: []uint64{1, 2, 3}, Groups: []string{"broker-a", "broker-b", "broker-c"}}

func added() Group {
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
	p, err := Topology{}.AddGroup(three, added())
	p = must(t, p, err)
	if g, ok := p.Group("broker-d"); !ok || len(g.InitialMembers) != 3 || p.Version != 1 || p.Leaders["broker-d"] != 1 {
		t.Fatalf("%+v", p)
	}
	again, err := p.AddGroup(three, added())
	again = must(t, again, err)
	if again.Version != p.Version {
		t.Fatal("adding the same group again changed the version")
	}
	other := added()
	other.InitialMembers = []uint64{1, 2}
	if _, err := p.AddGroup(three, other); err == nil || !strings.Contains(err.Error(), "with initial members [1 2 3]") {
		t.Fatalf("a different group with the same name: %v", err)
	}
}

func TestRefusalsNameValueAndWhatIsPossible(t *testing.T) {
	group := func(change func(*Group)) error {
		g := added()
		change(&g)
		_, err := Topology{}.AddGroup(three, g)
		return err
	}
	drained := must2(Topology{}.Drain(three, 2, 0, 1))
	second := must2(drained.Drain(three, 3, 0, 1))
	for want, err := range map[string]error{
		`"a b": must contain only letters, digits`: group(func(g *Group) { g.Name = "a b" }),
		"101 bytes, must have 1 to 100":            group(func(g *Group) { g.Name = strings.Repeat("x", 101) }),
		"already exists":                           group(func(g *Group) { g.Name = "broker-a" }),
		"node 9 is not in the cluster":             group(func(g *Group) { g.InitialMembers = []uint64{1, 9} }),
		"node 1 is listed twice":                   group(func(g *Group) { g.InitialMembers = []uint64{1, 1} }),
		"no nodes given":                           group(func(g *Group) { g.InitialMembers = nil }),
		`"here" is not ip:port`:                    group(func(g *Group) { g.Addrs[2] = "here" }),
		"node 2 is drained":                        second2(drained.Lead(three, "broker-a", 2)),
		`"broker-x" is not in this`:                second2(drained.Lead(three, "broker-x", 1)),
		"node 1: it is the last undrained":         second2(second.Drain(three, 1, 0, 1)),
		"node 2 is drained and cannot take over":   second2(drained.Drain(three, 1, 2, 1)),
		"cannot take over its own":                 second2(drained.Drain(three, 1, 1, 1)),
		"node 7 is not in the cluster, ":           second2(drained.Undrain(three, 7)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

func must2(p Topology, err error) Topology {
	if err != nil {
		panic(err)
	}
	return p
}

func second2(_ Topology, err error) error { return err }

func TestDrainedNodeLeadsNothing(t *testing.T) {
	p := must2(Topology{}.Drain(three, 2, 0, 1))
	if got := p.Leader([]uint64{1, 2, 3}, 2, 3, 1); got != 3 {
		t.Errorf("Leader = %d, want 3", got)
	}
	if got := p.Leader([]uint64{2}, 2, 1); got != 0 {
		t.Errorf("Leader = %d for a group on the drained node only, want 0", got)
	}
	p = must2(p.Undrain(three, 2))
	if got := p.Leader([]uint64{1, 2, 3}, 2, 3); got != 2 {
		t.Errorf("Leader after Undrain = %d, want 2", got)
	}
}

// Methods return a modified copy and leave the receiver unchanged, because other goroutines may be reading it.
func TestPlanIsAValue(t *testing.T) {
	p := must2(must2(Topology{}.AddGroup(three, added())).Drain(three, 3, 0, 1))
	before := string(p.Encode())
	_ = must2(p.SetAddr(three, "broker-d", 2, "10.0.0.9:9"))
	_ = must2(p.Lead(three, "broker-d", 2))
	_, _ = p.GroupDone("broker-d"), p.DrainDone(3)
	_ = must2(p.Undrain(three, 3))
	if got := string(p.Encode()); got != before {
		t.Fatalf("%s became %s", before, got)
	}
	if back, err := Parse(p.Encode()); err != nil || string(back.Encode()) != before {
		t.Fatalf("%+v %v", back, err)
	}
}
