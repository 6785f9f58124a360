package history

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// text renders a sentence of an explanation. The pairs are those of catalog.Values.
func (x *explanation) text(code string, pairs ...any) string {
	return verdict.Section.Text(x.locale, "explain."+code, catalog.Values(pairs...))
}

// textWithGap is like text for a sentence that describes a gap in the trail. The gap is the one that keeps p from
// proving that the trail is complete.
func (x *explanation) textWithGap(code string, p trail.Proof, pairs ...any) string {
	values := catalog.Values(pairs...)
	maps.Copy(values, verdict.GapValues(p.Gap()))
	return verdict.Section.Text(x.locale, "explain."+code, values)
}

// optional returns the catalog key of an optional clause, or "" if the clause's value is empty.
func optional(code, value string) string {
	if value == "" {
		return ""
	}
	return "explain." + code
}

// notFound explains that nothing matches the name. life is the result of the message ID lookup, if
// one was made.
func (x *explanation) notFound(ctx context.Context, kind string, life *trail.Lifecycle) {
	code := map[string]string{kindGroup: "no-such-group", kindMessage: "no-such-message", kindKey: "no-such-key",
		kindTrace: "no-such-trace"}[kind]
	if _, ok := x.c.Broker.InspectTopic(x.What); ok {
		code = cmp.Or(code, "topic")
	}
	title := cmp.Or(code, "nothing")
	if x.c.IndexesIDs() && !idmatch.MeansKeys(x.field) && (title == "nothing" || kind == kindKey) {
		title += "-or-id"
		if slices.ContainsFunc(x.unindexed, idmatch.Doubts) {
			title = "id-unknown"
		}
	}
	x.Kind, x.Title = kindNothing, x.text(title, "what", problem.Clip(x.What), "from", x.from, "to", x.to)
	if life != nil {
		for _, id := range x.c.Store.AtSamePosition(ctx, parse.ID(x.What)) {
			x.add(x.text("same-position", "id", id), "/messages/"+id)
		}
		if p := life.Coverage.Complete(); !p.Holds() {
			x.Title = x.textWithGap("message-unknown", p, "what", problem.Clip(x.What))
			if kind == "" {
				x.add(x.text("no-such-group", "what", problem.Clip(x.What)), "")
				x.add(x.text("no-such-key", "what", problem.Clip(x.What), "from", x.from, "to", x.to), "")
			}
		}
	}
	if (kind == "" || kind == kindKey) && masked.AddMaskedGap(ctx, &trail.Coverage{}) {
		if code == "" || kind == kindKey {
			x.Title = x.text("masked-unknown", "what", problem.Clip(x.What))
		}
		x.add(x.text("masked"), "")
	}
	if (title == "nothing-or-id" || title == "no-such-key-or-id") && len(x.unindexed) == 0 {
		x.add(x.text("not-scanned"), "", idmatch.ScanCommand("TOPIC", problem.Clip(x.What)))
	}
	if kind != kindGroup && !masked.ReadsAll(ctx) {
		x.add(x.text("restricted"), "")
	}
	x.similar(ctx)
}

// similar adds a statement for each key that partially matches x.What.
func (x *explanation) similar(ctx context.Context) {
	if len(x.What) < messages.MinFindLength || len(x.What) > call.MaxTextBytes {
		return
	}
	for _, k := range messages.FindPartial(x.c, ctx, x.What).Keys {
		x.add(x.text("similar", "key", problem.Clip(k.Key), "how", "explain.key-"+k.How, "topic", k.Topic, "at", k.AtMicros,
			"error", k.Text, "withError", optional("error", k.Text)), "/keys/"+call.Escape(k.Key))
	}
}

