//go:build exhaustive && linux

package wine

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

const (
	jdkVersion   = "17" // later ones warn about calls that Wine lacks; the Java code is compiled for this version
	mavenVersion = "3.10.3"
)

// A machine is a Wine prefix with contrail.exe and a JDK.
type machine struct {
	prefix, contrail string
	env              []string
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// onWindows returns the name by which Wine knows an absolute path.
func onWindows(path string) string { return "Z:" + strings.ReplaceAll(path, "/", `\`) }

// downloaded returns a directory in the user's cache, which download fills on the first use.
func downloaded(t *testing.T, name string, download func(dir string)) string {
	cache, err := os.UserCacheDir()
	must(t, err)
	dir := filepath.Join(cache, "contrail", "windows", name)
	if _, err := os.Stat(dir + ".complete"); err != nil {
		must(t, os.RemoveAll(dir))
		download(dir)
		must(t, os.WriteFile(dir+".complete", nil, 0o644))
	}
	return dir
}

func windowsJDK(t *testing.T) string {
	if dir := os.Getenv("WINDOWS_JDK"); dir != "" {
		return dir
	}
	return downloaded(t, "jdk-"+jdkVersion, func(dir string) {
		harness.Run(t, "micromamba", "create", "-y", "-p", dir, "--platform", "win-64", "-c", "conda-forge", "--no-deps", "openjdk="+jdkVersion)
	}) + "/Library/lib/jvm"
}

// apacheMaven returns the directory of Apache's own package, because Debian's has no mvn.cmd.
func apacheMaven(t *testing.T) string {
	return downloaded(t, "maven-"+mavenVersion, func(dir string) {
		harness.Run(t, "env", "-C", t.TempDir(), "mvn", "-q", "-B", "dependency:unpack", "-DoutputDirectory="+dir,
			"-Dartifact=org.apache.maven:apache-maven:"+mavenVersion+":zip:bin")
	}) + "/apache-maven-" + mavenVersion
}

// goForWindows runs the go command in the repository's root.
func goForWindows(t *testing.T, args ...string) {
	harness.Run(t, "env", append([]string{"-C", "../..", "GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0", "go"}, args...)...)
}

func newMachine(t *testing.T) *machine {
	harness.Need(t, "wine")
	harness.Need(t, "x86_64-w64-mingw32-ld")
	harness.Need(t, "javac")
	m := &machine{prefix: t.TempDir(), contrail: filepath.Join(t.TempDir(), "程序 files", "contrail.exe")}
	goForWindows(t, "build", "-o", m.contrail, "./cmd/contrail")
	// The locale's name gives the machine the code page of a Chinese Windows, without which Java cannot open Chinese paths.
	locales := t.TempDir()
	must(t, os.Symlink("/usr/lib/locale/C.utf8", locales+"/zh_CN.UTF-8"))
	m.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "WINEPREFIX=" + m.prefix, "WINEDEBUG=-all",
		"LC_ALL=zh_CN.UTF-8", "LOCPATH=" + locales,
		"WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=", // Wine would offer to download the first two
		"JAVA_HOME=" + onWindows(windowsJDK(t)), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData",
		// Wine's cmd.exe does not expand the wildcard with which mvn.cmd looks for this file.
		"CLASSWORLDS_JAR=" + onWindows(apacheMaven(t)+"/boot/plexus-classworlds-2.12.2.jar"),
		"WINEPATH=" + onWindows(filepath.Dir(m.contrail)) + ";" + onWindows(apacheMaven(t)+"/bin")}
	// A server that stays keeps Wine itself from ending the processes that contrail has left.
	must(t, m.host("wineserver", "-p").Run())
	t.Cleanup(func() { must(t, errors.Join(m.host("wineserver", "-k").Run(), m.host("wineserver", "-w").Run())) })
	must(t, m.host("wine", "wineboot", "-i").Run())
	m.addProcessPrng(t)
	return m
}

// addProcessPrng builds a library with the one function that Go's runtime needs and Wine 8 lacks.
func (m *machine) addProcessPrng(t *testing.T) {
	library := filepath.Join(m.prefix, "drive_c/windows/system32/bcryptprimitives.dll")
	if _, err := os.Stat(library); err == nil {
		return
	}
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/exports.def", []byte("EXPORTS\nProcessPrng = advapi32.SystemFunction036\n"), 0o644))
	harness.Run(t, "x86_64-w64-mingw32-as", "-o", dir+"/empty.o", os.DevNull)
	harness.Run(t, "x86_64-w64-mingw32-ld", "--shared", "-e", "0", "-o", library, dir+"/empty.o", dir+"/exports.def")
}

func (m *machine) host(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = slices.Clone(m.env)
	return cmd
}

// programs returns the command lines of the machine's processes, without Wine's services.
func (m *machine) programs() (all []string) {
	ours := regexp.MustCompile(`\b(contrail|java|cmd)\.exe`)
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		environ, _ := os.ReadFile(dir + "/environ")
		line, _ := os.ReadFile(dir + "/cmdline")
		if slices.Contains(strings.Split(string(environ), "\x00"), "WINEPREFIX="+m.prefix) && ours.Match(line) {
			all = append(all, strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return all
}

// A project is the directory of a test. Its name and that of its temporary directory have spaces and Chinese characters.
type project struct {
	*machine
	t        *testing.T
	dir, tmp string
}

// newProject also checks at the end of the test that no process is left.
func (m *machine) newProject(t *testing.T) *project {
	root, err := os.MkdirTemp(filepath.Join(m.prefix, "drive_c"), "test")
	must(t, err)
	p := &project{m, t, filepath.Join(root, "我的 项目"), filepath.Join(root, "临时 [文件]")}
	must(t, errors.Join(os.Mkdir(p.dir, 0o755), os.Mkdir(p.tmp, 0o755)))
	// Wine takes TMP from the registry, not from the environment of Linux.
	must(t, m.host("wine", "reg", "add", `HKCU\Environment`, "/f", "/v", "TMP", "/d", onWindows(p.tmp)).Run())
	t.Cleanup(func() {
		testenv.Await(t, "all processes end", func() error {
			if left := m.programs(); len(left) > 0 {
				return fmt.Errorf("still running: %q", left)
			}
			return nil
		})
	})
	return p
}

func (p *project) write(name, text string) {
	must(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(strings.ReplaceAll(text, "\n", "\r\n")), 0o755))
}

func (p *project) has(name string) bool {
	_, err := os.Stat(filepath.Join(p.dir, name))
	return err == nil
}

// addProbe adds a batch file that passes its arguments to testdata/Probe.java, as mvn.cmd does to Maven.
func (p *project) addProbe(name string) {
	harness.Run(p.t, "javac", "--release", jdkVersion, "-d", p.dir, "testdata/Probe.java")
	p.write(name, "@echo off\n\"%JAVA_HOME%\\bin\\java.exe\" -cp . Probe %*\nexit /b %ERRORLEVEL%\n")
}

// scratches returns the directories of temporary nodes.
func (p *project) scratches() []string {
	entries, err := os.ReadDir(p.tmp)
	must(p.t, err)
	var names []string
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "contrail-") {
			names = append(names, e.Name())
		}
	}
	return names
}

// sweep checks that a killed run has left its directory, and starts the later run that deletes it.
func (p *project) sweep() {
	left := p.scratches()
	if len(left) != 1 {
		p.t.Fatalf("the killed run has left %v, want one directory", left)
	}
	earlier := time.Now().Add(-time.Hour)
	must(p.t, os.Chtimes(filepath.Join(p.tmp, left[0], "owner"), earlier, earlier))
	p.start("dev", "--", "contrail", "--version").finish(0)
}

// A run is one process of contrail.exe.
type run struct {
	*exec.Cmd
	t        *testing.T
	log      *os.File
	ended    chan struct{} // closed once the process has ended
	keyboard io.Writer     // nil without a console
}

func (p *project) prepare(args []string) *run {
	log, err := os.CreateTemp(p.t.TempDir(), "")
	must(p.t, err)
	r := &run{Cmd: p.host("wine", append([]string{p.contrail}, args...)...), t: p.t, log: log, ended: make(chan struct{})}
	r.Dir = p.dir
	p.t.Cleanup(func() {
		if r.Process != nil {
			r.kill()
		}
		log.Close()
	})
	return r
}

// start starts contrail with its output in a file.
func (p *project) start(args ...string) *run { return p.prepare(args).start() }

func (r *run) start() *run {
	r.Stdout, r.Stderr = r.log, r.log
	r.launch()
	return r
}

// startInConsole starts contrail on a pseudo-terminal, which Wine presents as a console.
func (p *project) startInConsole(args ...string) *run {
	r := p.prepare(args)
	outside, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(p.t, err)
	p.t.Cleanup(func() { outside.Close() })
	fd := int(outside.Fd())
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	must(p.t, errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0),
		unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 200})))
	inside, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(p.t, err)
	defer inside.Close()
	r.Stdin, r.Stdout, r.Stderr, r.keyboard = inside, inside, inside, outside
	r.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	r.launch()
	go func() { _, _ = io.Copy(r.log, outside) }() // until the terminal closes
	return r
}

func (r *run) launch() {
	must(r.t, r.Start())
	go func() {
		defer close(r.ended)
		_ = r.Wait() // finish checks the status
	}()
}

// until waits for a condition, and fails at once if the process ends without it.
func (r *run) until(what string, done func() bool) {
	r.t.Helper()
	testenv.Await(r.t, what, func() error {
		if done() {
			return nil
		}
		select {
		case <-r.ended:
			if !done() {
				r.t.Fatalf("contrail has ended before %s:\n%s", what, r.output())
			}
		default:
		}
		return errors.New(r.output())
	})
}

func (r *run) pressCtrlC() {
	_, err := r.keyboard.Write([]byte{3})
	must(r.t, err)
}

func (r *run) kill() {
	_ = r.Process.Kill()
	<-r.ended
}

var escapeSequence = regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]")

func (r *run) output() string {
	text, _ := os.ReadFile(r.log.Name())
	return escapeSequence.ReplaceAllString(strings.ReplaceAll(string(text), "\x1b[1C", " "), "")
}

// await waits until the output matches a pattern, and returns its last group.
func (r *run) await(pattern string) string {
	r.t.Helper()
	var match []string
	r.until("the output matches "+pattern, func() bool {
		match = regexp.MustCompile(pattern).FindStringSubmatch(r.output())
		return match != nil
	})
	return match[len(match)-1]
}

// finish waits for the end, checks the status, and returns the output.
func (r *run) finish(status int) string {
	r.t.Helper()
	hung := time.AfterFunc(2*testenv.Timeout, func() { _ = r.Process.Kill() })
	defer hung.Stop()
	<-r.ended
	if got := r.ProcessState.ExitCode(); got != status {
		r.t.Fatalf("%q has the status %d, want %d:\n%s", r.Args[2:], got, status, r.output())
	}
	return r.output()
}
