package site

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// A pair is the reports of east's nodes and west's. At first all have entry 10, east's first node leads, and west is 1 s behind.
type pair struct{ east, west [3]*Report }

func healthyPair() (p pair) {
	for i := range uint64(3) {
		p.east[i], p.west[i] = reportOf("east", i+1, 10), reportOf("west", i+1, 10)
		p.west[i].Groups[0].CompleteUntil = start.UnixMilli() - 1000
	}
	p.east[0].Groups[0].Leads = true
	return p
}

func (p *pair) survey() *Survey {
	s := &Survey{Primary: "east", Standby: "west"}
	for i, r := range append(p.east[:], p.west[:]...) {
		name := []string{"east", "west"}[i/3]
		s.Nodes = append(s.Nodes, &Node{Site: name, Addr: fmt.Sprint(name, i%3+1), Report: r})
	}
	s.summarize()
	return s
}

func (p *pair) standby(change func(*Report)) {
	for _, r := range p.west {
		change(r)
	}
}

func (p *pair) freeze() {
	for _, r := range append(p.east[:], p.west[:]...) {
		r.Groups[0].Frozen = true
	}
}

func hold(r *Report) { r.Held, r.Promised = true, 2 }

func TestConditions(t *testing.T) {
	target := func(s *Survey) error { return s.checkTarget("west") }
	promote := func(s *Survey) error { return s.checkPromote(false) }
	force := func(s *Survey) error { return s.checkPromote(true) }
	cancel := func(s *Survey) error { return s.checkCancel(false) }
	release := func(s *Survey) error { _, err := s.lateHolds(false); return err }
	agree := func(s *Survey) error {
		_, err := s.agree(&Promotion{Epoch: 2, Site: "west"}, s.at("west"), map[string]shard.End{"a": {Index: 10}})
		return err
	}
	empty := func(r *Report) { r.Groups[0] = Group{Name: "a"} }
	for name, x := range map[string]struct {
		check func(*Survey) error
		setUp func(*pair)
		want  string // part of the error, or empty
	}{
		"a majority responds":       {target, func(p *pair) { p.west[0] = nil }, ""},
		"one node at two addresses": {target, func(p *pair) { p.west[0], p.west[1] = nil, p.west[2] }, "a majority"},

		"switch":                  {(*Survey).checkSwitch, func(*pair) {}, ""},
		"switch without a leader": {(*Survey).checkSwitch, func(p *pair) { p.east[0] = nil }, "needs a leader"},
		"switch to an empty site": {(*Survey).checkSwitch, func(p *pair) { p.standby(empty) }, "does not have every"},
		"switch far behind":       {(*Survey).checkSwitch, func(p *pair) { p.west[0].Now += 10_000 }, "11s behind"},
		"switch during promote":   {(*Survey).checkSwitch, func(p *pair) { hold(p.west[1]) }, "interrupted"},
		"switch resumed late":     {(*Survey).checkSwitch, func(p *pair) { p.freeze(); hold(p.west[1]); p.west[0].Now += 10_000 }, ""},

		"drained":              {(*Survey).drained, (*pair).freeze, ""},
		"thawed at the leader": {(*Survey).drained, func(p *pair) { p.freeze(); p.east[0].Groups[0].Frozen = false }, "not confirmed"},
		"an entry is missing":  {(*Survey).drained, func(p *pair) { p.freeze(); p.east[0].Groups[0].Index++ }, "entry 11"},
		"held at an election":  {(*Survey).drained, func(p *pair) { p.freeze(); p.standby(hold); p.east[0].Groups[0].Index++ }, ""},
		"held at an older freeze": {(*Survey).drained, func(p *pair) {
			p.freeze()
			p.standby(hold)
			p.east[0].Groups[0].End = shard.End{Index: 12, Term: 1, Micros: 1}
		}, "entry 12"},

		"promote":               {promote, func(p *pair) { p.east[0], p.east[1] = nil, nil }, ""},
		"promote beside east":   {promote, func(*pair) {}, "add --force"},
		"promote an empty site": {promote, func(p *pair) { p.east = [3]*Report{}; p.standby(empty) }, "not copied"},
		"force an empty site":   {force, func(p *pair) { p.standby(empty) }, ""},
		"force without origin":  {force, func(p *pair) { p.standby(func(r *Report) { r.Origin = 0 }) }, "not copied"},

		"a majority agrees":       {agree, func(p *pair) { p.standby(hold); p.west[2].Groups[0].Index-- }, ""},
		"one node is ahead":       {agree, func(p *pair) { p.standby(hold); p.west[2].Groups[0].Index++ }, "too few"},
		"the longest log is gone": {agree, func(p *pair) { p.standby(func(r *Report) { hold(r); r.Groups[0].Index-- }) }, "too few"},
		"overtaken":               {agree, func(p *pair) { hold(p.west[0]); hold(p.west[1]); p.west[1].Promised++ }, "intervened"},

		"cancel with all nodes":    {cancel, func(p *pair) { p.standby(hold) }, ""},
		"cancel with most free":    {cancel, func(p *pair) { p.west[0] = nil }, ""},
		"cancel a possible winner": {cancel, func(p *pair) { p.west[0] = nil; hold(p.west[1]) }, "may already be promoted"},

		"release a late hold":       {release, func(p *pair) { promoted(p.west[0], 1); hold(p.west[1]) }, ""},
		"release a possible winner": {release, func(p *pair) { promoted(p.west[0], 1); hold(p.west[1]); p.west[2] = nil }, "may have promoted"},
	} {
		p := healthyPair()
		x.setUp(&p)
		if err := x.check(p.survey()); (err == nil) != (x.want == "") || err != nil && !strings.Contains(err.Error(), x.want) {
			t.Errorf("%s: got %v, want %q", name, err, x.want)
		}
	}
}

