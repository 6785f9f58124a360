package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

// Alarms are found by the node itself. engine.Runner is one.
type Alarms interface {
	View() *engine.View
	Do(ctx context.Context, act *engine.Act) error
}

// Sizes of the alarms' lists.
const (
	relatedMax = 20
	alarmsTold = 5 // on the overview
)

func (s *Server) alarms(c echo.Context) error {
	a := api.Alarms{Now: time.Now().UnixMilli()}
	if s.o.Alarms == nil {
		a.Silent = "alerts.enabled is false: no rule is checked"
		return s.json(c, a)
	}
	v := s.o.Alarms.View()
	a.Looked, a.Speaker, a.Failed, a.Receivers, a.Mutes = v.At.UnixMilli(), v.Speaker, v.Failed, v.Receivers, v.Mutes
	if v.At.IsZero() {
		a.Looked = 0
	}
	if len(a.Receivers) == 0 {
		a.Silent = "alerts.receivers is empty: alarms appear on this page only"
	}
	hold := map[string]time.Duration{}
	for i := range v.Rules {
		hold[v.Rules[i].Rule] = v.Rules[i].Hold
	}
	for i := range v.Alarms {
		line := alarmLine(&v.Alarms[i])
		switch line.Alarm.State {
		case engine.Firing:
			a.Firing = append(a.Firing, line)
		case engine.Pending:
			if line.Alarm.Settled(hold[line.Alarm.Rule]) {
				a.Pending = append(a.Pending, line)
			}
		default:
			a.Resolved = append(a.Resolved, line)
		}
	}
	for i := range v.Rules {
		a.Rules = append(a.Rules, alarmRule(v, &v.Rules[i]))
	}
	return s.json(c, a)
}

// alarmLine leaves out what a list does not need.
func alarmLine(a *engine.Alarm) api.AlarmLine {
	r, _ := rules.Find(a.Rule)
	line := api.AlarmLine{Alarm: *a, Severity: string(r.Severity)}
	line.Localize(catalog.Locale{})
	line.Alarm.Frozen, line.Alarm.History = nil, nil
	return line
}

func alarmRule(v *engine.View, s *engine.RuleState) api.AlarmRule {
	r, _ := rules.Find(s.Rule)
	check, _ := engine.CheckOf(s.Rule)
	out := api.AlarmRule{
		ID: s.Rule, Alert: r.Alert, Severity: string(r.Severity), Unit: check.Unit, Below: check.Below,
		Threshold: s.Threshold, Hold: s.Hold.Milliseconds(), Off: s.Off, Firing: s.Firing, Pending: s.Pending,
		Omitted: s.Omitted, LastFired: s.LastFired,
	}
	out.Localize(catalog.Locale{})
	for i := range v.Alarms {
		if v.Alarms[i].Rule == s.Rule && v.Alarms[i].Fired > 0 {
			out.Fired++
		}
	}
	return out
}

func (s *Server) alarm(c echo.Context) error {
	id, err := pathParam(c, "id")
	if err != nil {
		return err
	}
	if s.o.Alarms == nil {
		return errNoAlarms
	}
	return s.incident(c, id)
}

var errNoAlarms = &problem{Status: http.StatusServiceUnavailable, Title: "no alarm rule is checked here",
	Detail: "alerts.enabled is false", Next: "see the configuration"}

func (s *Server) incident(c echo.Context, id string) error {
	v := s.o.Alarms.View()
	a, ok := v.Find(id)
	if !ok {
		return notFound("there is no such alarm, or it ended more than 30 days ago", id)
	}
	out := api.Incident{Now: time.Now().UnixMilli(), Alarm: a, Page: a.Page()}
	out.Localize(catalog.Locale{})
	for i := range v.Rules {
		if v.Rules[i].Rule == a.Rule {
			out.Rule = alarmRule(v, &v.Rules[i])
		}
	}
	for i := range v.Alarms {
		if o := &v.Alarms[i]; o.ID != id && len(out.Related) < relatedMax && sameThing(&a, o) {
			out.Related = append(out.Related, alarmLine(o))
		}
	}
	return s.json(c, out)
}

// sameThing: earlier alarms of the rule about it, and those of other rules.
func sameThing(a, b *engine.Alarm) bool {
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

func (s *Server) acknowledgeAlarm(c echo.Context) error {
	var b api.AcknowledgeAlarm
	if err := s.actBody(c, &b); err != nil {
		return err
	}
	if len(b.Note) > textBytesMax {
		return badParam("note", b.Note, fmt.Sprintf("up to %d bytes, these are %d", textBytesMax, len(b.Note)))
	}
	return s.actOnAlarm(c, &engine.Act{Do: engine.DoAcknowledge, Text: b.Note})
}

func (s *Server) muteAlarm(c echo.Context) error {
	var b api.MuteAlarm
	if err := s.actBody(c, &b); err != nil {
		return err
	}
	if err := required("reason", b.Reason); err != nil {
		return err
	}
	if most := int64(engine.MuteLongest.Minutes()); b.Minutes < 1 || b.Minutes > most {
		return badParam("minutes", fmt.Sprint(b.Minutes), fmt.Sprintf("1 to %d", most))
	}
	return s.actOnAlarm(c, &engine.Act{Do: engine.DoMute, Text: b.Reason, For: time.Duration(b.Minutes) * time.Minute,
		Whole: b.Whole})
}

func (s *Server) unmuteAlarm(c echo.Context) error {
	if err := s.actBody(c, &api.None{}); err != nil {
		return err
	}
	return s.actOnAlarm(c, &engine.Act{Do: engine.DoUnmute})
}

// actOnAlarm does it on the node that speaks and answers with what the alarm is now.
func (s *Server) actOnAlarm(c echo.Context, act *engine.Act) error {
	id, err := pathParam(c, "id")
	if err != nil {
		return err
	}
	if s.o.Alarms == nil {
		return errNoAlarms
	}
	act.ID, act.By = id, by(c)
	ctx, cancel := context.WithTimeout(c.Request().Context(), requestTimeout)
	defer cancel()
	err = s.o.Alarms.Do(ctx, act)
	s.acted(c, act.Do+" alarm", err, "alarm", id, "text", act.Text)
	switch {
	case errors.Is(err, engine.ErrNoAlarm):
		return notFound(err.Error(), id)
	case errors.Is(err, engine.ErrNotFiring), errors.Is(err, engine.ErrMutesFull):
		return &problem{Status: http.StatusConflict, Title: "this cannot be done with the alarm", Detail: err.Error(),
			Next: "look at the alarm again"}
	case err != nil:
		return &problem{Status: http.StatusServiceUnavailable,
			Title: "the alert coordinator did not do it", Detail: clip(err.Error()),
			Next: "try again in a moment", Cause: err}
	}
	return s.incident(c, id)
}

// firing is what the first page tells: how many alarms fire, and the worst of them.
func (s *Server) firing() (count int, worst []api.AlarmLine) {
	if s.o.Alarms == nil {
		return 0, nil
	}
	v := s.o.Alarms.View()
	for _, severity := range []rules.Severity{rules.Critical, rules.Major, rules.Warning} {
		for i := range v.Alarms {
			a := &v.Alarms[i]
			if r, _ := rules.Find(a.Rule); a.State != engine.Firing || r.Severity != severity {
				continue
			}
			count++
			if len(worst) < alarmsTold {
				worst = append(worst, alarmLine(a))
			}
		}
	}
	return count, worst
}
