package changes

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Events is the catalog section with the sentence for each event code.
const Events = catalog.Section("events")

const (
	sentences = catalog.Section("changes")
	alerts    = catalog.Section("alerts")
)

// EventText renders an event. It returns the stored text if the catalog has no sentence for the event: a posted change,
// the error of a rejected request, or a code that this version does not know.
func EventText(l catalog.Locale, h *trail.Event) string {
	fields := h.Fields()
	section, code := Events, fields[trail.DetailCode]
	if code == trail.AlertFired || code == trail.AlertResolved {
		if title := fields["title"]; title != "" { // a user wrote the rule
			return title
		}
		section, code = alerts, fields[detailRule]+".title"
		if own := "episode." + fields["episode"]; section.Has(own) { // a finding raised the alert
			code = own
		}
	}
	if !section.Has(code) {
		return h.Text
	}
	return section.Text(l, code, fields)
}

// Localize implements catalog.Localizer.
func (c *Change) Localize(l catalog.Locale) {
	c.Text = c.eventText(l)
	c.Summary = c.summary(l)
}

func (c *Change) eventText(l catalog.Locale) string {
	return EventText(l, &trail.Event{Kind: c.Kind, Text: c.Text, Detail: c.Detail})
}

func (c *Change) summary(l catalog.Locale) string {
	if c.isOfApplication() {
		return c.eventText(l)
	}
	values := catalog.Values("count", c.Count, "every", c.EveryMicros, "client", Instance(c.Client))
	switch c.Kind {
	case Joined, Left:
		maps.Copy(values, c.Detail)
		if c.Count > 1 {
			values["client"], values[detailClients] = "", cmp.Or(c.Detail[detailClients], Instance(c.Client))
		}
		if c.Count > maxNames {
			values["more"] = "true"
		}
	case Subscription:
		for _, name := range []string{"from", "to"} {
			if filter := c.Detail[name]; filter != "*" {
				values[name] = filter
			}
		}
	case Restarts:
	default:
		values["text"] = c.eventText(l)
		if c.EveryMicros > 0 {
			return sentences.Text(l, "periodic", values)
		}
		if c.Kind == trail.KindRefusal && c.Count > 1 {
			return sentences.Text(l, "repeated", values)
		}
		return values["text"]
	}
	return sentences.Text(l, c.Kind, values)
}

// maxKeys is how many keys of rejected messages a sentence names.
const maxKeys = 3

// Words returns the summary together with the topic, group and keys, for output that has no links to them.
func (c *Change) Words(l catalog.Locale) string {
	text := c.summary(l)
	for _, name := range []string{c.Topic, c.Group} {
		if name != "" {
			text += " (" + name + ")"
		}
	}
	if keys := strings.Fields(c.Detail[trail.DetailKeys]); len(keys) > 0 {
		shown := strings.Join(keys[:min(len(keys), maxKeys)], " ")
		return sentences.Text(l, "with-keys", catalog.Values("text", text, "keys", shown))
	}
	return text
}

// Text describes the onset of a series. near holds the changes close to it, and at formats a time.
func (o *Onset) Text(l catalog.Locale, series string, near []Change, at func(micros int64) string) string {
	if o.Why != Clear {
		return sentences.Text(l, "onset-"+o.Why, nil)
	}
	amount := func(v float64) string {
		if strings.HasSuffix(series, "P99") {
			return l.Duration(time.Duration(v) * time.Microsecond)
		}
		return sentences.Text(l, "per-second", catalog.Values("value", v))
	}
	values := catalog.Values("series", series, "before", amount(o.Before), "after", amount(o.After),
		"at", at(o.AtMicros))
	if o.WithinMicros > 0 {
		values["within"] = strconv.FormatInt(o.WithinMicros, 10)
	}
	code := "onset-growing"
	if o.UntilMicros > 0 {
		code, values["until"] = "onset-grew", at(o.UntilMicros)
	}
	if series != "backlog" {
		code = "onset-level"
	}
	text := sentences.Text(l, code, values)
	if len(near) == 0 {
		return sentences.Text(l, "nothing-near", catalog.Values("text", text, "span", nearWindow))
	}
	return text
}

// Words returns Text followed by the nearest change.
func (o *Onset) Words(l catalog.Locale, series string, near []Change, at func(micros int64) string) string {
	text := o.Text(l, series, near, at)
	if len(near) == 0 {
		return text
	}
	return text + " " + o.Distance(l, &near[0]) + " " + near[0].Words(l)
}

// Distance describes how long before the onset a change happened.
func (o *Onset) Distance(l catalog.Locale, c *Change) string {
	if apart := time.Duration(o.AtMicros-c.AtMicros) * time.Microsecond; apart >= time.Second {
		return sentences.Text(l, "earlier", catalog.Values("apart", apart.Round(time.Second)))
	}
	return sentences.Text(l, "same-time", nil)
}
