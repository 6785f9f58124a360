package brief

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
)

// Problems prints the number of current problems, the next step for the most important one, and a row for each.
func (p *Printer) Problems(found *api.Findings) {
	active := p.localized(found.Active)
	incidents, warnings := 0, 0
	for i := range active {
		switch {
		case active[i].PartOf != "":
		case active[i].Severe():
			incidents++
		default:
			warnings++
		}
	}
	var caveats []string
	if !found.Coverage.Complete {
		caveats = append(caveats, found.Coverage.Text)
	}
	if found.SevereAlerts > 0 && incidents == 0 && found.UnroutedAlerts == 0 {
		caveats = append(caveats, p.listText("alerts-firing", "count", found.SevereAlerts))
	}
	if found.UnroutedAlerts > 0 {
		caveats = append(caveats, p.listText("unrouted", "count", found.UnroutedAlerts))
	}
	if found.Omitted > 0 {
		caveats = append(caveats, p.listText("omitted", "count", found.Omitted))
	}

	switch {
	case len(active) > 0:
		first := &active[0]
		p.hang(signOf(first)+" ", p.join("comma", p.counted("incidents", incidents), p.counted("warnings", warnings)))
		p.hang(gutter, p.nextFor(first))
		p.blank()
		p.problemTable(active)
		p.blank()
	case len(caveats) == 0:
		p.hang(signFine+" ", p.listText("none"))
	case !found.Coverage.Complete:
		p.hang(signUnknown+" ", caveats[0])
		caveats = caveats[1:]
	default:
		p.hang(signWarning+" ", caveats[0])
		caveats = caveats[1:]
	}
	for _, text := range caveats {
		p.line(text)
	}
	if u := found.Unused; u != nil {
		p.line(p.listText("unused-total", "count", u.Groups, "backlog", u.Lag))
	}
	ended := len(found.Ended) + found.EndedOmitted
	p.line(p.counted("ended", ended))
	if e := found.Expectation; e != nil {
		for _, kind := range slices.Sorted(maps.Keys(e.Normal)) { // a mark may be the reason why nothing is listed
			p.line(p.listText("normal", "name", e.Name, "kind", kind, "level", e.Normal[kind]))
		}
	}
	if len(active)+ended > 0 {
		p.line(p.text("problem-details"))
	}
}

func (p *Printer) problemTable(active []findings.Finding) {
	rows := []row{{cells: []string{p.text("column-severity"), p.text("column-since")}, last: []string{p.text("column-problem")}}}
	for i := range active {
		f := &active[i]
		if f.PartOf != "" { // it follows the finding that has its cause
			above := &rows[len(rows)-1]
			above.last = append(above.last, p.listText("part", "name", f.Groups[0], "backlog", f.Backlog))
			continue
		}
		rows = append(rows, row{cells: []string{p.severity(f), p.time(f.SinceMicros)}, last: append([]string{f.Title}, p.reasons(f)...)})
	}
	p.table(rows)
}

func (p *Printer) nextFor(f *findings.Finding) string {
	group, topic := f.Subject()
	if name := cmp.Or(group, topic); name != "" && f.Code != findings.ApplicationDown {
		return p.text("next-for", "name", name, "text", f.Next.Text)
	}
	return p.text("next", "text", f.Next.Text)
}

// reasons returns a problem's cause and its reported error, with a note if the problem may be over.
func (p *Printer) reasons(f *findings.Finding) (lines []string) {
	lines = append(lines, f.Explanation(p.Locale))
	for _, e := range f.Evidence {
		if strings.HasPrefix(e.Code, "reported-") {
			lines = append(lines, e.Text)
		}
	}
	if f.Stale {
		lines = append(lines, p.listText("stale"))
	}
	return lines
}

// localized renders problems in the printer's time zone. It keeps the node's texts if this version lacks one of their codes.
func (p *Printer) localized(all []findings.Finding) []findings.Finding {
	all = slices.Clone(all)
	for i, f := range all {
		f.Localize(p.Locale)
		lostEvidence := slices.ContainsFunc(f.Evidence, func(s findings.Statement) bool { return s.Text == "" })
		if f.Title != "" && f.Next.Text != "" && (f.Cause.Code == "" || f.Cause.Text != "") && !lostEvidence {
			all[i] = f
		}
	}
	return all
}

func (p *Printer) severity(f *findings.Finding) string {
	return cmp.Or(p.listText(string(f.Severity)), string(f.Severity))
}

// counted renders a text with a count, or returns "" if the count is 0.
func (p *Printer) counted(code string, n int) string {
	if n == 0 {
		return ""
	}
	return p.text(code, "count", n)
}

// listText renders a sentence that the long form has too.
func (p *Printer) listText(code string, pairs ...any) string {
	return findings.Reports.Text(p.Locale, code, catalog.Values(pairs...))
}

func (p *Printer) time(micros int64) string {
	if micros <= 0 {
		return "-"
	}
	return p.Locale.Time(micros)
}
