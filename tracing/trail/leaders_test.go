package trail

import (
	"reflect"
	"testing"
)

func change(at int64, node, state string, term uint64) Event {
	return Event{AtMicros: at, Kind: KindLeaderChange, Node: node,
		Detail: LeaderChange("broker-a", state, "", term)}
}

func TestLeaderships(t *testing.T) {
	changes := []Event{
		change(100, "a", StateLeads, 2),
		change(110, "b", StateFollows, 2),
		change(150, "c", StateNoLeader, 2), // a partitioned follower does not end the leadership
		change(160, "c", StateFollows, 2),
		change(300, "a", StateStops, 2), // an orderly transfer
		change(310, "b", StateLeads, 3),
		change(500, "c", StateNoLeader, 3), // b died
		change(520, "a", StateLeads, 5),    // term 4 had no leader
		change(530, "a", StateLeads, 5),    // a duplicate event
		change(700, "c", StateLeads, 6),    // a was frozen
		change(900, "a", StateStops, 5),    // a resumed
		{AtMicros: 950, Kind: KindLeaderChange, Node: "x", Detail: LeaderChange("broker-b", StateLeads, "", 9)},
		{AtMicros: 960, Kind: KindLeaderChange, Node: "x", Text: "from an older version"},
	}
	last := func(l *Leadership, next int64) int64 {
		if l.Term == 3 && next == 520 {
			return 480
		}
		return 0
	}
	want := []Leadership{
		{"broker-a", 2, "a", 100, 300, true, 10},
		{"broker-a", 3, "b", 310, 480, false, 40},
		{"broker-a", 5, "a", 520, 700, true, 0},
		{"broker-a", 6, "c", 700, 0, false, 0},
	}
	if got := Leaderships("broker-a", changes, last); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	nothing := func(*Leadership, int64) int64 { return 0 }
	if got := Leaderships("broker-a", changes, nothing); got[1].ToMicros != 500 || got[1].GapMicros != 20 {
		t.Errorf("without messages, want the term to end when a follower noticed; got %+v", got[1])
	}
	if got := Leaderships("broker-z", changes, nothing); got == nil || len(got) != 0 {
		t.Errorf("%+v", got)
	}
}
