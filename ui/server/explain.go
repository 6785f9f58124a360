package server

import (
	"context"
	"fmt"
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
			x.key(&j)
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

// group tells what is wrong, who is slow, what would help, and what changed.
func (x *explanation) group(ctx context.Context, g inspect.Group) {
	x.Kind, x.Page = ofGroup, x.base+"/groups/"+escape(g.Name)
	x.Title = fmt.Sprintf("Consumer group %s: %s, %s not acknowledged", g.Name,
		verdict.Times(len(g.ClientIDs()), "member"), verdict.Times(int(g.LagMessages), "message"))
	if g.OldestWaiting > 0 {
		x.Title += ", the oldest for " + x.teller.Since(g.OldestWaiting*1000)
	}
	x.alarms(g.Name)
	now := time.Now()
	l := x.s.lookAt(ctx, g, now.Add(-explainedRange).UnixMicro(), now.UnixMicro())
	work := x.s.workOf(ctx, l)
	page := "/groups/" + escape(g.Name)
	said := x.findings(l.Live)
	for _, part := range []struct {
		answer groups.Sentence
		notes  []groups.Sentence
	}{{work.Members.Answer, work.Members.Notes}, {work.Help.Answer, work.Help.Notes}} {
		var notes []string
		for _, n := range part.notes {
			notes = append(notes, n.Text)
		}
		known := slices.Contains(said, part.answer.Text) && len(notes) == 0
		said = append(append(said, part.answer.Text), notes...)
		if part.answer.Text != "" && !known {
			x.add(part.answer.Text, tabbed(page, part.answer.Tab), notes...)
		}
	}
	x.problems(groups.Check(l), page, said...)
	x.changes(ctx, g.Name, now)
}

// findings adds a group's live findings, and returns the sentences that it used.
func (x *explanation) findings(live *groups.Live) (said []string) {
	if live == nil {
		return nil
	}
	for _, f := range live.Findings {
		var lines []string
		if f.SinceMicros > 0 {
			lines = append(lines, "Since "+x.teller.At(f.SinceMicros))
		}
		for _, e := range f.Evidence {
			lines = append(lines, e.Text)
		}
		x.add(f.Title, f.Next.Page, append(lines, "Next: "+f.Next.Text)...)
		said = append(said, f.Title, f.Next.Text)
	}
	return said
}

// tabbed is a group's page at the tab where the evidence is.
func tabbed(page, tab string) string {
	if tab == "" {
		return page
	}
	return page + "?tab=" + tab
}

// problems are what a check finds wrong, without what was said already.
func (x *explanation) problems(r groups.Report, page string, said ...string) {
	for i := range r.Items {
		it := &r.Items[i]
		known := slices.Contains(said, it.Found.Text) || it.Next.Text != "" && slices.Contains(said, it.Next.Text)
		if it.Verdict != groups.Problem || known {
			continue
		}
		var next []string
		if it.Next.Text != "" {
			next = append(next, "Do first: "+it.Next.Text)
		}
		x.add(it.Found.Text, page, next...)
	}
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
		x.add("What changed is not known: "+clip(trail.Why(err)), "")
		return
	}
	var lines []string
	for i := range w.Series {
		if s := &w.Series[i]; s.Onset.Why == changes.Clear {
			lines = append(lines, s.Onset.Words(catalog.Locale{}, s.Series, s.Beside, x.teller.At))
		}
	}
	for i := range w.Changes {
		c := &w.Changes[i]
		lines = append(lines, x.teller.At(c.AtMicros)+" "+kinds[c.Kind]+c.Words(catalog.Locale{}))
	}
	if len(lines) > 0 {
		x.add("What changed in the last hour:", "/groups/"+escape(group), lines...)
	}
}

// kinds stand before changes whose words do not say what they are.
var kinds = map[string]string{"reset": "offsets reset: ", "alarm": "alarm: ", "alarm-over": "alarm over: ",
	trail.KindDeploy: "deploy: ", trail.KindRefusal: "refused: "}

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
		x.add("Alarm since "+x.teller.At(a.Since*1000)+": "+line.Title, "/alarms/"+escape(a.ID), line.Text)
	}
}
