package journal

import (
	"strings"
	"testing"
)

func TestResetsAdd(t *testing.T) {
	var sum Reset
	for i := range int32(1000) {
		one := Reset{By: "ann", Again: 2, Skipped: int64(i % 2)}
		one.AddQueue("broker-a", i, 5, 3)
		read, ok := ResetOf(one.Detail())
		if !ok || read != one {
			t.Fatalf("got %+v, want %+v", read, one)
		}
		sum.Add(&read)
	}
	sum.By = "ann"
	if sum.Again != 2000 || sum.Skipped != 500 || sum.Queues != 1000 || sum.Detail()[resetEffect] != "reset-both" {
		t.Errorf("wrong totals: %v", sum.Detail())
	}
	if !strings.HasPrefix(sum.Offsets, "broker-a/0 5→3, broker-a/1 5→3") || !strings.HasSuffix(sum.Offsets,
		" 5→3, …") ||
		len(sum.Offsets) > MaxString {
		t.Errorf("got offsets of %d bytes, want a truncated list: %q", len(sum.Offsets), sum.Offsets)
	}
	if _, ok := ResetOf(map[string]string{"by": "ann"}); ok {
		t.Error("ResetOf accepted details without counts")
	}
}
