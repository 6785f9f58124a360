package notify

import (
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// page returns the URL of the alert's console page, or "" if no console URL is configured.
func (o *Options) page(a *engine.Alarm) string {
	if o.Console == "" {
		return ""
	}
	return strings.TrimSuffix(o.Console, "/") + "/alarms/" + a.ID
}

func formatTime(millis int64) string {
	if millis == 0 {
		return ""
	}
	return time.UnixMilli(millis).UTC().Format(time.RFC3339)
}

// text renders a notification as readable text. d may be nil.
func (o *Options) text(a *engine.Alarm, r *rules.Rule, d *Diagnosis) string {
	code := "firing"
	if a.State == engine.Resolved {
		code = "resolved"
	}
	l := o.Locale
	values := catalog.Values("severity", r.Severity, "title", r.Title(l),
		"summary", a.Summary(l), "meaning", r.Meaning(l), "firstStep", a.FirstStep(l), "since", formatTime(a.Since),
		"until", formatTime(a.Seen), "lasted", time.Duration(a.Seen-a.Since)*time.Millisecond)
	if d != nil {
		values["diagnosis"] = d.Text
	}
	text := rules.Text.Text(l, code, values)
	if page := o.page(a); page != "" {
		text += "\n" + page
	}
	return text
}
