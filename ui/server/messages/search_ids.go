package messages

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// idSearch is a trail whose searches for a key also find business IDs.
type idSearch struct {
	trail.Reader
	c     *call.Call
	field string // as the user has named it
}

// searchTrail returns the trail for a search of messages by the user.
func searchTrail(c *call.Call, by call.ByKey) (trail.Reader, error) {
	visible := masked.VisibleTrail{Reader: c.Trail}
	if ok, err := c.SearchesIDs(by.Key, by.Field); !ok {
		return visible, err
	}
	return idSearch{visible, c, by.Field}, nil
}

// unwrapKey removes the quotes and separators with which a key may have been pasted, unless a message may have them in its key.
func unwrapKey(c *call.Call, by *call.ByKey) {
	plain := parse.Unwrap(by.Key)
	if plain == by.Key || plain == "" || c.TrailOff() {
		return
	}
	reader, err := searchTrail(c, *by)
	if err != nil {
		return // the search itself reports it
	}
	q := trail.Query{Key: by.Key, Limit: 1}
	q.FromMicros, q.ToMicros, _ = new(KeyRange).Bounds(c)
	_ = c.Round(func(ctx context.Context) { // if that fails, the key stays as it is
		if m, err := reader.Search(trail.ForLookup(ctx), q); err == nil && m.Answer != trail.Failed && len(m.Messages) == 0 {
			by.Key = plain
		}
	})
}

// Search implements trail.Reader.
func (s idSearch) Search(ctx context.Context, q trail.Query) (m trail.Matches, err error) {
	if q.Field, err = s.fieldFor(ctx, q); err != nil {
		return m, err
	}
	m, err = s.Reader.Search(ctx, q)
	if err == nil && q.Field != "" {
		s.finish(ctx, &q, &m)
	}
	return m, err
}

// fieldFor returns the Field for a query. All pages of a search get the same.
func (s idSearch) fieldFor(ctx context.Context, q trail.Query) (string, error) {
	switch {
	case s.field == trail.AnyField, s.field == "" && idmatch.Distinctive(q.Key):
		return trail.AnyField, nil
	case s.field == "": // a short key keeps its result, even if a user or a product has the same number
		q.Before, q.Limit, q.Buckets = "", 1, -1
		m, err := s.Reader.Search(trail.WithoutWaiting(ctx), q)
		if len(m.Messages) > 0 {
			return "", nil
		}
		return trail.AnyField, err
	}
	counts, err := s.CountByField(ctx, q)
	var fields []string
	for _, c := range counts {
		fields = append(fields, c.Field)
	}
	slices.SortFunc(fields, idmatch.Compare)
	return append(idmatch.Named(s.field, fields), s.field)[0], err
}

// finish audits a search, and adds the best fields and the unindexed ranges to its result,
// unless all its messages have matched by their keys.
func (s idSearch) finish(ctx context.Context, q *trail.Query, m *trail.Matches) {
	byID := slices.ContainsFunc(m.Messages, func(c trail.Message) bool { return c.MatchedField != "" })
	if m.Answer == trail.Failed || len(m.Messages) > 0 && !byID {
		return
	}
	s.c.AuditIDSearch(q.Topic, s.field)
	for i := range m.Messages {
		if c := &m.Messages[i]; q.Field == trail.AnyField && c.MatchedField != "" {
			c.MatchedField = append(idmatch.FieldsOf(c, q.Key, s.IDHasher()), c.MatchedField)[0]
		}
	}
	if q.Before == "" {
		m.Unindexed = s.c.Unindexed(ctx, q.FromMicros, q.ToMicros, q.Topic)
		if byID {
			m.Unindexed = idmatch.Relevant(m.Unindexed, func(topic string) bool {
				return slices.ContainsFunc(m.Messages, func(c trail.Message) bool { return c.SentTo() == topic })
			})
		}
		call.QualifyUnindexed(m.Unindexed, &m.Answer, &m.Reason)
		if q.Field != trail.AnyField && m.Answer == trail.Nothing && s.mayBeKey(ctx, *q) {
			m.Answer, m.Reason = trail.NotRecorded, foundAsKey
		}
	}
}

const foundAsKey = "a message has the value as its key, and the trail does not record whether the field has it too; search without a field"

// mayBeKey reports whether a message that a query selects may have its value as a key.
func (s idSearch) mayBeKey(ctx context.Context, q trail.Query) bool {
	q.Field, q.Limit, q.Buckets = "", 1, -1
	m, err := s.Reader.Search(trail.WithoutWaiting(ctx), q)
	return err != nil || len(m.Messages) > 0
}