func (x *explanation) message(l *api.MessageLife) {
	x.subject.Message = l
	m := &l.Life.Messages[0]
	keys := problem.Clip(strings.Join(m.Keys, " "))
	withKeys, field := optional("keys", keys), ""
	if id := l.BusinessID; id != nil && id.Missing == "" {
		keys, withKeys, field = id.Value, "explain.business-id", id.Field
	}
	x.Kind, x.Page = kindMessage, x.base+"/messages/"+call.Escape(m.ID)
	x.Title = x.text("message", "id", m.ID, "topic", m.UserTopic(), "at", m.AppendedMicros,
		"tag", m.Tag, "withTag", optional("tag", m.Tag), "keys", keys, "withKeys", withKeys, "field", field,
		"sender", m.ProducerClient, "withSender", optional("sender", m.ProducerClient))
	expected, branches := splitOptional(l.Unreached)
	x.unreached(expected)
	if c := l.Clock; c.Sure && c.BehindMicros > 0 {
		x.add(x.text("clock", "behind", c.BehindMicros), "")
	}
	for _, s := range l.Sends {
		if len(l.Sends) > 1 {
			s.Localize(x.locale)
			x.add(s.Text, "")
		}
		parts := len(x.Parts)
		for _, v := range l.Verdicts {
			if v.Send == s.Number && v.State != verdict.NotSubscribed {
				x.verdict(&v)
			}
		}
		if len(x.Parts) > parts {
			continue
		}
		if r := l.Life.Coverage.Removals.Of(s.Broker); r != nil && !r.Orderly() {
			n := journey.RemovalNote(r, []string{m.ID})
			n.Localize(x.locale)
			x.addCaveat(n.Text)
		}
		if p := l.Life.Coverage.CurrentState(s.Broker); p.Holds() {
			x.add(x.text("no-group", "topic", s.Topic), "")
		} else {
			x.addCaveat(x.textWithGap("groups-unknown", p, "topic", s.Topic))
		}
	}
	x.unreached(branches)
}

func (x *explanation) verdict(v *verdict.Verdict) {
	var lines []string
	for _, e := range v.Evidence {
		e.Localize(x.locale)
		lines = append(lines, x.timed(e.AtMicros, e.Text))
	}
	sentence, details := x.verdictText(v)
	x.add(sentence, "/groups/"+call.Escape(v.Group), append(lines, details...)...)
}

// verdictText returns a verdict's sentence, and a line for each report of its handler, for each repeated delivery and for the next step.
func (x *explanation) verdictText(v *verdict.Verdict) (sentence string, details []string) {
	v.Localize(x.locale)
	for _, e := range v.Reports {
		e.Localize(x.locale)
		details = append(details, e.Text)
	}
	for _, r := range v.Repeats {
		r.Localize(x.locale)
		details = append(details, x.timed(r.AtMicros, r.Text))
	}
	if v.Next != "" {
		details = append(details, x.text("next", "text", v.Next))
	}
	return x.text("verdict", "group", v.Group, "text", v.Text), details
}

func (x *explanation) timed(micros int64, text string) string {
	if micros == 0 {
		return text
	}
	return x.teller.At(micros) + " " + text
}

func (x *explanation) key(ctx context.Context, j *api.KeyJourney) {
	x.Kind, x.Page = kindKey, x.base+"/keys/"+call.Escape(j.Key)
	if x.field != "" {
		x.Page += "?field=" + url.QueryEscape(x.field)
	}
	j.Summary.Localize(x.locale)
	title, shown := "key", journey.ShownFields(j.Fields)
	if len(shown) > 0 && shown[0] != "" || len(shown) == 0 && len(j.Fields) > 0 {
		title = "id"
	}
	if x.endsEarly {
		title += "-in-range"
	}
	x.Title = x.text(title, "key", problem.Clip(j.Key), "since", j.FromMicros, "until", j.ToMicros, "summary", j.Summary.Text)
	for _, n := range j.FieldNotes {
		n.Localize(x.locale)
		x.add(n.Text, "")
	}
	if len(shown) > 0 && idmatch.RankOf(shown[0]) == idmatch.Other { // the user may mean the number in a key such as order-8841
		known := len(x.Parts)
		x.similar(ctx)
		for _, p := range x.Parts[known:] {
			x.subject.Caveats = append(x.subject.Caveats, p.Text)
		}
	}
	if len(j.Stops) == 0 { // the key may be in a gap of the trail, or the user may mean something else
		if _, ok := x.c.Broker.InspectTopic(x.What); ok {
			x.add(x.text("is-topic", "what", problem.Clip(x.What)), "/topics/"+call.Escape(x.What))
		}
		if j.Answer != trail.Failed {
			x.similar(ctx)
		}
	}
	x.journey(ctx, j)
}

