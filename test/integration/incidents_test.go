package integration

import (
	"bufio"
	"encoding/json"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/child"
)

// stage is a node with a trail, on which official clients play incidents.
type stage struct {
	*Process
	t    *testing.T
	play func(part string, args []string) *exec.Cmd
}

// players give what plays a part with an official client.
var players = map[string]func(t *testing.T) func(part string, args []string) *exec.Cmd{
	"java-5.5.0": func(t *testing.T) func(string, []string) *exec.Cmd {
		classpath := buildJava(t, "5.5.0")
		return func(part string, args []string) *exec.Cmd {
			return exec.Command("java", append([]string{"-Xmx128m", "-Duser.home=" + t.TempDir(), "-cp", classpath,
				"contrail.Stager", part}, args...)...)
		}
	},
	"go-2.1.2": func(t *testing.T) func(string, []string) *exec.Cmd {
		program := filepath.Join(t.TempDir(), "stager")
		prepare(t, "stager", "go", "build", "-o", program, ".")
		return func(part string, args []string) *exec.Cmd {
			return exec.Command(program, append([]string{part}, args...)...)
		}
	},
}

// stages runs an incident with Java's and with Go's official client.
func stages(t *testing.T, o Options, incident func(s *stage)) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs Maven and the trail's engine")
	}
	o.Trail = "embedded"
	for name, player := range players {
		t.Run(name, func(t *testing.T) {
			incident(&stage{Start(t, o), t, player(t)})
		})
	}
}

// begin starts a part, which goes on until the test ends or the function it gives is called.
func (s *stage) begin(part string, args ...string) (kill func()) {
	s.t.Helper()
	cmd := s.play(part, append(args, "ns="+s.NameServer))
	cmd.SysProcAttr = child.Bound()
	var problems strings.Builder
	cmd.Stderr = &problems
	err := cmd.Start()
	if err != nil {
		s.t.Fatal(err)
	}
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	s.t.Cleanup(func() {
		kill()
		if s.t.Failed() {
			s.t.Logf("%s %v wrote:\n%s", part, args, problems.String())
		}
	})
	return kill
}

// cast starts one program that plays many parts at the same time.
func (s *stage) cast(parts ...string) (kill func()) {
	s.t.Helper()
	all := s.together(parts)
	return s.begin(all[0], all[1:]...)
}

func (s *stage) together(parts []string) []string {
	return strings.Fields(strings.Join(parts, " ns="+s.NameServer+" + "))
}

// done plays a part to its end and gives the IDs that it printed.
func (s *stage) done(part string, args ...string) []string {
	s.t.Helper()
	cmd := s.play(part, append(args, "ns="+s.NameServer))
	var problems strings.Builder
	cmd.Stderr = &problems
	timer := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() })
	out, err := cmd.Output()
	timer.Stop()
	if err != nil {
		s.t.Fatalf("%s %v: %v\n%s%s", part, args, err, out, problems.String())
	}
	return strings.Fields(string(out))
}

// explained waits until the explanation of something says one of the texts that are expected, and gives it.
func (s *stage) explained(what string, wants ...string) string {
	s.t.Helper()
	said := ""
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		said = s.explain(what)
		if slices.ContainsFunc(wants, func(want string) bool { return strings.Contains(said, want) }) {
			return said
		}
	}
	s.t.Errorf("the explanation of %s does not say %q:\n%s", what, wants, said)
	return said
}

// explain is what the console says of a message, a key or a consumer group.
func (s *stage) explain(what string) string {
	a, err := http.Get("http://" + s.Console + "/api/v1/explain?what=" + what)
	if err != nil {
		return err.Error()
	}
	defer a.Body.Close()
	var e struct{ Text string }
	err = json.NewDecoder(a.Body).Decode(&e)
	if err != nil {
		return err.Error()
	}
	return e.Text
}

