package server

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// sealingRegistry is the infoRegistry of the tests that store secrets.
type sealingRegistry struct{ infoRegistry }

func (*infoRegistry) Seal(_, secret string) []byte              { return []byte(secret) }
func (*infoRegistry) Unseal(_ string, b []byte) (string, error) { return string(b), nil }

// alertingConsole has the users of deniedConsole.
func alertingConsole(t *testing.T) (*console, *sealingRegistry) {
	r := &sealingRegistry{}
	return newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{})(o)
		o.Registry = r
		o.People = &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true, Mark: "1"}, "ann": {Name: "ann", MayChange: true, Mark: "1"}}}
	}), r
}

func TestChangeAlerting(t *testing.T) {
	c, r := alertingConsole(t)
	const (
		rule     = `{"name":"big","type":"signal","signal":"backlog","threshold":`
		receiver = `{"receivers":[{"receiver":{"name":"hook","type":"Webhook","match":{"teams":["shop"]}}`
		counting = `{"name":"n","type":"trail","event":"stored","topic":"orders","window":"5m","threshold":"1"}`
	)
	for _, step := range []struct {
		user, body string
		status     int
		want       string
		version    uint64 // of the registry afterward
	}{
		{"ann", `{"dryRun":true,"rules":[{"rule":` + rule + `"5"}}]}`, 200, `"create"`, 0},
		{"ann", `{"rules":[{"rule":` + rule + `"5"}}],"silences":[{"silence":{"name":"s","match":{}}}]}`, 400, "reason: is required", 0},
		{"ann", `{"rules":[{"rule":` + rule + `"5"},"ifVersion":0}]}`, 200, `"create"`, 1},
		{"root", `{"rules":[{"rule":` + rule + `"6"},"ifVersion":0}]}`, 409, "already exists", 1},
		{"root", `{"rules":[{"rule":` + rule + `"6"},"ifVersion":1}]}`, 200, `"update"`, 2},
		{"ann", `{"rules":[{"rule":` + rule + `"7"},"ifVersion":1}]}`, 409, "was changed by root", 2},
		{"ann", `{"rules":[{"rule":` + counting + `}]}`, 403, "you may not read", 2},
		{"ann", `{"silences":[{"silence":{"name":"s","reason":"r","untilAt":5,"match":{}}}]}`, 400, "has already passed", 2},
		{"ann", receiver + `,"url":"https://hooks.example/TOKEN"}]}`, 403, "only super users", 2},
		{"root", receiver + `}]}`, 400, "url: is required", 2},
		{"root", receiver + `,"url":"ftp://hooks.example/TOKEN"}]}`, 400, "url: ", 2},
		{"root", receiver + `,"url":"https://hooks.example/TOKEN","secret":"TOKEN-0123456789"}]}`, 200, `"create"`, 3},
		{"root", receiver + `}]}`, 200, `"none"`, 3},
		{"root", `{"dryRun":true,"rules":[{"rule":` + rule + `"5","topic":"ordrs"}}]}`, 200, "knows no topic", 3},
		{"root", `{"dryRun":true,"rules":[{"rule":` + rule + `"5","group":"audit","topic":"log*"}}]}`, 200, "reads other topics", 3},
		{"root", `{"dryRun":true,"rules":[{"rule":{"name":"r","signal":"age","threshold":5}}]}`, 400, "must be a string", 3},
		{"root", `{"dryRun":true,"deleteRules":["user-big"]}`, 200, `"delete"`, 3},
		{"root", receiver + `}]}`, 200, "belongs to the team", 3},
		{"root", receiver + `,"url":"https://other.example/"}],"dryRun":true}`, 200, "its secret was removed", 3},
		{"ann", `{"deleteReceivers":["hook"]}`, 403, "only super users", 3},
		{"ann", `{"deleteRules":["big","small"]}`, 404, "small", 3},
	} {
		w := post(c, "/alerting", step.body, basicAuth(step.user)...)
		body := w.Body.String()
		if w.Code != step.status || !strings.Contains(body, step.want) || strings.Contains(body, "TOKEN") ||
			r.state.Version != step.version {
			t.Fatalf("%s: got %d %s and version %d, want %d %s and version %d", step.body, w.Code, body, r.state.Version,
				step.status, step.want, step.version)
		}
	}
	list := func() (all api.Alerting) {
		t.Helper()
		w := c.get(t, "/api/v1/alerting", basicAuth("ann")...)
		if err := json.Unmarshal(w.Body.Bytes(), &all); err != nil || strings.Contains(w.Body.String()+c.log.String(), "TOKEN") {
			t.Fatalf("%v: %s", err, w.Body)
		}
		return all
	}
	if all := list(); all.Rules[0].Revision.By != "root" || all.Receivers[0].Host != "hooks.example" || !all.Receivers[0].HasSecret {
		t.Errorf("got %+v", all)
	}
	post(c, "/alerting", receiver+`,"url":"https://other.example/"}]}`, basicAuth("root")...)
	if got := list().Receivers[0]; got.Host != "other.example" || got.HasSecret {
		t.Errorf("after a change of host: got %+v, want no secret", got)
	}
}

func TestRulePreview(t *testing.T) {
	c, _ := alertingConsole(t)
	var burst time.Time // three minutes with six messages each
	c.trail.search = func(q trail.Query) (m trail.Matches, _ error) {
		if from := time.UnixMicro(q.FromMicros); burst.IsZero() {
			burst = from.Add(5*time.Hour - time.Minute)
		}
		for i := range time.Duration(3) {
			if at := burst.Add(i * time.Minute).UnixMicro(); q.FromMicros <= at && at < q.ToMicros {
				m.Histogram = append(m.Histogram, trail.Bucket{AtMicros: at, Count: 6})
			}
		}
		return m, nil
	}
	body, _ := json.Marshal(api.PreviewRule{Rule: policy.Rule{Name: "r", Type: "trail", Event: "stored", Topic: "orders",
		Window: "5m", Threshold: "10", Hold: "1m"}})
	if w := post(c, "/alerting/preview", string(body), basicAuth("ann")...); w.Code != http.StatusForbidden {
		t.Errorf("got status %d for a user who may not read the topic", w.Code)
	}
	var got api.RulePreview
	w := post(c, "/alerting/preview", string(body), basicAuth("root")...)
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || len(got.Counts) != 24*60 {
		t.Fatalf("%v: %s", err, w.Body)
	}
	first := time.UnixMilli(got.From).Add(239 * time.Minute)
	if counts := got.Counts[238:247]; !first.Equal(burst) || !slices.Equal(counts, []uint64{0, 6, 12, 18, 18, 18, 12, 6, 0}) {
		t.Errorf("got counts %v from %v", counts, first)
	}
	want := []api.RulePeriod{{From: burst.Add(2 * time.Minute).UnixMilli(), Until: burst.Add(6 * time.Minute).UnixMilli()}}
	if !slices.Equal(got.Firing, want) || !got.Complete {
		t.Errorf("got periods %v, complete %v, want %v", got.Firing, got.Complete, want)
	}
}
