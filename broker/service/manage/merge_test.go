package manage

import (
	"fmt"
	"testing"
)

func TestMergedKeepsOrderAndAllocatesLittle(t *testing.T) {
	type part struct{ name, from string }
	var all, got []part
	for _, from := range []string{"a", "b", "c"} {
		for i := range 1000 {
			all = append(all, part{fmt.Sprintf("%03d", 999-i), from})
		}
	}
	allocations := testing.AllocsPerRun(1, func() {
		got = Merged(all, func(p *part) string { return p.name }, func(to, p *part) { to.from += p.from })
	})
	if len(got) != 1000 || int(allocations) > len(all) {
		t.Fatalf("got %d elements with %v allocations, want 1000 with at most %d", len(got), allocations, len(all))
	}
	for i, p := range got {
		if want := (part{fmt.Sprintf("%03d", i), "abc"}); p != want {
			t.Fatalf("got %v, want %v", p, want)
		}
	}
}
