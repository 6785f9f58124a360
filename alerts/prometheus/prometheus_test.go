package prometheus

import (
	"os"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/alerts/rules"
)

func TestFilesAreUpToDate(t *testing.T) {
	for name, make := range Files {
		want, err := make()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(name); err != nil || string(got) != string(want) {
			t.Errorf("%s is not what the table says: go generate ./alerts/prometheus (%v)", name, err)
		}
	}
}

func TestEveryAlarmHasAScenario(t *testing.T) {
	for _, r := range rules.All() {
		if !slices.ContainsFunc(scenarios, func(s scenario) bool { return s.id == r.ID }) {
			t.Errorf("nothing shows that %s fires", r.ID)
		}
	}
}
