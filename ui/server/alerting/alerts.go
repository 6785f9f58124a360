package alerting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits on lists of alerts.
const (
	maxRelatedAlerts  = 20
	maxOverviewAlerts = 5 // on the overview
)

func Alerts(c *call.Call, _ *call.None) (*api.Alerts, error) {
	a := api.Alerts{Now: time.Now().UnixMilli()}
	if c.Alerts == nil {
		a.Silent = "alerts.enabled is false, so no rules are evaluated"
		if site := c.Broker.InspectNode().Site; site.IsStandby() {
			a.Silent = "this is a standby; site " + site.Peer + " evaluates the rules"
		}
		return &a, nil
	}
	v := c.Alerts.View()
	a.Looked, a.Speaker, a.Failed, a.Receivers, a.Mutes = v.At.UnixMilli(), v.Speaker, v.Failed, v.Receivers, v.Mutes
	if v.At.IsZero() {
		a.Looked = 0
	}
	if len(a.Receivers) == 0 && c.Team == nil { // a team user does not see all receivers
		a.Silent = "there is no receiver, so alerts appear only in the console"
	}
	if c.Team == nil {
		a.Unrouted = v.Unrouted
	}
	hold := map[string]time.Duration{}
	for i := range v.Rules {
		hold[v.Rules[i].Rule] = v.Rules[i].Hold
	}
	severityOf := problemSeverities(c)
	for i := range v.Alerts {
		line := AlertLine(&v.Alerts[i])
		line.Severity = string(severityOf(&v.Alerts[i]))
		switch line.Alert.State {
		case engine.Firing:
			a.Firing = append(a.Firing, line)
		case engine.Pending:
			if line.Alert.Settled(hold[line.Alert.Rule]) {
				a.Pending = append(a.Pending, line)
			}
		default:
			a.Resolved = append(a.Resolved, line)
		}
	}
	for i := range v.Rules {
		a.Rules = append(a.Rules, alertRule(v, &v.Rules[i]))
	}
	return &a, nil
}

// AlertLine returns an alert without its evidence and history, for use in a list.
func AlertLine(a *engine.Alert) api.AlertLine {
	line := api.AlertLine{Alert: *a, Severity: string(a.ProblemSeverity()), Page: a.Page()}
	line.Localize(catalog.Locale{})
	line.Alert.Frozen, line.Alert.History = nil, nil
	return line
}

func alertRule(v *engine.View, s *engine.RuleState) api.AlertRule {
	r, _ := rules.Find(s.Rule)
	check, _ := engine.CheckOf(s.Rule)
	out := api.AlertRule{
		ID: s.Rule, Alert: r.Alert, Severity: string(cmp.Or(s.Severity, r.Severity)), Unit: check.Unit, Below: check.Below,
		Threshold: s.Threshold, Hold: s.Hold.Milliseconds(), Off: s.Off, Firing: s.Firing, Pending: s.Pending,
		Omitted: s.Omitted, LastFired: s.LastFired, NoData: s.NoData, PerGroup: slices.Contains(r.Where, "consumer_group"),
	}
	if s.User != nil {
		out.User, out.Alert, out.Unit = s.User, engine.UserAlertName, s.User.Unit()
	}
	out.Localize(catalog.Locale{})
	for i := range v.Alerts {
		if v.Alerts[i].Rule == s.Rule && v.Alerts[i].Fired > 0 {
			out.Fired++
		}
	}
	return out
}

type alertPath struct {
	ID string `path:"id" resource:"alert" doc:"Alert ID."`
}

func Alert(c *call.Call, in *alertPath) (*api.Incident, error) {
	if c.Alerts == nil {
		return nil, errAlertsDisabled
	}
	return incident(c, in.ID)
}

var errAlertsDisabled = &problem.Problem{Status: http.StatusServiceUnavailable, Title: "alerting is disabled",
	Detail: "alerts.enabled is false", Next: "set alerts.enabled to true"}

func incident(c *call.Call, id string) (*api.Incident, error) {
	v := c.Alerts.View()
	a, ok := v.Find(id)
	if !ok {
		return nil, problem.NotFound("no such alert, or it resolved more than 30 days ago", id)
	}
	out := api.Incident{Now: time.Now().UnixMilli(), Alert: a, Page: a.Page()}
	out.Localize(catalog.Locale{})
	for i := range v.Rules {
		if v.Rules[i].Rule == a.Rule {
			out.Rule = alertRule(v, &v.Rules[i])
		}
	}
	if out.Rule.ID == "" && a.User != nil { // the rule has been deleted
		out.Rule = alertRule(v, &engine.RuleState{Setting: engine.Setting{Rule: a.Rule, Off: true, User: &a.User.Rule}})
	}
	out.Rule.Severity, out.Rule.Threshold = string(problemSeverities(c)(&a)), a.Threshold // an override may apply
	if a.Episode != nil {
		out.Rule.DescribeAs(&a)
	}
	for i := range v.Alerts {
		if o := &v.Alerts[i]; o.ID != id && len(out.Related) < maxRelatedAlerts && related(&a, o) {
			out.Related = append(out.Related, AlertLine(o))
		}
	}
	return &out, nil
}

