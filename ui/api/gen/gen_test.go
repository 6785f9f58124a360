package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

const root = "../../.."

func TestFilesAreUpToDate(t *testing.T) {
	files, err := generate(root)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is stale: run go generate ./ui/api (read error: %v)", name, err)
		}
	}
}

func TestSchemasHaveDescriptions(t *testing.T) {
	b := newBuilder(root)
	if _, err := b.document(); err != nil {
		t.Fatal(err)
	}
	for name, schema := range b.schemas {
		dir := b.packages[name]
		if schema["description"] == nil {
			t.Errorf("%s: the type of schema %s has no comment", dir, name)
		}
		for key, property := range schema["properties"].(map[string]object) {
			if property["description"] == nil {
				t.Errorf("%s: the field for %s.%s has no comment", dir, name, key)
			}
		}
	}
}

func TestParametersHaveDescriptions(t *testing.T) {
	placeholder := regexp.MustCompile(`\{(\w+)\}`)
	for _, s := range sections {
		for _, op := range s.operations {
			described := map[string]bool{}
			for _, p := range op.params {
				if p.description == "" || described[p.name] {
					t.Errorf("%s: parameter %s is repeated or has no description", op.id, p.name)
				}
				described[p.name] = true
			}
			for _, m := range placeholder.FindAllStringSubmatch(op.path, -1) {
				if !described[m[1]] {
					t.Errorf("%s: path parameter %s has no description", op.id, m[1])
				}
			}
		}
	}
}

func TestWithAPIName(t *testing.T) {
	for comment, want := range map[string]string{
		"Lag is the backlog.":   "lagMessages is the backlog.",
		"A Lag is the backlog.": "lagMessages is the backlog.",
		"Lagging groups":        "Lagging groups",
		"":                      "",
	} {
		if got := withAPIName(comment, "Lag", "lagMessages"); got != want {
			t.Errorf("withAPIName(%q) = %q, want %q", comment, got, want)
		}
	}
}
