package site

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

var start = time.UnixMilli(1_800_000_000_000)

const origin = 77

func otherSite(name string) string { return map[string]string{"east": "west", "west": "east"}[name] }

func configOf(name string, id uint64) *Config {
	c := &Config{Cluster: "c", Name: name, Peer: otherSite(name), Members: []uint64{1, 2, 3}, Keys: []string{"k"}, Node: id, MetaGroup: "a"}
	for _, id := range c.Members {
		c.Nodes, c.PeerNodes = append(c.Nodes, NodeConfig{ID: id, Broker: fmt.Sprint(name, id)}), append(c.PeerNodes, fmt.Sprint(c.Peer, id))
	}
	return c
}

// reportOf returns the report of a node in epoch 0, in which east is the primary. Its log ends with an entry of term 1.
func reportOf(name string, id, index uint64) *Report {
	return &Report{Cluster: "c", Origin: origin, Keys: []string{"k"}, Site: name, Peer: otherSite(name), Node: id, Members: []uint64{1, 2, 3},
		Now: start.UnixMilli(), Standby: name == "west", Groups: []Group{{Name: "a", End: shard.End{Index: index, Term: 1}}}}
}

func leaderOf(id, index uint64) *Report {
	r := reportOf("east", id, index)
	r.Groups[0].Leads = true
	return r
}

// promoted moves r into an epoch in which west is the primary.
func promoted(r *Report, epoch uint64) *Report {
	r.Epoch, r.History, r.Standby = epoch, History{{Epoch: epoch, Site: "west", Forced: true}}, r.Site == "east"
	return r
}

// A fixture is a started Role that records its effects.
type fixture struct {
	*Role
	effects []string
	saved   state
	diskErr error
}

func (f *fixture) StopServing()   { f.effects = append(f.effects, "stop") }
func (f *fixture) Restart(string) { f.effects = append(f.effects, "restart") }

func started(name string, id uint64) *fixture {
	f := &fixture{}
	f.Role = newRole(configOf(name, id), state{Site: name, Standby: name == "west", Origin: origin, Groups: []string{"a"}}, func(s *state) error {
		if f.effects = append(f.effects, "save"); f.diskErr == nil {
			f.saved = *s
		}
		return f.diskErr
	}, f, start)
	f.settle()
	f.Start()
	f.effects = nil
	return f
}

func (f *fixture) peer(addr string) *Peer {
	return f.peers[slices.IndexFunc(f.peers, func(p *Peer) bool { return p.Addr == addr })]
}

func (f *fixture) hear(r *Report, after time.Duration) error {
	return f.Observe(f.peer(fmt.Sprint(r.Site, r.Node)), r, nil, start.Add(after), MetaLog{Born: origin, LastIndex: 1})
}

func TestAdoptingAPromotion(t *testing.T) {
	for name, x := range map[string]struct {
		site    string
		diskErr error
		want    []string
	}{
		"a primary stops serving first":            {"east", nil, []string{"stop", "save", "restart"}},
		"a primary restarts despite its disk":      {"east", errors.New("full"), []string{"stop", "save", "restart"}},
		"a standby saves its promotion":            {"west", nil, []string{"save", "restart"}},
		"a standby is not promoted without saving": {"west", errors.New("full"), []string{"save"}},
	} {
		f := started(x.site, 1)
		f.diskErr = x.diskErr
		if err := f.hear(promoted(reportOf("west", 2, 5), 1), 0); !errors.Is(err, x.diskErr) || !slices.Equal(f.effects, x.want) {
			t.Errorf("%s: %v, with the effects %v", name, err, f.effects)
		}
		if x.diskErr == nil && (f.Ready() || f.saved.Standby != (x.site == "east") || f.saved.Promised != 1) {
			t.Errorf("%s: ready is %t, with the state %+v", name, f.Ready(), f.saved)
		}
	}
}

func TestAPromotionOfAnotherClusterIsIgnored(t *testing.T) {
	for name, spoil := range map[string]func(*Report){
		"cluster":    func(r *Report) { r.Cluster = "other" },
		"key":        func(r *Report) { r.Keys = []string{"other"} },
		"peer":       func(r *Report) { r.Peer = "north" },
		"origin":     func(r *Report) { r.Origin++ },
		"no log":     func(r *Report) { r.Origin = 0 },
		"meta group": func(r *Report) { r.Groups[0].Name = "b" },
	} {
		f, r := started("east", 1), promoted(reportOf("west", 2, 5), 1)
		if spoil(r); f.hear(r, 0) == nil || len(f.effects) > 0 {
			t.Errorf("%s: accepted, with the effects %v", name, f.effects)
		}
	}
}

