package harness

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// root returns the directory of the repository. A test runs in the directory of its package, which is below test/.
func root() string {
	dir, _ := filepath.Abs("../..")
	return dir
}

// builds maps the name of a program to the function that builds it once.
var builds sync.Map

// buildOnce calls build at most once per test process and name, and returns its result.
func buildOnce(t testing.TB, name string, build func() (string, error)) string {
	t.Helper()
	once, _ := builds.LoadOrStore(name, sync.OnceValues(build))
	path, err := once.(func() (string, error))()
	if err != nil {
		t.Fatalf("building %s: %v", name, err)
	}
	return path
}

// Binary returns the path of the contrail program, built from this checkout unless CONTRAIL_BINARY names one.
func Binary(t testing.TB) string {
	t.Helper()
	if name := os.Getenv("CONTRAIL_BINARY"); name != "" {
		_, _ = os.Stat(name) // makes the program an input of Go's test cache
		return name
	}
	return buildOnce(t, "contrail", func() (string, error) { return goBuild("contrail", ".", "./cmd/contrail") })
}

// LastRelease returns the path of the program of the latest release, built from the git history.
func LastRelease(t testing.TB) string {
	t.Helper()
	return buildOnce(t, "the last release", func() (string, error) {
		var problem strings.Builder
		cmd := exec.Command(filepath.Join(root(), "test/scripts/released.sh"), "last")
		cmd.Stderr = &problem
		path, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("%w: %s", err, &problem)
		}
		return strings.TrimSpace(string(path)), nil
	})
}

// RaceBinary returns the path of the contrail program built with the race detector.
func RaceBinary(t testing.TB) string {
	t.Helper()
	Need(t, "gcc")
	return buildOnce(t, "contrail-race", func() (string, error) {
		return goBuild("contrail-race", ".", "-race", "./cmd/contrail")
	})
}

// Bench returns the path of contrail-bench.
func Bench(t testing.TB) string {
	t.Helper()
	return buildOnce(t, "contrail-bench", func() (string, error) { return goBuild("contrail-bench", "cmd/contrail-bench", ".") })
}

// GoClient returns the path of a Go program in test/clients.
func GoClient(t testing.TB, name string) string {
	t.Helper()
	return buildOnce(t, name, func() (string, error) { return goBuild(name, "test/clients", "./"+name) })
}

// Collector returns the path of an OpenTelemetry Collector that has the OTLP receiver and both OTLP exporters.
func Collector(t testing.TB) string {
	t.Helper()
	return buildOnce(t, "collector", func() (string, error) { return goBuild("collector", "test/clients/collector", ".") })
}

// goBuild builds a program of the module in dir. The output stays in bin/test, so an unchanged program is not linked
// again, not even by a test process that runs at the same time.
func goBuild(name, dir string, args ...string) (string, error) {
	trackSources()
	out := filepath.Join(root(), "bin", "test", name)
	unlock, err := lock(out + ".lock")
	if err != nil {
		return "", err
	}
	defer unlock()
	return out, runIn(filepath.Join(root(), dir), "go", append([]string{"build", "-o", out}, args...)...)
}

// trackSources reads every source directory. Go's test cache knows only the files that the test process itself opens,
// so without this it would report a cached pass after a change to a program that the test builds.
var trackSources = sync.OnceFunc(func() {
	_ = filepath.WalkDir(root(), func(path string, d fs.DirEntry, err error) error {
		generated := []string{".git", "bin", "run", "node_modules"}
		if err == nil && d.IsDir() && path != root() && slices.Contains(generated, d.Name()) {
			return filepath.SkipDir
		}
		return nil
	})
})

// A JavaProject is a compiled Maven project in test/clients.
type JavaProject struct {
	Dir string // the output of its build
}

// Java compiles the Maven project in test/clients/dir against a version of its RocketMQ client.
func Java(t testing.TB, dir, version string) JavaProject {
	t.Helper()
	Need(t, "javac")
	Need(t, "mvn")
	out := cached(t, dir, version, func(source, out string) error {
		return runIn(source, "mvn", "-q", "-B", "-Dbuild.out="+out, "-Drocketmq.version="+version, "compile")
	})
	return JavaProject{out}
}

