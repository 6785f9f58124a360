package offset

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// The table holds at most Max offsets across all groups. Existing offsets can still be updated at the limit.
func TestOffsetsAreBounded(t *testing.T) {
	table := New()
	for i := range int32(Max - 1) { // fill the map directly, which is faster than Apply
		table.slots[Key{"many", "t", i}] = nil
	}
	table.Apply(&entry.Offset{Group: "g", Topic: "t", QueueID: 7, Offset: 1})
	if !table.CanCommit(Key{"g", "t", 7}) {
		t.Error("CanCommit = false for an existing offset")
	}
	if table.CanCommit(Key{"other", "t", 7}) {
		t.Error("CanCommit = true for a new offset in a full table")
	}
	table.DropGroup("g")
	if !table.CanCommit(Key{"other", "t", 7}) {
		t.Error("CanCommit = false after a group was deleted")
	}
}

// Committing the same offset again, which the official clients do every few seconds, does not count as a change.
func TestChangedAt(t *testing.T) {
	k := Key{"g", "orders", 0}
	at := func(offset, micros int64) *entry.Offset {
		return &entry.Offset{Group: k.Group, Topic: k.Topic, Offset: offset, AtMicros: micros}
	}
	table := New()
	for _, step := range []struct {
		what string
		do   func()
		want int64
	}{
		{"no commit", func() {}, 0},
		{"first commit staged", func() { table.Stage(at(0, 5)) }, 5},
		{"first commit applied", func() { table.Apply(at(0, 5)) }, 5},
		{"same offset applied again", func() { table.Apply(at(0, 6)) }, 5},
		{"same offset staged and applied", func() { table.Stage(at(0, 7)); table.Apply(at(0, 7)) }, 5},
		{"new offset staged", func() { table.Stage(at(3, 8)) }, 8},
		{"new offset applied", func() { table.Apply(at(3, 8)) }, 8},
		{"moved back", func() { table.Apply(at(1, 9)) }, 9},
		{"same offset after moving back", func() { table.Apply(at(1, 10)) }, 9},
		{"group deleted", func() { table.DropGroup(k.Group) }, 0},
	} {
		step.do()
		if got := table.ChangedAt(k); got != step.want {
			t.Errorf("%s: ChangedAt = %d, want %d", step.what, got, step.want)
		}
	}
	if len(table.slots) != 0 {
		t.Errorf("change times of a deleted group remain: %v", table.slots)
	}
}

func TestByTopicMatchesGroupsInTopic(t *testing.T) {
	table := New()
	for i := range int32(200) {
		table.Apply(&entry.Offset{Group: string(rune('a' + i%7)), Topic: string(rune('A' + i%5)), QueueID: i % 3})
	}
	all := table.ByTopic()
	for topic, groups := range all {
		one := table.GroupsInTopic(topic)
		slices.Sort(groups)
		slices.Sort(one)
		if len(one) != 7 || !slices.Equal(one, groups) {
			t.Errorf("%s: ByTopic has %v and GroupsInTopic has %v, want the same 7 groups", topic, groups, one)
		}
	}
	if len(all) != 5 {
		t.Errorf("got %d topics, want 5", len(all))
	}
}
