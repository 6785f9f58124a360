package server

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeAlerts serves a fixed view and records actions.
type fakeAlerts struct {
	view engine.View
	acts []engine.Action
	err  error
}

func (f *fakeAlerts) View() *engine.View { return &f.view }

func (f *fakeAlerts) Do(_ context.Context, act *engine.Action) error {
	f.acts = append(f.acts, *act)
	return f.err
}

func newAlert(id, rule string, state engine.State, group string) engine.Alert {
	return engine.Alert{
		ID: id, Rule: rule, State: state, Labels: map[string]string{"consumer_group": group}, Value: 7, Fired: 1000,
		Seen:    time.Minute.Milliseconds(),
		Frozen:  &engine.Frozen{Examples: []engine.Example{{ID: "7F00"}}},
		History: []engine.Moment{{At: 1000, Kind: engine.MomentFired}},
	}
}

func withAlerts(t *testing.T) (*console, *fakeAlerts) {
	f := &fakeAlerts{view: engine.View{At: time.UnixMilli(5000), Speaker: "node-1", Alerts: []engine.Alert{
		newAlert("w", "many-retries", engine.Firing, "audit"), newAlert("c", "group-offline", engine.Firing, "billing"),
		newAlert("p", "group-late", engine.Pending, "billing"),
		newAlert("r", "group-offline", engine.Resolved, "billing"),
	}}}
	for _, s := range engine.Defaults() {
		f.view.Rules = append(f.view.Rules, engine.RuleState{Setting: s})
	}
	return newConsole(t, func(o *sources.Options) { o.Alerts, o.Operator = f, &fakeOperator{} }), f
}

func TestListAlerts(t *testing.T) {
	c, f := withAlerts(t)
	got := decode[api.Alerts](t, c.get(t, "/api/v1/alerts"))
	if len(got.Firing) != 2 || len(got.Pending) != 1 || len(got.Resolved) != 1 || got.Silent == "" ||
		len(got.Rules) != len(engine.Checks()) {
		t.Errorf("%+v", got)
	}
	if l := got.Firing[1]; l.Severity != "critical" ||
		l.Text != "No consumer of billing is connected, and its backlog is 7 messages (threshold 0)" ||
		l.Alert.Frozen != nil {
		t.Errorf("%+v", l)
	}
	f.view.Alerts[2].Seen = 10_000
	if got := decode[api.Alerts](t, c.get(t, "/api/v1/alerts")); len(got.Pending) != 0 {
		t.Errorf("an alert that has been pending for only 10 s is listed: %+v", got.Pending)
	}
	f.view.Receivers = []engine.ReceiverState{{Name: "pager"}}
	if got := decode[api.Alerts](t, c.get(t, "/api/v1/alerts")); got.Silent != "" {
		t.Errorf("marked silent despite a receiver: %s", got.Silent)
	}
	o := decode[api.Overview](t, c.get(t, "/api/v1/overview"))
	if o.Firing != 2 || o.Alerts[0].Alert.ID != "c" {
		t.Errorf("overview alerts: %+v", o.Alerts)
	}
	if got := decode[api.Alerts](t, newConsole(t, nil).get(t, "/api/v1/alerts")); got.Silent == "" {
		t.Error("the response does not say that alerting is disabled")
	}
}

func TestGetAlert(t *testing.T) {
	c, _ := withAlerts(t)
	got := decode[api.Incident](t, c.get(t, "/api/v1/alerts/c"))
	if got.Alert.Frozen.Examples[0].ID != "7F00" || got.Page != "/groups/billing" || got.Rule.FirstStep == "" ||
		len(got.Related) != 2 {
		t.Errorf("%+v", got)
	}
	wantProblem(t, c.get(t, "/api/v1/alerts/none"), 404, "none")
}

func TestAlertActions(t *testing.T) {
	c, f := withAlerts(t)
	for _, x := range []struct{ path, body, want string }{
		{"acknowledge", `{"note":"investigating"}`, "acknowledge investigating 0s false"},
		{"mute", `{"minutes":90,"reason":"planned","wholeRule":true}`, "mute planned 1h30m0s true"},
		{"unmute", `{}`, "unmute  0s false"},
	} {
		f.acts = nil
		decode[api.Incident](t, post(c, "/alerts/c/"+x.path, x.body))
		if a := f.acts[0]; fmt.Sprint(a.Do, " ", a.Text, " ", a.For, " ", a.Whole) != x.want || a.ID != "c" ||
			a.By == "" {
			t.Errorf("%s: %+v", x.path, a)
		}
	}
	f.acts = nil
	wantProblem(t, post(c, "/alerts/c/mute", `{"minutes":0,"reason":"x"}`), 400, "minutes", "43200")
	wantProblem(t, post(c, "/alerts/c/mute", `{"minutes":5}`), 400, "reason")
	wantProblem(t, post(c, "/alerts/c/mute", `{"url":"http://169.254.169.254"}`), 400, "url")
	if len(f.acts) != 0 {
		t.Errorf("rejected actions were applied: %+v", f.acts)
	}
	for err, status := range map[error]int{engine.ErrNoAlert: 404, engine.ErrNotFiring: 409,
		context.DeadlineExceeded: 503} {
		f.err = err
		wantProblem(t, post(c, "/alerts/c/acknowledge", `{}`), status)
	}
	f.acts = nil
	closed := newConsole(t, func(o *sources.Options) { o.Alerts, o.NoChanges = f, "console.actions is false" })
	wantProblem(t, post(closed, "/alerts/c/acknowledge", `{}`), 403, "console.actions")
	if w := post(c, "/alerts/c/acknowledge", `{}`, "Sec-Fetch-Site", "cross-site"); w.Code != 403 || len(f.acts) != 0 {
		t.Errorf("another origin: %d, %+v", w.Code, f.acts)
	}
}