// Command returns the command line that runs the project. args are JVM options, the main class and its arguments.
func (j JavaProject) Command(t testing.TB, args ...string) []string {
	// The programs are short-lived, so the optimizing compiler and a concurrent collector would only cost CPU.
	return append([]string{"java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Duser.home=" + t.TempDir(), "-cp", filepath.Join(j.Dir, "classes") + ":" + filepath.Join(j.Dir, "lib", "*")}, args...)
}

// NodeClient installs the Node.js client and returns the command line that runs its suite.
func NodeClient(t testing.TB) []string {
	t.Helper()
	Need(t, "npm")
	out := cached(t, "grpcnode", "locked", func(source, out string) error {
		if err := os.CopyFS(out, os.DirFS(source)); err != nil {
			return err
		}
		return runIn(out, "npm", "ci", "--silent", "--no-audit", "--no-fund")
	})
	return []string{"node", filepath.Join(out, "suite.mjs")}
}

// PythonClient installs the Python client and returns the command line that runs its suite.
func PythonClient(t testing.TB) []string { return pythonSuite(t, "grpcpython") }

// CPPClient installs the Python binding of the C++ remoting client, whose wheel contains that client, and returns the
// command line that runs its suite.
func CPPClient(t testing.TB) []string { return pythonSuite(t, "cpp") }

func pythonSuite(t testing.TB, dir string) []string {
	t.Helper()
	Need(t, "python3")
	out := cached(t, dir, "locked", func(source, out string) error {
		if err := runIn(source, "python3", "-m", "venv", out); err != nil {
			return err
		}
		return runIn(source, filepath.Join(out, "bin", "pip"), "install", "-q", "--disable-pip-version-check",
			"-r", "requirements.txt")
	})
	return []string{filepath.Join(out, "bin", "python"), filepath.Join(root(), "test/clients", dir, "suite.py")}
}

// RustClient compiles the Rust client's suite and returns its path.
func RustClient(t testing.TB) string {
	t.Helper()
	Need(t, "cargo")
	out := cached(t, "grpcrust", "locked", func(source, out string) error {
		return runIn(source, "cargo", "build", "--quiet", "--locked", "--target-dir", out)
	})
	return filepath.Join(out, "debug", "grpcrust")
}

// cached returns a directory in the user's cache that build has filled from test/clients/dir. Each version of the
// sources has its own directory, so that another checkout cannot replace a client that a test is running.
func cached(t testing.TB, dir, version string, build func(source, out string) error) string {
	t.Helper()
	name := dir + "-" + version
	return buildOnce(t, name, func() (string, error) {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", err
		}
		source := filepath.Join(root(), "test", "clients", dir)
		sum, err := digest(source)
		if err != nil {
			return "", err
		}
		out := filepath.Join(cache, "contrail", "clients", name+"-"+sum[:12])
		unlock, err := lock(out + ".lock")
		if err != nil {
			return "", err
		}
		defer unlock()
		stamp := filepath.Join(out, "source.sha256")
		if built, _ := os.ReadFile(stamp); string(built) == sum {
			return out, nil
		}
		if err := os.RemoveAll(out); err != nil {
			return "", err
		}
		if err := build(source, out); err != nil {
			return "", err
		}
		return out, os.WriteFile(stamp, []byte(sum), 0o644)
	})
}

// lock takes an exclusive lock on a file, because several test processes may build the same client.
func lock(name string) (unlock func() error, err error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	f, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		f.Close()
		return nil, err
	}
	return f.Close, nil
}

// digest returns a hash of the names and contents of all files in dir.
func digest(dir string) (string, error) {
	h := sha256.New()
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(dir, path))
		fmt.Fprintln(h, path, len(b))
		h.Write(b)
		return err
	})
	return hex.EncodeToString(h.Sum(nil)), err
}

// runIn runs a build command at a low priority, so that it does not starve the nodes of other tests.
func runIn(dir, name string, args ...string) error {
	cmd := exec.Command("nice", append([]string{name}, args...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return nil
}
