package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeControls records the events and the unblock requests. Node 3 never confirms a change.
type fakeControls struct{ calls []string }

func (*fakeControls) Sync() []uint64                           { return []uint64{3} }
func (*fakeControls) RateLimit(string) *inspect.RateLimitState { return nil }
func (*fakeControls) Quotas() []inspect.QuotaState             { return nil }
func (f *fakeControls) Record(code, _, _ string, _ ...any)     { f.calls = append(f.calls, code) }

func (f *fakeControls) Unblock(_, _ string, r *api.UnblockQueue) (inspect.Unblock, error) {
	f.calls = append(f.calls, "unblock "+r.Broker)
	return inspect.Unblock{Done: !r.DryRun}, nil
}

func controlsConsole(t *testing.T) (*console, *fakeControls, *infoRegistry) {
	f := &fakeControls{}
	c, _, r := withDefiner(t, func(o *sources.Options) { o.Controls = f })
	c.broker.groups["billing"] = inspect.Group{Name: "billing", LagMessages: 111, Queues: []inspect.GroupQueue{
		{Broker: "broker-a", Topic: "orders", Lag: 1}, {Broker: "broker-b", Topic: "orders", Lag: 10},
		{Broker: "broker-b", Topic: "orders", QueueID: 1}, {Broker: "broker-a", Topic: "%RETRY%billing+orders", Lag: 100},
	}}
	return c, f, r
}

func TestChangeControls(t *testing.T) {
	c, f, r := controlsConsole(t)
	const g = "/groups/billing/"
	for _, step := range []struct {
		request string
		status  int
		want    string // part of the response
		calls   string
	}{
		{g + `pause {}`, 400, "invalid reason", ""},
		{g + `pause {"reason":"r","untilAt":1700000000}`, 400, "the current time is", ""},
		{g + `pause {"reason":"r","forMillis":-1}`, 400, "366 days", ""},
		{g + `pause {"reason":"r","queueId":0}`, 400, "the topic of the queue", ""},
		{g + `pause {"reason":"r","topic":"ordrs"}`, 404, "ordrs", ""},
		{g + `pause {"reason":"r","topic":"orders","queueId":0}`, 400, "broker-a, broker-b", ""},
		{g + `pause {"reason":"r","topic":"orders","queueId":7}`, 404, "queue 7", ""},
		{`/groups/nobody/pause {"reason":"r"}`, 404, "nobody", ""},
		{g + `pause {"topic":"orders","dryRun":true}`, 200, `"queues":4,"consumers":0,"backlog":111`, ""},
		{g + `resume {}`, 200, `"changed":[]`, ""},
		{g + `pause {"reason":" one\n line ","topic":"orders","queueId":1}`, 200, `"brokerGroup":"broker-b","queueId":1,"reason":"one line"`, "group-paused"},
		{g + `pause {"reason":"all","forMillis":60000}`, 200, `"unconfirmedNodes":[3]`, "group-paused"},
		{g + `pause {"dryRun":true}`, 200, `"replaced":[{`, ""},
		{g + `resume {"topic":"orders","queueId":0}`, 409, "has paused the whole group", ""},
		{g + `resume {"dryRun":true}`, 200, `"pauses":[],"queues":4`, ""},
		{g + `resume {"topic":"orders"}`, 200, `"queues":0`, "group-resumed"},
		{g + `resume {}`, 200, `"pauses":[],"queues":4`, "group-resumed"},

		{g + `rate-limit {}`, 400, "invalid perSecond", ""},
		{g + `rate-limit {"perSecond":-1}`, 400, "0.01 to 10000000", ""},
		{g + `rate-limit {"perSecond":1,"rampMillis":90000000}`, 400, "24 h", ""},
		{g + `rate-limit {"perSecond":10}`, 200, `"catchUpMillis":11100`, "rate-limit-set"},
		{g + `rate-limit {"perSecond":0}`, 200, `"before":{"perSecond":10`, "rate-limit-removed"},

		{`/quotas {"perSecond":1}`, 400, "either a topic or a user", ""},
		{`/quotas {"perSecond":1,"user":"shop"}`, 409, "access.mode is off", ""},
		{`/quotas {"perSecond":1,"topic":"%RETRY%billing"}`, 400, "have no quota", ""},
		{`/quotas {"perSecond":1,"topic":"orders","reportOnly":true}`, 200, `"reportOnly":true`, "quota-set"},
		{`/quotas {"perSecond":0,"topic":"orders"}`, 200, `"before"`, "quota-removed"},

		{g + `unblock {"topic":"orders","queueId":1}`, 400, "invalid offset", ""},
		{g + `unblock {"topic":"orders","queueId":1,"dryRun":true}`, 200, `"done":false`, "unblock broker-b"},
		{g + `unblock {"topic":"orders","queueId":1,"offset":0}`, 200, `"done":true`, "unblock broker-b"},
	} {
		f.calls = nil
		version := r.Current().Version
		path, body, _ := strings.Cut(step.request, " ")
		w := post(c, path, body)
		if w.Code != step.status || !strings.Contains(w.Body.String(), step.want) || strings.Join(f.calls, ",") != step.calls {
			t.Errorf("%s: got %d %s and calls %q, want %d with %s and calls %q", step.request, w.Code, w.Body, f.calls, step.status,
				step.want, step.calls)
		}
		if stores := step.calls != "" && !strings.Contains(path, "unblock"); stores != (r.Current().Version > version) {
			t.Errorf("%s: the registry went from version %d to %d", step.request, version, r.Current().Version)
		}
	}
	if got := decode[api.Controls](t, c.get(t, "/api/v1/controls")); len(got.Groups) != 0 {
		t.Errorf("controls remain: %+v", got)
	}
}

func TestPauseHistoryIsBoundedAndSurvivesTheGroup(t *testing.T) {
	c, _, r := controlsConsole(t)
	for i := range 2 * manage.MaxEndedPauses {
		reason := fmt.Sprint(i, strings.Repeat("<", manage.MaxReasonBytes-2)) // each takes 3 KiB as JSON
		decode[api.PausesChanged](t, post(c, "/groups/billing/pause", `{"reason":"`+reason+`"}`))
	}
	o, _ := r.Current().Get(inspect.KindPauses, "billing")
	list := decode[api.Controls](t, c.get(t, "/api/v1/controls"))
	if len(o.Spec) > registry.MaxSpecBytes || len(list.Groups[0].Pauses) != 1 || !strings.HasPrefix(list.Groups[0].Pauses[0].Reason, "63<") {
		t.Errorf("%d bytes are stored for %+v, want only the last pause in effect", len(o.Spec), list)
	}
	delete(c.broker.groups, "billing")
	if got := decode[api.PausesChanged](t, post(c, "/groups/billing/resume", `{}`)); len(got.Changed) != 1 {
		t.Errorf("resuming a deleted group: got %+v", got)
	}
}
