package changed

import (
	"maps"
	"slices"
	"strconv"
	"testing"
)

func TestSet(t *testing.T) {
	var s Set
	check := func(wantAll bool, want ...string) {
		t.Helper()
		names, all := s.Take()
		if got := slices.Sorted(maps.Keys(names)); all != wantAll || !slices.Equal(got, want) {
			t.Errorf("Take() = %q, %v, want %q, %v", got, all, want, wantAll)
		}
	}
	s.Add("before the first reader")
	check(true)
	check(false)
	s.Add("b")
	s.Add("a")
	s.Add("b")
	check(false, "a", "b")
	s.Add("a")
	s.AddAll()
	s.Add("b")
	check(true)
	for i := range maxNames + 1 {
		s.Add(strconv.Itoa(i))
	}
	check(true)
}
