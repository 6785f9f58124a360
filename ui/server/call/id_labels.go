package call

import (
	"context"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// The time that a page and an export may spend on reading IDs from the log.
const (
	PageLabelTime   = 3 * time.Second
	ExportLabelTime = time.Minute
)

// LabeledExportTimeout limits an export that shows IDs. Reading them does not reduce the time for the rest.
const LabeledExportTimeout = StreamTimeout + ExportLabelTime

// A Labeler finds the business ID that a list shows for a message without keys. It is not safe for concurrent use.
type Labeler struct {
	*IDReader
	left  time.Duration
	rules map[string]*businessid.Rule // by topic
}

// NewLabeler returns a Labeler that reads from the log for a limited time in all.
func (c *Call) NewLabeler(limit time.Duration) *Labeler {
	return &Labeler{IDReader: c.NewIDReader(), left: limit, rules: map[string]*businessid.Rule{}}
}

// Label returns the ID of a message that was sent to a topic. It returns nil if the message has keys, has no ID that suggests an
// order, or the user may not see it. m must have its keys, and its location as for IDReader.Value.
func (l *Labeler) Label(ctx context.Context, topic string, m *trail.Message) *trail.BusinessID {
	// A message whose keys are masked only seems to have none.
	if len(m.Keys) > 0 || l.hasher == nil || !masked.CanRead(ctx, topic) || masked.MaskOf(ctx).HidesKeys(topic) || l.ruleOf(topic).IsOff() {
		return nil
	}
	if l.left <= 0 {
		return &trail.BusinessID{Missing: businessid.Unread}
	}
	began := time.Now()
	defer func() { l.left -= time.Since(began) }()
	stored, err := l.read(ctx, m)
	i := slices.IndexFunc(stored, func(v message.View) bool { return isCopyOf(v, topic, m) })
	switch {
	case i >= 0:
		return l.best(topic, stored[i])
	case err != nil:
		return &trail.BusinessID{Missing: businessid.Unread}
	}
	return &trail.BusinessID{Missing: businessid.Expired}
}

// isCopyOf reports whether a stored message is m, which was sent to a topic.
func isCopyOf(v message.View, topic string, m *trail.Message) bool {
	return string(bodies.OriginTopic(v)) == topic && (m.ID == "" || fromlog.HasID(v, m.ID) || v.QueueOffset() == m.QueueOffset)
}

// best returns the ID that is most likely to identify a message's order. A field that the topic names is better than one of a user or
// a product.
func (l *Labeler) best(topic string, v message.View) (best *trail.BusinessID) {
	rule, hides := l.ruleOf(topic), l.c.TrailScope.HidesID
	found, bestRank := l.scan(v, rule), idmatch.Other
	for _, id := range found.IDs {
		rank := idmatch.RankOf(id.Field)
		if slices.ContainsFunc(rule.Fields(), func(name string) bool { return len(idmatch.Named(name, []string{id.Field})) > 0 }) {
			rank++
		}
		if rank > bestRank && (hides == nil || !hides(topic, id.Field, found.Irregular)) {
			best, bestRank = &trail.BusinessID{Field: id.Field, Value: string(id.Value)}, rank
		}
	}
	if best != nil {
		l.c.AuditIDList(topic, best.Field)
	}
	return best
}

func (l *Labeler) ruleOf(topic string) *businessid.Rule {
	if l.rules[topic] == nil {
		t, _ := l.c.Broker.InspectTopic(topic)
		l.rules[topic] = manage.IDRule(&t)
	}
	return l.rules[topic]
}