// mentionValue adds a statement if the name of a consumer group is also a business ID. Names without a digit rarely are, and cost no search.
func (x *explanation) mentionValue(ctx context.Context) {
	if !x.c.IndexesIDs() || !strings.ContainsAny(x.What, "0123456789") {
		return
	}
	counts, _ := x.c.Trail.CountByField(ctx, trail.Query{Key: x.What, FromMicros: x.from, ToMicros: x.to}) // a failure must not hide the group
	if len(counts) > 0 {
		x.c.AuditIDSearch("", "")
		x.addCaveat(x.text("also-id", "what", problem.Clip(x.What), "field", counts[0].Field))
	}
}

func (x *explanation) trace(ctx context.Context, j *api.KeyJourney) {
	x.Kind, x.Page = kindTrace, x.base+"/traces/"+call.Escape(j.Key)
	j.Summary.Localize(x.locale)
	x.Title = x.text("trace", "key", problem.Clip(j.Key), "since", j.FromMicros, "until", j.ToMicros, "summary", j.Summary.Text)
	x.journey(ctx, j)
}

// journey adds the messages of a key or a trace, and the problems of their topics and groups.
func (x *explanation) journey(ctx context.Context, j *api.KeyJourney) {
	x.subject.Journey = j
	expected, branches := splitOptional(j.Unreached)
	x.unreached(expected)
	if v := j.Urgent; v != nil && len(j.Stops) > 1 {
		sentence, _ := x.verdictText(v)
		x.add(sentence, "/groups/"+call.Escape(v.Group))
	}
	notes := func(unread bool) {
		for _, n := range j.Notes {
			n.Localize(x.locale)
			if (n.Code == "not-read") == unread {
				x.add(n.Text, "")
			}
		}
	}
	notes(false)
	for i := range j.Stops {
		x.stop(&j.Stops[i])
	}
	notes(true) // many topics have no readers by design
	for _, f := range masked.Redacted(ctx, j.Findings.Active) {
		f.Localize(x.locale)
		x.finding(x.groupText("current", "text", f.Title), &f)
	}
	if n := j.Findings.Omitted; n > 0 {
		x.add(x.groupText("omitted", "count", n), "/")
	}
	x.addMigration()
	x.unreached(branches)
}

// splitOptional separates the steps that only a share of the keys takes. Their absence is normal, so they belong at the end.
func splitOptional(steps []journey.UnreachedStep) (expected, branches []journey.UnreachedStep) {
	for _, u := range steps {
		if u.State == journey.StepOptional {
			branches = append(branches, u)
		} else {
			expected = append(expected, u)
		}
	}
	return expected, branches
}

// unreached adds the steps of flows that do not have a key.
func (x *explanation) unreached(steps []journey.UnreachedStep) {
	for _, u := range steps {
		u.Localize(x.locale)
		var next []string
		if u.Next != "" {
			next = append(next, x.text("next", "text", u.Next))
		}
		x.add(u.Text, u.Page, next...)
	}
}

func (x *explanation) stop(s *journey.Stop) {
	if s.Kind == journey.Refused {
		x.add(x.text("rejected", "at", s.AtMicros, "topic", s.Topic, "error", s.Text), "")
		return
	}
	var lines []string
	for _, v := range s.Verdicts {
		if v.State == verdict.NotSubscribed {
			continue
		}
		sentence, details := x.verdictText(&v)
		lines = append(lines, sentence)
		for _, d := range details {
			lines = append(lines, "  "+d)
		}
	}
	if len(lines) == 0 && !s.Judged {
		lines = append(lines, x.text("not-judged"))
	}
	x.add(x.text("sent", "at", s.AtMicros, "topic", s.Topic, "id", s.ID), "/messages/"+call.Escape(s.ID), lines...)
}
