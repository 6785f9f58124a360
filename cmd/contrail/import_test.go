package main

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/node"
)

var spaces = regexp.MustCompile(` +`)

// apache is a fake RocketMQ name server and broker on one port. It replays responses recorded from
// Apache RocketMQ 5.5.0, which are stored in testdata/apache by request code.
type apache struct {
	addr      string
	overrides map[int32]string // responses that override the recorded ones
}

func (a *apache) Open(*rpc.Conn)  {}
func (a *apache) Flush(*rpc.Conn) {}
func (a *apache) Close(*rpc.Conn) {}
func (a *apache) Frame(c *rpc.Conn, f *wire.Frame) {
	call := c.Call(f)
	if other, ok := a.overrides[f.Code]; ok {
		call.OK([]byte(other))
		return
	}
	body, err := os.ReadFile(filepath.Join("testdata", "apache", fmt.Sprintf("%03d", f.Code)))
	if err != nil {
		call.Fail(3, "%v", err)
		return
	}
	call.OK(bytes.ReplaceAll(body, []byte("127.0.0.1:10911"), []byte(a.addr)))
}

func startApache(t *testing.T, other map[int32]string) *apache {
	t.Helper()
	h := &apache{overrides: other}
	s, err := rpc.Listen(rpc.Options{Name: "apache", Listen: "127.0.0.1:0", Handler: h,
		Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	h.addr = s.Addr().String()
	return h
}

// Topics and consumer groups are imported with their settings. Existing ones are not modified.
func TestImportTopicsAndGroups(t *testing.T) {
	addr, svc := admintest.StartBroker(t) // has the topic orders and the group billing
	h := startApache(t, nil)
	run := func(want string, args ...string) {
		t.Helper()
		out, err := runCommand(append([]string{"import", "--from", "127.0.0.1:1;" + h.addr, "--broker", addr}, args...)...)
		if err != nil || !strings.Contains(spaces.ReplaceAllString(out, " "), want) {
			t.Errorf("%v: %v; output lacks %q:\n%s", args, err, want, out)
		}
	}
	run("shop-orders new FIFO, 6 queues")
	run("consumer group billing existing")
	run("topics and consumer groups: 3 new, 1 existing. This was a dry run; pass --yes")
	if _, exists := svc.Admin.Topic("shop-orders"); exists {
		t.Error("the dry run created the topic")
	}
	run("3 created, 1 existing", "--yes")
	if c, _ := svc.Admin.Topic("shop-orders"); c.WriteQueues != 6 || c.Attributes["message.type"] != "FIFO" {
		t.Errorf("%+v", c)
	}
	for _, g := range svc.Admin.Groups() {
		switch {
		case g.Name == "billing" && g.RetryMaxTimes != 16:
			t.Errorf("changed: %+v", g)
		case g.Name == "audit" && (g.RetryMaxTimes != 5 || !g.ConsumeMessageOrderly):
			t.Errorf("%+v", g)
		}
	}
	run("4 existing", "--yes")
	run(`{"kind":"topic","name":"shop-orders","outcome":"here already","settings":"FIFO, 6 queues","note":""}`,
		"--output", "json")
	for want, args := range map[string][]string{"--from is required": {},
		"must be used together": {"--from", h.addr, "--from-access-key", "x"}, "127.0.0.1:1": {"--from", "127.0.0.1:1"}} {
		if _, err := runCommand(append([]string{"import", "--broker", addr}, args...)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", args, err)
		}
	}
}

// Items that cannot be imported unchanged are reported, and do not stop the rest of the import.
func TestImportUnusualTopics(t *testing.T) {
	addr, svc := admintest.StartBroker(t)
	topic := func(name string, read, write int, more string) string {
		return fmt.Sprintf(`%q:{"topicName":%q,"readQueueNums":%d,"writeQueueNums":%d,"perm":6%s}`, name, name, read,
			write, more)
	}
	broker := func(groups string, topics ...string) string {
		return startApache(t, map[int32]string{
			wire.AllTopicConfig: `{"topicConfigTable":{` + strings.Join(topics, ",") +
				`}}`, wire.SystemTopicsBroker: `{"topicList":[]}`, wire.AllGroupConfig: `{"subscriptionGroupTable":{` +
				groups + `}}`,
		}).addr
	}
	a := broker(`"old":{"groupName":"old","retryMaxTimes":3}`, topic("few-read", 4, 16, ""),
		topic("odd", 1, 1, `,"attributes":{"message.type":"ODD"}`), topic("unlike", 4, 4, ""),
		topic("TBW102", 8, 8, ""))
	b := broker("", topic("bad name", 1, 1, ""), topic("unlike", 6, 6, `,"order":true`))
	two := startApache(t,
		map[int32]string{wire.ClusterInfo: fmt.Sprintf(
			`{"brokerAddrTable":{"broker-x":{"brokerAddrs":{0:%q},"cluster":"one"},"broker-y":{"brokerAddrs":{0:%q},"cluster":"one"},"broker-z":{"brokerAddrs":{1:"x:1"},"cluster":"two"}},"clusterAddrTable":{"one":["broker-x","broker-y"],"two":["broker-z"]}}`,
			a, b)})
	run := func(args ...string) (string, error) {
		out, err := runCommand(append([]string{"import", "--from", two.addr, "--broker", addr}, args...)...)
		return spaces.ReplaceAllString(out, " "), err
	}
	for want, args := range map[string][]string{"has the clusters one, two": {},
		"--from-cluster three": {"--from-cluster", "three"}, "broker-z of --from": {"--from-cluster", "two"},
		"is not a name server": {"--from", addr}} {
		if _, err := run(args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %s", args, err, want)
		}
	}
	out, err := run("--from-cluster", "one", "--yes")
	if err == nil || !strings.Contains(err.Error(), "1 of 6 items rejected") {
		t.Error(err)
	}
	for _, want := range []string{
		"few-read created NORMAL, 16 write and 4 read queues read queues raised to match the write queues",
		"odd skipped ODD, 1 queue this topic type", "TBW102 skipped NORMAL, 8 queues the name belongs to a system topic",
		"unlike created NORMAL, 6 queues, fixed queue order settings differ between the source brokers", "bad name rejected",
		"old created retried up to 3 times",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("output lacks %q:\n%s", want, out)
		}
	}
	if c, _ := svc.Admin.Topic("few-read"); c.ReadQueues != 16 {
		t.Errorf("%+v", c)
	}
	if g, _ := svc.Admin.Group("old"); !g.ConsumeEnable || g.RetryMaxTimes != 3 || g.RetryQueues != 1 {
		t.Errorf("settings that the source omits did not get their defaults: %+v", g)
	}
}

// Users are imported with their policies and secrets, which RocketMQ reveals to administrators.
// Broker settings that differ are reported along with the Contrail setting that controls them. A
// static topic is imported too, although its description is not valid JSON.
func TestImportUsersAndSettings(t *testing.T) {
	addr, secret := serveNode(t)
	source := startApache(t, map[int32]string{
		wire.AllTopicConfig: `{"topicConfigTable":{"fixed":{"topicName":"fixed","readQueueNums":4,"writeQueueNums":4,"perm":6}},` +
			`"topicQueueMappingDetailMap":{"fixed":{"bname":"broker-a","currIdMap":{},"hostedQueues":{0:[{"bname":"broker-a","gen":0}],1:[{"gen":0}]},"totalQueues":4}}}`,
		wire.ListUsers:    `[{"password":"rootsecret12","userStatus":"enable","userType":"Super","username":"root"},{"password":"shopsecret12","userStatus":"enable","userType":"Normal","username":"shop"}]`,
		wire.ListACLs:     `[{"policies":[{"entries":[{"actions":["Pub","Sub"],"decision":"Allow","resource":"Topic:orders","sourceIps":["10.0.0.0/8"]}],"policyType":"Custom"}],"subject":"User:shop"}]`,
		wire.BrokerConfig: "messageDelayLevel=1s 5s 1m\nmaxMessageSize=8388608\nfileReservedTime=72\n",
	})
	run := func(args ...string) string {
		t.Helper()
		out, err := runCommand(append(args, "--broker", addr, "--access-key", "admin", "--secret-file", secret)...)
		if err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		return spaces.ReplaceAllString(out, " ")
	}
	out := run("import", "--from", source.addr, "--yes")
	for _, want := range []string{
		"topic fixed created NORMAL, 4 queues static in the source, imported as an ordinary topic",
		"user shop created Normal, enable, Pub,Sub Topic:orders from 10.0.0.0/8",
		"setting messageDelayLevel different 1s 5s 1m 1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h here (timers.delayLevels)",
		"setting maxMessageSize different 8388608 4194304 here (log.maxMessageBytes)",
		"users: 2 created; broker settings: 2 different",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("output lacks %q:\n%s", want, out)
		}
	}
	if out := run("user", "list"); !strings.Contains(out, "shop Normal enable Pub,Sub Topic:orders from 10.0.0.0/8") {
		t.Error(out)
	}
	if out := run("import", "--from", source.addr); !strings.Contains(out, "users: 2 existing") {
		t.Error(out)
	}
}

// serveNode runs a node with access control until the test ends. It returns the broker's address
// and the path of the admin user's secret file.
func serveNode(t *testing.T) (addr, secret string) {
	t.Helper()
	port := func() string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().String()
	}
	c := config.Default()
	c.Dir, c.Roles, c.Trail.Engine, c.Access.Mode = t.TempDir(), []string{config.RoleBroker}, config.TrailOff, "observe"
	c.Remoting.Listen, c.GRPC.Listen = port(), ""
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- node.Serve(ctx, c) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	secret = filepath.Join(c.Dir, "admin.secret")
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		_, err := runCommand("user", "list", "--broker", c.Remoting.Listen, "--access-key", "admin",
			"--secret-file", secret)
		if err == nil {
			return c.Remoting.Listen, secret
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
