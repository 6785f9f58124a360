package rules

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Every rule has a runbook section that describes the impact, where to look and what to do.
func TestRunbookCoversEveryRule(t *testing.T) {
	b, err := os.ReadFile("../../docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	var sections, ids []string
	for i, part := range strings.Split(string(b), "\n## ") {
		if i == 0 {
			continue
		}
		name, text, _ := strings.Cut(part, "\n")
		sections = append(sections, name)
		for _, wanted := range []string{"**Impact:** ", "**Check:** ", "**Fix:** ", "```promql\n"} {
			if !strings.Contains(text, wanted) {
				t.Errorf("section %s has no %q", name, wanted)
			}
		}
		if r, ok := Find(name); ok && r.Severity == Critical && !strings.Contains(text, "**Page** ") {
			t.Errorf("section %s does not say whom to page", name)
		}
	}
	for _, r := range All() {
		ids = append(ids, r.ID)
	}
	if !slices.Equal(sections, ids) {
		t.Errorf("the sections do not match the rules in order:\n%q\n%q", sections, ids)
	}
	for _, link := range strings.Split(string(b), "](#")[1:] {
		if id, _, _ := strings.Cut(link, ")"); !slices.Contains(sections, id) {
			t.Errorf("link to unknown section %s", id)
		}
	}
}
