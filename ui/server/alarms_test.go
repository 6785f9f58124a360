package server

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/ui/api"
)

// fakeAlarms has what a node found.
type fakeAlarms struct {
	view engine.View
	acts []engine.Act
	err  error
}

func (f *fakeAlarms) View() *engine.View { return &f.view }

func (f *fakeAlarms) Do(_ context.Context, act *engine.Act) error {
	f.acts = append(f.acts, *act)
	return f.err
}

func anAlarm(id, rule string, state engine.State, group string) engine.Alarm {
	return engine.Alarm{
		ID: id, Rule: rule, State: state, Labels: map[string]string{"consumer_group": group}, Value: 7, Fired: 1000,
		Seen:    time.Minute.Milliseconds(),
		Frozen:  &engine.Frozen{Examples: []engine.Example{{ID: "7F00"}}},
		History: []engine.Moment{{At: 1000, Kind: engine.MomentFired}},
	}
}

func withAlarms(t *testing.T) (*console, *fakeAlarms) {
	f := &fakeAlarms{view: engine.View{At: time.UnixMilli(5000), Speaker: "node-1", Alarms: []engine.Alarm{
		anAlarm("w", "many-retries", engine.Firing, "audit"), anAlarm("c", "group-offline", engine.Firing, "billing"),
		anAlarm("p", "group-late", engine.Pending, "billing"),
		anAlarm("r", "group-offline", engine.Resolved, "billing"),
	}}}
	for _, s := range engine.Defaults() {
		f.view.Rules = append(f.view.Rules, engine.RuleState{Setting: s})
	}
	return newConsole(t, func(o *Options) { o.Alarms, o.Operator = f, &fakeOperator{} }), f
}

func TestAlarmsAreListed(t *testing.T) {
	c, f := withAlarms(t)
	got := answer[api.Alarms](t, c.get(t, "/api/v1/alarms"))
	if len(got.Firing) != 2 || len(got.Pending) != 1 || len(got.Resolved) != 1 || got.Silent == "" ||
		len(got.Rules) != len(engine.Checks()) {
		t.Errorf("%+v", got)
	}
	if l := got.Firing[1]; l.Severity != "critical" ||
		l.Text != "No consumer of billing is connected, and its backlog is 7 messages (threshold 0)" ||
		l.Alarm.Frozen != nil {
		t.Errorf("%+v", l)
	}
	f.view.Alarms[2].Seen = 10_000
	if got := answer[api.Alarms](t, c.get(t, "/api/v1/alarms")); len(got.Pending) != 0 {
		t.Errorf("a condition of 10 s is shown: %+v", got.Pending)
	}
	f.view.Receivers = []engine.ReceiverState{{Name: "pager"}}
	if got := answer[api.Alarms](t, c.get(t, "/api/v1/alarms")); got.Silent != "" {
		t.Errorf("silent though there is a receiver: %s", got.Silent)
	}
	o := answer[api.Overview](t, c.get(t, "/api/v1/overview"))
	if o.Firing != 2 || o.Alarms[0].Alarm.ID != "c" {
		t.Errorf("the first page begins with %+v", o.Alarms)
	}
	if got := answer[api.Alarms](t, newConsole(t, nil).get(t, "/api/v1/alarms")); got.Silent == "" {
		t.Error("nothing is looked for, and that is not said")
	}
}

func TestAnIncident(t *testing.T) {
	c, _ := withAlarms(t)
	got := answer[api.Incident](t, c.get(t, "/api/v1/alarms/c"))
	if got.Alarm.Frozen.Examples[0].ID != "7F00" || got.Page != "/groups/billing" || got.Rule.FirstStep == "" ||
		len(got.Related) != 2 {
		t.Errorf("%+v", got)
	}
	wantProblem(t, c.get(t, "/api/v1/alarms/none"), 404, "none")
}

func TestPeopleActOnAlarms(t *testing.T) {
	c, f := withAlarms(t)
	for _, x := range []struct{ path, body, want string }{
		{"acknowledge", `{"note":"I look"}`, "acknowledge I look 0s false"},
		{"mute", `{"minutes":90,"reason":"planned","wholeRule":true}`, "mute planned 1h30m0s true"},
		{"unmute", `{}`, "unmute  0s false"},
	} {
		f.acts = nil
		answer[api.Incident](t, post(c, "/alarms/c/"+x.path, x.body))
		if a := f.acts[0]; fmt.Sprint(a.Do, " ", a.Text, " ", a.For, " ", a.Whole) != x.want || a.ID != "c" ||
			a.By == "" {
			t.Errorf("%s: %+v", x.path, a)
		}
	}
	f.acts = nil
	wantProblem(t, post(c, "/alarms/c/mute", `{"minutes":0,"reason":"x"}`), 400, "minutes", "43200")
	wantProblem(t, post(c, "/alarms/c/mute", `{"minutes":5}`), 400, "reason")
	wantProblem(t, post(c, "/alarms/c/mute", `{"url":"http://169.254.169.254"}`), 400, "url")
	if len(f.acts) != 0 {
		t.Errorf("refused, and done: %+v", f.acts)
	}
	for err, status := range map[error]int{engine.ErrNoAlarm: 404, engine.ErrNotFiring: 409,
		context.DeadlineExceeded: 503} {
		f.err = err
		wantProblem(t, post(c, "/alarms/c/acknowledge", `{}`), status)
	}
	f.acts = nil
	closed := newConsole(t, func(o *Options) { o.Alarms, o.NoChanges = f, "console.actions is false" })
	wantProblem(t, post(closed, "/alarms/c/acknowledge", `{}`), 403, "console.actions")
	if w := post(c, "/alarms/c/acknowledge", `{}`, "Sec-Fetch-Site", "cross-site"); w.Code != 403 || len(f.acts) != 0 {
		t.Errorf("another origin: %d, %+v", w.Code, f.acts)
	}
}
