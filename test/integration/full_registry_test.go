//go:build exhaustive

package integration

import (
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

const (
	manyTopics     = 200_000
	manyGroups     = 45_000
	namedByObjects = 2000 // the topics and groups to which the other objects refer
)

// An edit costs the same however much is stored. Each kind of object is added until its limit is reached. Replays and
// daily statements are left out, because they need a trail.
// The test runs alone, because other tests can starve a leader, and an election fails the edit that is in progress.
func TestEditsInAFullRegistry(t *testing.T) {
	f := &filler{t: t, r: rand.New(rand.NewPCG(1, 1))}

	// Small requests are much faster on a single node with few topics, so such a node adds the objects, and passes on a backup.
	f.node = startWithAccessControl(t, harness.ClusterOptions{Alone: true, Extra: "  ack: page-cache\n"}).Nodes[0]
	createTopicsAndGroups(t, f.node, 0, namedByObjects)
	mustPost(t, f.node, "/definitions/apply", fields{"mode": "create", "topics": []fields{{"name": "orders", "queues": 1}},
		"groups": []fields{{"name": "billing"}}})
	awaitQuietLog(t, f.node)
	f.urgentEdits("almost empty")
	rejected := f.fill(f.objects())
	createTopicsAndGroups(t, f.node, namedByObjects, manyTopics)
	backup := filepath.Join(t.TempDir(), "backup")
	f.node.Contrail("backup", backup)
	f.node.Kill()

	c := startWithAccessControl(t, harness.ClusterOptions{Spare: 1,
		Before: func(n *harness.Node) { harness.Contrail(t, "restore", backup, "--config", n.Config) }})
	c.AwaitBalanced()
	f.node = c.Nodes[1] // the first node leads the meta group
	for _, r := range rejected {
		if err := tryPost(f.node, r.path, r.body); err == nil {
			t.Errorf("the cluster accepts %s, which was beyond the limit", r.path)
		}
	}
	f.describe()
	f.fill(f.descriptions())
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
			err := harness.API(n.Console, fmt.Sprint("/definitions?topic=topic-", manyTopics-1), &got)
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

// describe gives each topic a description.
func (f *filler) describe() {
	for from := 0; from < manyTopics; from += 20_000 {
		mustPost(f.t, f.node, "/definitions/apply", fields{"mode": "update", "topics": f.list(min(20_000, manyTopics-from), func(i int) any {
			f.lastDescription = f.text(40)
			return fields{"name": fmt.Sprint("topic-", from+i), "team": fmt.Sprint("team-", i%30), "description": f.lastDescription}
		})})
	}
}

// A kind is one sort of object in the registry.
type kind struct {
	name    string
	most    int // requests that must succeed
	limited bool
	request func(i int) (path string, body fields)
}

type apiRequest struct {
	path string
	body fields
}

// fill adds objects of each kind, and returns the requests that reached a limit.
func (f *filler) fill(kinds []kind) (rejected []apiRequest) {
	for _, k := range kinds {
		began, done, tries := time.Now(), 0, k.most
		if k.limited {
			tries *= 2
		}
		var err error
		for ; done < tries; done++ {
			path, body := k.request(done)
			if err = tryPost(f.node, path, body); err != nil {
				rejected = append(rejected, apiRequest{path, body})
				break
			}
		}
		f.t.Logf("%s: %d requests in %v, then: %v", k.name, done, time.Since(began).Round(time.Second), err)
		if done < k.most || done == 2*k.most {
			f.t.Errorf("%s: %d requests succeeded, want at least %d and then the limit", k.name, done, k.most)
		}
	}
	return rejected
}

func (f *filler) descriptions() []kind {
	const batch = 4000
	of := func(subject string) func(int) (string, fields) {
		return func(i int) (string, fields) {
			return "/definitions/apply", fields{"mode": "update", subject + "s": f.list(batch, func(j int) any {
				return fields{"name": fmt.Sprint(subject, "-", i*batch+j), "description": f.text(1000)}
			})}
		}
	}
	return []kind{{"descriptions of topics", 5, true, of("topic")}, {"descriptions of groups", 10, true, of("group")}}
}

// objects returns the other kinds. They leave room for one silence, because that limit is a number and not a budget.
func (f *filler) objects() []kind {
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	f.t.Cleanup(hook.Close)
	names := func(int) any { return f.text(85) }
	return []kind{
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
	}
}

var registryAdmin = wire.Credentials{AccessKey: "admin", SecretKey: "the-secret-of-the-admin"}

// startWithAccessControl starts nodes whose console addresses include the admin's credentials. The commands use those too.
func startWithAccessControl(t *testing.T, o harness.ClusterOptions) *harness.Cluster {
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte(registryAdmin.SecretKey), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("CONTRAIL_ACCESS_KEY", registryAdmin.AccessKey)
	t.Setenv("CONTRAIL_SECRET_KEY", registryAdmin.SecretKey)
	o.As = registryAdmin
	o.Extra += "access: {mode: enforce, secretFile: " + secretFile + "}\n"
	c := harness.StartCluster(t, o)
	for _, n := range c.Nodes {
		n.Console = registryAdmin.AccessKey + ":" + registryAdmin.SecretKey + "@" + n.Console
	}
	testenv.Await(t, "the admin", func() error { return harness.API(c.Nodes[0].Console, "/cluster", new(inspect.Cluster)) })
	return c
}

// createTopicsAndGroups creates those with the numbers in a range, and divides them among the node's broker groups.
func createTopicsAndGroups(t *testing.T, node *harness.Node, from, to int) {
	const connections = 9
	var creating sync.WaitGroup
	for first := range connections {
		creating.Go(func() {
			client := rpc.Client{Addr: node.Brokers[harness.Groups[first%3]], Timeout: time.Minute, As: registryAdmin}
			defer client.Close()
			do := func(code int32, fields []rpc.Field, body []byte) {
				if f, err := client.Do(code, fields, body); err != nil || f.Code != 0 {
					t.Errorf("%v %s: %v %+v", fields, body, err, f)
				}
			}
			for i := from + first; i < to && !t.Failed(); i += connections {
				do(wire.UpdateTopic, []rpc.Field{{Name: "topic", Value: fmt.Sprint("topic-", i)},
					{Name: "readQueueNums", Value: "1"}, {Name: "writeQueueNums", Value: "1"}}, nil)
				if i < manyGroups {
					group, _ := json.Marshal(fields{"groupName": fmt.Sprint("group-", i), "consumeEnable": true})
					do(wire.UpdateGroup, nil, group)
				}
			}
		})
	}
	creating.Wait()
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
