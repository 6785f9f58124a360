package admin

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

func start(t *testing.T) (manage.Manager, *service.Service) {
	addr, svc := admintest.StartBroker(t)
	return Client{Addr: addr, By: "ann"}.Manager(), svc
}

func plan(t *testing.T, m manage.Manager, request string) []manage.Step {
	t.Helper()
	var r manage.ApplyDefinitions
	if err := json.Unmarshal([]byte(request), &r); err != nil {
		t.Fatal(err)
	}
	steps, err := m.PlanApply(&r)
	if err != nil {
		t.Fatal(err)
	}
	return steps
}

func run(t *testing.T, steps []manage.Step) {
	t.Helper()
	for _, s := range steps {
		if s.Error != "" {
			t.Fatalf("%s: %s", s.Name, s.Error)
		}
		for _, in := range s.Pending {
			if err := s.Apply(in); err != nil {
				t.Fatalf("%s: %v", s.Name, err)
			}
		}
	}
}

func TestEverySettingIsStoredAndReset(t *testing.T) {
	m, svc := start(t)
	const topic = `{"name":"chat","type":"LITE","queues":2,"readQueues":3,"permission":"read-only","liteExpires":"1h30m",` +
		`"order":true,"inherit":true}`
	const group = `{"name":"agents","maxRetries":3,"ordered":true,"backoff":"exponential(1s,3,1m)","consume":false,` +
		`"broadcast":false,"retryQueues":2,"priorityFactor":50,"liteTopic":"chat","liteExclusive":true,"liteWildcard":true,` +
		`"liteQuota":9,"liteResetOnTakeover":true,"liteResetOnUnsubscribe":true}`
	entries := `"topics":[` + topic + `],"groups":[` + group + `]}`
	run(t, plan(t, m, `{"mode":"create",`+entries))
	g, _ := svc.Admin.Group("agents")
	want := lite.Group{Parent: "chat", Exclusive: true, Wildcard: true, Quota: 9, ResetOnExclude: true, ResetOnUnsubscribe: true}
	if got := lite.GroupOf(&g); got != want {
		t.Errorf("got the lite settings %+v, want %+v", got, want)
	}
	if got, _ := svc.Admin.Topic("chat"); got.Perm != 5 || got.Attributes[catalog.LiteExpiration] != "90" {
		t.Errorf("got the topic %+v", got)
	}
	exported := func() string {
		all, err := m.Definitions(false)
		if err != nil {
			t.Fatal(err)
		}
		b, _ := json.Marshal(all)
		return string(b)
	}
	text := exported()
	if want := `{"topics":[` + topic + `,{"name":"orders","queues":1}],"groups":[` + group + `,{"name":"billing"}]}`; text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
	for _, s := range plan(t, m, `{"mode":"replace",`+text[1:]) {
		if s.Action != manage.ActionNone || s.Error != "" {
			t.Errorf("applying the export: %+v", s.ResourceChange)
		}
	}
	steps := plan(t, m, `{"mode":"replace","topics":[{"name":"chat"}],"groups":[{"name":"agents"}]}`)
	if !steps[1].NeedsForce {
		t.Error("changing the type does not need force")
	}
	run(t, steps)
	if text := exported(); !strings.Contains(text, `{"name":"chat","queues":2,"readQueues":3}`) ||
		!strings.Contains(text, `{"name":"agents"}`) {
		t.Errorf("after a reset: %s", text)
	}
}

func TestInvalidEntries(t *testing.T) {
	m, _ := start(t)
	for request, want := range map[string]string{
		`"create","topics":[{"name":"orders"}]`:                       "already exists",
		`"update","groups":[{"name":"nobody"}]`:                       "does not exist",
		`"merge","topics":[{"name":"a b"}]`:                           "invalid name",
		`"merge","topics":[{"name":"TBW102"}]`:                        "reserved",
		`"merge","topics":[{"name":"%DLQ%billing"}]`:                  "reserved",
		`"merge","groups":[{"name":"TOOLS_CONSUMER"}]`:                "reserved",
		`"merge","topics":[{"name":"a"},{"name":"a"}]`:                "more than once",
		`"merge","topics":[{"name":"a","queues":1025}]`:               "between 1 and 1024",
		`"merge","topics":[{"name":"a","queues":4,"readQueues":2}]`:   "never be read",
		`"merge","topics":[{"name":"a","liteExpires":"1h"}]`:          "requires type LITE",
		`"merge","topics":[{"name":"a","brokerGroups":["broker-z"]}]`: "not in this cluster",
		`"merge","groups":[{"name":"a","backoff":"1s,5"}]`:            "at least 1ms",
	} {
		if steps := plan(t, m, `{"mode":`+request+`}`); !strings.Contains(steps[len(steps)-1].Error, want) {
			t.Errorf("%s: got %q, want %q", request, steps[len(steps)-1].Error, want)
		}
	}
}

