package history

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
)

const kindApplication = "application"

func (x *explanation) applicationText(code string, pairs ...any) string {
	return catalog.Section("applications").Text(x.locale, code, catalog.Values(pairs...))
}

// application explains the application named x.What, and reports whether there is one.
func (x *explanation) application() bool {
	a := x.c.Applications().Find(x.What)
	if a == nil {
		return false
	}
	d, page := describeApplication(x.c, a), "/applications/"+call.Escape(a.Name)
	text := x.applicationText
	x.Kind, x.Page, x.subject.Application = kindApplication, x.base+page, d
	x.Title = text("title", "name", a.Name, "instances", len(a.Instances), "groups", len(a.Groups), "lag", d.Summary.Lag)
	for _, f := range d.Findings.Active {
		f.Localize(x.locale)
		x.finding(f.Title, &f)
	}
	for _, g := range d.Reads {
		if !slices.ContainsFunc(d.Findings.Active, func(f findings.Finding) bool { return slices.Contains(f.Groups, g.Name) }) {
			x.alerts(g.Name)
		}
	}
	switch {
	case len(x.Parts) > 0:
	case len(d.Reads) == 0:
		x.add(text("only-sends"), "")
	case d.Summary.Health == api.HealthOK:
		x.add(text("fine"), "")
	default:
		d.Findings.Coverage.Localize(x.locale)
		x.add(cmp.Or(d.Findings.Coverage.Text, text("unknown")), "")
	}
	if !d.Complete {
		x.addCaveat(text("reconnecting"))
	}
	if a.DownSince > 0 {
		x.add(text("down", "at", a.DownSince*1000), "")
	}
	if p := a.Deployment; p != nil {
		x.add(text("deployed", "at", p.ToMillis*1000, "started", p.Started, "stopped", p.Stopped), "")
	}
	var instances []string
	for _, in := range a.Instances {
		instances = append(instances, in.ID+" "+strings.Join(in.SDKs, ", "))
	}
	x.add(text("source-"+a.Source), page, instances...)
	return true
}
