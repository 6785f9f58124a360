package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// rankBodies compares 100 chosen messages with 100 others. Each body also has 60 fields that do not differ.
func rankBodies(chosen, others string) []Finding {
	var common strings.Builder
	for i := range 60 {
		fmt.Fprintf(&common, `"a%d":1,`, i)
	}
	sides, read := [2][]Fact{make([]Fact, 100), make([]Fact, 100)}, [2]map[int]Body{{}, {}}
	for s, fields := range []string{chosen, others} {
		for i := range sides[s] {
			read[s][i] = BodyOf("JSON", fmt.Appendf(nil, `{%s"id":%d,%s}`, &common, 1000*s+i, fields))
		}
	}
	AddBodies(sides, read)
	return Rank(sides[0], sides[1]).Findings
}

func TestBodyFields(t *testing.T) {
	for _, c := range []struct{ chosen, others, text, condition string }{
		{`"z":{"country":"瑞士"}`, `"z":{"country":"DE"}`, `have "瑞士" in the body field z.country`, `body.z.country == "瑞士"`},
		{`"z":"42"`, `"z":42`, `have "42" in the body field z`, `body.z == "42"`},
		{`"z-z":null`, `"z-z":1`, `have null in the body field ["z-z"]`, `body["z-z"] == null`},
		{`"z":18446744073709551615`, `"z":1`, `have 18446744073709551615 in the body field z`, `body.z == 18446744073709551615u`},
		{`"z":[{"sku":"a"},{"sku":"b"}]`, `"z":[{"sku":"a"}]`, `have "b" in the body field z[].sku`, ""},
		{`"y":1`, `"y":1,"z":2`, `do not have the body field z`, ""},
	} {
		got := rankBodies(c.chosen, c.others)
		if len(got) != 1 || got[0].Text(catalog.Locale{}) != c.text || got[0].Condition() != c.condition {
			t.Errorf("%s against %s: got %+v, want only %q with the condition %q", c.chosen, c.others, got, c.text, c.condition)
		}
	}
}

// A field beyond the limits is unknown, not absent.
func TestUnreadFieldsAreNotAbsent(t *testing.T) {
	var wide strings.Builder
	for i := range maxBodyValues {
		fmt.Fprintf(&wide, `"b%d":1,`, i)
	}
	got := rankBodies(wide.String()+`"z":1`, `"z":1`)
	if len(got) == 0 || slices.ContainsFunc(got, func(f Finding) bool { return f.Value == "" }) {
		t.Errorf("got %+v", got)
	}
}
