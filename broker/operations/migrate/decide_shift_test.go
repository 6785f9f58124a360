package migrate

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestPlanShift(t *testing.T) {
	type step = inspect.MigrationStep
	moved, ordered := topic{Share: 100, Target: 100, Listed: true}, topic{Share: 100, Target: 100, Listed: true, Ordered: true}
	for name, c := range map[string]struct {
		before topic
		step
		facts       shiftFacts
		code, phase string
		target      int
	}{
		"all":               {topic{}, step{Step: "shift"}, shiftFacts{orderKnown: true}, "shift-all", preparing, 100},
		"a share":           {topic{}, step{Step: "shift", Share: 20}, shiftFacts{orderKnown: true}, "shift-share", preparing, 20},
		"unknown order":     {topic{}, step{Step: "shift"}, shiftFacts{}, "order-unknown!", "", 0},
		"stated order":      {topic{}, step{Step: "shift", Ordered: new(true)}, shiftFacts{}, "pause-limit", preparing, 100},
		"version 4":         {topic{}, step{Step: "shift", Ordered: new(true)}, shiftFacts{narrow: "old"}, "narrow", preparing, 100},
		"an ordered share":  {topic{}, step{Step: "shift", Share: 20}, shiftFacts{ordered: true, orderKnown: true}, "ordered-share!", "", 0},
		"a short pause":     {topic{}, step{Step: "shift", Ordered: new(true), MaxPauseMillis: 44_000}, shiftFacts{}, "pause-too-short!", "", 0},
		"a change of order": {moved, step{Step: "shift", Ordered: new(true)}, shiftFacts{}, "order-fixed!", "", 0},
		"again":             {ordered, step{Step: "shift"}, shiftFacts{}, "keep", opening, 100},
		"reopened by hand":  {ordered, step{Step: "shift"}, shiftFacts{writable: true}, "pause-limit", preparing, 100},
		"running":           {topic{Phase: announcing, Target: 100}, step{Step: "shift"}, shiftFacts{}, "resume", announcing, 100},
		"canceled":          {topic{Phase: announcing, Target: 100}, step{Step: "back"}, shiftFacts{}, "keep", opening, 0},
		"back":              {moved, step{Step: "back"}, shiftFacts{}, "back", opening, 0},
		"back in order":     {ordered, step{Step: "back"}, shiftFacts{}, "pause-limit", pausing, 0},
		"never shifted":     {topic{}, step{Step: "back"}, shiftFacts{}, "unchanged", "", 0},
	} {
		c.facts.queues, c.facts.available = 4, map[string]int32{"a": 4}
		got, notes, err := planShift(c.before, &c.step, &source{Poll: DefaultPoll}, &c.facts, epoch)
		if err != nil {
			got, notes = topic{}, []note{noteOf(err)}
		}
		if codes(notes) != c.code || got.Phase != c.phase || got.Target != c.target {
			t.Errorf("%s: got %s and %+v", name, codes(notes), got)
		}
	}
}

func TestAPauseIsGivenUpAtItsLimit(t *testing.T) {
	paused := topic{Ordered: true, Target: 100, Phase: pausing, Began: epoch, MaxPause: time.Minute}
	narrow := paused
	narrow.Narrow = "old"
	if paused.advance(opening, blocker("unreachable"), after(60)); paused.Phase != pausing {
		t.Errorf("at the limit: %+v", paused)
	}
	if paused.advance(opening, errOverdue, after(61)); paused.Phase != opening || paused.Target != 0 || paused.Outcome.Values["reason"] != "unreachable" {
		t.Errorf("after the limit: %+v", paused)
	}
	if narrow.advance(opening, blocker("unreachable"), after(900)); narrow.Phase != pausing {
		t.Errorf("a topic that cannot reopen: %+v", narrow)
	}
	if narrow.advance(opening, nil, after(901)); narrow.Phase != opening || narrow.Share != 100 {
		t.Errorf("after the pause: %+v", narrow)
	}
}
