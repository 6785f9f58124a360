package repository

import (
	"cmp"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/contrailmq/contrail/"

// layers lists the directories below broker/, lowest first. A package may import its own layer and those below it.
var layers = []string{"base", "storage", "state", "replica", "observe", "service", "protocol", "operations", "cluster", "simulation"}

// allowed lists the import prefixes that each top-level directory may use.
var allowed = map[string][]string{
	"broker":  {"broker/"},
	"tracing": {"tracing/", "broker/base/", "broker/storage/", "broker/state/entry", "broker/state/message"},
	"diagnostics": {"diagnostics/", "tracing/trail", "broker/observe/inspect", "broker/state/message",
		"broker/state/registry", "broker/base/parse"},
	"alerts": {"alerts/", "tracing/trail", "broker/observe/inspect", "broker/storage/vfs", "broker/storage/statefile",
		"diagnostics/catalog",
		"diagnostics/deadline", "diagnostics/findings", "diagnostics/followup", "broker/state/registry", "broker/base/parse"},
	"dashboards": {"dashboards/", "alerts/", "diagnostics/catalog", "broker/base/testenv"},
	"ui": {"ui/", "alerts/", "diagnostics/", "tracing/trail", "broker/observe/inspect",
		"broker/state/message", "broker/state/registry", "broker/state/audit", "broker/service/manage",
		"broker/base/parse", "broker/base/bounded", "broker/base/charset", "broker/base/fill", "broker/base/memory"},
	"cmd": {"broker/", "tracing/", "diagnostics/", "alerts/", "ui/", "cmd/contrail/", "docs"},
	"test": {"test/", "broker/", "tracing/engine/enginetest", "tracing/trail", "diagnostics/findings",
		"diagnostics/ledger", "diagnostics/catalog", "alerts/engine"},
}

// adapters lists the packages that attach their directory to a running node, lowest first. Each may import the broker, its own
// directory, and the directories of the adapters before it. Only cmd and later adapters import one, so that everything else works
// without a node.
var adapters = []string{"tracing/wiring", "diagnostics/live", "alerts/source", "ui/backend"}

// alsoAllowed lists further imports of single packages.
var alsoAllowed = map[string][]string{
	"alerts/health":          {"broker/cluster/plan"},
	"broker/operations/site": {"tracing/trail"},
	"diagnostics/preview":    {"broker/state/dedup"},
	"test/flows":             {"ui/api", "diagnostics/flows", "diagnostics/replay"},
	"test/previews":          {"diagnostics/preview"},
	"test/reconciliation": {"diagnostics/reconcile", "diagnostics/review", "diagnostics/verdict", "tracing/clickhouse", "tracing/derive",
		"tracing/derive/derivetest", "tracing/recent/recenttest", "diagnostics/deadline", "diagnostics/flows", "diagnostics/followup", "alerts/policy"},
	"test/handlers":    {"ui/api"},
	"test/workloads":   {"alerts/notify"},
	"test/features":    {"diagnostics/preview", "diagnostics/reconcile", "diagnostics/verdict"},
	"tracing/idindex":  {"broker/state/registry"},
	"tracing/replicas": {"broker/observe/inspect", "broker/replica/backup", "broker/replica/shard"},
}

// forbidden lists the imports that would move a job to the wrong package. It does not apply to tests.
var forbidden = map[string][]string{
	// Settings are read without the server that they configure.
	"cmd/contrail/internal/config": {"ui/server", "cmd/contrail/internal/node"},
	// The trail's storage is run by tracing/replicas.
	"cmd/contrail/internal/node": {"tracing/inventory", "tracing/ship", "tracing/clickhouse"},
	// A stored type must not change with the API.
	"ui/masking": {"ui/api"},
	"ui/bodies":  {"ui/api"},
}

// uiPackages lists the directories of ui, which only answers requests. Background jobs belong elsewhere.
var uiPackages = []string{"api", "backend", "bodies", "definition", "masking", "server", "web", "xlsx"}

func TestUIPackages(t *testing.T) {
	entries, err := os.ReadDir("ui")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() && !slices.Contains(uiPackages, e.Name()) {
			t.Errorf("ui/%s is not one of %v", e.Name(), uiPackages)
		}
	}
}

// TestImportRules checks every import in the repository.
func TestImportRules(t *testing.T) {
	seen := 0
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "node_modules" || path == d.Name() && path != "." && !slices.Contains(sourceDirs, path)) {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		seen++
		checkImports(t, filepath.ToSlash(path))
		return nil
	})
	if err != nil || seen < 100 {
		t.Fatalf("%d files read: %v", seen, err)
	}
}

func checkImports(t *testing.T, path string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	own := filepath.ToSlash(filepath.Dir(path))
	part, _, _ := strings.Cut(own, "/")
	for _, spec := range f.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		to, ours := strings.CutPrefix(name, module)
		if !ours || to == own {
			continue
		}
		test := strings.HasSuffix(path, "_test.go")
		if !test && slices.Contains(forbidden[own], to) {
			t.Errorf("%s must not import %s", path, to)
		}
		if slices.Contains(adapters, to) && part != "cmd" && !slices.Contains(adapters, own) {
			t.Errorf("%s imports %s, which only cmd and other adapters may", path, to)
		}
		if !permitted(part, to, test) && !slices.Contains(alsoAllowed[own], to) && !adapterMayImport(own, to) {
			t.Errorf("%s imports %s: %s may import %v", path, to, part, allowed[part])
		}
		if part == "broker" && layer(to) > layer(own) {
			t.Errorf("%s imports %s from a higher layer; the order is %v", path, to, layers)
		}
	}
}

