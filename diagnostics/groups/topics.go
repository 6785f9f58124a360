package groups

import (
	"cmp"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Topic is a subscribed topic that is empty or does not exist.
type Topic struct {
	Name            string
	Missing         bool
	LastStored      int64  // time of its newest message, in ms; 0 if unknown
	SinceMicros     int64  // when it was created or deleted; 0 if unknown
	Subscribed      int64  // when its first online subscriber connected, in ms
	Similar         string // a topic with messages and almost the same name, or empty
	SimilarMessages int64
}

// lite is the message type of lite topics, whose messages are not included in the topic's count.
const lite = "LITE"

// SilentTopics returns the group's subscribed topics that are empty or missing. all lists every topic, and is also
// searched for topics with similar names.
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
			if !other.System && other.Messages > t.SimilarMessages && journey.SimilarNames(s.Topic, other.Name) {
				t.Similar, t.SimilarMessages = other.Name, other.Messages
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

// SetTopicTimes records when each topic was created or deleted. events are topic events, newest first.
func SetTopicTimes(silent []Topic, events []trail.Event) {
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

// describe returns a sentence about the topic, and a second one if another topic has a similar name.
func (t *Topic) describe(nowMicros int64) []Sentence {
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
	all := []Sentence{newSentence(code, "topic", t.Name, "time", nowMicros-since)}
	if t.Similar != "" {
		all = append(all, newSentence("topic-twin", "topic", t.Name, "other", t.Similar, "messages", t.SimilarMessages))
	}
	return all
}

// maxTopicNotes limits the topics that Help.Notes describes.
const maxTopicNotes = 3

// silentNotes describes the first few empty or missing topics, starting with those whose name may be misspelled.
func (snap *Snapshot) silentNotes() (notes []Sentence) {
	topics := slices.Clone(snap.Silent)
	slices.SortStableFunc(topics, func(a, b Topic) int { return cmp.Compare(b.SimilarMessages, a.SimilarMessages) })
	for i := range topics[:min(len(topics), maxTopicNotes)] {
		notes = append(notes, topics[i].describe(snap.NowMicros)...)
	}
	return notes
}

// checkTopics looks for subscriptions to empty or missing topics. An empty topic may just be new, so it is a problem only
// if another topic has a similar name.
func (c *checker) checkTopics() {
	n := int64(0)
	var found, next Sentence
	for i := range c.snap.Silent {
		t := &c.snap.Silent[i]
		if !t.Missing && t.Similar == "" {
			continue
		}
		sentences := t.describe(c.snap.NowMicros)
		if n == 0 || next.Code == "" && len(sentences) > 1 {
			found = sentences[0]
			if len(sentences) > 1 {
				next = sentences[1]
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
