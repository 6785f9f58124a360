package teams

import (
	"cmp"
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// teamOperator restricts an Operator's lists and plans to a team user's topics and groups. The handlers check the user's rights
// before they call its other methods.
type teamOperator struct {
	sources.PlainActions
	all sources.Operator
	t   *TeamScope
}

func newTeamOperator(all sources.Operator, t *TeamScope) sources.Operator {
	return teamOperator{all, all, t}
}

func (o teamOperator) As(user string) sources.Operator { return newTeamOperator(o.all.As(user), o.t) }

func (o teamOperator) DeadLetters(broker, group string, from int64, limit int) (inspect.DeadLetterList, error) {
	return o.all.DeadLetters(broker, group, from, limit) // the handlers page by offset, and skip those of hidden topics
}

func (o teamOperator) Definitions(withDefaults bool, only ...string) (api.Definitions, error) {
	all, err := o.all.Definitions(withDefaults, only...)
	all.Topics = Only(all.Topics, func(d *api.TopicDefinition) bool { return o.t.SeesTopic(d.Name) })
	all.Groups = Only(all.Groups, func(d *api.GroupDefinition) bool { return o.t.SeesGroup(d.Name) })
	return all, err
}

func (o teamOperator) StoredTopic(name string) (map[string]string, error) {
	if !o.t.SeesTopic(name) {
		return nil, nil
	}
	return o.all.StoredTopic(name)
}

func (o teamOperator) StoredGroup(name string) (map[string]string, error) {
	if !o.t.SeesGroup(name) {
		return nil, nil
	}
	return o.all.StoredGroup(name)
}

func (o teamOperator) PlanApply(r *api.ApplyDefinitions) ([]sources.Step, error) {
	action := api.ActionCreate
	if r.Mode == api.ModeUpdate {
		action = api.ActionUpdate
	}
	steps, err := o.all.PlanApply(r)
	return o.restrictSteps(steps, action), err
}

func (o teamOperator) PlanDelete(r *api.DeleteDefinitions) ([]sources.Step, error) {
	steps, err := o.all.PlanDelete(r)
	return o.restrictSteps(steps, api.ActionDelete), err
}

// restrictSteps replaces the step of each hidden name with one that does not depend on whether the name exists, and
// removes other teams' consumer groups from the previews of deletions.
func (o teamOperator) restrictSteps(steps []sources.Step, action string) []sources.Step {
	for i := range steps {
		step := &steps[i]
		if !o.t.sees(step.Kind, step.Name) {
			*step = sources.Step{ResourceChange: api.ResourceChange{Kind: step.Kind, Name: step.Name, Index: step.Index,
				Action: action, Error: "permission denied"}}
		} else if step.Loss != nil && step.Kind == api.KindTopic {
			o.restrictLoss(step.Name, step.Loss)
		} else if step.Expiry != nil {
			step.Expiry.Restrict(o.t)
		}
		o.restrictError(step)
	}
	return steps
}

// restrictError replaces an error that names a hidden consumer group, as the one about undrained queues may.
func (o teamOperator) restrictError(step *sources.Step) {
	if step.BlockedBy != "" && !o.t.SeesGroup(step.BlockedBy) {
		step.Error, step.Fields = "another team's consumer group still has a backlog in the queues to remove; wait until it is consumed", nil
	}
}

// restrictLoss leaves the step's warning about online consumers in place, whichever team they belong to.
func (o teamOperator) restrictLoss(topic string, loss *api.ResourceLoss) {
	visible := inspect.VisibleGroups(o.t, loss.Groups)
	if len(visible) == len(loss.Groups) {
		return
	}
	var clients []string
	loss.Groups, loss.HiddenGroups, loss.Backlog = visible, true, 0
	for _, name := range visible {
		g, _ := o.t.broker.InspectGroup(name)
		loss.Backlog += manage.BacklogIn(&g, topic)
		if slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == topic }) {
			clients = append(clients, g.ClientIDs()...)
		}
	}
	slices.Sort(clients)
	clients = slices.Compact(clients)
	loss.Consumers, loss.Clients = len(clients), clients[:min(len(clients), len(loss.Clients))]
}

// Scheduled searches the next api.MaxLimit messages, because the broker does not index them by topic.
func (o teamOperator) Scheduled(q inspect.ScheduledQuery) (inspect.ScheduledList, error) {
	all, err := o.all.Scheduled(inspect.ScheduledQuery{Limit: api.MaxLimit, Topic: q.Topic, WithoutRetries: q.WithoutRetries})
	own := Only(all.Messages, func(m *inspect.Scheduled) bool {
		if _, isRetry := message.OwnerOf(m.Topic); isRetry && o.t.SeesTopic(m.Topic) { // the row omits its origin
			return len(teamBroker{o.t}.MessagesAt(context.Background(), m.Position)) > 0
		}
		return o.t.SeesTopic(m.Topic)
	})
	return inspect.ScheduledList{Pending: int64(len(own)), Messages: own[:min(len(own), q.Limit)],
		Incomplete: all.Incomplete || len(all.Messages) == api.MaxLimit}, err
}

// Transactions searches the oldest api.MaxLimit transactions that q selects.
func (o teamOperator) Transactions(q inspect.TransactionQuery) inspect.TransactionList {
	if q.Topic != "" && !o.t.SeesTopic(q.Topic) { // Incomplete would reveal how many it has
		return inspect.TransactionList{Halves: []inspect.Transaction{}}
	}
	wide := q
	wide.Limit = api.MaxLimit
	all := o.all.Transactions(wide)
	own := Only(all.Halves, func(h *inspect.Transaction) bool { return o.t.SeesTopic(h.Topic) })
	list := inspect.TransactionList{Halves: own[:min(len(own), q.Limit)], Incomplete: all.Incomplete || len(all.Halves) == api.MaxLimit}
	if !q.Discarded {
		list.Open = int64(len(own))
	}
	return list
}

