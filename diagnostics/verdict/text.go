package verdict

import (
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Section holds the text about messages and keys.
const Section catalog.Section = "messages"

// Prefixes of the keys in Section.
const (
	factPrefix = "fact."
	stepPrefix = "step."
)

// Localize implements catalog.Localizer. It keeps the text of a verdict from a version with other codes.
func (v *Verdict) Localize(l catalog.Locale) {
	if Section.Has("verdict." + v.Code) {
		v.Text, v.Next = Section.Text(l, "verdict."+v.Code, v.Values), Section.Text(l, v.Values["step"], v.Values)
	}
}

// Localize implements catalog.Localizer.
func (e *Evidence) Localize(l catalog.Locale) { render(&e.Text, l, factPrefix+e.Code, e.Values) }

// Localize implements catalog.Localizer.
func (r *Repeat) Localize(l catalog.Locale) { render(&r.Text, l, "repeat."+r.Cause, r.Values) }

// Localize implements catalog.Localizer.
func (s *Send) Localize(l catalog.Locale) { render(&s.Text, l, "send."+s.Relation, s.Values) }

// Localize implements catalog.Localizer.
func (c *Copy) Localize(l catalog.Locale) {
	render(&c.RoleText, l, "role."+c.Role, catalog.Values("retry", c.Attempt-1))
	render(&c.StateText, l, "copy."+c.State, nil)
}

func render(text *string, l catalog.Locale, key string, values map[string]string) {
	if Section.Has(key) {
		*text = Section.Text(l, key, values)
	}
}

// choose returns the key of one of two phrases.
func choose(condition bool, yes, no string) string {
	if condition {
		return "phrase." + yes
	}
	return "phrase." + no
}

// actor returns the key of the phrase that names the client, or says "a client" if it is unknown.
func actor(client string) string { return choose(client != "", "client", "some-client") }

// A TimeFormatter formats times relative to the present, in a time zone.
type TimeFormatter struct {
	NowMillis int64
	Zone      *time.Location
}

// At formats a time in microseconds, with the date unless it is today.
func (t *TimeFormatter) At(micros int64) string {
	when, now := time.UnixMicro(micros).In(t.Zone), time.UnixMilli(t.NowMillis).In(t.Zone)
	if when.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return when.Format(time.TimeOnly)
	}
	return when.Format(time.DateTime)
}

// Since formats the time that has passed since micros.
func (t *TimeFormatter) Since(micros int64) string { return Span(t.NowMillis*1000 - micros) }
