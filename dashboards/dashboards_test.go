package dashboards

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestFilesAreUpToDate(t *testing.T) {
	for _, b := range All() {
		want, err := b.JSON()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(b.File); err != nil || string(got) != string(want) {
			t.Errorf("%s is stale: run go generate ./dashboards (read error: %v)", b.File, err)
		}
	}
}

// Every panel has a unique title, a unit, and a description of its normal values.
func TestPanelsAreDocumented(t *testing.T) {
	for _, b := range All() {
		seen := map[string]bool{}
		for _, r := range b.Rows {
			for _, p := range r.Panels {
				if p.Title == "" || seen[p.Title] || p.Unit == "" || len(p.Queries) == 0 {
					t.Errorf("%s: panel %q needs a unique title, a unit and a query", b.Title, p.Title)
				}
				seen[p.Title] = true
				if !strings.Contains(p.About, "ormal") {
					t.Errorf("%s: panel %q does not say what is normal: %q", b.Title, p.Title, p.About)
				}
			}
		}
	}
}

// Panels have unique IDs, fit the grid without overlapping, and use the data source variable.
func TestLayout(t *testing.T) {
	for _, b := range All() {
		text, err := b.JSON()
		if err != nil {
			t.Fatal(err)
		}
		var d struct {
			Panels []struct {
				ID         int
				Title      string
				GridPos    struct{ X, Y, W, H int }
				Datasource struct{ UID string }
			}
		}
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatal(err)
		}
		taken, ids := map[[2]int]string{}, map[int]bool{}
		for _, p := range d.Panels {
			if p.ID == 0 || ids[p.ID] || p.GridPos.X+p.GridPos.W > gridWidth {
				t.Errorf("%s: %q has ID %d and position %+v", b.Title, p.Title, p.ID, p.GridPos)
			}
			ids[p.ID] = true
			if p.Datasource.UID != "${datasource}" && p.GridPos.W != gridWidth {
				t.Errorf("%s: %q has data source %q", b.Title, p.Title, p.Datasource.UID)
			}
			for x := range p.GridPos.W {
				for y := range p.GridPos.H {
					at := [2]int{p.GridPos.X + x, p.GridPos.Y + y}
					if taken[at] != "" {
						t.Fatalf("%s: %q overlaps %q", b.Title, p.Title, taken[at])
					}
					taken[at] = p.Title
				}
			}
		}
	}
}
