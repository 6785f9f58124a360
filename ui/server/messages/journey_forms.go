package messages

import (
	"context"
	"errors"
	"time"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// formsTimeout limits the search for a value's other forms, which must not hold up its own messages for long.
const formsTimeout = 5 * time.Second

// otherForms is the messages that have a journey's value with another prefix.
type otherForms struct {
	copies       []trail.Message
	labels       []journey.OtherForm
	isIncomplete bool
}

// searchOtherForms follows the flows that change the prefix of q's value, starting from its own messages, which are newest first.
func (s journeySearch) searchOtherForms(ctx context.Context, q trail.Query, own []trail.Message) (out otherForms) {
	if len(own) == 0 {
		return out
	}
	ctx, cancel := context.WithTimeout(trail.WithoutWaiting(ctx), formsTimeout)
	defer cancel()
	links, err := s.linksOf(ctx, q.Key, own)
	if err != nil {
		return otherForms{isIncomplete: true}
	}
	search := flows.FormSearch{Links: links, Hasher: s.c.Trail.IDHasher()}
	q.Field = ""
	if s.c.IndexesIDs() {
		q.Field = trail.AnyField
	}
	search.Search = func(value string, shift int64) ([]trail.Message, error) {
		q.Key, q.Shift = value, shift
		m := s.search(ctx, q)
		if m.Answer == trail.Failed {
			return nil, errors.New(m.Reason)
		}
		return m.Messages, nil
	}
	relatives, err := search.Relatives(q.Key, own)
	for _, r := range relatives {
		if r.Field != "" {
			s.c.AuditIDSearch("", "")
		}
		out.copies = append(out.copies, r.Copies...)
		out.labels = append(out.labels, journey.OtherForm{ID: r.Copies[0].ID, Topic: r.Topic, Value: problem.Clip(r.Text), Field: r.Field, Via: r.Via.Topic})
	}
	out.isIncomplete = err != nil
	return out
}

// linksOf returns the links that apply to a value's messages. It discovers them only if the watcher does not know.
func (s journeySearch) linksOf(ctx context.Context, value string, own []trail.Message) ([]*flows.Link, error) {
	canRead, first := func(topic string) bool { return masked.CanRead(ctx, topic) }, &own[len(own)-1]
	if s.c.Flows != nil {
		if links, isKnown := s.c.Flows().LinksFor(first, canRead); isKnown {
			return links, nil
		}
	}
	return flows.LinksNear(ctx, s.c.Trail, flows.Query{NowMicros: time.Now().UnixMicro(), Includes: canRead}, value, first.AppendedMicros)
}
