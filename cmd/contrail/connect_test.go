package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

// TestMain keeps the commands away from the developer's own clusters.
func TestMain(m *testing.M) {
	for _, name := range []string{"CONTRAIL_BROKER", "CONTRAIL_SERVER", "CONTRAIL_CONTEXT"} {
		_ = os.Unsetenv(name)
	}
	_ = os.Setenv("CONTRAIL_CONTEXTS_FILE", os.DevNull)
	os.Exit(m.Run())
}

// A fakeNode supports discovery on its two ports, and rejects everything else.
type fakeNode struct {
	broker, server string
	id             inspect.NodeID
	advertised     string
	listen         string
	started        int64
	mu             sync.Mutex
	requests       map[string]int // by port
	authorization  string         // of the last HTTP request
}

func startFakeNode(t *testing.T, id int64) *fakeNode {
	n := &fakeNode{id: inspect.NodeID(fmt.Sprintf("p%d/%[1]d", id)), started: id, requests: map[string]int{}}
	broker, err := rpc.Listen(rpc.Options{Listen: "127.0.0.1:0", Handler: n, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	console := httptest.NewServer(n)
	t.Cleanup(func() { console.Close(); _ = broker.Close() })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.broker, n.server = broker.Addr().String(), console.URL
	n.advertised, n.listen = n.broker, console.Listener.Addr().String()
	return n
}

func (n *fakeNode) cluster() inspect.Cluster {
	return inspect.Cluster{
		Groups: []inspect.BrokerGroup{{Name: "broker-a", Leader: 1, Members: []inspect.BrokerMember{{ID: 1, Addr: n.advertised}}}},
		Health: &inspect.ClusterHealth{Nodes: []inspect.NodeHealth{{ID: 1, Status: &inspect.NodeStatus{StartedAt: n.started}}}}}
}

func (n *fakeNode) Open(*rpc.Conn)  {}
func (n *fakeNode) Flush(*rpc.Conn) {}
func (n *fakeNode) Close(*rpc.Conn) {}

func (n *fakeNode) Frame(c *rpc.Conn, f *wire.Frame) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests[connect.BrokerPort]++
	switch call := c.Call(f); {
	case f.Code == wire.NodeConsole && n.listen != "unsupported":
		call.JSON(inspect.Console{Listen: n.listen, Node: n.id})
	case f.Code == wire.BrokerClusterInfo && n.requests[connect.ConsolePort] > 0 && n.requests[connect.BrokerPort] == 1:
		call.JSON(n.cluster())
	default:
		call.Fail(service.CodeNotSupported, "rejected by the fake node")
	}
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests[connect.ConsolePort]++
	n.authorization = r.Header.Get("Authorization")
	w.Header().Set(api.NodeHeader, string(n.id))
	switch {
	case !strings.HasPrefix(r.Host, "127.0.0.1:"):
		w.WriteHeader(http.StatusMisdirectedRequest)
	case r.URL.Path == "/api/v1/cluster":
		_ = json.NewEncoder(w).Encode(n.cluster())
	case r.URL.Path != "/api/v1/session":
		http.Error(w, `{"title":"rejected by the fake node"}`, http.StatusConflict)
	}
}

// take returns the numbers of requests since the last call.
func (n *fakeNode) take() map[string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	taken := n.requests
	n.requests = map[string]int{}
	return taken
}

func (n *fakeNode) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// useContexts gives a test its own file of contexts, and restores the process's identity afterwards.
func useContexts(t *testing.T) (path string) {
	path = filepath.Join(t.TempDir(), "contrail", "contexts.yaml")
	t.Setenv("CONTRAIL_CONTEXTS_FILE", path)
	before := admin.CurrentIdentity.Load()
	t.Cleanup(func() { admin.CurrentIdentity.Store(before) })
	return path
}

func mustRun(t *testing.T, command string) string {
	t.Helper()
	out, err := runCommand(strings.Fields(command)...)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return out
}

// useExamples moves a test to a directory with the files that the examples name. It returns a function that returns the
// arguments of a command's first example. source is the address to import from.
func useExamples(t *testing.T, source string) func(*cobra.Command) []string {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"contrail.yaml": "topics: [{name: orders}]", "shop.secret": "secret", "robot.secret": "secret",
		"robot.url": "http://127.0.0.1:1/", "shop.binpb": "descriptors"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// These replace the examples that name other machines, or a time that will pass.
	instead := map[string]string{"backup": "backups", "backup list": "backups", "backup verify": "backups",
		"backup salvage": "backups", "dlq list": "billing", "import": "--from " + source, "cluster status": "", "user list": "",
		"alerts silence set": "s --until 3h --team payments --reason test", "replay start": "billing --from 2h", "review": "--from 2h"}
	return func(c *cobra.Command) []string {
		path := strings.TrimPrefix(c.CommandPath(), "contrail ")
		example, _, _ := strings.Cut(c.Example, "\n")
		if args, ok := instead[path]; ok {
			example = c.CommandPath() + " " + args
		}
		words := shellWord.FindAllString(shellEnds.Split(example, 2)[0], -1)[1:]
		for i := range words {
			words[i] = strings.Replace(strings.Trim(words[i], `'"`), "$HANDLE", service.RecallHandle("orders", "broker-a", 1, "k"), 1)
		}
		if path == "mcp" { // it sends requests only when an assistant calls a tool
			words = []string{"mcp"}
		}
		return words
	}
}

// Each command sends its requests to the cluster that --broker, --server or --context names, although the environment and
// the current context name another. A command that connects to no cluster rejects those flags.
func TestEveryCommandUsesTheGivenAddress(t *testing.T) {
	prod, other := startFakeNode(t, 1), startFakeNode(t, 2)
	useContexts(t)
	mustRun(t, "context add prod --broker "+prod.broker+" --server "+prod.server)
	mustRun(t, "context add other --broker "+other.broker)
	mustRun(t, "context use other")
	t.Setenv("CONTRAIL_BROKER", other.broker)
	t.Setenv("CONTRAIL_SERVER", other.server)
	exampleOf := useExamples(t, other.broker)
	connecting := 0
	walkCommands(rootCommand(), func(c *cobra.Command) {
		path, port := strings.TrimPrefix(c.CommandPath(), "contrail "), connect.PortOf(c)
		if c.HasSubCommands() && c.Args == nil || path == "context add" {
			return
		}
		words := exampleOf(c)
		for _, flag := range []string{"--broker=" + prod.broker, "--server=" + prod.server, "--context=prod"} {
			root := rootCommand()
			leaf, _, _ := root.Find(words)
			ran, run := false, leaf.RunE
			leaf.RunE = func(cmd *cobra.Command, args []string) error {
				if ran = true; port == connect.NoPort || path == "mcp" {
					return nil
				}
				prod.change(func() { prod.requests = map[string]int{} }) // leave out those of the discovery
				return run(cmd, args)
			}
			root.SetOut(io.Discard)
			root.SetArgs(append(slices.Clone(words), flag))
			err := root.Execute()
			got, stray := prod.take(), other.take()
			switch {
			case len(stray) > 0:
				t.Errorf("%s %s: the other cluster got %v", path, flag, stray)
			case port == connect.NoPort && (ran || err == nil):
				t.Errorf("%s ignores %s", path, flag)
			case port != connect.NoPort && (!ran || got[port] == 0 && path != "mcp"):
				t.Errorf("%s %s: no request reached the %s: %v", path, flag, port, err)
			}
		}
		if port != connect.NoPort {
			connecting++
		}
	})
	if connecting < 80 {
		t.Errorf("only %d commands connect to a cluster", connecting)
	}
}

func TestUnusedFlagsAreHiddenAndRejected(t *testing.T) {
	n := startFakeNode(t, 1)
	if help := mustRun(t, "topic --server "+n.server); !strings.Contains(help, "Usage:") || len(n.take()) > 0 {
		t.Errorf("a command that only prints help asked the node, or printed:\n%s", help)
	}
	for command, flag := range map[string]string{"group deadline billing": "--broker-group", "group pause billing": "--groups",
		"dlq export billing": "--limit", "cluster retention": "--broker-group", "backup list dir": "--broker"} {
		if help := mustRun(t, command+" --help"); strings.Contains(help, flag+" ") || !strings.Contains(help, "--help") {
			t.Errorf("the help of %s:\n%s", command, help)
		}
		_, err := runCommand(strings.Fields(command + " " + flag + " 1 --broker " + n.broker)...)
		if got := n.take(); err == nil || !strings.Contains(err.Error(), flag) || len(got) > 0 {
			t.Errorf("%s %s: %v after the requests %v", command, flag, err, got)
		}
	}
}

// The help names broker groups by one flag. The older names still work, as TestReleasedCommands checks.
func TestHelpShowsBrokerGroupFlag(t *testing.T) {
	for _, command := range []string{"topic create", "group delete", "group pause", "dlq resend", "txn commit", "schedule list",
		"import", "cluster move-leader"} {
		help := mustRun(t, command+" --help")
		if !strings.Contains(help, "--broker-group ") || strings.Contains(help, "--group") {
			t.Errorf("the help of %s:\n%s", command, help)
		}
	}
}

func TestDiscoveryNeverReachesAnotherCluster(t *testing.T) {
	prod, local := startFakeNode(t, 1), startFakeNode(t, 2)
	prod.change(func() { prod.advertised, prod.listen = local.broker, local.listen }) // as seen through a tunnel
	local.change(func() { local.requests[connect.ConsolePort] = 1 })
	for _, command := range []string{"topic delete orders --yes --server " + prod.server, "group resume billing --broker " + prod.broker} {
		if _, err := runCommand(strings.Fields(command)...); !errors.Is(err, connect.ErrOtherCluster) {
			t.Errorf("%s: %v", command, err)
		}
	}
	for _, listen := range []string{"", "unsupported", closedPort()} {
		prod.change(func() { prod.listen = listen })
		if _, err := runCommand("alerts", "--broker", prod.broker); err == nil || !strings.Contains(err.Error(), "pass --server") {
			t.Errorf("with the console at %q: %v", listen, err)
		}
	}
}

func TestDiscoveryDoesNotSendCredentialsInPlaintext(t *testing.T) {
	n := startFakeNode(t, 1)
	useContexts(t)
	t.Setenv("CONTRAIL_SECRET_KEY", "secret")
	remote := strings.Replace(n.broker, "127.0.0.1", "0.0.0.0", 1) // reaches n, but is not a loopback address
	_, err := runCommand("alerts", "--broker", remote, "--access-key", "ann")
	if got := n.take(); !errors.Is(err, connect.ErrPlaintext) || got[connect.ConsolePort] > 0 {
		t.Errorf("%v after the requests %v", err, got)
	}
}

// A console accepts its IP address even if console.hosts lacks the name that the user dialed.
func TestDiscoveryWithAnUnlistedHostName(t *testing.T) {
	n := startFakeNode(t, 1)
	_, err := runCommand("alerts", "--broker", strings.Replace(n.broker, "127.0.0.1", "localhost", 1))
	if err == nil || !strings.Contains(err.Error(), "rejected by the fake node") {
		t.Error(err)
	}
}

func TestContexts(t *testing.T) {
	prod, test := startFakeNode(t, 1), startFakeNode(t, 2)
	path := useContexts(t)
	t.Chdir(t.TempDir())
	if err := os.WriteFile("ann.secret", []byte("SECRET of ann\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	printed := mustRun(t, "context add prod --server "+prod.server+" --access-key ann --secret-file ann.secret")
	t.Setenv("CONTRAIL_API_TOKEN", "SECRET token")
	printed += mustRun(t, "context add test --embed-secret --broker "+test.broker)
	t.Setenv("CONTRAIL_API_TOKEN", "")
	t.Chdir(t.TempDir())
	basic := func(user, secret string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+secret))
	}
	expect := func(flags string, at *fakeNode, authorization string) {
		t.Helper()
		_, err := runCommand(strings.Fields("alerts " + flags)...)
		for _, n := range []*fakeNode{prod, test} {
			if reached := len(n.take()) > 0; reached != (n == at) || reached && n.authorization != authorization {
				t.Errorf("%q: node %s reached: %v, as %q: %v", flags, n.id, reached, n.authorization, err)
			}
		}
	}
	ann := basic("ann", "SECRET of ann")
	mustRun(t, "context use prod")
	expect("", prod, ann)
	expect("--context test", test, "Bearer SECRET token")
	expect("--server "+test.server, test, "") // the current context's credentials stay with its cluster
	expect("--context prod --server "+test.server, test, ann)
	expect("--access-key bob", nil, "")
	expect("--context missing", nil, "")
	expect("--broker=", nil, "")
	t.Setenv("CONTRAIL_CONTEXT", "test")
	expect("", test, "Bearer SECRET token")
	t.Setenv("CONTRAIL_ACCESS_KEY", "bob")
	t.Setenv("CONTRAIL_SECRET_KEY", "of bob")
	expect("", test, basic("bob", "of bob"))
	t.Setenv("CONTRAIL_BROKER", prod.broker)
	expect("", prod, basic("bob", "of bob"))
	expect("--context test", test, "Bearer SECRET token")
	t.Setenv("CONTRAIL_CONTEXT", "")

	for _, command := range []string{"list", "show", "show test"} {
		printed += mustRun(t, "context "+command) + mustRun(t, "context "+command+" --output json")
	}
	if strings.Contains(printed, "SECRET") || !strings.Contains(printed, `"name":"prod","current":true`) {
		t.Errorf("the commands printed:\n%s", printed)
	}
	saved, _ := os.ReadFile(path)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || bytes.Contains(saved, []byte("of ann")) {
		t.Errorf("the file is %v, %v:\n%s", info, err, saved)
	}
	for _, command := range []string{"add prod --broker a:1", "add a/b --broker a:1", "add x", "add x --broker http://a:1", "add x --server a:1",
		"add x --server http://u:p@a", "add x --broker a:1 --token-file missing", "add x --broker a:1 --embed-secret", "use", "use missing",
		"delete missing", "show missing"} {
		if _, err := runCommand(strings.Fields("context " + command)...); err == nil {
			t.Errorf("context %s succeeded", command)
		}
	}
	if now, _ := os.ReadFile(path); !bytes.Equal(now, saved) {
		t.Errorf("failed commands changed the file to:\n%s", now)
	}
	mustRun(t, "context delete prod")
	if list := mustRun(t, "context list --output json"); strings.Contains(list, "prod") || strings.Contains(list, `"current":true`) {
		t.Errorf("after the deletion: %s", list)
	}

	// A file that is open to others or invalid fails only the commands that need it.
	for _, harm := range []func() error{
		func() error { return os.Chmod(path, 0o644) },
		func() error { return os.WriteFile(path, []byte("contexts: {test: {tls: SECRET}}"), 0o600) },
	} {
		if err := harm(); err != nil {
			t.Fatal(err)
		}
		if _, err := runCommand("alerts", "--context", "test"); err == nil || !strings.Contains(err.Error(), path) ||
			strings.Contains(err.Error(), "SECRET") {
			t.Error(err)
		}
		expect("--server "+test.server, test, basic("bob", "of bob"))
	}
}
