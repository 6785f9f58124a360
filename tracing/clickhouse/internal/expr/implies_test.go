package expr

import (
	"math/rand/v2"
	"testing"

	"github.com/contrailmq/contrail/tracing/recent"
)

// For random conditions, an implication holds for every combination of values.
func TestImplicationsAreTrue(t *testing.T) {
	words, columns := []string{"a", "b", "c", "other"}, []Text{TextColumn("x"), TextColumn("y")}
	x, y := &recent.Vector{Kind: recent.Texts}, &recent.Vector{Kind: recent.Texts}
	for i := range len(words) * len(words) {
		x.AppendText([]byte(words[i/len(words)]))
		y.AppendText([]byte(words[i%len(words)]))
	}
	rows := &recent.Segment{Rows: len(x.Ends), Columns: map[string]*recent.Vector{"x": x, "y": y}}
	r := rand.New(rand.NewPCG(1, 1))
	var random func(depth int) Bool
	random = func(depth int) Bool {
		column, word := columns[r.IntN(2)], words[r.IntN(3)]
		switch r.IntN(4 + 3*min(depth, 1)) {
		case 0:
			return column.Is(word)
		case 1:
			return column.In(word, words[r.IntN(3)])
		case 2:
			return column.IsNot(word)
		case 3:
			return column.HasPrefix(word)
		case 4:
			return Not(random(depth - 1))
		case 5:
			return And(random(depth-1), random(depth-1))
		}
		return Or(random(depth-1), random(depth-1))
	}
	implied := 0
	for range 20_000 {
		a, b := random(3), random(2)
		if !a.Implies(b) {
			continue
		}
		implied++
		for row := range rows.Rows {
			if a.Eval(rows)(row) && !b.Eval(rows)(row) {
				t.Fatalf("%s does not imply %s for %s, %s", a.SQL, b.SQL, x.Text(row), y.Text(row))
			}
		}
	}
	if implied < 1000 {
		t.Errorf("only %d implications were recognized", implied)
	}
}
