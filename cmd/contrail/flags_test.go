package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

// A recordingNode accepts every request on its two ports, and records it.
type recordingNode struct {
	mu             sync.Mutex
	broker, server string
	requests       strings.Builder
	addedGroups    []string // by the current command, which waits until they have a leader
}

func startRecordingNode(t *testing.T) *recordingNode {
	n := &recordingNode{}
	n.mu.Lock()
	defer n.mu.Unlock()
	broker, err := rpc.Listen(rpc.Options{Listen: "127.0.0.1:0", Handler: n, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	console := httptest.NewServer(n)
	t.Cleanup(func() { console.Close(); _ = broker.Close() })
	n.broker, n.server = broker.Addr().String(), console.URL
	return n
}

func (n *recordingNode) Open(*rpc.Conn)  {}
func (n *recordingNode) Flush(*rpc.Conn) {}
func (n *recordingNode) Close(*rpc.Conn) {}

func (n *recordingNode) Frame(c *rpc.Conn, f *wire.Frame) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fmt.Fprintf(&n.requests, "limit=%s %s\n", f.Get("limit"), f.Raw)
	var response any = struct{}{}
	switch f.Code {
	case wire.BrokerClusterChange:
		var change inspect.ClusterChange
		if json.Unmarshal(f.Body, &change) == nil && change.Kind == inspect.AddGroup {
			n.addedGroups = append(n.addedGroups, change.Group)
		}
	case wire.BrokerClusterInfo:
		cluster := inspect.Cluster{Health: &inspect.ClusterHealth{}}
		for _, name := range append([]string{"broker-a"}, n.addedGroups...) {
			cluster.Groups = append(cluster.Groups,
				inspect.BrokerGroup{Name: name, Leader: 1, Members: []inspect.BrokerMember{{ID: 1, Addr: n.broker}}})
		}
		response = cluster
	}
	call := c.Call(f)
	call.JSON(response)
}

func (n *recordingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(&n.requests, "%s lang=%s %s\n", r.URL, r.Header.Get(api.LanguageHeader), body)
	if strings.HasSuffix(r.URL.Path, "/export") {
		fmt.Fprintln(w, "id,outcome")
	} else {
		fmt.Fprintln(w, `{"done":true,"replays":[{"id":"k3j5h2q7xa","group":"billing"}]}`)
	}
}

// A flagRun is the outcome of one command line.
type flagRun struct {
	stdout, stderr, requests string
	err                      error
}

func (r flagRun) warns(flag string) bool {
	return strings.Count(r.stderr, "warning: --"+flag+" has no effect") == 1
}

// run runs a command, and gives it the addresses of n if it connects to a cluster.
func (n *recordingNode) run(words ...string) flagRun {
	var stdout, stderr bytes.Buffer
	root := rootCommand()
	if c, _, _ := root.Find(words); connect.PortOf(c) != connect.NoPort && !slices.Contains(words, "--broker") {
		words = append(slices.Clone(words), "--broker", n.broker, "--server", n.server)
	}
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	root.SetArgs(words)
	err := root.Execute()
	n.mu.Lock()
	defer n.mu.Unlock()
	defer n.requests.Reset()
	n.addedGroups = nil
	return flagRun{stdout.String(), stderr.String(), n.requests.String(), err}
}

// A flag that several commands share has an effect on each of them, or the command says that it has none.
func TestNoSharedFlagIsIgnored(t *testing.T) {
	n := startRecordingNode(t)
	useContexts(t)
	exampleOf := useExamples(t, n.broker)
	t.Setenv("CONTRAIL_LANG", "")
	// A flag is set to the value, and must leave the trace in a request, a warning or an error. Any other flag is
	// set to "probe".
	probes := map[string]struct{ value, trace string }{"output": {value: "json"}, "limit": {"737", "limit=737"},
		"lang": {"zh", "lang=zh"}, "unmask": {"true", "unmask=1"}}
	checked := 0
	walkCommands(rootCommand(), func(c *cobra.Command) {
		if c.HasSubCommands() && c.Args == nil {
			return
		}
		shared := pflag.NewFlagSet("", pflag.ContinueOnError)
		shared.AddFlagSet(c.PersistentFlags())
		shared.AddFlagSet(c.InheritedFlags())
		shared.VisitAll(func(f *pflag.Flag) {
			if slices.Contains(connect.Flags, f.Name) {
				return
			}
			p, ok := probes[f.Name]
			if !ok {
				p.value, p.trace = "probe", "probe"
			}
			words := append(exampleOf(c), "--"+f.Name+"="+p.value)
			if c.Name() == "backup" {
				words = append(words, "--keep=invalid") // fail before it waits for a replica
			}
			r := n.run(words...)
			used := strings.Contains(r.requests+r.stderr+fmt.Sprint(r.err), p.trace)
			if f.Name == "output" {
				used = json.Valid([]byte(r.stdout))
			}
			rejected := r.err != nil && strings.Contains(r.err.Error(), "--"+f.Name+" does not apply")
			if checked++; !rejected && used == r.warns(f.Name) {
				t.Errorf("%s: used and warned are both %v: %+v", words, used, r)
			}
		})
	})
	if checked < 200 {
		t.Errorf("only %d flags were checked", checked)
	}
}

// A command that has no use for a released flag, or none together with its other flags, warns and still works.
func TestFlagsWithoutEffectAreAccepted(t *testing.T) {
	n := startRecordingNode(t)
	useContexts(t)
	useExamples(t, n.broker)
	broker, _ := admintest.StartBroker(t)
	mustRun(t, "topic create chats --type LITE --broker "+broker)
	const pair = " --topic orders --group billing"
	for command, flag := range map[string]string{
		"cluster drain 1":                     "group=broker-a",
		"cluster undrain 1":                   "group=broker-a",
		"cluster add-group broker-b":          "group=broker-a",
		"group check billing":                 "groups=broker-a",
		"group controls":                      "groups=broker-a",
		"dlq resend billing 0":                "limit=1",
		"token list":                          "unmask=true",
		"team list":                           "tls=true",
		"txn list":                            "token-file=shop.secret",
		"audit --format csv":                  "details=true",
		"review --format csv":                 "output=json",
		"statements list --format csv" + pair: "output=json",
		"reconcile" + pair:                    "limit=1",
		"reconcile --format csv" + pair:       "limit=1",
		"reconcile --row dead" + pair:         "sheet=1",
		"reconcile --keys shop.secret --output json" + pair: "limit=1",
		"consume orders --output json --broker " + broker:   "format=%k",
		"topic create chats --type LITE --broker " + broker: "lite-expires=1h",
	} {
		name, _, _ := strings.Cut(flag, "=")
		without, with := n.run(strings.Fields(command)...), n.run(strings.Fields(command+" --"+flag)...)
		if without.stderr != "" || with.err != nil || !with.warns(name) || with.stdout != without.stdout {
			t.Errorf("%s --%s: got %+v, and without the flag %+v", command, flag, with, without)
		}
	}
}
