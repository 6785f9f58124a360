//go:build exhaustive

package chaos

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestChaos runs the rows of the fault matrix. CHAOS_ROWS selects rows by number, and CHAOS_SECONDS is how long each
// fault lasts. With CHAOS_OUT, rows run one at a time, so that their timings are meaningful, and the results are
// appended to that file as a table. Without it, rows run in parallel under a lighter load, except those that set
// Row.Alone or Row.Pause.
func TestChaos(t *testing.T) {
	lasts := 7 * time.Second
	if s, err := strconv.Atoi(os.Getenv("CHAOS_SECONDS")); err == nil {
		lasts = time.Duration(s) * time.Second
	}
	want := os.Getenv("CHAOS_ROWS")
	for _, row := range AllRows() {
		if !chosen(row, want) {
			continue
		}
		t.Run(fmt.Sprintf("row%d", row.Number), func(t *testing.T) {
			if os.Getenv("CHAOS_OUT") == "" && !row.Alone {
				row.Pause = cmp.Or(row.Pause, lightLoad)
				t.Parallel()
			}
			o := RunRow(t, row, lasts)
			t.Logf("\n%s\n", o.Line())
			write(t, o)
			for _, bad := range o.Bad {
				t.Error(bad)
			}
		})
	}
}

func chosen(row *Row, want string) bool {
	return want == "" || want == "all" || slices.Contains(strings.Split(want, ","), strconv.Itoa(row.Number))
}

// write appends a line to the table at once, so that results survive if a later row aborts.
func write(t *testing.T, o *Outcome) {
	name := os.Getenv("CHAOS_OUT")
	if name == "" {
		return
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if st, _ := f.Stat(); st.Size() == 0 {
		commit, _ := exec.Command("git", "rev-parse", "--short", "HEAD").Output()
		fmt.Fprintf(f, "%s, commit %s\n\n%s\n", time.Now().UTC().Format("2006-01-02 15:04 MST"),
			strings.TrimSpace(string(commit)), Header)
	}
	fmt.Fprintln(f, o.Line())
}
