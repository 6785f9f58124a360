//go:build integration || exhaustive

package integration

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/test/harness"
)

// An edit costs the same however much is stored. With the exhaustive tag, there are 200,000 described topics, and each
// kind of object is added until its limit is reached. Replays and daily statements are left out, because they need a trail.
// The test runs alone, because other tests can starve a leader, and an election fails the edit that is in progress.
func TestEditsInAFullRegistry(t *testing.T) {
	testenv.Slow(t)
	f := &filler{t: t, r: rand.New(rand.NewPCG(1, 1)), topics: testenv.Size(1500, 1500, 200_000), groups: testenv.Size(9, 9, 45_000)}
	c := startWithAccessControl(t, backupWith(t, f.topics, f.groups))
	f.node = c.Nodes[1] // the first node leads the meta group
	mustPost(t, f.node, "/definitions/apply", fields{"mode": "create", "topics": []fields{{"name": "orders", "queues": 1}},
		"groups": []fields{{"name": "billing"}}})
	f.urgentEdits("almost empty")
	f.describe()
	f.fill()
	awaitQuietLog(t, f.node)
	f.urgentEdits("full")

	// A node without a replica copies the whole registry, and so does a replica that restarts from its files.
	f.node.Kill()
	f.node.Start()
	c.Nodes[3].Start()
	for _, n := range []*harness.Node{f.node, c.Nodes[3]} {
		testenv.Await(t, fmt.Sprint("the registry on node ", n.ID), func() error {
			var got struct {
				Topics []struct{ Description string }
			}
			err := harness.API(n.Console, fmt.Sprint("/definitions?topic=topic-", f.topics-1), &got)
			if err != nil && !strings.Contains(err.Error(), ": 503 ") && !errors.Is(err, syscall.ECONNREFUSED) {
				t.Fatalf("node %d, while it starts: %v", n.ID, err)
			}
			return harness.Unless(len(got.Topics) == 1 && got.Topics[0].Description == f.lastDescription, "got %+v: %v", got, err)
		})
	}

	// Without a majority, a change fails with the cause, instead of waiting for its time limit.
	for _, n := range c.Nodes {
		if n != f.node {
			n.Kill()
		}
	}
	testenv.Await(t, "a pause to be rejected for the lack of a majority", func() error {
		err := tryPost(f.node, "/groups/billing/pause", fields{"reason": "x"})
		return harness.Unless(err != nil && strings.Contains(err.Error(), "majority"), "got %v", err)
	})
}

type filler struct {
	t               *testing.T
	r               *rand.Rand
	node            *harness.Node
	topics, groups  int
	lastDescription string
}

// text returns n random Chinese characters, which hardly compress.
func (f *filler) text(n int) string {
	text := make([]rune, n)
	for i := range text {
		text[i] = 0x4e00 + f.r.Int32N(0x5000)
	}
	return string(text)
}

func (f *filler) list(n int, item func(i int) any) (all []any) {
	for i := range n {
		all = append(all, item(i))
	}
	return all
}

func (f *filler) silence(name string) fields {
	return fields{"silences": []fields{{"silence": fields{"name": name, "reason": f.text(100),
		"untilAt": time.Now().Add(time.Hour).UnixMilli(), "match": fields{"severities": []string{"warning"}}}}}}
}

// urgentEdits makes the changes that an incident needs, and checks what each adds to the log with its audit record.
func (f *filler) urgentEdits(registry string) {
	for _, edit := range []struct {
		path    string
		request fields
	}{
		{"/groups/billing/pause", fields{"reason": f.text(40)}},
		{"/groups/billing/resume", fields{}},
		{"/alerting", f.silence(strings.ReplaceAll(registry, " ", "-"))},
		{"/topics/orders/masking", fields{"rule": fields{"fields": []string{f.text(10)}}}},
	} {
		f.awaitAuditLog()
		_, before := logOf(f.t, f.node)
		began := time.Now()
		mustPost(f.t, f.node, edit.path, edit.request)
		took := time.Since(began)
		f.awaitAuditLog()
		_, after := logOf(f.t, f.node)
		if after-before > 4000 {
			f.t.Errorf("%s: %s added %d bytes to the log", registry, edit.path, after-before)
		}
		f.t.Logf("%s: %s took %v and added %d bytes to the log", registry, edit.path, took.Round(time.Millisecond), after-before)
	}
}