// related reports whether b is another alert of the same rule and subject as a, or an alert of
// another rule that shares a label with it.
func related(a, b *engine.Alert) bool {
	if a.Rule == b.Rule {
		return maps.Equal(a.Labels, b.Labels)
	}
	for name, value := range a.Labels {
		if b.Labels[name] == value {
			return true
		}
	}
	return false
}

func AcknowledgeAlert(c *call.Call, in *alertPath, b *api.AcknowledgeAlert) (*api.Incident, error) {
	if len(b.Note) > call.MaxTextBytes {
		return nil, problem.BadParam("note", b.Note, fmt.Sprintf("at most %d bytes, got %d", call.MaxTextBytes, len(b.Note)))
	}
	return applyAlertAction(c, in.ID, &engine.Action{Do: engine.DoAcknowledge, Text: b.Note})
}

func MuteAlert(c *call.Call, in *alertPath, b *api.MuteAlert) (*api.Incident, error) {
	if err := call.Required("reason", b.Reason); err != nil {
		return nil, err
	}
	if most := int64(engine.MaxMuteDuration.Minutes()); b.Minutes < 1 || b.Minutes > most {
		return nil, problem.BadParam("minutes", fmt.Sprint(b.Minutes), fmt.Sprintf("1 to %d", most))
	}
	return applyAlertAction(c, in.ID, &engine.Action{Do: engine.DoMute, Text: b.Reason, For: time.Duration(b.Minutes) * time.Minute,
		Whole: b.Whole})
}

func UnmuteAlert(c *call.Call, in *alertPath, _ *api.None) (*api.Incident, error) {
	return applyAlertAction(c, in.ID, &engine.Action{Do: engine.DoUnmute})
}

// applyAlertAction applies an action on the alert coordinator and responds with the updated alert.
func applyAlertAction(c *call.Call, id string, act *engine.Action) (*api.Incident, error) {
	if c.Alerts == nil {
		return nil, errAlertsDisabled
	}
	act.ID, act.By = id, c.Actor()
	ctx, cancel := context.WithTimeout(c.Ctx, api.RequestTimeout)
	defer cancel()
	err := c.Alerts.Do(ctx, act)
	c.LogAction(act.Do+" alert", err, "alarm", id, "text", act.Text)
	var rejected *problem.Problem
	switch {
	case errors.As(err, &rejected):
		return nil, rejected
	case errors.Is(err, engine.ErrNoAlert):
		return nil, problem.NotFound("no such alert", id)
	case errors.Is(err, engine.ErrNotFiring):
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "the action is not possible for this alert",
			Detail: "the alert is not firing", Next: "reload the alert"}
	case errors.Is(err, engine.ErrSilenced):
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "cannot unmute the alert", Detail: err.Error(),
			Next: "change or delete the silence"}
	case errors.Is(err, engine.ErrMutesFull):
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "cannot mute the alert",
			Detail: fmt.Sprintf("the limit of %d mutes has been reached", engine.MaxMutes), Next: "unmute other alerts"}
	case err != nil:
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable,
			Title: "the alert coordinator could not apply the action", Detail: problem.Clip(err.Error()),
			Next: "try again in a moment", Cause: err}
	}
	return incident(c, id)
}

// FiringAlerts returns the number of firing alerts, the number of those that belong to a finding, and up to
// maxOverviewAlerts of them, most severe first.
func FiringAlerts(c *call.Call) (count, episodes int, worst []api.AlertLine) {
	if c.Alerts == nil {
		return 0, 0, nil
	}
	v := c.Alerts.View()
	severityOf := problemSeverities(c)
	for _, severity := range []rules.Severity{rules.Critical, rules.Major, rules.Warning} {
		for i := range v.Alerts {
			a := &v.Alerts[i]
			if a.State != engine.Firing || severityOf(a) != severity {
				continue
			}
			count++
			if a.Episode != nil {
				episodes++
			}
			if len(worst) < maxOverviewAlerts {
				line := AlertLine(a)
				line.Severity = string(severity)
				worst = append(worst, line)
			}
		}
	}
	return count, episodes, worst
}

// CountSevere counts the firing major and critical alerts about a group and a topic, of which an empty one matches all.
func CountSevere(c *call.Call, group, topic string) (firing, unrouted int) {
	if c.Alerts == nil {
		return 0, 0
	}
	v := c.Alerts.View()
	for i := range v.Alerts {
		a := &v.Alerts[i]
		if a.State != engine.Firing || a.Severity() == rules.Warning ||
			group != "" && a.Labels[teams.GroupLabel] != group || topic != "" && a.Labels[teams.TopicLabel] != topic {
			continue
		}
		firing++
		if a.Unrouted && a.Muted == nil {
			unrouted++
		}
	}
	return firing, unrouted
}
