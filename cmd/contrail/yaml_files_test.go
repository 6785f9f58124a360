package main

import (
	"fmt"
	"strings"
	"testing"
)

// Every kind of file that users write names the cause and the line of a mistake, and does not print the value.
func TestYAMLFilesNameTheCause(t *testing.T) {
	withPath := func(args ...string) func(*testing.T, string) []string {
		return func(_ *testing.T, path string) []string {
			return append(args[:len(args)-1:len(args)-1], args[len(args)-1]+path)
		}
	}
	for name, kind := range map[string]struct {
		before, key string // the first two lines, and the start of the third
		command     func(t *testing.T, path string) []string
	}{
		"configuration":   {"broker: a\nreplication:\n", "  key", withPath("config", "check", "")},
		"definitionsFile": {"# shop\ntopics:\n", "- name", withPath("config", "check", "--set", "definitionsFile=")},
		"apply":           {"# shop\ntopics:\n", "- name", withPath("apply", "--file=")},
		"plain_acl.yml":   {"accounts:\n- accessKey: someone\n", "  secretKey", withPath("import", "")},
		"contexts": {"contexts:\n prod:\n", "  secretKey", func(t *testing.T, path string) []string {
			t.Setenv("CONTRAIL_CONTEXTS_FILE", path)
			return []string{"context", "list"}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			for line, want := range map[string]string{
				"\t" + kind.key + ": hunter22":      "tab",
				kind.key + ":\u00a0hunter22":        "no-break",
				kind.key + "：hunter22":              "full-width colon",
				kind.key + ":hunter22":              "colon and a space",
				kind.key + ": *hunter22":            "single quotation marks",
				"```\n" + kind.key + ": hunter22\n": "Markdown fence",
			} {
				out, err := runCommand(kind.command(t, fileWith(t, kind.before+line+"\n"))...)
				shown := fmt.Sprint(out, err)
				if err == nil || !strings.Contains(shown, "line 3: ") || !strings.Contains(shown, want) || strings.Contains(shown, "hunter22") {
					t.Errorf("%q: got %s, want %q in line 3", line, shown, want)
				}
			}
		})
	}
}

// Released versions start with such a file, so it is only a warning.
func TestIgnoredEndOfConfiguration(t *testing.T) {
	out, err := runCommand("config", "check", fileWith(t, "  broker: a\naccess: {mode: enforce}\n"))
	if shown := fmt.Sprint(out, err); err == nil || !strings.Contains(shown, "the end of the file is ignored") {
		t.Error(shown)
	}
}
