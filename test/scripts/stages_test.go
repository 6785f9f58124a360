//go:build unix

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// clone returns a shell in a new repository that has stages.sh and a Makefile.
func clone(t *testing.T, makefile string) (shell func(command string) string) {
	dir, cache := t.TempDir(), t.TempDir()
	shell = func(command string) string {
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
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte(makefile), 0o644); err != nil {
		t.Fatal(err)
	}
	shell(`mkdir -p test/scripts && cp "` + script + `" test/scripts && printf 'ran\nfixed\nprinted\n' > .gitignore
git init -q && git add . && git -c user.name=t -c user.email=t@localhost commit -qm first`)
	return shell
}

// The stages a and b each wait for one in another lane, and c must wait for a.
func TestStagesRunInLanes(t *testing.T) {
	shell := clone(t, `
after = for i in $$(seq 1200); do grep -qs $(1) ran && break; sleep 0.1; done
a: ; $(call after,b); printf a >> ran
b: ; $(call after,d); printf b >> ran
c: ; printf c >> ran; false
d: ; printf d >> ran
`)
	got := shell(`test/scripts/stages.sh @a @c +b d > printed 2>&1; printf "$? $(cat ran) $(grep -c '^=== make' printed)"`)
	if want := "1 dbac 4"; got != want {
		t.Errorf("the status, the order and the number of printed stages are %q, want %q", got, want)
	}
}

func TestStagesResume(t *testing.T) {
	shell := clone(t, `
a b: ; printf $@ >> ran
c d: ; printf $@ >> ran; test -e fixed
edit: ; printf e >> ran; touch edited
`)
	for _, step := range []struct{ name, before, stages, want string }{
		{"first run", "", "a c +b", "acb 1 FAILED"},
		{"only the failure is repeated", "", "a c +b", "c 1 FAILED"},
		{"it passes", "touch fixed;", "a c +b", "c 0 ok"},
		{"nothing is left", "", "a c +b", " 0 ok"},
		{"a selection is not a full run", "SEEDS=1", "a", "a 0 ok"},
		{"nor is a run of another program", "CONTRAIL_BINARY=other", "a", "a 0 ok"},
		{"errors are ignored", "rm fixed; MAKEFLAGS=i", "d", "d 0 ok"},
		{"that is not a pass", "", "d", "d 1 FAILED"},
		{"fresh, as make passes it", "touch fixed; MAKEFLAGS=' -- FRESH=1' FRESH=1", "d", "d 0 ok"},
		{"that is a pass", "", "d", " 0 ok"},
		{"fresh", "FRESH=1", "a c +b", "acb 0 ok"},
		{"some stages again", "FRESH=1 STAGES=b", "a c +b", "b 0 ok"},
		{"some stages of new files", `touch some; MAKEFLAGS=' -- STAGES=a\ b' STAGES='a b'`, "a c +b", "ab 0 partly"},
		{"the others follow", "", "a c +b", "c 0 ok"},
		{"a misspelled stage", "STAGES=a,x", "a c +b", " 2 "},
		{"a new file", "touch new;", "a", "a 0 ok"},
		{"the same files in another commit", "git add new some; git -c user.name=t -c user.email=t@localhost commit -qm new;", "a", " 0 ok"},
		{"files change during a stage", "", "edit", "e 0 ok"},
		{"that stage has not passed", "rm edited;", "edit", "e 0 ok"},
	} {
		got := shell(": > ran; " + step.before + " test/scripts/stages.sh --keep-going --resume " + step.stages + ` > printed 2>&1
status=$?; printf "$(cat ran) $status $(awk '$1 == "total" { print $2 }' printed)"`)
		if got != step.want {
			t.Errorf("%s: the stages that ran, the status and the total are %q, want %q", step.name, got, step.want)
		}
	}
}