func TestSteps(t *testing.T) {
	f := started("west", 1)
	promote := func(epoch uint64, site string) Change {
		return Change{Step: stepPromote, History: History{{Epoch: epoch, Site: site}}}
	}
	for i, x := range []struct {
		Change
		ok bool
	}{
		{promote(1, "west"), false}, // not held
		{Change{Step: stepHold, Epoch: 1, From: 7}, false},
		{Change{Step: stepHold, Epoch: 1}, true},
		{Change{Step: stepHold, Epoch: 1}, false}, // a second command
		{Change{Step: stepRelease, Epoch: 2}, true},
		{promote(1, "west"), false},
		{promote(2, "west"), false},
		{Change{Step: stepHold, Epoch: 3}, true},
		{Change{Step: stepRelease, Epoch: 2}, false}, // arrives late
		{promote(3, "east"), false},
		{promote(3, "west"), true},
		{Change{Step: stepRelease, Epoch: 4}, false},
	} {
		if err := f.Step(x.Change); (err == nil) != x.ok {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	if f.saved.Standby || f.saved.Held || f.saved.History.Latest().Epoch != 3 {
		t.Errorf("saved %+v", f.saved)
	}
	if started("east", 1).Step(Change{Step: stepHold, Epoch: 1}) == nil {
		t.Error("a primary was held")
	}
}

func TestAHeldNodeIgnoresAnEarlierPromotionUntilReleased(t *testing.T) {
	f := started("west", 1)
	must(t, f.Step(Change{Step: stepHold, Epoch: 2}))
	if must(t, f.hear(promoted(reportOf("west", 2, 5), 1), 0)); !f.Ready() {
		t.Fatal("adopted while held")
	}
	must(t, f.Step(Change{Step: stepRelease, Epoch: 3}))
	if must(t, f.hear(promoted(reportOf("west", 2, 5), 1), 0)); f.Ready() || f.saved.Promised != 3 {
		t.Errorf("saved %+v", f.saved)
	}
}

func TestAPrimaryIsConfirmedByAMajorityOfTheStandby(t *testing.T) {
	f := started("east", 1)
	must(t, f.hear(reportOf("west", 1, 5), 9*time.Second))
	if got := f.unconfirmedSince(start.Add(10 * time.Second)); got != start.UnixMilli() {
		t.Errorf("with one node: %d", got)
	}
	must(t, f.hear(reportOf("west", 2, 5), 7*time.Second))
	if a, b := f.unconfirmedSince(start.Add(10*time.Second)), f.unconfirmedSince(start.Add(13*time.Second)); a != 0 || b != start.UnixMilli()+7000 {
		t.Errorf("with two nodes: %d, then %d", a, b)
	}
}

func TestPlacementAfterSeveralPromotions(t *testing.T) {
	ends := func(index uint64) map[string]shard.End {
		return map[string]shard.End{"a": {Index: index, Pos: int64(index) * 10}}
	}
	f := started("west", 1)
	f.state.Standby, f.state.History = false, History{{Epoch: 1, Site: "west", Forced: true, Ends: ends(50)},
		{Epoch: 2, Site: "east", Forced: true, Ends: ends(40)}, {Epoch: 4, Site: "west", Ends: ends(90), Members: []uint64{2, 3}}}
	f.settle()
	p := f.placement("a", []uint64{9})
	if p.Mirror || !slices.Equal(p.Voters, []uint64{2, 3}) || len(p.Epoch.Forced) != 2 || p.Epoch.Start.Index != 90 {
		t.Errorf("got %+v", p)
	}
	for term, want := range map[uint64]uint64{7: 40, termsPerEpoch + 1: 40, 2*termsPerEpoch + 1: 90} {
		if got := p.Epoch.Fork(term).Index; got != want {
			t.Errorf("a log of term %d is cut at %d, want %d", term, got, want)
		}
	}
	if added := f.placement("b", []uint64{9}); !slices.Equal(added.Voters, []uint64{9}) {
		t.Errorf("a broker group that was added later has the voters %v", added.Voters)
	}
}
