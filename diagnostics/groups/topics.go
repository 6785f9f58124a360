package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Topic is one that a group subscribes to, and from which nothing can come: it is empty, or does not exist.
type Topic struct {
	Name          string
	Missing       bool
	LastStored    int64  // ms: of its newest message; 0: not known
	SinceMicros   int64  // when it was made, or deleted; 0: not known
	Subscribed    int64  // ms: since when a member does
	Twin          string // a topic with messages that is called almost the same; "": there is none
	TwinsMessages int64
}

// lite is the type of topics whose messages are in queues that are not counted with them.
const lite = "LITE"

// SilentTopics are those of a group, with twins among all topics.
func SilentTopics(g *inspect.Group, all []inspect.Topic) (silent []Topic) {
	for _, s := range g.Subscriptions {
		if isRetry(s.Topic) || slices.ContainsFunc(silent, func(t Topic) bool { return t.Name == s.Topic }) {
			continue
		}
		t := Topic{Name: s.Topic}
		i := slices.IndexFunc(all, func(t inspect.Topic) bool { return t.Name == s.Topic })
		if i >= 0 && (all[i].Messages > 0 || all[i].System || all[i].Attributes["message.type"] == lite) {
			continue
		}
		t.Missing = i < 0
		if i >= 0 {
			t.LastStored = all[i].LastStored
		}
		for k := range all {
			other := &all[k]
			if !other.System && other.Messages > t.TwinsMessages && journey.Nearly(s.Topic, other.Name) {
				t.Twin, t.TwinsMessages = other.Name, other.Messages
			}
		}
		t.Subscribed = subscribedSince(g, s.Topic)
		silent = append(silent, t)
	}
	return silent
}

func subscribedSince(g *inspect.Group, topic string) (since int64) {
	for i := range g.Members {
		m := &g.Members[i]
		reads := slices.ContainsFunc(m.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic })
		if reads && m.ConnectedAt > 0 && (since == 0 || m.ConnectedAt < since) {
			since = m.ConnectedAt
		}
	}
	return since
}

// Dated adds when topics were made or deleted. Events are those of topics, newest first.
func Dated(silent []Topic, events []trail.Event) {
	for i := range silent {
		t := &silent[i]
		code := trail.TopicCreated
		if t.Missing {
			code = trail.TopicDeleted
		}
		for k := range events {
			if h := &events[k]; h.Topic == t.Name && h.Code() == code {
				t.SinceMicros = h.AtMicros
				break
			}
		}
	}
}

// says is a sentence on a topic, and one on its twin.
func (t *Topic) says(nowMicros int64) []Sentence {
	code, since := "topic-empty", int64(0)
	switch {
	case t.Missing && t.SinceMicros > 0:
		code, since = "topic-deleted", t.SinceMicros
	case t.Missing && t.Subscribed > 0:
		code, since = "topic-missing", t.Subscribed*1000
	case t.Missing:
		code = "topic-missing-untimed"
	case t.LastStored > 0:
		code, since = "topic-emptied", t.LastStored*1000
	case t.SinceMicros > 0:
		code, since = "topic-never", t.SinceMicros
	}
	all := []Sentence{say(code, "topic", t.Name, "time", nowMicros-since)}
	if t.Twin != "" {
		all = append(all, say("topic-twin", "topic", t.Name, "other", t.Twin, "messages", t.TwinsMessages))
	}
	return all
}

// silentNotes tell of topics from which nothing comes, first of those that may have been meant otherwise.
func (l *Look) silentNotes() (notes []Sentence) {
	topics := slices.Clone(l.Silent)
	slices.SortStableFunc(topics, func(a, b Topic) int { return cmp.Compare(b.TwinsMessages, a.TwinsMessages) })
	for i := range topics[:min(len(topics), namesMax)] {
		notes = append(notes, topics[i].says(l.NowMicros)...)
	}
	return notes
}

// topics looks for subscriptions from which nothing can come. An empty topic may just be new, so it is a problem only
// when another one seems to be meant.
func (c *checker) topics() {
	n := int64(0)
	var found, next Sentence
	for i := range c.l.Silent {
		t := &c.l.Silent[i]
		if !t.Missing && t.Twin == "" {
			continue
		}
		says := t.says(c.l.NowMicros)
		if n == 0 || next.Code == "" && len(says) > 1 {
			found = says[0]
			if len(says) > 1 {
				next = says[1]
			}
		}
		n++
	}
	if n == 0 {
		c.fine(ItemTopics, 0, onSubscriptions, "check-topics")
		return
	}
	c.add(ItemTopics, Problem, n, onSubscriptions, found, next)
}
