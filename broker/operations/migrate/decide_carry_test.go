package migrate

import (
	"math"
	"testing"
	"time"
)

func dues(seconds ...int) (all []int64) {
	for _, s := range seconds {
		all = append(all, after(s).UnixMilli())
	}
	return all
}

func TestLimitsLeaveTimeToStop(t *testing.T) {
	var stream []int // order timeouts of 30 minutes
	for s := 1; s <= 1800; s += 7 {
		stream = append(stream, s)
	}
	at := func(seconds int) int64 { return dues(seconds)[0] }
	levels := func(seconds ...int) remains { return remains{due: timetable{uncancelable: dues(seconds...)}} }
	for name, c := range map[string]struct {
		brokers      []remains
		last, cutoff int // 0 for none
	}{
		"nothing":                      {[]remains{{}}, 0, 0},
		"all far away":                 {[]remains{levels(7200, 601)}, 0, 601},
		"a steady stream":              {[]remains{levels(stream...)}, 1800, 0},
		"a stream and a distant level": {[]remains{levels(append([]int{7200}, stream...)...)}, 1800, 7200},
		"another broker fills the gap": {[]remains{levels(500, 1500), levels(1000)}, 1500, 0},
		"a timer that stays":           {[]remains{{due: timetable{cancelable: dues(590, 1100), uncancelable: dues(700, 1400)}}}, 700, 1400},
		"a pinned message":             {[]remains{{due: timetable{lastPinned: at(5000), uncancelable: dues(3000, 6000)}}}, 5000, 6000},
		"overdue":                      {[]remains{levels(-900, 100)}, 100, 0},
		"an earlier carry":             {[]remains{{due: timetable{firstCopy: at(300), uncancelable: dues(20, 400)}}}, 20, 300},
		"a missed deadline":            {[]remains{{due: timetable{firstCopy: at(-1), uncancelable: dues(400)}}}, 400, 0},
		"a broker still takes sends":   {[]remains{levels(7200), {open: []string{"t"}}}, 0, 0},
	} {
		l := limitsOf(c.brokers, 10*time.Minute, epoch)
		for what, pair := range map[string][2]int64{"last": {l.lastLeft, int64(c.last)}, "cutoff": {l.cutoff, int64(c.cutoff)}} {
			if pair[1] == 0 && pair[0] != 0 || pair[1] != 0 && pair[0] != at(int(pair[1])) {
				t.Errorf("%s: %s is %v, want %d s from now", name, what, time.UnixMilli(pair[0]).Sub(epoch), pair[1])
			}
		}
	}
}

func TestWhatACarryWants(t *testing.T) {
	l := limitsOf([]remains{{due: timetable{uncancelable: dues(500, 2000)}}}, 10*time.Minute, epoch)
	for _, c := range []struct {
		kind     class
		due, now int
		want     bool
	}{
		{uncancelable, 1999, 0, false}, {uncancelable, 2000, 0, true}, {uncancelable, 2000, 1900, true}, {uncancelable, 2000, 2001, false},
		{cancelable, 600, 0, false}, {cancelable, 601, 100, true}, {cancelable, 601, 590, false},
		{pinned, 9000, 0, false}, {stuck, 1, 0, true},
	} {
		if l.wants(c.kind, dues(c.due)[0], after(c.now)) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestLevelDue(t *testing.T) {
	stored, delays := after(-60).UnixMilli(), []time.Duration{time.Hour}
	if due, stuck := levelDue(stored, stored+5000, 1, delays, epoch); due != stored+5000 || stuck {
		t.Errorf("after the level was made longer: %d, %v", due-stored, stuck)
	}
	if due, _ := levelDue(stored, math.MinInt64+7, 1, delays, epoch); due != stored+time.Hour.Milliseconds() {
		t.Errorf("with an address in the index: %d", due-stored)
	}
	if due, stuck := levelDue(stored, stored+5000, 2, delays, epoch); due <= epoch.UnixMilli() || !stuck {
		t.Errorf("after the level was removed: %d, %v", due-stored, stuck)
	}
}

func TestDeadLettersWithAReaderAreNotCopied(t *testing.T) {
	readers := []reader{{name: "refunds"}, {name: "audit"}} // of the dead letters of billing
	for _, c := range []struct {
		readers []reader
		ignore  []string
		want    bool
	}{{nil, nil, true}, {nil, []string{"billing"}, true}, {readers, nil, false}, {readers, []string{"audit"}, false}, {readers, []string{"audit", "refunds"}, true}} {
		if needsCopies(c.readers, c.ignore) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}
