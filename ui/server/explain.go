package server

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Kinds of explanations.
const (
	ofMessage = "message"
	ofKey     = "key"
	ofGroup   = "group"
	ofNothing = "nothing"
)

// explain tells in words what the page of a message, a key or a consumer group says.
func (s diagnosis) explain(c echo.Context) error {
	p := paramsOf(c)
	what := p.longText("what", keyBytesMax)
	kind := p.text("kind")
	if p.err == nil && what == "" {
		p.fail(badParam("what", what, "a message ID, a key or a consumer group"))
	}
	if p.err == nil && kind != "" && kind != ofMessage && kind != ofKey && kind != ofGroup {
		p.fail(badParam("kind", kind, ofMessage+", "+ofKey+" or "+ofGroup))
	}
	if p.err != nil {
		return p.err
	}
	locale, err := localeOf(c)
	if err != nil {
		return err
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	x := explanation{s: s, base: baseOf(c), teller: verdict.Teller{NowMillis: time.Now().UnixMilli(), Zone: time.UTC}}
	x.What, x.locale.Chinese = what, locale.Chinese
	x.find(ctx, kind)
	x.write()
	return s.json(c, x.Explanation)
}

// baseOf is how the console was called, for links that work elsewhere.
func baseOf(c echo.Context) string { return c.Scheme() + "://" + c.Request().Host }

// explanation is one in the making.
type explanation struct {
	api.Explanation
	s      diagnosis
	base   string
	teller verdict.Teller
	locale catalog.Locale // always in UTC, because the text is meant for tickets
}

// find asks for what people mean most surely first: a group's name and a message's ID are exact, any text may be a key.
func (x *explanation) find(ctx context.Context, kind string) {
	if kind == "" || kind == ofGroup {
		if g, ok := x.s.o.Broker.InspectGroup(x.What); ok {
			x.group(ctx, g)
			return
		}
	}
	var byID *trail.Life
	if kind == "" || kind == ofMessage {
		life := x.s.lifeOf(ctx, parse.ID(x.What))
		if len(life.Life.Messages) > 0 {
			x.message(&life)
			return
		}
		if life.Life.Reason == messageHidden {
			x.Kind, x.Title = ofNothing, x.text("hidden", "what", clip(x.What))
			return
		}
		byID = &life.Life
	}
	if kind == "" || kind == ofKey {
		now := time.Now()
		j := x.s.journeyOf(ctx, x.What, now.Add(-journeyRange).UnixMicro(), now.UnixMicro())
		if len(j.Stops) > 0 || j.Answer != trail.Nothing {
			x.key(ctx, &j)
			return
		}
	}
	x.notFound(ctx, kind, byID)
}

// add adds a sentence; page is a path of the console.
func (x *explanation) add(text, page string, evidence ...string) {
	if evidence == nil {
		evidence = []string{}
	}
	if page != "" {
		page = x.base + page
	}
	x.Parts = append(x.Parts, api.Explanatory{Text: text, Evidence: evidence, Page: page})
}

// printable writes control characters out, so that what users named cannot begin a line or move a terminal's cursor.
func printable(s string) string {
	if strings.IndexFunc(s, unicode.IsControl) < 0 {
		return s
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}

// write makes the whole text.
func (x *explanation) write() {
	if x.Parts == nil {
		x.Parts = []api.Explanatory{}
	}
	x.Title = printable(x.Title)
	for i := range x.Parts {
		x.Parts[i].Text = printable(x.Parts[i].Text)
		for j, e := range x.Parts[i].Evidence {
			x.Parts[i].Evidence[j] = printable(e)
		}
	}
	var b strings.Builder
	b.WriteString(x.Title + "\n")
	for _, p := range x.Parts {
		b.WriteString("\n" + p.Text + "\n")
		for _, e := range p.Evidence {
			b.WriteString("  " + e + "\n")
		}
	}
	if x.Page != "" {
		b.WriteString("\n" + x.Page + "\n" + x.text("utc") + "\n")
	}
	x.Text = b.String()
}

// groupText renders a sentence about a group or its findings. The pairs are those of catalog.Values.
func (x *explanation) groupText(code string, pairs ...any) string {
	return groups.Section.Text(x.locale, "explain-"+code, catalog.Values(pairs...))
}

// group lists a group's alerts and findings, the other problems that the check finds, its speed and recent changes.
func (x *explanation) group(ctx context.Context, g inspect.Group) {
	now, page := time.Now(), "/groups/"+escape(g.Name)
	title := "title"
	if g.OldestWaiting > 0 {
		title = "title-oldest"
	}
	x.Kind, x.Page = ofGroup, x.base+page
	x.Title = x.groupText(title, "group", g.Name, "members", len(g.ClientIDs()), "lag", g.LagMessages,
		"time", now.Sub(time.UnixMilli(g.OldestWaiting)))
	x.alarms(g.Name)
	l := x.s.lookAt(ctx, g, now.Add(-explainedRange).UnixMicro(), now.UnixMicro())
	for _, f := range l.Diagnosis.Findings {
		f.Localize(x.locale)
		x.finding(f.Title, &f)
	}

	said := map[string]bool{"": true}
	// once returns a sentence's text, or "" if it quotes a finding or was already used.
	once := func(s groups.Sentence) string {
		s.Localize(x.locale)
		if s.Finding != "" || said[s.Text] {
			return ""
		}
		said[s.Text] = true
		return s.Text
	}
	for _, it := range groups.Check(l).Items {
		if it.Verdict != groups.Problem || it.Finding != "" || it.Code == groups.ItemBacklog { // the title has its size
			continue
		}
		found := once(it.Found)
		var lines []string
		if next := once(it.Next); next != "" {
			lines = append(lines, x.text("next", "text", next))
		}
		x.add(found, it.Page, lines...)
	}
	work := x.s.workOf(ctx, l)
	rest := slices.Concat([]groups.Sentence{work.Members.Answer, work.Help.Answer}, work.Members.Notes, work.Help.Notes)
	for _, s := range rest {
		if s.RestatesOffline() {
			continue
		}
		if text := once(s); text != "" {
			x.add(text, tabbed(page, s.Tab))
		}
	}
	x.changes(ctx, g.Name, now)
}

// finding adds a localized finding under a title.
func (x *explanation) finding(title string, f *findings.Finding) {
	var lines []string
	if f.SinceMicros > 0 {
		lines = append(lines, x.groupText("since", "at", f.SinceMicros))
	}
	if f.Stale {
		lines = append(lines, x.groupText("stale"))
	}
	for _, e := range f.Evidence {
		lines = append(lines, e.Text)
	}
	x.add(title, f.Next.Page, append(lines, x.text("next", "text", f.Next.Text))...)
}

// tabbed returns the path of a tab of a group's page.
func tabbed(page, tab string) string {
	if tab == "" {
		return page
	}
	return page + "?tab=" + tab
}

// changes are the newest ones about a group, and since when its messages flow differently.
func (x *explanation) changes(ctx context.Context, group string, now time.Time) {
	about, err := x.s.scope("", group)
	if err != nil {
		return // it was deleted meanwhile
	}
	var w api.WhatChanged
	err = x.s.findChanges(ctx, &w, about, now.Add(-changedRange).UnixMicro(), now.UnixMicro(), changesTold)
	if err != nil {
		x.add(x.groupText("changes-unknown", "reason", clip(trail.Why(err))), "")
		return
	}
	var lines []string
	for i := range w.Series {
		if s := &w.Series[i]; s.Onset.Why == changes.Clear {
			lines = append(lines, s.Onset.Words(x.locale, s.Series, s.Beside, x.teller.At))
		}
	}
	for i := range w.Changes {
		c := &w.Changes[i]
		text := c.Words(x.locale) // some kinds have a prefix, because their text does not name them
		lines = append(lines, x.teller.At(c.AtMicros)+" "+cmp.Or(x.groupText("kind-"+c.Kind, "text", text), text))
	}
	if len(lines) > 0 {
		x.add(x.groupText("changes"), "/groups/"+escape(group), lines...)
	}
}

// Changes that an explanation tells.
const (
	changedRange = time.Hour
	changesTold  = 8
)

// explainedRange is how far an explanation of a group looks back.
const explainedRange = 15 * time.Minute

// alarms tells those that fire for a group.
func (x *explanation) alarms(group string) {
	if x.s.o.Alarms == nil {
		return
	}
	v := x.s.o.Alarms.View()
	for i := range v.Alarms {
		a := &v.Alarms[i]
		if a.State != engine.Firing || a.Labels["consumer_group"] != group {
			continue
		}
		line := alarmLine(a)
		line.Localize(x.locale)
		x.add(x.groupText("alert", "at", a.Since*1000, "title", line.Title), "/alarms/"+escape(a.ID), line.Text)
	}
}