func (f *filler) awaitAuditLog() {
	from := time.Now().Add(-time.Second).Format(time.RFC3339)
	testenv.Await(f.t, "the audit log to be stored", func() error {
		var log audit.Result
		err := harness.API(f.node.Console, "/audit?limit=1&from="+strings.ReplaceAll(from, "+", "%2B"), &log)
		return harness.Unless(err == nil && len(log.Gaps) == 0, "got the gaps %+v: %v", log.Gaps, err)
	})
}

// describe gives each topic a description. The small size has long ones, so that it too needs several commands.
func (f *filler) describe() {
	for from := 0; from < f.topics; from += 20_000 {
		mustPost(f.t, f.node, "/definitions/apply", fields{"mode": "update", "topics": f.list(min(20_000, f.topics-from), func(i int) any {
			f.lastDescription = f.text(testenv.Size(1000, 1000, 40))
			return fields{"name": fmt.Sprint("topic-", from+i), "team": fmt.Sprint("team-", i%30), "description": f.lastDescription}
		})})
	}
}

// fill adds objects of each kind. It leaves room for one silence, because their limit is a number and not a budget.
func (f *filler) fill() {
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	f.t.Cleanup(hook.Close)
	batch := testenv.Size(3, 3, 4000)
	descriptions := func(kind string) func(int) (string, fields) {
		return func(i int) (string, fields) {
			return "/definitions/apply", fields{"mode": "update", kind + "s": f.list(batch, func(j int) any {
				return fields{"name": fmt.Sprint(kind, "-", i*batch+j), "description": f.text(1000)}
			})}
		}
	}
	names := func(int) any { return f.text(85) }
	for _, kind := range []struct {
		name    string
		most    int // requests that must succeed
		limited bool
		request func(i int) (path string, body fields)
	}{
		{"users", 19, true, func(i int) (string, fields) {
			return "/access/apply", fields{"users": f.list(100, func(j int) any { return fields{"name": fmt.Sprint("user-", i*100+j)} })}
		}},
		{"API tokens", 5000, true, func(i int) (string, fields) {
			return "/tokens", fields{"name": f.text(30), "user": fmt.Sprint("user-", i%200)}
		}},
		{"teams", 1000, true, func(i int) (string, fields) {
			return fmt.Sprint("/teams/team-", i), fields{"topics": f.list(5, func(int) any { return fmt.Sprintf("t%x*", f.r.Uint64()) })}
		}},
		{"rate limits", 1000, true, func(i int) (string, fields) {
			return fmt.Sprint("/groups/group-", i, "/rate-limit"), fields{"perSecond": 100, "reason": f.text(170)}
		}},
		{"topic quotas", 1000, true, func(i int) (string, fields) {
			return "/quotas", fields{"topic": fmt.Sprint("topic-", i), "perSecond": 100, "reason": f.text(170)}
		}},
		{"user quotas", 1000, true, func(i int) (string, fields) {
			return "/quotas", fields{"user": fmt.Sprint("user-", i), "perSecond": 100, "reason": f.text(170)}
		}},
		{"pauses", 2000, false, func(i int) (string, fields) {
			return fmt.Sprint("/groups/group-", i, "/pause"), fields{"reason": f.text(170)}
		}},
		{"masking rules", 150, true, func(i int) (string, fields) {
			return fmt.Sprint("/topics/topic-", i, "/masking"), fields{"rule": fields{"fields": f.list(200, names)}}
		}},
		{"schemas", 300, true, func(i int) (string, fields) {
			set, _ := proto.Marshal(&descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{{Name: new("order.proto"),
				Options:     &descriptorpb.FileOptions{GoPackage: new(f.text(16_000))},
				MessageType: []*descriptorpb.DescriptorProto{{Name: new("Order")}}}}})
			return fmt.Sprint("/topics/topic-", 1000+i, "/schema"), fields{"descriptorSet": set}
		}},
		{"receivers", 100, true, func(i int) (string, fields) {
			return "/alerting", fields{"receivers": []fields{{"receiver": fields{"name": fmt.Sprint("receiver-", i), "type": "webhook"},
				"url": hook.URL}}}
		}},
		{"silences", 198, false, func(i int) (string, fields) { return "/alerting", f.silence(fmt.Sprint("silence-", i)) }},
		{"alert rules", 20, true, func(i int) (string, fields) {
			return "/alerting", fields{"rules": f.list(100, func(j int) any {
				return fields{"rule": fields{"name": fmt.Sprint("rule-", i*100+j), "type": "signal", "signal": "backlog",
					"threshold": "5000", "firstStep": f.text(300)}}
			})}
		}},
		{"descriptions of topics", 5, true, descriptions("topic")},
		{"descriptions of groups", 10, true, descriptions("group")},
	} {
		began, done, want := time.Now(), 0, testenv.Size(2, 2, kind.most)
		var err error
		for ; done < want || want == kind.most && kind.limited && done < 2*want; done++ {
			path, body := kind.request(done)
			if err = tryPost(f.node, path, body); err != nil {
				break
			}
		}
		f.t.Logf("%s: %d requests in %v, then: %v", kind.name, done, time.Since(began).Round(time.Second), err)
		if done < want || done == 2*want {
			f.t.Errorf("%s: %d requests succeeded, want at least %d and then the limit", kind.name, done, want)
		}
	}
}