// teamControls shows a team user only its own quota and those of its topics.
type teamControls struct {
	sources.PlainControls
	all sources.Controls
	t   *TeamScope
}

func (c teamControls) Quotas() []inspect.QuotaState {
	return Only(c.all.Quotas(), func(q *inspect.QuotaState) bool {
		return q.User == c.t.user.Name || q.Topic != "" && c.t.SeesTopic(q.Topic)
	})
}

// teamReports shows a team user only the reports that it made itself. Any other may name what only its author sees.
type teamReports struct {
	sources.PlainReports
	all sources.Reports
	t   *TeamScope
}

func (r teamReports) OfGroup(group string) ([]groups.Report, error) {
	if !r.t.SeesGroup(group) {
		return nil, nil
	}
	all, err := r.all.OfGroup(group)
	return Only(all, func(one *groups.Report) bool { return one.By == r.t.user.Name }), err
}

// MayApply returns an error unless the user may make a change to a topic or consumer group.
func (t *TeamScope) MayApply(step *sources.Step) error {
	need := map[string]sources.Rights{api.ActionCreate: sources.RightCreate, api.ActionDelete: sources.RightDelete}[step.Action]
	if err := t.Require(cmp.Or(need, sources.RightUpdate), step.Kind, step.Name); err != nil {
		return err
	}
	// The owner receives the alerts, so a user must neither take them from another team nor pass them to one.
	for _, s := range step.Settings {
		for _, team := range []string{cmp.Or(s.From, t.ownerOf(step.Kind, step.Name)), s.To} {
			if s.Name == "team" && team != "" && !t.IsMember(team) {
				return t.requireMember(team)
			}
		}
	}
	if step.Action == api.ActionDelete && step.Kind == api.KindGroup {
		return cmp.Or(t.Require(sources.RightDelete, api.KindTopic, message.RetryPrefix+step.Name),
			t.Require(sources.RightDelete, api.KindTopic, message.DeadPrefix+step.Name))
	}
	return nil
}

// MayMoveOffsets returns an error unless the user may move its consumer groups' offsets in a topic. That does not affect
// the topic's owner, so any right on the topic is enough, unless a policy denies Update.
func (t *TeamScope) MayMoveOffsets(topic string) error {
	if !t.SeesTopic(topic) {
		return problem.NotFound("no such topic", topic)
	}
	if _, refused := t.people.Policies(t.user.Name, api.KindTopic, topic, t.from); refused&sources.RightUpdate != 0 {
		return t.Require(sources.RightUpdate, api.KindTopic, topic)
	}
	return nil
}

// MayAsk returns an error unless a client is a consumer of a group. The broker would send a request to any client.
func (t *TeamScope) MayAsk(group, client string) error {
	if g, _ := (teamBroker{t}).InspectGroup(group); !slices.Contains(g.ClientIDs(), client) {
		return problem.NotFound("no such consumer in the group", client)
	}
	return nil
}

// SeesPosition reports whether a broker group's log has a message at a position, and the user sees it. The Broker cannot
// tell which log a message is from, so the user must see the messages of all logs at that position.
func (t *TeamScope) SeesPosition(ctx context.Context, brokerGroup string, position int64) bool {
	all := t.broker.MessagesAt(ctx, position)
	return !t.isRemote(brokerGroup) && len(all) > 0 && len(Only(all, t.seesRaw)) == len(all)
}

// isRemote reports whether this node has no replica of a broker group, and so cannot check its messages.
func (t *TeamScope) isRemote(brokerGroup string) bool {
	return slices.ContainsFunc(t.broker.InspectNode().Groups,
		func(g inspect.BrokerGroup) bool { return g.Name == brokerGroup && g.Elsewhere })
}

// MayLookUp returns an error unless the user sees the message that the broker finds for an ID. The broker takes the
// position from anything that looks like an offset message ID.
func (t *TeamScope) MayLookUp(ctx context.Context, brokerGroup, id string) error {
	_, found := (&fromlog.MessageStore{Broker: teamBroker{t}}).Stored(ctx, id, nil)
	if _, position, err := message.ParseOffsetID(id); found && err == nil && len(t.broker.MessagesAt(ctx, position)) > 0 {
		found = t.SeesPosition(ctx, brokerGroup, position)
	}
	if !found || t.isRemote(brokerGroup) {
		return problem.NotFound("no such message on this node", id)
	}
	return nil
}

// SeesLetter reports whether a dead letter exists, and is from a topic that the user sees.
func (t *TeamScope) SeesLetter(letters sources.Letters, group string, l api.LetterRef) bool {
	list, err := letters.DeadLetters(l.Broker, group, l.Offset, 1)
	return err == nil && len(list.Letters) > 0 && list.Letters[0].Offset == l.Offset && t.SeesTopic(list.Letters[0].Topic)
}

// MayPost returns an error unless the user may record an event about a topic and a consumer group. An event about
// neither would appear on everyone's pages.
func (t *TeamScope) MayPost(topic, group string) error {
	switch {
	case group == "" && topic == "":
		return denied("a team user's change must name a topic or a consumer group")
	case group == "":
		return t.Require(sources.RightUpdate, api.KindTopic, topic)
	case topic != "" && !t.SeesTopic(topic):
		return t.Require(sources.AnyRight, api.KindTopic, topic)
	}
	return t.Require(sources.RightUpdate, api.KindGroup, group)
}
