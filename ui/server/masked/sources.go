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
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Sources returns o with sources that apply the rules.
func Sources(o sources.Options, rules masking.Rules, schemas *bodies.Schemas) sources.Options {
	o.Broker = maskedBroker{o.Broker, o.Broker, rules, schemas}
	if o.Operator != nil {
		o.Operator = newMaskedOperator(o.Operator, rules)
	}
	if o.Reports != nil {
		o.Reports = maskedReports{o.Reports, o.Reports, rules}
	}
	return o
}

// maskedBroker returns masked copies of messages. It never modifies a result of the Broker, which other requests may share.
type maskedBroker struct {
	sources.PlainBroker
	all     sources.Broker
	rules   masking.Rules
	schemas *bodies.Schemas
}

// DeletesAt implements Retention.
func (b maskedBroker) DeletesAt(group, topic string, storedMillis int64) int64 {
	if r, ok := b.all.(sources.Retention); ok {
		return r.DeletesAt(group, topic, storedMillis)
	}
	return 0
}

func (b maskedBroker) maskRaw(raw *[]byte) bool {
	v, err := message.Parse(*raw)
	if err == nil {
		*raw = b.rules.Apply(v, b.schemas)
	}
	return err == nil
}

func (b maskedBroker) MessagesAt(ctx context.Context, position int64) [][]byte {
	return teams.Only(b.all.MessagesAt(ctx, position), b.maskRaw)
}

func (b maskedBroker) Find(ctx context.Context, topic, key string, unique bool) ([][]byte, error) {
	if !unique && b.rules.HidesKeys(topic) {
		return nil, RequireKeys(ctx, topic)
	}
	found, err := b.all.Find(ctx, topic, key, unique)
	return teams.Only(found, b.maskRaw), err
}

func (b maskedBroker) Read(broker, topic string, queue int32, from int64, most int) ([]message.View, error) {
	all, err := b.all.Read(broker, topic, queue, from, most)
	return teams.Only(all, func(v *message.View) bool { *v = b.rules.Apply(*v, b.schemas); return true }), err
}

// maskHead removes the keys of the message that blocks a queue.
func (b maskedBroker) maskHead(q *inspect.GroupQueue) bool {
	if q.Head != nil && b.rules.HidesKeys(q.Topic) {
		head := *q.Head
		head.Keys, q.Head = "", &head
	}
	return true
}

func (b maskedBroker) maskGroup(g *inspect.Group) bool {
	if slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool { return q.Head != nil }) {
		g.Queues = teams.Only(g.Queues, b.maskHead)
	}
	return true
}

func (b maskedBroker) InspectGroups() []inspect.Group {
	return teams.Only(b.all.InspectGroups(), b.maskGroup)
}

func (b maskedBroker) InspectGroup(name string) (inspect.Group, bool) {
	g, ok := b.all.InspectGroup(name)
	b.maskGroup(&g)
	return g, ok
}

func (b maskedBroker) InspectLiteQueue(broker, group, parent string, queueID int32) (inspect.GroupQueue, bool) {
	q, ok := b.all.InspectLiteQueue(broker, group, parent, queueID)
	b.maskHead(&q)
	return q, ok
}

// maskedOperator removes hidden keys from an Operator's lists, before handlers filter or group by them.
type maskedOperator struct {
	sources.PlainActions
	sources.PlainDefiner
	all   sources.Operator
	rules masking.Rules
}

func newMaskedOperator(all sources.Operator, rules masking.Rules) sources.Operator {
	return maskedOperator{all, all, all, rules}
}

func (o maskedOperator) As(user string) sources.Operator {
	return newMaskedOperator(o.all.As(user), o.rules)
}

func (o maskedOperator) hide(topic string, keys *string) bool {
	if o.rules.HidesKeys(topic) {
		*keys = ""
	}
	return true
}

func (o maskedOperator) DeadLetters(broker, group string, from int64, limit int) (inspect.DeadLetterList, error) {
	list, err := o.all.DeadLetters(broker, group, from, limit)
	list.Letters = teams.Only(list.Letters, func(d *inspect.DeadLetter) bool { return o.hide(letterTopic(d), &d.Keys) })
	return list, err
}

// letterTopic returns the original topic of a dead letter or, if that is unknown, the dead-letter topic.
func letterTopic(d *inspect.DeadLetter) string { return cmp.Or(d.Topic, message.DeadPrefix+d.Group) }

