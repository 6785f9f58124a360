package call

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// A business ID is part of a body. The trail's scope therefore hides it from users without the right to read the body, its value comes
// from the log, and the audit log records each search and each list (ADR 43).

// HideUnreadableIDs narrows the trail's scope to the business IDs of the topics that the user may read. It must follow
// RestrictToTeam and ApplyMasking.
func (c *Call) HideUnreadableIDs() {
	readable, limited := c.Ctx.Value(masked.ReadableKey{}).(func(string) bool)
	if !limited {
		return
	}
	masks := c.TrailScope.HidesID
	c.TrailScope.HidesID = func(topic, field string, irregular bool) bool {
		return topic == "" || !readable(topic) || masks != nil && masks(topic, field, irregular)
	}
}

// IndexesIDs reports whether this node can search business IDs.
func (c *Call) IndexesIDs() bool { return c.Trail.IDHasher() != nil }

// idAudit makes sure that a request has at most one record of each kind.
type idAudit struct{ search, list sync.Once }

// AuditIDSearch records that the request has searched by a business ID. topic and field may be empty.
func (c *Call) AuditIDSearch(topic, field string) {
	c.idAudit.search.Do(func() { c.auditIDs("message.search", topic, field) })
}

// AuditIDList records that the response shows business IDs. topic and field may be empty.
func (c *Call) AuditIDList(topic, field string) {
	c.idAudit.list.Do(func() { c.auditIDs("message.browse", topic, field) })
}

// auditIDs adds a record beside the request's own. It has none of the request's parameters, because one of them may be the value.
func (c *Call) auditIDs(action, topic, field string) {
	a := audited.AuditOf(c.Request)
	if a.Log == nil {
		return
	}
	record := a.Origin()
	record.Kind, record.Action, record.Outcome, record.Resource = audit.KindRead, action, audit.OK, audit.Resource("topic", topic)
	record.Detail("request", c.Request.Method+" "+c.Echo.Path())
	if field == "" {
		field = trail.AnyField
	}
	record.Detail("businessId", field)
	a.Add(record)
}

// ErrIDExpired reports that the value of a business ID cannot be shown, because the log no longer has the message.
var ErrIDExpired = errors.New("the message is no longer in the log")

// An IDReader reads business IDs from the log as the request's user may see it, on any node. It is not safe for concurrent use.
type IDReader struct {
	c       *Call
	hasher  *trail.IDHasher // nil if the index is off
	scanner businessid.Scanner
}

// NewIDReader returns an IDReader. A handler that shows its results must call AuditIDList.
func (c *Call) NewIDReader() *IDReader { return &IDReader{c: c, hasher: c.Trail.IDHasher()} }

// Value returns the value that has one of the hashes in m.IDs. m must have its location: Broker, Topic, QueueID and QueueOffset, or
// Position, or all of them. The error is ErrIDExpired, that of ctx, or that of a broker group which cannot be read.
func (r *IDReader) Value(ctx context.Context, m *trail.Message, hash int64) (string, error) {
	field := m.IDs.FieldOf(hash)
	if field == "" || r.hasher == nil {
		return "", errors.New("the message has no such business ID")
	}
	stored, err := r.read(ctx, m)
	// The topic may have had another rule when the message was indexed, so name the field if the default rule misses it.
	rules := []*businessid.Rule{businessid.Auto}
	if named, err := businessid.ParseRule(field); err == nil {
		rules = append(rules, named)
	}
	for _, v := range stored {
		for _, rule := range rules {
			for _, id := range r.scan(v, rule).IDs {
				if value := string(id.Value); r.hasher.Hash(value) == hash {
					return value, nil
				}
			}
		}
	}
	if err == nil {
		err = ErrIDExpired
	}
	return "", err
}

// IDValues returns the first value of a field in each message, and records that in the audit log. A value is empty if the message
// lacks the field, or if it is one of the expired ones that the log no longer has. See IDReader.Value for the messages. The caller
// bounds the work with ctx.
func (c *Call) IDValues(ctx context.Context, field string, messages []trail.Message) (values []string, expired int, err error) {
	r, values := c.NewIDReader(), make([]string, len(messages))
	for i := range messages {
		m := &messages[i]
		k := slices.Index(m.IDs.Fields, field)
		if k < 0 {
			continue
		}
		values[i], err = r.Value(ctx, m, m.IDs.Hashes[k])
		switch {
		case errors.Is(err, ErrIDExpired):
			expired++
		case err != nil:
			return values, expired, err
		default:
			c.AuditIDList(m.SentTo(), field)
		}
	}
	return values, expired, nil
}

// read returns the stored messages at a location. A position alone can have one in each broker group.
func (r *IDReader) read(ctx context.Context, m *trail.Message) (stored []message.View, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if m.Broker != "" && m.Topic != "" && !message.IsHoldingTopic(m.Topic) {
		stored, err = r.c.Broker.Read(m.Broker, m.Topic, m.QueueID, m.QueueOffset, 1)
		// If the topic was deleted and created again, another message has the offset.
		if len(stored) == 1 && stored[0].QueueOffset() == m.QueueOffset && (m.Position == 0 || stored[0].Position() == m.Position) {
			return stored, nil
		}
		stored = nil
	}
	if m.Position == 0 {
		return nil, err
	}
	for _, raw := range r.c.Broker.MessagesAt(ctx, m.Position) {
		if v, err := message.Parse(raw); err == nil && (m.Topic == "" || string(v.Topic()) == m.Topic) {
			stored = append(stored, v)
		}
	}
	return stored, err
}

// scan returns the IDs of a stored message.
func (r *IDReader) scan(v message.View, rule *businessid.Rule) *businessid.Result {
	return r.scanner.Scan(v, rule.WithLayout(r.c.Schemas.Of(v).Layout()))
}
