package config

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// The Helm chart rejects a misspelled setting before it changes a pod, and needs the names for that.
func TestChartListsAllSettings(t *testing.T) {
	const file = "../../../../deploy/helm/contrail/settings.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	listed, all := strings.Fields(string(text)), Settings(Config{}, Config{})
	for _, s := range all {
		if !slices.Contains(listed, s.Name) {
			t.Errorf("add %s to %s", s.Name, file)
		}
	}
	if len(listed) > len(all) {
		t.Errorf("%s has %d names, but there are %d settings", file, len(listed), len(all))
	}
}