func TestRemovingQueuesTakesTwoSteps(t *testing.T) {
	m, svc := start(t)
	if err := svc.Admin.SetRequestMode(t.Context(), service.RequestMode{Topic: "orders", Group: "billing", Mode: "POP"}); err != nil {
		t.Fatal(err)
	}
	change := func(fields string) []manage.Step {
		return plan(t, m, `{"mode":"update","topics":[{"name":"orders",`+fields+`}]}`)
	}
	run(t, change(`"queues":4`))
	if got := change(`"queues":2,"readQueues":2`)[0].Error; !strings.Contains(got, "still writable") {
		t.Errorf("both counts at once: got %q", got)
	}
	run(t, change(`"queues":2`))
	run(t, change(`"readQueues":2`))
	if got, _ := svc.Admin.Topic("orders"); got.ReadQueues != 2 || got.WriteQueues != 2 ||
		svc.Admin.RequestModeOf("orders", "billing").Mode != "POP" {
		t.Errorf("got %+v", got)
	}
}

func TestDelete(t *testing.T) {
	m, svc := start(t)
	steps, err := m.PlanDelete(&manage.DeleteDefinitions{Topics: []string{"orders", "TBW102", "nothing"},
		Groups: []string{"billing", "TOOLS_CONSUMER"}})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range map[int]string{1: "system group", 3: "system topic", 4: "does not exist"} {
		if !strings.Contains(steps[i].Error, want) {
			t.Errorf("%s: got %q, want %q", steps[i].Name, steps[i].Error, want)
		}
	}
	if g, topic := steps[0].Loss, steps[2].Loss; g.Backlog != 1 || topic.Messages != 3 || topic.Backlog != 1 ||
		!slices.Equal(topic.Groups, []string{"billing"}) {
		t.Errorf("got the losses %+v and %+v", g, topic)
	}
	run(t, []manage.Step{steps[0], steps[2]})
	_, hasTopic := svc.Admin.Topic("orders")
	if _, hasGroup := svc.Admin.Group("billing"); hasTopic || hasGroup {
		t.Errorf("topic exists: %v; group exists: %v", hasTopic, hasGroup)
	}
}

func TestParseMetadata(t *testing.T) {
	m, svc := start(t)
	got, err := m.Brokers.(*Client).ParseMetadata([]byte(`{"exportTime":1700000000000,"topicConfigTable":{
		"paid":{"attributes":{"message.type":"FIFO","cleanup.policy":"COMPACTION"},"perm":6,"readQueueNums":4,"writeQueueNums":4},
		"TBW102":{"perm":7,"readQueueNums":8,"writeQueueNums":8},"%RETRY%audit":{"perm":6}},
		"subscriptionGroupTable":{"audit":{"groupName":"audit","retryMaxTimes":5,"groupRetryPolicy":{"type":"CUSTOMIZED"}}}}`))
	if err != nil || !got.QueuesAreTotals || !slices.Equal(got.Skipped, []string{"%RETRY%audit", "TBW102"}) || len(got.Ignored) != 1 {
		t.Fatalf("got %+v, %v", got, err)
	}
	steps, err := m.PlanApply(&manage.ApplyDefinitions{Mode: manage.ModeMerge, Topics: got.Topics, Groups: got.Groups})
	if err != nil {
		t.Fatal(err)
	}
	run(t, steps)
	topic, _ := svc.Admin.Topic("paid")
	if g, _ := svc.Admin.Group("audit"); g.RetryMaxTimes != 5 || !g.ConsumeEnable || topic.ReadQueues != 4 ||
		setting.MessageType(&topic) != "FIFO" {
		t.Errorf("got %+v and %+v", topic, g)
	}
}

// A plan for a few names must not depend on how many other topics and groups there are.
func TestOnlyTheNamedDefinitionsAreRead(t *testing.T) {
	m, svc := start(t)
	all, err := m.Brokers.Groups(nil)
	if err != nil {
		t.Fatal(err)
	}
	got, err := m.Brokers.Catalog(&all[0], []string{"billing", "missing"})
	if _, ok := got.Groups["billing"]; err != nil || !ok || len(got.Groups) != 1 || len(got.Topics) != 0 ||
		got.TopicCount != svc.Admin.TopicCount() || got.GroupCount != svc.Admin.GroupCount() || !got.SystemTopics["TBW102"] {
		t.Errorf("got %+v: %v", got, err)
	}
}
