package topology

import (
	"slices"
	"strings"
	"testing"
)

func TestNoGroupTakesThePlaceOfTheMetaGroup(t *testing.T) {
	p := Topology{Groups: []Group{{Name: "added"}}, Retired: map[string]Retirement{"gone": {Removed: true}}}
	for _, c := range []struct {
		configured, logs string
		ok               bool
	}{
		{"m n", "", true},
		{"m n", "m", true},
		{"m n z", "added gone m n", true},
		{"a m n", "m n", false},
		{"added m n", "added m n", false},
		{"gone m n", "gone m n", false},
	} {
		err := p.CheckMetaGroup(strings.Fields(c.configured), func(name string) bool { return slices.Contains(strings.Fields(c.logs), name) })
		if (err == nil) != c.ok {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
