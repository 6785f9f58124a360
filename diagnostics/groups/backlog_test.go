package groups

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestBacklogIncludesOvertakenMessages(t *testing.T) {
	b := Backlog{At: []int64{1, 2, 3}, Messages: make([]int64, 3)}
	b.add(&Snapshot{StepMicros: 1}, &inspect.GroupQueue{ByKey: true, Max: 100, Lag: 99}, []trail.ArrivedStep{{To: 100}},
		[]trail.SettledStep{{AtMicros: 1, From: 99, To: 100, Acknowledged: 1}}, 0)
	if !slices.Equal(b.Messages, []int64{100, 99, 99}) {
		t.Errorf("got %v", b.Messages)
	}
}

func TestBacklogByKeyIsUnknownWithAResetOrAFilter(t *testing.T) {
	for expression, jumped := range map[string]bool{"*": true, "paid": false} {
		b := Backlog{At: []int64{1, 2}, Messages: make([]int64, 2)}
		snap := &Snapshot{StepMicros: 1, Group: inspect.Group{Subscriptions: []inspect.Subscription{{Expression: expression}}}}
		if b.add(snap, &inspect.GroupQueue{ByKey: true, Max: 100}, []trail.ArrivedStep{{To: 100}},
			[]trail.SettledStep{{AtMicros: 1, To: 100, Acknowledged: 1, Jumped: jumped}}, 0) {
			t.Errorf("filter %s: got %v", expression, b.Messages)
		}
	}
}

func TestBacklogHistoryLeavesOutOtherTags(t *testing.T) {
	b := Backlog{At: []int64{1, 2}, Messages: make([]int64, 2)}
	b.add(&Snapshot{StepMicros: 1}, &inspect.GroupQueue{Max: 1000, Lag: 10, Filtered: 990},
		[]trail.ArrivedStep{{To: 500}, {AtMicros: 1, From: 500, To: 1000}}, nil, 0)
	if !slices.Equal(b.Messages, []int64{5, 10}) || !b.Estimated {
		t.Errorf("got %+v", b)
	}
}
