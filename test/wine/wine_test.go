//go:build exhaustive && linux

package wine

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/test/harness"
)

var example = os.DirFS("../../docs/examples/spring-boot")

// TestDownloads fetches what TestWindows needs, so that that test can run without a network.
func TestDownloads(t *testing.T) {
	harness.Need(t, "mvn")
	windowsJDK(t)
	apacheMaven(t)
	dir := t.TempDir()
	must(t, os.CopyFS(dir, example))
	goForWindows(t, "list", "-deps", "./cmd/contrail")
	harness.Run(t, harness.Binary(t), "dev", "--fast", "--", "mvn", "-B", "-f", dir, "test", "-Drocketmq.log.root="+dir)
}

// The subtests share one machine, because it takes ten seconds to set up.
func TestWindows(t *testing.T) {
	m := newMachine(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *project)
	}{
		{"platform", platformTests}, {"arguments", awkwardArguments}, {"leftovers", leftovers}, {"ctrl-c", ctrlC}, {"kill", kill},
		{"restart", restart}, {"secrets", secrets}, {"example", springExample},
	} {
		t.Run(test.name, func(t *testing.T) {
			p := m.newProject(t)
			test.run(t, p)
			if left := p.scratches(); len(left) > 0 {
				t.Errorf("the temporary directory still has %v", left)
			}
		})
	}
}

func mustMatch(t *testing.T, output string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(output) {
			t.Errorf("the output does not match %q:\n%s", p, output)
		}
	}
}

