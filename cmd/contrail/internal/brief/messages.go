package brief

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// message prints each send of a message like the messages of a key.
func (p *Printer) message(l *api.MessageLife) {
	m := &l.Life.Messages[0]
	sends := l.Sends
	if len(sends) == 0 {
		sends = []verdict.Send{{Number: 1}}
	}
	j := api.KeyJourney{Urgent: l.Urgent, Unreached: l.Unreached, Lifecycles: []api.MessageLife{*l}}
	for _, s := range sends {
		first := m
		for i := range l.Life.Messages {
			if c := &l.Life.Messages[i]; c.Broker == s.Broker && c.Position == s.Position {
				first = c
			}
		}
		j.Stops = append(j.Stops, journey.Stop{
			Kind: journey.Sent, AtMicros: first.AppendedMicros, ID: m.ID, Topic: first.UserTopic(), Tag: first.Tag,
			Producer: first.ProducerClient, Send: s.Number, Judged: l.Life.Coverage.CurrentState(first.Broker).Holds(),
			Verdicts: slices.DeleteFunc(slices.Clone(l.Verdicts), func(v verdict.Verdict) bool { return v.Send != s.Number }),
		})
	}
	p.waterfall(&j)
	if m.Removed && len(l.Verdicts) == 0 {
		p.line(p.note(journey.RemovalNote(&trail.Removal{Broker: m.Broker}, []string{m.ID})))
	}
	id := cmp.Or(l.BusinessID, &trail.BusinessID{})
	p.line(p.text("message", "id", m.ID, "keys", cut(clean(strings.Join(m.Keys, " ")), maxNameWidth), "field", id.Field, "value", id.Value))
}

// journey prints the messages of a key or a trace.
func (p *Printer) journey(j *api.KeyJourney) {
	p.waterfall(j)
	if mayLackMessages(j) && !journey.IsShared(j.Fields) {
		p.line(p.note(j.Summary))
	}
	for _, n := range slices.Concat(j.FieldNotes, j.Notes) {
		if n.Code != "not-read" { // the message's row shows that
			p.line(p.note(n))
		}
	}
	p.line(p.counted("other-problems", len(j.Findings.Active)+j.Findings.Omitted))
}

func (p *Printer) note(n journey.Note) string {
	sent := n.Text
	n.Localize(p.Locale)
	return cmp.Or(n.Text, sent)
}

// mayLackMessages reports whether the search was incomplete. A single message has no summary.
func mayLackMessages(j *api.KeyJourney) bool {
	return j.Summary.Code != "" && j.Summary.Code != "counted"
}

// waterfall prints the headline and the tree. It removes the groups that do not subscribe from j.
func (p *Printer) waterfall(j *api.KeyJourney) {
	for i := range j.Stops {
		s := &j.Stops[i]
		s.Verdicts = slices.DeleteFunc(s.Verdicts, func(v verdict.Verdict) bool { return v.State == verdict.NotSubscribed })
		for k := range s.Verdicts {
			p.localize(&s.Verdicts[k])
		}
	}
	t := tree{Printer: p, journey: j, errors: map[string]string{}}
	var others []string
	for _, u := range j.Unreached {
		u.Localize(p.Locale)
		if u.State == journey.StepMissed {
			p.answer(signWarning, u.Text, nil, u.Next)
		} else {
			others = append(others, u.Text)
		}
	}
	t.printAnswer()
	p.table(t.rows())
	p.blank()
	for _, text := range others {
		p.line(text)
	}
}

