package repository

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const program = "cmd/contrail"

// programParts lists the directories of cmd/contrail, lowest first. A part may import only those before it, also in its
// tests. Package main, which is ".", comes last.
var programParts = []string{
	// Settings, and the parts of a server that depend on them.
	"internal/terminal", "internal/certs", "internal/config",
	"internal/sso", "internal/provision", "internal/keyring", "internal/starts",
	// What the commands share.
	"internal/status", "internal/apiclient", "internal/brief", "internal/transport", "internal/connect",
	"internal/mcpserver", "internal/cli",
	// The commands that run no node, by subject.
	"messages", "backups", "clusters", "dlq", "replays", "pending", "security", "tracking", "alerting", "resources",
	"diagnose", "migration", "manifests", "offline",
	// The server, and the commands that run it.
	"internal/node", "internal/dev", "serve",
	".",
}

// subjectImports lists the only parts that import a package of commands, apart from main.
var subjectImports = map[string][]string{
	"replays":   {"dlq"},                               // describes the errors of dead letters
	"diagnose":  {"resources"},                         // changes what is expected of a group
	"migration": {"resources"},                         // describes topics and groups
	"manifests": {"resources", "alerting", "diagnose"}, // its file has a section for each
	"offline":   {"manifests"},                         // checks a node's definitionsFile
	"serve":     {"manifests"},                         // loads it
}

// nodeUsers lists the parts that may import the server. Tests may run a node anywhere above it.
var nodeUsers = []string{"internal/dev", "serve"}

// partOf returns the part that holds a directory below cmd/contrail.
func partOf(dir string) string {
	names := strings.Split(strings.TrimPrefix(strings.TrimPrefix(dir, program), "/"), "/")
	if names[0] == "internal" && len(names) > 1 {
		return "internal/" + names[1]
	}
	return filepath.Clean(names[0])
}

func TestProgramPartsDependInOneDirection(t *testing.T) {
	seen := 0
	err := filepath.WalkDir(program, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".go") {
			seen++
			checkProgramImports(t, filepath.ToSlash(path))
		}
		return err
	})
	if err != nil || seen < 100 {
		t.Fatalf("%d files read: %v", seen, err)
	}
}

func checkProgramImports(t *testing.T, path string) {
	t.Helper()
	own := partOf(filepath.ToSlash(filepath.Dir(path)))
	if !slices.Contains(programParts, own) {
		t.Errorf("%s: give %s a place in programParts", path, own)
		return
	}
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	for _, spec := range f.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		if !strings.HasPrefix(name, module+program+"/") {
			continue
		}
		to := partOf(strings.TrimPrefix(name, module))
		isSubject := !strings.HasPrefix(to, "internal/")
		switch {
		case slices.Index(programParts, to) > slices.Index(programParts, own):
			t.Errorf("%s imports %s, which comes after %s in programParts", path, to, own)
		case to == own || strings.HasSuffix(path, "_test.go"):
		case to == "internal/node" && !slices.Contains(nodeUsers, own):
			t.Errorf("%s imports the server, which only %v may run", path, nodeUsers)
		case isSubject && own != "." && !slices.Contains(subjectImports[own], to):
			t.Errorf("%s imports the commands in %s; what several subjects share belongs in internal/cli", path, to)
		}
	}
}

// Package main starts the program and lists the commands. It defines no command but the root.
func TestMainOnlyListsTheCommands(t *testing.T) {
	files, _ := filepath.Glob(program + "/*.go")
	files = slices.DeleteFunc(files, func(path string) bool { return strings.HasSuffix(path, "_test.go") })
	var declared []string
	commands := 0
	for _, path := range files {
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				declared = append(declared, n.Name.Name)
			case *ast.TypeSpec:
				declared = append(declared, n.Name.Name)
			case *ast.ValueSpec:
				declared = append(declared, n.Names[0].Name)
			case *ast.CompositeLit:
				if name, ok := n.Type.(*ast.SelectorExpr); ok && name.Sel.Name == "Command" {
					commands++
				}
			}
			return true
		})
	}
	if want := []string{"main", "exit", "rootCommand"}; !slices.Equal(declared, want) || commands != 1 {
		t.Errorf("package main declares %v and %d commands, want %v and only the root; move the rest to its subject's package",
			declared, commands, want)
	}
}
