package api

import (
	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Alarms is what is wrong, what was, and what is looked for.
type Alarms struct {
	Looked    int64                  `json:"lookedAt"` // ms, when the rules were looked at last; 0: not yet
	Now       int64                  `json:"now"`
	Speaker   string                 `json:"speaker"`   // the node that looks and tells; "": none does at the moment
	Failed    string                 `json:"failed"`    // why the rules could not be looked at; "" when they could
	Silent    string                 `json:"silent"`    // why nobody is told of alarms; "" when somebody is
	Receivers []engine.ReceiverState `json:"receivers"` // who is told
	Firing    []AlarmLine            `json:"firing"`    // those that fire longest last
	Pending   []AlarmLine            `json:"pending"`   // whose condition has lasted for a quarter of the rule's hold
	Resolved  []AlarmLine            `json:"resolved"`  // newest first, at most 200 within 30 days
	Rules     []AlarmRule            `json:"rules"`
	Mutes     []engine.Mute          `json:"mutes"`
}

// AlarmLine is an alarm in a list: without what is frozen with it and its history.
type AlarmLine struct {
	Alarm    engine.Alarm `json:"alarm"`
	Title    string       `json:"title"` // of its rule
	Severity string       `json:"severity"`
	Text     string       `json:"text"` // one sentence
}

// AlarmRule is a rule as it is used here.
type AlarmRule struct {
	ID        string  `json:"id"`
	Alert     string  `json:"alert"` // its name in Prometheus
	Title     string  `json:"title"`
	Severity  string  `json:"severity"` // critical, major, warning
	Meaning   string  `json:"meaning"`
	FirstStep string  `json:"firstStep"`
	Unit      string  `json:"unit"` // of the threshold; "": there is none
	Below     bool    `json:"below"`
	Threshold float64 `json:"threshold"`
	Hold      int64   `json:"holdMillis"`
	Off       bool    `json:"off"`
	Firing    int     `json:"firing"`
	Pending   int     `json:"pending"`
	Omitted   int     `json:"omitted"` // found, and left out because there were too many
	LastFired int64   `json:"lastFiredAt"`
	Fired     int     `json:"fired"` // how often, within what is kept
}

// Incident is one alarm with everything about it.
type Incident struct {
	Now       int64        `json:"now"`
	Alarm     engine.Alarm `json:"alarm"`
	Text      string       `json:"text"`
	FirstStep string       `json:"firstStep"` // the rule's, or more specific advice
	Page      string       `json:"page"`      // of the thing that is in trouble
	Rule      AlarmRule    `json:"rule"`
	Related   []AlarmLine  `json:"related"` // others about the same thing, newest first, at most 20
}

// Localize implements catalog.Localizer.
func (a *AlarmLine) Localize(l catalog.Locale) {
	r, _ := rules.Find(a.Alarm.Rule)
	a.Title, a.Text = r.Title(l), a.Alarm.Summary(l)
}

// Localize implements catalog.Localizer.
func (a *AlarmRule) Localize(l catalog.Locale) {
	r, _ := rules.Find(a.ID)
	a.Title, a.Meaning, a.FirstStep = r.Title(l), r.Meaning(l), r.FirstStep(l)
}

// Localize implements catalog.Localizer.
func (i *Incident) Localize(l catalog.Locale) {
	i.Text, i.FirstStep = i.Alarm.Summary(l), i.Alarm.FirstStep(l)
}

// AcknowledgeAlarm says that somebody looks after an alarm.
type AcknowledgeAlarm struct {
	Note string `json:"note,omitempty"`
}

// MuteAlarm keeps receivers from being told of an alarm for a time.
type MuteAlarm struct {
	Minutes int64  `json:"minutes"`
	Reason  string `json:"reason"`
	Whole   bool   `json:"wholeRule,omitempty"` // all alarms of its rule
}
