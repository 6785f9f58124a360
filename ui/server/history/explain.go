package history

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/alerting"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Values of api.Explanation.Kind.
const (
	kindMessage = "message"
	kindKey     = "key"
	kindTrace   = "trace"
	kindGroup   = "group"
	kindNothing = "nothing"
)

type explainQuery struct {
	What    string    `query:"what" max:"@key" doc:"Message ID, key, business ID, trace ID, name of a consumer group or application, or the name of a topic that clients cannot find. Required."`
	Kind    string    `query:"kind" oneOf:"message,key,trace,group,application" doc:"message, key, trace, group or application. By default it is detected."`
	Subject call.Flag `query:"subject" doc:"Set to 1 to include the data from which the text was written."`
	messages.KeyRange
	call.ByField
}

// Explain describes a message, a key, a trace or a consumer group in plain text.
func Explain(c *call.Call, in *explainQuery) (*api.Explanation, error) {
	if in.What == "" {
		return nil, problem.BadParam("what", "", "a message ID, a key or a consumer group")
	}
	from, to, err := in.Bounds(c)
	if err != nil {
		return nil, err
	}
	if _, err := c.SearchesIDs(in.What, in.Field); err != nil {
		return nil, err
	}
	if in.Field != "" {
		in.Kind = cmp.Or(in.Kind, kindKey)
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	x := explanation{c: c, from: from, to: to, base: baseOf(c), teller: verdict.TimeFormatter{NowMillis: time.Now().UnixMilli(), Zone: time.UTC}}
	x.endsEarly, x.field = in.To.Or(-1) >= 0, in.Field
	x.What, x.locale.Chinese = in.What, c.Locale.Chinese
	x.find(ctx, in.Kind)
	noSuchKey := x.Kind == kindKey && x.subject.Journey != nil && len(x.subject.Journey.Stops) == 0 // the trail has no evidence
	if in.Kind == "" && (x.Kind == kindNothing || noSuchKey) {
		x.missingTopic()
	}
	searched := idmatch.Search{Value: problem.Clip(x.What), FromMicros: from}
	if x.endsEarly {
		searched.ToMicros = to
	}
	x.Unsearched = idmatch.Describe(x.locale, searched, x.unindexed)
	x.write()
	if bool(in.Subject) && x.Kind != kindNothing {
		x.Subject = &x.subject
	}
	return &x.Explanation, nil
}

// baseOf returns the console's base URL as the client used it, for absolute links.
func baseOf(c *call.Call) string {
	return c.Echo.Scheme() + "://" + c.Request.Host + call.BasePathOf(c.Request)
}

// explanation builds an api.Explanation.
type explanation struct {
	api.Explanation
	c         *call.Call
	subject   api.Subject
	base      string
	from, to  int64                  // the range in which a key is searched, in Unix µs
	endsEarly bool                   // the request has set to
	field     string                 // in which the user wants the key to be searched
	unindexed []trail.UnindexedRange // where it could not be searched as a business ID
	teller    verdict.TimeFormatter
	locale    catalog.Locale // always in UTC, because the text is meant for tickets
}

// find determines what x.What names and adds its explanation. Unless kind restricts the search, it tries a consumer
// group, then a message ID, and then a key, because any text could be a key. A trace comes last, since some applications use its ID as a key.
// So does an application, whose name must not hide a key.
func (x *explanation) find(ctx context.Context, kind string) {
	if kind == "" || kind == kindGroup {
		g, ok := x.c.Broker.InspectGroup(x.What)
		if !ok && x.What != "" && len(consumption.FindingsOf(x.c, x.What, "", time.Now()).Active) > 0 {
			g, ok = inspect.Group{Name: x.What}, true // its consumers have always been refused
		}
		if ok {
			x.group(ctx, g)
			if kind == "" {
				x.mentionValue(ctx)
			}
			return
		}
	}
	if kind == kindApplication {
		if !x.application() {
			x.Kind, x.Title = kindNothing, x.applicationText("not-found", "name", problem.Clip(x.What))
		}
		return
	}
	var byID *trail.Lifecycle
	isMessage := func(ctx context.Context) bool {
		life := messages.Lifecycle(x.c, ctx, parse.ID(x.What))
		if byID = &life.Life; len(byID.Messages) > 0 {
			x.message(&life)
		} else if byID.Reason == masked.MessageHidden {
			x.Kind, x.Title = kindNothing, x.text("hidden", "what", problem.Clip(x.What))
		}
		return x.Kind != ""
	}
	// The text may be a key, so do not wait here for unshipped messages. The ID is tried again below.
	keyFirst := len(x.What) < generatedIDLength
	if kind == "" && !keyFirst && isMessage(trail.WithoutWaiting(ctx)) || kind == kindMessage && isMessage(ctx) {
		return
	}
	if kind == "" || kind == kindKey {
		j := messages.JourneyOf(x.c, ctx, trail.Query{Key: x.What, Field: x.field, FromMicros: x.from, ToMicros: x.to}, true)
		isOwnID := slices.ContainsFunc(j.Stops, func(s journey.Stop) bool { return s.ID == x.What })
		// An ID that was not recorded may have been shipped while the search for the key waited.
		mayBeID := kind == "" && (keyFirst && isOwnID || len(j.Stops) == 0 && (keyFirst || byID.Answer == trail.NotRecorded))
		if mayBeID && isMessage(trail.WithoutWaiting(ctx)) {
			return
		}
		// Some applications copy the trace ID into a body, but only the trace has all messages.
		hasKey := slices.ContainsFunc(j.Stops, func(s journey.Stop) bool { return s.Field == "" && !s.OtherForm })
		if kind == "" && !hasKey && x.application() {
			return
		}
		if kind == "" && !hasKey && traceForm.MatchString(x.What) {
			if t := x.followTrace(ctx); len(t.Stops) > 0 {
				x.trace(ctx, &t)
				return
			}
		}
		x.unindexed = j.Unindexed
		hasGap := j.Answer != trail.Nothing && j.Reason != masked.KeysMasked && !strings.HasPrefix(j.Reason, call.NotIndexed)
		if len(j.Stops) > 0 || hasGap || len(j.Fields) > 0 {
			x.key(ctx, &j)
			return
		}
	}
	if kind == kindTrace {
		if t := x.followTrace(ctx); len(t.Stops) > 0 || t.Answer != trail.Nothing {
			x.trace(ctx, &t)
			return
		}
	}
	x.notFound(ctx, kind, byID)
	x.addMigration()
}

// generatedIDLength is the length of the shortest ID that clients and brokers generate. Shorter text is rarely an ID, so it is
// searched as a key first.
const generatedIDLength = 32

// traceForm matches a trace ID of 16 or 32 hex digits, and a traceparent. Other forms need kind=trace, so that a mistyped key
// costs no second search.
var traceForm = regexp.MustCompile(`(?i)^(([0-9a-f]{16}){1,2}|00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2})$`)

func (x *explanation) followTrace(ctx context.Context) api.KeyJourney {
	return messages.JourneyOf(x.c, ctx, trail.Query{Trace: x.What, FromMicros: x.from, ToMicros: x.to}, false)
}

// addMigration warns that the result may be incomplete while a migration is running.
func (x *explanation) addMigration() {
	if x.c.Registry.Current().Migrating() {
		x.addCaveat(api.MigrationTexts.Text(x.c.Locale, "partial", nil))
	}
}

// addCaveat appends a statement that even the shortest account must include.
func (x *explanation) addCaveat(text string) {
	x.add(text, "")
	x.subject.Caveats = append(x.subject.Caveats, text)
}

// add appends a statement. page is an optional console path.
func (x *explanation) add(text, page string, evidence ...string) {
	if evidence == nil {
		evidence = []string{}
	}
	if page != "" {
		page = x.base + page
	}
	x.Parts = append(x.Parts, api.Explanatory{Text: text, Evidence: evidence, Page: page})
}

// printable escapes control characters, so that user-chosen names cannot start a new line or
// control a terminal.
func printable(s string) string {
	if strings.IndexFunc(s, unicode.IsControl) < 0 {
		return s
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}

// write renders the title and the statements as Text.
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
	for i, text := range x.Unsearched {
		x.Unsearched[i] = printable(text)
		b.WriteString("\n" + x.Unsearched[i] + "\n")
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

// group explains a consumer group: its alerts and findings, other problems from the group check,
// its throughput and recent changes.
func (x *explanation) group(ctx context.Context, g inspect.Group) {
	now, page := time.Now(), "/groups/"+call.Escape(g.Name)
	title := "title"
	if g.Broadcasts() {
		title = "title-broadcast"
	} else if g.OldestWaiting > 0 {
		title = "title-oldest"
	}
	x.Kind, x.Page = kindGroup, x.base+page
	x.Title = x.groupText(title, "group", g.Name, "members", len(g.ClientIDs()), "lag", g.LagMessages,
		"time", now.Sub(time.UnixMilli(g.OldestWaiting)))
	if site := x.c.Broker.InspectNode().Site; site.IsStandby() {
		x.Title = x.groupText("title-standby", "group", g.Name, "lag", g.LagMessages, "site", site.Peer)
		return
	}
	health := &api.ExplainedGroup{}
	x.subject.Group = health
	health.Alerts = x.alerts(g.Name)
	l := consumption.GroupSnapshot(x.c, ctx, g, now.Add(-explainedRange).UnixMicro()/trail.CellMicros*trail.CellMicros, now.UnixMicro())
	if s := l.Diagnosis.Summary; s != nil && s.Scheduled+s.Retrying > 0 && s.UnfinishedMicros > 0 {
		x.Title = x.groupText("title-retries", "group", g.Name, "members", len(g.ClientIDs()), "unfinished", s.Unfinished,
			"time", s.UnfinishedMicros)
	}
	health.Findings, health.Coverage = l.Diagnosis.Findings, l.Diagnosis.Coverage
	for _, f := range l.Diagnosis.Findings {
		f.Localize(x.locale)
		x.finding(f.Title, &f)
	}

	seen := map[string]bool{"": true}
	// once returns a sentence's text, or "" if it quotes a finding or was already used.
	once := func(s groups.Sentence) string {
		s.Localize(x.locale)
		if s.Finding != "" || seen[s.Text] {
			return ""
		}
		seen[s.Text] = true
		return s.Text
	}
	var backlog []groups.Item
	for _, it := range groups.Check(l).Items {
		unexplained := it.Verdict == groups.Unknown && (l.Diagnosis.Coverage.Complete || g.Broadcasts())
		if it.Code == groups.ItemBacklog && it.Finding == "" && (it.Verdict == groups.Problem || unexplained) {
			backlog = append(backlog, it) // without it, a group with a stranded or unknown backlog would look healthy
		}
		if it.Verdict != groups.Problem || it.Finding != "" || it.Code == groups.ItemBacklog { // the title already states the backlog
			continue
		}
		found := once(it.Found)
		var lines []string
		if next := once(it.Next); next != "" {
			lines = append(lines, x.text("next", "text", next))
		}
		x.add(found, it.Page, lines...)
		if found != "" {
			health.Checks = append(health.Checks, it)
		}
	}
	health.Checks = append(health.Checks, backlog...)
	work := consumption.WorkOf(x.c, ctx, l)
	rest := slices.Concat([]groups.Sentence{work.Members.Answer, work.Help.Answer}, work.Members.Notes, work.Help.Notes)
	for _, s := range rest {
		if s.RestatesOffline() {
			continue
		}
		if text := once(s); text != "" {
			x.add(text, tabbed(page, s.Tab))
			health.Work = append(health.Work, s)
		}
	}
	dated := slices.ContainsFunc(l.Diagnosis.Findings, func(f findings.Finding) bool { return f.IsLateness() && f.SinceMicros > 0 })
	x.changes(ctx, g.Name, now, dated)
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
	if cause := f.Explanation(x.locale); cause != "" {
		lines = append(lines, cause)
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

// changes adds the recent events that concern a group, and the times at which its message flow changed. dated
// reports that a finding has already said when the backlog began, in which case the chart's estimate is left out.
func (x *explanation) changes(ctx context.Context, group string, now time.Time, dated bool) {
	about, err := scopeOf(x.c, "", group)
	if err != nil {
		return // the group has just been deleted
	}
	var w api.WhatChanged
	err = findChanges(x.c, ctx, &w, about, now.Add(-changedRange).UnixMicro(), now.UnixMicro(), maxExplainedChanges)
	if err != nil {
		x.add(x.groupText("changes-unknown", "reason", problem.Clip(trail.ErrorText(err))), "")
		return
	}
	var lines []string
	for i := range w.Series {
		if s := &w.Series[i]; s.Onset.Why == changes.Clear && (s.Series != "backlog" || !dated) {
			lines = append(lines, s.Onset.Words(x.locale, s.Series, s.Beside, x.teller.At))
		}
	}
	for i := range w.Changes {
		c := &w.Changes[i]
		text := c.Words(x.locale) // some kinds have a prefix, because their text does not name them
		lines = append(lines, x.teller.At(c.AtMicros)+" "+cmp.Or(x.groupText("kind-"+c.Kind, "text", text), text))
	}
	if len(lines) > 0 {
		x.add(x.groupText("changes"), "/groups/"+call.Escape(group), lines...)
	}
}

// Range and maximum number of the changes in an explanation.
const (
	changedRange        = time.Hour
	maxExplainedChanges = 8
)

// explainedRange is the period that the explanation of a group covers.
const explainedRange = 15 * time.Minute

// alerts adds the firing alerts of a group, and returns their titles.
func (x *explanation) alerts(group string) (titles []string) {
	if x.c.Alerts == nil {
		return nil
	}
	v := x.c.Alerts.View()
	for i := range v.Alerts {
		a := &v.Alerts[i]
		if a.State != engine.Firing || a.Labels["consumer_group"] != group {
			continue
		}
		line := alerting.AlertLine(a)
		line.Localize(x.locale)
		x.add(x.groupText("alert", "at", a.Since*1000, "title", line.Title), "/alerts/"+call.Escape(a.ID), line.Text)
		titles = append(titles, line.Title)
	}
	return titles
}