func platformTests(t *testing.T, p *project) {
	program := filepath.Join(p.dir, "platform.exe")
	goForWindows(t, "test", "-vet=off", "-c", "-o", program, "./broker/base/platform")
	if out, err := p.host("wine", program).CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

// No argument has a percent sign, because Wine's cmd.exe expands the result of %* again, unlike that of Windows.
func awkwardArguments(t *testing.T, p *project) {
	p.addProbe("gradlew.bat")
	p.write("gradlew", "#!/bin/sh\n") // projects have it beside the batch file
	want := []string{"two words", "订单 一", "a&b", "a|b>c", "^", "(x)", `say "hi" & exit`, `C:\my dir\`, "", "!OS!", "-Dtest=A,B;C"}
	for _, name := range []string{"./gradlew", `.\gradlew.bat`, "gradlew"} {
		p.start(append([]string{"dev", "--", name, "arguments"}, want...)...).finish(7)
		text, err := os.ReadFile(filepath.Join(p.dir, "arguments"))
		must(t, err)
		if got := strings.Split(strings.TrimSuffix(string(text), "\r\n"), "\r\n"); !slices.Equal(got, want) {
			t.Errorf("%s got %q, want %q", name, got, want)
		}
		must(t, os.Remove(filepath.Join(p.dir, "arguments")))
	}
	mustMatch(t, p.start("dev", "--", "gradlew", "two\nlines").finish(1), "line break")
}

func leftovers(t *testing.T, p *project) {
	p.addProbe("probe.cmd")
	p.start("dev", "--", "probe", "leave").finish(0)
	if !p.has("child") {
		t.Error("the command has started no child")
	}
}

func ctrlC(t *testing.T, p *project) {
	p.addProbe("probe.cmd")
	r := p.startInConsole("dev", "--", "probe", "stay")
	r.until("the command starts", func() bool { return p.has("ready") })
	r.pressCtrlC()
	r.finish(130)
	if !p.has("clean") {
		t.Error("the command was killed before it had shut down")
	}
}

func kill(t *testing.T, p *project) {
	p.addProbe("probe.cmd")
	r := p.start("dev", "--", "probe", "stay")
	r.until("the command starts", func() bool { return p.has("ready") })
	if running := p.programs(); len(running) != 4 {
		t.Errorf("running: %q; want contrail, cmd and two of java", running)
	}
	r.kill()
	p.sweep()
}

// restart fills more than one segment in each round. It stops the node with Ctrl-C, and then by killing it.
func restart(t *testing.T, p *project) {
	const perRound = 350
	padding := make([]byte, 50_000) // random, so that it is not compressed
	_, _ = rand.NewChaCha8([32]byte{}).Read(padding)
	var sent []string
	for round := range 3 {
		node := p.startInConsole("dev", "--set", "dir=数据 目录")
		server := "--server=" + node.await(`CONTRAIL_SERVER="(http://[0-9.:]+)"`)
		if round > 0 {
			stored := strings.Fields(p.start("consume", "orders", server).finish(0))
			if !slices.Equal(slices.Sorted(slices.Values(stored)), sent) {
				t.Fatalf("after restart %d, the topic's %d messages differ from the %d that were sent", round, len(stored), len(sent))
			}
		}
		if round == 2 {
			p.start("produce", "notes", "订单已支付", "--key", "订单-1", server).finish(0)
			inConsole := p.startInConsole("consume", "notes", "--follow", server)
			inConsole.await("订单已支付")
			inConsole.pressCtrlC()
			inConsole.finish(0)
			mustMatch(t, p.start("explain", "订单-1", "--lang", "zh", server).finish(0), `notes`, `\p{Han}{4}`)
		} else {
			for i := range perRound {
				sent = append(sent, fmt.Sprintf("订单-%d-%03d-%x", round, i, padding))
			}
			producer := p.prepare([]string{"produce", "orders", server})
			producer.Stdin = strings.NewReader(strings.Join(sent[round*perRound:], "\r\n"))
			producer.start().finish(0)
		}
		if round == 1 {
			node.kill()
			p.sweep() // before the next round, whose node deletes the directory if it is old enough
			continue
		}
		node.pressCtrlC()
		node.finish(0)
	}
	if segments, _ := filepath.Glob(filepath.Join(p.dir, "数据 目录/*/log/*.seg")); len(segments) < 3 {
		t.Errorf("the log has the segments %v, want at least three", segments)
	}
}

func secrets(t *testing.T, p *project) {
	broker := testenv.FreeAddr(t)
	node := p.startInConsole("serve", "--set=dir=data", "--set=access.mode=enforce", "--set=remoting.listen="+broker,
		"--set=nameServer.listen="+testenv.FreeAddr(t), "--set=grpc.listen="+testenv.FreeAddr(t), "--set=console.listen="+testenv.FreeAddr(t))
	node.await(`(?s)not for production.*ready`)
	p.start("context", "add", "local", "--broker", broker, "--access-key", "admin", "--secret-file", `data\admin.secret`, "--embed-secret").finish(0)
	p.start("topic", "create", "orders", "--context", "local").finish(0)
	for _, name := range []string{"admin.secret", "receipts.key"} {
		// Wine derives the mode from the access control list.
		if info, err := os.Stat(filepath.Join(p.dir, "data", name)); err != nil || info.Mode()&0o007 != 0 {
			t.Errorf("others can read %s: %v, %v", name, info, err)
		}
	}
	node.pressCtrlC()
	node.finish(0)

	contexts, _ := filepath.Glob(filepath.Join(p.prefix, "drive_c/users/*/AppData/Roaming/contrail/contexts.yaml"))
	if len(contexts) != 1 {
		t.Fatalf("the files of contexts are %v", contexts)
	}
	defer os.Remove(contexts[0])
	// Wine prefers the list that it has stored for a file, so a copy takes the file's place.
	text, err := os.ReadFile(contexts[0])
	must(t, err)
	p.write("readable.yaml", string(text))
	must(t, os.Rename(filepath.Join(p.dir, "readable.yaml"), contexts[0]))
	mustMatch(t, p.start("context", "list").finish(1), "icacls")
}

// springExample runs everything under Wine: contrail.exe, mvn.cmd and the JDK.
func springExample(t *testing.T, p *project) {
	must(t, os.CopyFS(p.dir, example))
	home, err := os.UserHomeDir()
	must(t, err)
	output := p.start("dev", "--fast", "--strict", "--", "mvn", "-B", "-o", "test", "-Dmaven.repo.local="+onWindows(home+"/.m2/repository"),
		"-Dmaven.compiler.release="+jdkVersion, "-Daether.enhancedLocalRepository.trackingFilename=none").finish(0) // whichever mirror they came from
	mustMatch(t, output, `Tests run: 3, Failures: 0, Errors: 0, Skipped: 0`, `dead letters:\n +1 +payments in billing +order-3 `)
}
