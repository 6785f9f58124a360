//go:build unix

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestStagesResume(t *testing.T) {
	dir, cache := t.TempDir(), t.TempDir()
	shell := func(command string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "bash", "-c", command)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + cache}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return string(out)
	}
	script, err := filepath.Abs("stages.sh")
	if err != nil {
		t.Fatal(err)
	}
	shell(`mkdir -p test/scripts && cp "` + script + `" test/scripts && printf 'ran\nfixed\n' > .gitignore
printf 'a b:\n\tprintf $@ >> ran\nc d:\n\tprintf $@ >> ran; test -e fixed\nedit:\n\tprintf e >> ran; touch edited\n' > Makefile
git init -q && git add . && git -c user.name=t -c user.email=t@localhost commit -qm first`)
	for _, step := range []struct{ name, before, stages, want string }{
		{"first run", "", "a c +b", "acb 1"},
		{"only the failure is repeated", "", "a c +b", "c 1"},
		{"it passes", "touch fixed;", "a c +b", "c 0"},
		{"nothing is left", "", "a c +b", " 0"},
		{"a selection is not a full run", "SEEDS=1", "a", "a 0"},
		{"nor is a run of another program", "CONTRAIL_BINARY=other", "a", "a 0"},
		{"errors are ignored", "rm fixed; MAKEFLAGS=i", "d", "d 0"},
		{"that is not a pass", "", "d", "d 1"},
		{"fresh, as make passes it", "touch fixed; MAKEFLAGS=' -- FRESH=1' FRESH=1", "d", "d 0"},
		{"that is a pass", "", "d", " 0"},
		{"fresh", "FRESH=1", "a c +b", "acb 0"},
		{"a new file", "touch new;", "a", "a 0"},
		{"the same files in another commit", "git add new; git -c user.name=t -c user.email=t@localhost commit -qm new;", "a", " 0"},
		{"files change during a stage", "", "edit", "e 0"},
		{"that stage has not passed", "rm edited;", "edit", "e 0"},
	} {
		got := shell(": > ran; " + step.before + " test/scripts/stages.sh --keep-going --resume " + step.stages + ` > /dev/null 2>&1; status=$?; printf "$(cat ran) $status"`)
		if got != step.want {
			t.Errorf("%s: the stages that ran and the status are %q, want %q", step.name, got, step.want)
		}
	}
}
