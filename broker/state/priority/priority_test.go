package priority

import (
	"slices"
	"testing"
)

func TestQueue(t *testing.T) {
	for value, want := range map[string]int32{"0": 0, "2": 2, "3": 3, "4": 3, "2147483647": 3} {
		if got := Queue(Parse([]byte(value)), 4); got != want {
			t.Errorf("queue for priority %s in a topic with 4 queues = %d, want %d", value, got, want)
		}
	}
	for _, value := range []string{"", "-1", "-2147483648", "2147483648", "1.5", "high", " 1"} {
		if got := Parse([]byte(value)); got != -1 {
			t.Errorf("Parse(%q) = %d, want -1", value, got)
		}
	}
	if got := Queue(5, 0); got != 0 {
		t.Errorf("queue in a topic without write queues = %d, want 0", got)
	}
}

func TestQueueOrder(t *testing.T) {
	order := func(s Settings) (all []int32) {
		for i := range int32(4) {
			all = append(all, s.QueueAt(i, 4))
		}
		return all
	}
	if got := order(Settings{}); !slices.Equal(got, []int32{3, 2, 1, 0}) {
		t.Errorf("default order = %v, want descending", got)
	}
	if got := order(Settings{ZeroFirst: true}); !slices.Equal(got, []int32{0, 1, 2, 3}) {
		t.Errorf("order with ZeroFirst = %v, want ascending", got)
	}
}

func TestFactor(t *testing.T) {
	for value, want := range map[string]int{"0": 0, "30": 30, "100": 100, "": 100, "x": 100} {
		if got := Factor(map[string]string{FactorAttribute: value}); got != want {
			t.Errorf("Factor(%q) = %d, want %d", value, got, want)
		}
	}
	if got := Factor(nil); got != 100 {
		t.Errorf("Factor without attributes = %d, want 100", got)
	}
}