// startWithAccessControl restores a backup on three nodes. The addresses of their consoles include the admin's credentials.
func startWithAccessControl(t *testing.T, backup string) *harness.Cluster {
	const secret = "the-secret-of-the-admin"
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	c := harness.StartCluster(t, harness.ClusterOptions{Spare: 1, // the harness does not sign its requests
		Before: func(n *harness.Node) { harness.Contrail(t, "restore", backup, "--config", n.Config) }})
	for _, n := range c.Nodes {
		n.Kill()
		text, err := os.ReadFile(n.Config)
		text = bytes.Replace(text, []byte("console: {"), []byte("access: {mode: enforce, secretFile: "+secretFile+"}\nconsole: {"), 1)
		if err := errors.Join(err, os.WriteFile(n.Config, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		n.Console = "admin:" + secret + "@" + n.Console
	}
	for _, n := range c.Nodes[:3] {
		n.Start()
	}
	testenv.Await(t, "the preferred leaders", func() error {
		var s inspect.Cluster
		err := harness.API(c.Nodes[1].Console, "/cluster", &s)
		led := func(i int) bool { return s.Groups[i].Leader == uint64(i+1) }
		return harness.Unless(len(s.Groups) == 3 && led(0) && led(1) && led(2), "got %+v: %v", s.Groups, err)
	})
	return c
}

// backupWith returns a backup of a cluster whose topics and consumer groups are divided among its broker groups. A single
// node creates them many times faster than three do.
func backupWith(t *testing.T, topics, groups int) string {
	node := harness.StartCluster(t, harness.ClusterOptions{Alone: true, Extra: "  ack: page-cache\n"}).Nodes[0]
	defer node.Kill()
	const connections = 9
	var creating sync.WaitGroup
	for first := range connections {
		creating.Go(func() {
			client := rpc.Client{Addr: node.Brokers[harness.Groups[first%3]], Timeout: time.Minute}
			defer client.Close()
			do := func(code int32, fields []rpc.Field, body []byte) {
				if f, err := client.Do(code, fields, body); err != nil || f.Code != 0 {
					t.Errorf("%v %s: %v %+v", fields, body, err, f)
				}
			}
			for i := first; i < topics && !t.Failed(); i += connections {
				do(wire.UpdateTopic, []rpc.Field{{Name: "topic", Value: fmt.Sprint("topic-", i)},
					{Name: "readQueueNums", Value: "1"}, {Name: "writeQueueNums", Value: "1"}}, nil)
				if i < groups {
					group, _ := json.Marshal(fields{"groupName": fmt.Sprint("group-", i), "consumeEnable": true})
					do(wire.UpdateGroup, nil, group)
				}
			}
		})
	}
	creating.Wait()
	backup := filepath.Join(t.TempDir(), "backup")
	node.Contrail("backup", backup)
	return backup
}

// awaitQuietLog waits until the audit log has been stored and merged, which takes at most one round of a second.
func awaitQuietLog(t *testing.T, n *harness.Node) {
	var end int64
	var since time.Time
	testenv.Await(t, "the log to stop growing", func() error {
		if _, now := logOf(t, n); now != end {
			end, since = now, time.Now()
		}
		return harness.Unless(time.Since(since) > 2*time.Second, "it ends at %d", end)
	})
}
