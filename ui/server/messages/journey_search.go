package messages

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// maxSearchedFields limits the searches for a value that has more copies than one search returns.
const maxSearchedFields = 6

// journeySearch finds the stored copies of a journey.
type journeySearch struct {
	c     *call.Call
	known knownTopics
}

// search returns the copies that q selects, without client-side trace messages, which carry the same keys.
func (s journeySearch) search(ctx context.Context, q trail.Query) trail.Matches {
	m, err := masked.VisibleTrail{Reader: s.c.Trail}.Search(ctx, q)
	if err != nil {
		m = trail.FailedMatches(problem.Clip(err.Error()))
	}
	keep(&m, slices.DeleteFunc(m.Messages, func(c trail.Message) bool { return s.known.get(c.UserTopic()).System }))
	return m
}

// keep replaces the messages of a result with some of them.
func keep(m *trail.Matches, messages []trail.Message) {
	m.Messages = messages
	if m.Answer == trail.Found && len(messages) == 0 {
		m.Answer, m.Reason = m.Coverage.Complete().Absence()
	}
}

// searchWithIDs is like search for a value that may be a key or a business ID. name is the field that the user has named, if any.
// fields is empty if the value is only a key, or was not found.
func (s journeySearch) searchWithIDs(ctx context.Context, q trail.Query, name string) (m trail.Matches, fields []journey.FieldMatch) {
	q.Field = trail.AnyField
	m = s.search(ctx, q)
	onlyKeys := !slices.ContainsFunc(m.Messages, func(c trail.Message) bool { return c.MatchedField != "" })
	if m.Answer == trail.Failed || onlyKeys && name == "" && len(m.Messages) > 0 {
		return m, nil
	}
	s.c.AuditIDSearch("", name)
	hasher := s.c.Trail.IDHasher()
	if m.Next == "" {
		if _, err := s.c.RestoreIDs(ctx, m.Messages, q.Key, name); err != nil {
			return trail.FailedMatches(problem.Clip(err.Error())), nil
		}
		fields = journey.ChooseFields(q.Key, name, journey.CountByField(m.Messages, q.Key, hasher))
		keep(&m, idmatch.Select(m.Messages, q.Key, journey.ShownFields(fields), hasher))
		return m, fields
	}

	// The newest copies may all be those of a busy shop or user, and hide an order with the same number.
	counts, err := s.c.Trail.CountByField(ctx, q)
	if err != nil {
		return trail.FailedMatches(problem.Clip(trail.ErrorText(err))), nil
	}
	q.Field = ""
	byKey := s.search(trail.WithoutWaiting(ctx), q)
	if _, err := s.c.RestoreIDs(ctx, byKey.Messages, q.Key, name); err != nil {
		return trail.FailedMatches(problem.Clip(err.Error())), nil
	}
	fields = journey.ChooseFields(q.Key, name, append(counts, journey.CountByField(byKey.Messages, q.Key, hasher)...))
	shown := journey.ShownFields(fields)
	if journey.IsShared(fields) {
		if newest := idmatch.Select(m.Messages, q.Key, shown, hasher); len(newest) >= journey.SharedStops {
			m.Messages = newest
			return m, fields
		}
	}
	var all []trail.Message
	for _, q.Field = range shown[:min(len(shown), maxSearchedFields)] {
		part := byKey
		if q.Field != "" {
			part = s.search(ctx, q)
		}
		if part.Answer == trail.Failed {
			return part, nil
		}
		if all == nil || m.Next == "" { // the result is truncated if any part is
			m = part
		}
		all = append(all, part.Messages...)
	}
	all = append(all, byKey.Messages...) // some may have a restored ID
	newestFirst := func(a, b trail.Message) int {
		return cmp.Or(cmp.Compare(b.AppendedMicros, a.AppendedMicros), cmp.Compare(b.Position, a.Position), cmp.Compare(b.Broker, a.Broker))
	}
	slices.SortFunc(all, newestFirst)
	all = slices.CompactFunc(all, func(a, b trail.Message) bool { return newestFirst(a, b) == 0 })
	if len(shown) > maxSearchedFields || name != "" && byKey.Next != "" {
		m.Coverage.Add(trail.Gap{Code: trail.GapTruncated})
	}
	if keep(&m, idmatch.Select(all, q.Key, shown, hasher)); len(m.Messages) > 0 {
		m.Answer, m.Reason = trail.Found, ""
	}
	return m, fields
}

// newestMessages returns the copies of the newest messages among copies, which are ordered newest first.
func newestMessages(copies []trail.Message, n int) []trail.Message {
	var ids []string
	return slices.DeleteFunc(copies, func(m trail.Message) bool {
		if len(ids) < n && !slices.Contains(ids, m.ID) {
			ids = append(ids, m.ID)
		}
		return !slices.Contains(ids, m.ID)
	})
}