// printAnswer prints the headline, chosen as in the console.
func (t *tree) printAnswer() {
	if journey.IsShared(t.journey.Fields) {
		t.answer(signNeutral, t.note(t.journey.Summary), nil, "")
		return
	}
	u := t.journey.Urgent
	if t.answerWith(func(v *verdict.Verdict) bool {
		return u != nil && v.Group == u.Group && v.Send == u.Send && v.Where == u.Where
	}) {
		return
	}
	sentLater := map[string]bool{} // by topic; producers repeat a send that was throttled, which makes its rejection old news
	for _, s := range slices.Backward(t.journey.Stops) {
		if s.Kind == journey.Sent {
			sentLater[s.Topic] = true
		} else if !sentLater[s.Topic] {
			t.answer(signFailed, t.text("rejected-send", "topic", s.Topic, "error", s.Text), nil, "")
			t.errors[s.Text] = t.text("error-above")
			return
		}
	}
	if t.answerWith(func(v *verdict.Verdict) bool { return reportOf(v, "acked-with-error") != nil }) {
		return
	}

	var consumed, filtered []string
	var held []*verdict.Verdict // one for each message that no group could receive yet, or ever
	unchecked, partial := 0, ""
	for i := range t.journey.Stops {
		s := &t.journey.Stops[i]
		if s.Kind == journey.Sent && s.Send == 0 {
			unchecked++
		} else if s.Kind == journey.Sent && !s.Judged {
			partial = t.text("other-groups")
		}
		isHeld := false
		for k := range s.Verdicts {
			switch v := &s.Verdicts[k]; {
			case v.State == verdict.Consumed:
				consumed = append(consumed, v.Group)
			case v.State == verdict.FilteredOut:
				filtered = append(filtered, v.Group)
			case !isHeld:
				held, isHeld = append(held, v), true
			}
		}
	}
	// A filter is usually intended, but if nothing else happened, it is why the user is asking.
	onlyFiltered := len(consumed)+len(held)+unchecked == 0
	if onlyFiltered && len(filtered) == 1 && t.answerWith(func(*verdict.Verdict) bool { return true }) {
		return
	}
	list := func(code string, groups []string) string {
		if len(groups) == 0 {
			return ""
		}
		slices.Sort(groups)
		return t.text(code, "groups", t.names(slices.Compact(groups)))
	}
	sign, heldText, next := signNeutral, "", ""
	if len(held) > 0 {
		sign, heldText, next = signs(held[0].State), held[0].Text, held[0].Next
		t.said = held[0]
		if len(t.journey.Stops) > 1 {
			heldText = t.text("held", "count", len(held), "text", heldText)
		}
	}
	if unchecked > 0 || partial != "" || mayLackMessages(t.journey) {
		sign = signUnknown
	} else if len(consumed) > 0 && len(held) == 0 {
		sign = signFine
	}
	if sign == signFine && slices.ContainsFunc(t.journey.Unreached, func(u journey.UnreachedStep) bool { return u.State == journey.StepMissed }) {
		return // the missed step is the answer
	}
	sentence := t.join("semicolon", list("consumed-by", consumed), list("filtered-by", filtered), heldText, t.counted("unchecked", unchecked), partial)
	t.answer(sign, cmp.Or(sentence, t.text("stored-only")), nil, next)
}

// answerWith prints the first matching verdict as the headline, and reports whether there is one.
func (t *tree) answerWith(match func(*verdict.Verdict) bool) bool {
	for i := range t.journey.Stops {
		for k := range t.journey.Stops[i].Verdicts {
			v := &t.journey.Stops[i].Verdicts[k]
			if !match(v) {
				continue
			}
			var below []string
			for _, r := range v.Reports {
				below = append(below, r.Text)
				if r.Values["error"] != "" {
					t.errors[errorKey(&r)] = t.text("error-above")
				}
			}
			sign := signs(v.State)
			if v.State == verdict.Consumed { // with an error
				sign = signWarning
			}
			t.answer(sign, t.text("about", "name", v.Group, "text", v.Text), below, v.Next)
			t.said = v
			return true
		}
	}
	return false
}

func signs(s verdict.State) string {
	switch s {
	case verdict.Consumed:
		return signFine
	case verdict.Dead, verdict.Discarded, verdict.Offline, verdict.Expired, verdict.Deleted:
		return signFailed
	case verdict.Retrying, verdict.Undecided, verdict.Delivered, verdict.Waiting, verdict.Skipped:
		return signWarning
	case verdict.Scheduled, verdict.Cancelled, verdict.Deduplicated, verdict.RolledBack, verdict.FilteredOut:
		return signNeutral
	}
	return signUnknown
}

func reportOf(v *verdict.Verdict, code string) *verdict.Evidence {
	if i := slices.IndexFunc(v.Reports, func(e verdict.Evidence) bool { return e.Code == code }); i >= 0 {
		return &v.Reports[i]
	}
	return nil
}

// localize renders a verdict's texts in the printer's time zone, with short names for clients.
func (p *Printer) localize(v *verdict.Verdict) {
	v.Values = withShortClients(v.Values)
	v.Localize(p.Locale)
	for i := range v.Reports {
		v.Reports[i].Localize(p.Locale)
	}
	for i := range v.Repeats {
		v.Repeats[i].Values = withShortClients(v.Repeats[i].Values)
		v.Repeats[i].Localize(p.Locale)
	}
}

// withShortClients shortens the client IDs among a text's values, unless two consumers would then look like one.
func withShortClients(values map[string]string) map[string]string {
	client, previous := values["client"], values["previous"]
	if client == "" || client != previous && clientName(client) == clientName(previous) {
		return values
	}
	values = maps.Clone(values)
	values["client"], values["previous"] = clientName(client), clientName(previous)
	return values
}

var generatedInstance = regexp.MustCompile(`^(\d+(#\d+)?|DEFAULT|)$`)

// clientName returns the instance name that an application gave its client, or else its host. Default IDs look like
// 10.0.0.7@4711#88123 over remoting, and like shop-1@4711@0@2hb over gRPC.
func clientName(id string) string {
	host, rest, _ := strings.Cut(id, "@")
	if instance, _, _ := strings.Cut(rest, "@"); !generatedInstance.MatchString(instance) {
		return instance
	}
	return host
}