func (o maskedOperator) Scheduled(q inspect.ScheduledQuery) (inspect.ScheduledList, error) {
	list, err := o.all.Scheduled(q)
	list.Messages = teams.Only(list.Messages, func(m *inspect.Scheduled) bool { return o.hide(m.Topic, &m.Keys) })
	return list, err
}

func (o maskedOperator) Transactions(q inspect.TransactionQuery) inspect.TransactionList {
	list := o.all.Transactions(q)
	list.Halves = teams.Only(list.Halves, func(h *inspect.Transaction) bool { return o.hide(h.Topic, &h.Keys) })
	return list
}

// maskPart is a visitor for filled. It puts the mask in place of hidden keys, so that users can tell them from missing
// ones, and masks the evidence that was captured before the request.
func maskPart(rules masking.Rules, part any) {
	text := func(topic string, keys *string) {
		if rules.HidesKeys(topic) {
			*keys = masking.Mask
		}
	}
	list := func(topic string, keys *[]string) {
		if rules.HidesKeys(topic) {
			*keys = []string{masking.Mask}
		}
	}
	detail := func(topic string, detail *map[string]string) {
		if (*detail)[trail.DetailKeys] != "" && rules.HidesKeys(topic) {
			*detail = maps.Clone(*detail)
			delete(*detail, trail.DetailKeys)
		}
	}
	switch v := part.(type) {
	case *trail.Message:
		list(v.UserTopic(), &v.Keys)
		if r := rules[v.UserTopic()]; r != nil || !IsUserTopic(v.UserTopic()) { // a short value can be found from its checksum
			v.BodySum = 0
		}
	case *inspect.DeadLetter:
		text(letterTopic(v), &v.Keys)
	case *inspect.Scheduled:
		text(v.Topic, &v.Keys)
	case *inspect.Transaction:
		text(v.Topic, &v.Keys)
	case *inspect.GroupQueue:
		if v.Head != nil {
			text(v.Topic, &v.Head.Keys)
		}
	case *engine.Example:
		text(v.Topic, &v.Keys)
	case *review.Message:
		list(v.Topic, &v.Keys)
	case *api.ReplayMessage:
		list(v.Topic, &v.Keys)
	case *api.ReconciledMessage:
		list(v.Topic, &v.Keys)
	case *api.Replay:
		if v.Request.Selection.Key != "" && slices.ContainsFunc(v.Topics, rules.HidesKeys) {
			v.Request.Selection.Key = masking.Mask
		}
	case *trail.Event:
		detail(v.Topic, &v.Detail)
	case *changes.Change:
		detail(v.Topic, &v.Detail)
	}
}

// maskReport hides the keys in a stored group check. Its sentences do not all name their topic, so it hides every key.
func maskReport(rules masking.Rules, r groups.Report) groups.Report {
	if len(rules.KeyTopics()) == 0 {
		return r
	}
	return fill.Copy(r, func(part any) {
		if s, ok := part.(*groups.Sentence); ok && (s.Fields["key"] != "" || s.Values["key"] != "") {
			s.Fields, s.Values = maps.Clone(s.Fields), maps.Clone(s.Values)
			s.Values["key"], s.Text = masking.Mask, ""
			if len(s.Fields) > 0 {
				s.Fields["key"] = masking.Mask
			}
			s.Localize(catalog.Locale{})
		}
	})
}

// maskedReports masks the stored group checks.
type maskedReports struct {
	sources.PlainReports
	all   sources.Reports
	rules masking.Rules
}

func (r maskedReports) OfGroup(group string) ([]groups.Report, error) {
	all, err := r.all.OfGroup(group)
	return teams.Only(all, func(one *groups.Report) bool { *one = maskReport(r.rules, *one); return true }), err
}

// DropMaskedKeys removes the keys from all sides of a comparison if any message's keys are hidden. That message would
// otherwise count as one without keys.
func DropMaskedKeys(ctx context.Context, sides ...[]compare.Fact) {
	rules := MaskOf(ctx)
	hidden := func(f compare.Fact) bool {
		return slices.ContainsFunc(f.Attributes, func(a compare.Attribute) bool { return a.Name == compare.Topic && rules.HidesKeys(a.Value) })
	}
	if len(rules) == 0 || !slices.ContainsFunc(slices.Concat(sides...), hidden) {
		return
	}
	for _, facts := range sides {
		copy(facts, compare.Without(facts, compare.Key))
	}
}
