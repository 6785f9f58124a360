package reconcile

import (
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Section holds the text of reconciliations.
const Section catalog.Section = "reconcile"

// Render sets all text in the statement, in English.
func (s *Statement) Render() {
	s.Localize(catalog.Locale{})
	for i := range s.Rows {
		s.Rows[i].render()
	}
}

func (t *RowTotal) render() {
	t.Localize(catalog.Locale{})
	for i := range t.Reasons {
		t.Reasons[i].Localize(catalog.Locale{})
	}
}

// Localize implements catalog.Localizer.
func (s *Statement) Localize(l catalog.Locale) {
	missed := s.Messages(Dead) + s.Messages(Skipped) + s.Messages(Expired)
	doubtful := s.count(AtLeastOnce)
	code, n := "balanced", s.Stored
	switch {
	case s.Messages(Discarded) > 0:
		code, n = "discarded", s.Messages(Discarded)
	case missed > 0:
		code, n = "missed", missed
	case s.Messages(Unknown) > doubtful:
		code, n = "unknown", s.Messages(Unknown)-doubtful
	case !s.Exact:
		code = "inexact"
	case doubtful > 0:
		code, n = "at-least-once", doubtful+s.accidental()
	case s.accidental() > 0:
		code, n = "repeated", s.accidental()
	case s.Messages(Pending) > 0:
		code, n = "pending", s.Messages(Pending)
	case s.Stored == 0 && s.Newer > 0:
		code, n = "only-newer", s.Newer
	case s.Stored == 0:
		code = "empty"
	case s.Messages(Filtered) > 0:
		code = "balanced-filtered"
	}
	noneLost := "statement.none-lost"
	if s.ForcedRemoval != nil {
		noneLost = "statement.full-stop"
	}
	sentence := func(code string, n int64) string {
		return Section.Text(l, "statement."+code, catalog.Values("topic", s.Topic, "group", s.Group, "stored", s.Stored,
			"n", n, "filtered", s.Messages(Filtered), "noneLost", noneLost))
	}
	s.Text = sentence(code, n)
	if code == "discarded" && missed > 0 {
		s.Text += " " + sentence("missed", missed)
	}
	if s.Newer > 0 && code != "only-newer" {
		s.Text += " " + sentence("newer", s.Newer)
	}
	if s.ForcedRemoval != nil {
		s.Text += " " + Section.Text(l, "statement.removal", map[string]string{"gap": gapText(l, s.ForcedRemoval)})
	}
	counts := []int64{s.Deduplicated, s.IdentityReused, s.PossiblyRepeated}
	for i, code := range []string{trail.RepeatDropped, trail.RepeatDiffers, trail.RepeatUnchecked} {
		if counts[i] > 0 {
			s.Text += " " + Section.Text(l, "sends."+code, catalog.Values("n", counts[i]))
		}
	}
}

// Localize implements catalog.Localizer.
func (t *RowTotal) Localize(l catalog.Locale) { t.Text = t.Row.Text(l) }

// Text returns the name of the row.
func (r Row) Text(l catalog.Locale) string { return Section.Text(l, "row."+string(r), nil) }

// Localize implements catalog.Localizer.
func (t *ReasonTotal) Localize(l catalog.Locale) {
	values := map[string]string{}
	if t.Gap != nil {
		values["gap"] = gapText(l, t.Gap)
	}
	code := string(t.Row) + "." + t.Reason
	t.Text, t.Next = Section.Text(l, code, values), Section.Text(l, code+".next", nil)
}

func gapText(l catalog.Locale, g *trail.Gap) string {
	e := verdict.GapEvidence(*g)
	e.Localize(l)
	return e.Text
}