func TestNextEpochIsUnused(t *testing.T) {
	p := healthyPair()
	hold(p.west[1])
	promised := p.survey().nextEpoch()
	p.east[2].Groups[0].Term = 5*termsPerEpoch + 1 // as after a restore from a promoted site's backup
	if used := p.survey().nextEpoch(); promised != 3 || used != 6 {
		t.Errorf("got %d and %d", promised, used)
	}
}

func TestChoiceOfTail(t *testing.T) {
	p := healthyPair()
	promoted(p.west[0], 2).History[0].Ends = map[string]shard.End{"a": {Index: 10}}
	s := p.survey()
	tail := func(epoch, term, first, last uint64) []Tail {
		return []Tail{{Epoch: epoch, Group: "a", Term: term, First: first, Last: last}}
	}
	for name, x := range map[string]struct {
		east [3][]Tail
		best string
		gaps int
	}{
		"the highest term":       {[3][]Tail{tail(2, 1, 11, 90), tail(2, 2, 11, 20), tail(2, 1, 11, 30)}, "east2", 0},
		"then the longest":       {[3][]Tail{tail(2, 2, 11, 20), nil, tail(2, 2, 15, 30)}, "east3", 0},
		"then the least trimmed": {[3][]Tail{tail(2, 2, 15, 30), tail(2, 2, 11, 30), nil}, "east2", 0},
		"an abandoned attempt":   {[3][]Tail{tail(2, 1, 11, 20), tail(1, 1, 11, 30), nil}, "east2", 0},
		"a minority":             {[3][]Tail{tail(2, 1, 11, 20), tail(3, 1, 11, 30), nil}, "east1", 1},
	} {
		l, err := s.loss(s.History.selected(0), map[*Node][]Tail{s.Nodes[0]: x.east[0], s.Nodes[1]: x.east[1], s.Nodes[2]: x.east[2]})
		if must(t, err); l.tails["a"][0].addr != x.best || len(l.Gaps) != x.gaps {
			t.Errorf("%s: got %s, with the gaps %q", name, l.tails["a"][0].addr, l.Gaps)
		}
	}
	if _, err := s.loss(s.History.selected(0), map[*Node][]Tail{s.Nodes[3]: tail(2, 1, 11, 10)}); err == nil {
		t.Error("the promoted site's own tail passes for the old site's")
	}
}
