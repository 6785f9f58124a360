package masked

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/broker/base/fill"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Keys and tags are message content, so a user sees them only for topics that the user may read. Searches leave the
// other messages out. Lists that describe the cluster, such as open transactions, keep their rows without the keys.

// These messages explain why a response omits data.
const (
	PartlySearched = "only the topics that you may read were searched"
	MessageHidden  = "the message is in a topic that you may not read"
	notSearched    = "team users can search only those of their topics and consumer groups that this node knows"
)

// ReadableKey is the context key of a func(topic string) bool. It is absent if the user may read everything.
type ReadableKey struct{}

func CanRead(ctx context.Context, topic string) bool {
	readable, ok := ctx.Value(ReadableKey{}).(func(string) bool)
	return !ok || readable(topic)
}

// ReadsAll reports whether the user may read every topic. It tests the system topic that holds scheduled messages,
// because only such a user may read it.
func ReadsAll(ctx context.Context) bool { return CanRead(ctx, trail.WheelTopic) }

// CanSee reports whether the user may read a copy's topic, or the topic that it is a retry or dead letter of.
func CanSee(ctx context.Context, m *trail.Message) bool {
	return CanRead(ctx, m.Destination()) || m.OriginTopic != "" && CanRead(ctx, m.OriginTopic)
}

// Visible returns the messages that the user may see.
func Visible(ctx context.Context, all []trail.Message) []trail.Message {
	hidden := func(m trail.Message) bool { return !CanSee(ctx, &m) }
	if !slices.ContainsFunc(all, hidden) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), hidden)
}

// HideCopies removes the copies that the user may not see, and reports whether that left none.
func HideCopies(ctx context.Context, l *trail.Lifecycle) (all bool) {
	if len(l.Messages) == 0 {
		return false
	}
	l.Messages = Visible(ctx, l.Messages)
	l.Attempts = slices.DeleteFunc(l.Attempts, func(a trail.Attempt) bool { return !CanRead(ctx, a.Topic) })
	if len(l.Messages) == 0 {
		*l = trail.Lifecycle{Answer: trail.Failed, Reason: MessageHidden}
		return true
	}
	return false
}

// HideMatches removes the matches that the user may not see. If the search covers all topics and the user may not read
// them all, it also adds a coverage gap and removes the histogram, which counts the hidden matches too.
func HideMatches(ctx context.Context, q *trail.Query, m *trail.Matches) {
	m.Messages = Visible(ctx, m.Messages)
	if m.Answer == trail.Found && len(m.Messages) == 0 {
		m.Answer, m.Reason = m.Coverage.Complete().Absence()
	}
	if t := teams.TeamOf(ctx); t != nil && !t.CanSearch(q) {
		m.Coverage.Add(trail.Gap{Code: trail.GapRestricted, Reason: notSearched})
		if m.Answer == trail.Nothing {
			m.Answer, m.Reason = trail.NotRecorded, notSearched
		}
	}
	if q.Key != "" && (q.Topic == "" || message.IsHoldingTopic(q.Topic)) && AddMaskedGap(ctx, &m.Coverage) && m.Answer == trail.Nothing {
		m.Answer, m.Reason = trail.NotRecorded, KeysMasked
	}
	if q.Topic == "" && !ReadsAll(ctx) {
		m.Coverage.Add(trail.Gap{Code: trail.GapRestricted, Reason: PartlySearched})
		if t := teams.TeamOf(ctx); t == nil || !t.ReadsAllVisible() {
			m.Histogram = nil
		}
		if m.Answer == trail.Nothing {
			m.Reason = PartlySearched
		}
	}
}

// VisibleTrail is a trail whose searches return only what the user may see.
type VisibleTrail struct{ trail.Reader }

// maxExtraPages limits the extra pages that one search reads to make up for hidden messages.
const maxExtraPages = 10

// Search implements trail.Reader.
func (t VisibleTrail) Search(ctx context.Context, q trail.Query) (trail.Matches, error) {
	all, err := t.Reader.Search(ctx, q)
	found := len(all.Messages)
	all.Messages = Visible(ctx, all.Messages)
	for n := 0; err == nil && n < maxExtraPages && all.Next != "" && len(all.Messages) < found; n++ {
		var page trail.Matches
		q.Before = all.Next
		page, err = t.Reader.Search(ctx, withLimit(q, found-len(all.Messages)))
		if page.Answer == trail.Failed {
			return page, err
		}
		all.Messages, all.Next = append(all.Messages, Visible(ctx, page.Messages)...), page.Next
		// The pages cover the same range, and only the last reports whether matches remain.
		partial := cmp.Or(all.Coverage.PartialReason(), page.Coverage.PartialReason())
		all.Coverage = page.Coverage
		if partial != "" {
			all.Reason = partial
			all.Coverage.Add(trail.Gap{Code: trail.GapShardDown, Reason: partial})
		}
	}
	HideMatches(ctx, &q, &all)
	return all, err
}

func withLimit(q trail.Query, limit int) trail.Query {
	q.Limit = limit
	return q
}

// Redacted returns v, or a copy without the keys and tags that the user may not read.
func Redacted[T any](ctx context.Context, v T) T {
	visit := Redactor(ctx)
	if visit == nil {
		return v
	}
	return fill.Copy(v, visit)
}

// Redactor returns a visitor for filled that applies the masking rules and the user's rights, or nil if the user sees
// everything.
func Redactor(ctx context.Context) func(any) {
	rules, byRights := MaskOf(ctx), rightsRedactor(ctx)
	if len(rules) == 0 {
		return byRights
	}
	return func(part any) {
		maskPart(rules, part)
		if byRights != nil {
			byRights(part)
		}
	}
}

// rightsRedactor returns a visitor that removes keys and tags, or nil if the user may read everything.
func rightsRedactor(ctx context.Context) func(any) {
	if ctx.Value(ReadableKey{}) == nil {
		return nil
	}
	hide := func(topic string, texts ...*string) {
		if !CanRead(ctx, topic) {
			for _, text := range texts {
				*text = ""
			}
		}
	}
	hideDetail := func(topic string, detail *map[string]string) {
		if (*detail)[trail.DetailKeys] != "" && !CanRead(ctx, topic) {
			*detail = maps.Clone(*detail)
			delete(*detail, trail.DetailKeys)
		}
	}
	return func(v any) {
		switch v := v.(type) {
		case *inspect.Scheduled:
			hide(v.Topic, &v.Keys, &v.Tags)
		case *inspect.Transaction:
			hide(v.Topic, &v.Keys)
		case *inspect.GroupQueue:
			if v.Head != nil {
				hide(v.Topic, &v.Head.Keys)
			}
		case *findings.Finding:
			if !CanRead(ctx, v.Values["topic"]) {
				v.HideTag()
			}
		case *review.Message:
			if !CanRead(ctx, v.Topic) {
				v.Keys, v.Tag = []string{}, ""
			}
		case *engine.Example:
			hide(v.Topic, &v.Keys)
		case *trail.Event:
			hideDetail(v.Topic, &v.Detail)
		case *changes.Change:
			hideDetail(v.Topic, &v.Detail)
		}
	}
}
