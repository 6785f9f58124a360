package flows

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Section holds the text of flows.
const Section catalog.Section = "flows"

// Localize implements catalog.Localizer.
func (r *Reason) Localize(l catalog.Locale) {
	r.Text = Section.Text(l, "reason."+r.Reason, catalog.Values("keys", r.Keys))
}

// Localize implements catalog.Localizer.
func (r *Row) Localize(l catalog.Locale) {
	if r.Depth == 0 {
		return
	}
	var notes []string
	add := func(code string, pairs ...any) {
		notes = append(notes, Section.Text(l, code, catalog.Values(pairs...)))
	}
	r.Reasons = slices.Clone(r.Reasons)
	for i := range r.Reasons {
		r.Reasons[i].Localize(l)
		notes = append(notes, r.Reasons[i].Text)
	}
	switch {
	case len(r.Reasons) > 0 || r.Missing == 0:
	case r.Exact:
		add("missing", "keys", r.Missing)
	default:
		add("missing-sampled", "keys", r.Missing, "of", r.Keys)
	}
	if x := r.Shift; x != nil && x.UntilMicros > 0 {
		add("dip", "after", x.After, "at", x.AtMicros, "until", x.UntilMicros)
	} else if x != nil {
		add("shift", "before", r.Shift.Before, "after", r.Shift.After, "at", r.Shift.AtMicros)
	}
	if r.Steady {
		add("usual-note")
	}
	if r.Late > 0 {
		add("late-note", "delay", r.DelayMicros)
	}
	if r.Twice > 0 && r.Exact {
		add("reason.twice", "keys", r.Twice)
	} else if r.Twice > 0 {
		add("twice-sampled-note", "keys", r.Twice, "of", r.Keys)
	}
	if r.Scheduled > 0 && r.Exact {
		add("scheduled", "keys", r.Scheduled)
	}
	if r.Unknown > 0 && r.Exact && r.Unindexed.Later > 0 {
		add("unindexed-note", "keys", r.Unknown)
	} else if r.Unknown > 0 && r.Exact {
		add("reason.unknown", "keys", r.Unknown)
	}
	if r.Reused {
		add("reused")
	}
	changes, _ := trail.ParsePrefixChanges(r.PrefixChanges)
	for _, c := range changes {
		switch {
		case c.Shift != 0:
		case c.From == "":
			add("prefix-added", "to", c.To)
		case c.To == "":
			add("prefix-removed", "from", c.From)
		default:
			add("prefix-changes", "from", c.From, "to", c.To)
		}
	}
	if changes.HasShifts() {
		add("prefix-changes-id")
	}
	r.Text = strings.Join(notes, Section.Text(l, "separator", nil))

	shared, by := "by-keys", "group."+r.GroupEvidence
	if r.ByTrace {
		shared = "by-trace"
	} else if r.IDField != "" {
		shared = "by-id"
	}
	if r.Group == "" && len(r.Candidates) > 0 {
		by = "group.several"
	} else if r.Group == "" {
		by = "group.none"
	}
	r.EvidenceText = Section.Text(l, "evidence", catalog.Values("shared", shared, "by", by, "from", r.From.String(), "step", r.Step.String(),
		"field", r.IDField, "nextField", r.NextIDField, "group", r.Group, "producer", r.Producer, "candidates", strings.Join(r.Candidates, ", ")))
}

// Localize implements catalog.Localizer.
func (f *Funnel) Localize(l catalog.Locale) {
	f.Rows = slices.Clone(f.Rows)
	for i := range f.Rows {
		f.Rows[i].Localize(l)
	}
	code, r := "steady", &f.Rows[f.Headline]
	if r.Worsened {
		code = "worsened"
	}
	switch {
	case r.MainReason() == Twice:
		code = "twice"
	case r.MainReason() == Underway:
		code = "late"
	case r.Declined:
		code = "declined"
	case r.Steady:
		code = "usual"
	case r.Missing > 0 && !r.Exact:
		code += "-sampled"
	case len(r.Reasons) == 1 && r.Reasons[0].Reason == Unknown:
		code = "complete-partly"
	case r.Missing > 0:
	case f.Incomplete, slices.ContainsFunc(f.Rows, func(r Row) bool { return r.Unknown > 0 && r.Unindexed.Later > 0 }):
		code = "complete-partly"
	case slices.ContainsFunc(f.Rows, func(r Row) bool { return !r.Exact }):
		code = "complete-sampled"
	case slices.ContainsFunc(f.Rows, func(r Row) bool { return r.Unknown > 0 || r.Unindexed.Earlier > 0 }):
		code = "complete-partly"
	default:
		code = "complete"
	}
	shift := cmp.Or(r.Shift, &Shift{})
	f.Text = Section.Text(l, code, catalog.Values("before", shift.Before, "after", shift.After, "at", shift.AtMicros,
		"start", f.Rows[0].Step.String(), "from", r.From.String(), "step", r.Step.String(),
		"delay", r.DelayMicros, "arrived", r.Share, "missing", r.Missing, "keys", r.Keys, "share", float64(r.Missing)/float64(max(r.Keys-r.Underway-r.Unknown, 1))))
}