func adapterMayImport(own, to string) bool {
	rank := slices.Index(adapters, own)
	inDirectoryOf := func(adapter string) bool { return strings.HasPrefix(to, path.Dir(adapter)+"/") }
	return rank >= 0 && (strings.HasPrefix(to, "broker/") || slices.ContainsFunc(adapters[:rank+1], inDirectoryOf))
}

// layer returns the index of a broker package's layer. A package outside all layers ranks highest, so no layer may
// import it.
func layer(pkg string) int {
	name, _, _ := strings.Cut(strings.TrimPrefix(pkg, "broker/"), "/")
	if i := slices.Index(layers, name); i >= 0 {
		return i
	}
	return len(layers)
}

// TestBrokerLayers checks that broker/ contains exactly the layers, so that its listing shows the architecture.
func TestBrokerLayers(t *testing.T) {
	entries, err := os.ReadDir("broker")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !slices.Contains(layers, e.Name()) {
			t.Errorf("broker/%s is not one of %v", e.Name(), layers)
		}
	}
	if len(entries) != len(layers) {
		t.Errorf("broker/ has %d entries, want %d", len(entries), len(layers))
	}
}

// permitted reports whether part may import a package. Tests in tracing may also import the broker, to read a real
// log.
func permitted(part, to string, test bool) bool {
	if test && part == "tracing" && strings.HasPrefix(to, "broker/") {
		return true
	}
	for _, prefix := range allowed[part] {
		if strings.HasPrefix(to+"/", prefix) || strings.HasPrefix(to, prefix) {
			return true
		}
	}
	return false
}

func TestPackageComments(t *testing.T) {
	for _, top := range []string{"broker", "tracing", "diagnostics", "alerts", "dashboards", "cmd", "test"} {
		_ = filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() {
				return err
			}
			files, _ := filepath.Glob(filepath.Join(path, "*.go"))
			if len(files) == 0 {
				return nil
			}
			text := ""
			for _, f := range files {
				b, _ := os.ReadFile(f)
				text += string(b)
			}
			base := filepath.Base(path)
			if !strings.Contains(text, "// Package ") && !strings.Contains(text, "// Command "+base) {
				t.Errorf("%s has no package comment", path)
			}
			return nil
		})
	}
}

// Go compiles a package once for each version, so differing versions would add minutes to a first build.
func TestModulesShareTheirDependencies(t *testing.T) {
	versions := func(dir string) map[string]string {
		all := map[string]string{}
		for line := range strings.Lines(read(t, filepath.Join(dir, "go.mod"))) {
			if words := strings.Fields(line); strings.HasPrefix(line, "\t") && len(words) > 1 {
				all[words[0]] = words[1]
			}
		}
		return all
	}
	want := versions(".")
	for _, dir := range []string{"cmd/contrail-demo", "test/clients"} {
		for name, version := range versions(dir) {
			if want[name] = cmp.Or(want[name], version); want[name] != version {
				t.Errorf("%s has %s %s, want %s", dir, name, version, want[name])
			}
		}
	}
}

// errors.Is with a Unix error number compiles for Windows, but is never true there.
func TestErrorNumbersAreComparedPortably(t *testing.T) {
	comparison := regexp.MustCompile(`errors\.Is\(\w+, syscall\.E[A-Z]+\)`)
	onlyUnix := regexp.MustCompile(`_(test|linux|unix)\.go$`)
	for _, top := range []string{"broker", "tracing", "diagnostics", "alerts", "ui", "cmd/contrail"} {
		err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "node_modules" {
				return filepath.SkipDir
			}
			if err == nil && strings.HasSuffix(path, ".go") && !onlyUnix.MatchString(path) {
				if found := comparison.FindString(read(t, path)); found != "" {
					t.Errorf("%s has %s; use platform.Is", path, found)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A single name that Windows forbids would make `go install` fail there, and a symbolic link is left out of the module.
func TestFileNamesWorkOnEveryPlatform(t *testing.T) {
	listed, err := exec.Command("git", "ls-files", "-z").Output()
	if err != nil {
		t.Skip("this is not a checkout:", err)
	}
	plain := regexp.MustCompile(`^[\w./@+-]+$`)
	reserved := regexp.MustCompile(`(?i)(^|/)(con|prn|aux|nul|com\d|lpt\d)([./]|$)|\.(/|$)`)
	spellings := map[string]string{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(listed), "\x00"), "\x00") {
		if !plain.MatchString(name) || reserved.MatchString(name) {
			t.Errorf("%q is not a portable name", name)
		}
		if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
			t.Errorf("%s is not a regular file", name)
		}
		for ; name != "."; name = path.Dir(name) {
			if other, ok := spellings[strings.ToLower(name)]; ok && other != name {
				t.Errorf("%s and %s differ only in case", name, other)
			}
			spellings[strings.ToLower(name)] = name
		}
	}
}