func (s *stage) contrail(args ...string) {
	s.t.Helper()
	prepare(s.t, ".", Binary(s.t), append(args, "--broker", s.Broker)...)
}

// Offsets go over messages for many reasons; "consumed" is only what a client got that takes it.
func TestWhyAMessageWasNotConsumed(t *testing.T) {
	stages(t, Options{}, func(s *stage) {
		// A client that shuts down at its last message may not commit it. The reset would skip that one, too.
		first := s.done("produce", "topic=orders", "tag=paid", "count=20")
		leave := s.begin("consume", "topic=orders", "group=billing", "instance=billing-1")
		for _, id := range first {
			s.explained(id, "billing: consumed by")
		}
		leave()
		s.explained("billing", "Nobody of this group is online.")
		away := s.done("produce", "topic=orders", "tag=paid", "count=20", "key=away")
		s.explained(away[0], "billing: not delivered: no member of billing is online")
		s.contrail("group", "reset-offset", "billing", "--topic", "orders", "--to", "latest", "--yes")
		s.explained(away[0], "billing: skipped by an offset reset at")
		s.explained("billing", "offsets reset: forward: 20 messages are skipped (")

		s.begin("consume", "topic=orders", "group=split", "tags=paid", "instance=split-1")
		s.begin("consume", "topic=orders", "group=split", "tags=shipped", "instance=split-2")
		s.explained("split", "2 members")
		sent := s.done("produce", "topic=orders", "tag=paid", "count=20", "key=split")
		lost := 0
		for _, id := range sent {
			said := s.explained(id, "split: consumed by", "split: lost to split: its members subscribe differently")
			if strings.Contains(said, "lost to split") {
				lost++
			}
		}
		if lost == 0 {
			s.t.Error("no message is said to be lost because members subscribe differently")
		}
	})
}

// What retention took unread, and what was there before a group began, was consumed by nobody.
func TestWhatRetentionTook(t *testing.T) {
	stages(t, Options{Keep: 64 << 20}, func(s *stage) {
		s.done("produce", "topic=orders", "count=4")
		s.done("consume", "topic=orders", "group=billing", "count=4", "instance=billing-1")
		unread := s.done("produce", "topic=orders", "count=4", "key=unread")
		large := s.done("produce", "topic=orders", "count=140", "bytes=1000000", "key=large")
		s.explained(unread[0], "billing: deleted unread at")
		s.begin("consume", "topic=orders", "group=late", "from=last", "instance=late-1")
		s.explained(large[len(large)-1], "late: stored before late began to read the queue")
		s.done("consume", "topic=orders", "group=billing", "count=1", "instance=billing-2")
		s.explained(unread[0], "billing: deleted unread at")
	})
}

// From its delivery to its retry a message that nobody acknowledged is never called consumed, though the group's offset
// has passed it.
func TestALapsedMessageWasNotConsumed(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the trail's engine")
	}
	program := filepath.Join(t.TempDir(), "grpcclient")
	prepare(t, "grpcclient", "go", "build", "-o", program, ".")
	s := &stage{Start(t, Options{Trail: "embedded"}), t, nil}
	forGRPC(t, s.Broker)
	s.explained("nobody", "Nothing is called nobody") // the trail's engine is up
	cmd := exec.Command(program, s.GRPC, "lapse", "t-")
	cmd.SysProcAttr = child.Bound()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	lines.Scan()
	id, ended := lines.Text(), make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for delivered := false; ; {
		select {
		case err := <-ended:
			if err != nil || !delivered {
				t.Fatalf("it came again: %v; its delivery was told: %v", err, delivered)
			}
			return
		case <-time.After(50 * time.Millisecond):
		}
		said := s.explain(id)
		if strings.Contains(said, "t-g-lapse: consumed") {
			t.Fatalf("called consumed:\n%s", said)
		}
		delivered = delivered || strings.Contains(said, "t-g-lapse: delivered to")
	}
}
