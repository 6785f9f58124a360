package teams

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// teamBroker is the Broker as a team user sees it. It does not embed the Broker, so that a new method cannot bypass it.
// It never modifies a result of the Broker, which other requests may share.
type teamBroker struct{ t *TeamScope }

// InspectNode returns the node's identity and the state of its broker groups, without any totals.
func (b teamBroker) InspectNode() inspect.Node {
	n := b.t.broker.InspectNode()
	return inspect.Node{Cluster: n.Cluster, Broker: n.Broker, NodeID: n.NodeID, Version: n.Version, Roles: n.Roles,
		StartedAt: n.StartedAt, Now: n.Now, StoreHost: n.StoreHost, NameServer: n.NameServer, GRPC: n.GRPC, Term: n.Term,
		Leader: n.Leader, SyncMode: n.SyncMode, LogSince: n.LogSince, Stopped: n.Stopped, ClockJump: n.ClockJump,
		Groups: Only(n.Groups, func(g *inspect.BrokerGroup) bool {
			g.CommitIndex, g.AppliedIndex, g.LogEndPos = 0, 0, 0
			g.Members = Only(g.Members, func(m *inspect.BrokerMember) bool { m.MatchIndex = 0; return true })
			return true
		})}
}

// TrailStatus returns the status of the trail as the request's user may see it. A team user gets no totals, and not the
// last error, which can quote a row.
func TrailStatus(ctx context.Context, s trail.Status) trail.Status {
	if TeamOf(ctx) != nil {
		s.RowsShipped, s.LagEntries, s.LastError, s.LastErrorMicros = 0, 0, "", 0
	}
	return s
}

// DeletesAt implements Retention.
func (b teamBroker) DeletesAt(group, topic string, storedMillis int64) int64 {
	if r, ok := b.t.broker.(sources.Retention); ok {
		return r.DeletesAt(group, topic, storedMillis)
	}
	return 0
}

func (b teamBroker) InspectTopics() []inspect.Topic {
	return Only(b.t.broker.InspectTopics(), func(topic *inspect.Topic) bool { return topic.Restrict(b.t) })
}

func (b teamBroker) InspectGroups() []inspect.Group {
	return Only(b.t.broker.InspectGroups(), func(g *inspect.Group) bool { return g.Restrict(b.t) })
}

func (b teamBroker) InspectClients() []inspect.Client {
	return Only(b.t.broker.InspectClients(), b.t.restrictClient)
}

func (b teamBroker) InspectTopic(name string) (inspect.Topic, bool) {
	if topic, ok := b.t.broker.InspectTopic(name); ok && topic.Restrict(b.t) {
		return topic, true
	}
	return inspect.Topic{}, false
}

func (b teamBroker) InspectGroup(name string) (inspect.Group, bool) {
	if g, ok := b.t.broker.InspectGroup(name); ok && g.Restrict(b.t) {
		return g, true
	}
	return inspect.Group{}, false
}

func (b teamBroker) InspectLite(parent, name string) []inspect.Queue {
	if !b.t.SeesTopic(parent) {
		return nil
	}
	return b.t.broker.InspectLite(parent, name)
}

func (b teamBroker) InspectLiteQueue(broker, group, parent string, queueID int32) (inspect.GroupQueue, bool) {
	q, ok := b.t.broker.InspectLiteQueue(broker, group, parent, queueID)
	if !ok || !b.t.SeesGroup(group) || !q.Restrict(b.t) {
		return inspect.GroupQueue{}, false
	}
	return q, true
}

func (b teamBroker) InspectClient(id, addr string) (inspect.ClientDetail, bool) {
	t := b.t
	d, ok := t.broker.InspectClient(id, addr)
	if !ok || !t.restrictClient(&d.Client) {
		return inspect.ClientDetail{}, false
	}
	d.Consumes = Only(d.Consumes, func(c *inspect.Consuming) bool {
		c.Subscriptions = inspect.VisibleSubscriptions(t, c.Subscriptions)
		return t.SeesGroup(c.Group)
	})
	if d.Settings == nil {
		return d, true
	}
	s := *d.Settings
	if s.Publishing != nil {
		s.Publishing = new(*s.Publishing)
		s.Publishing.Topics = Only(s.Publishing.Topics, func(name *string) bool { return t.SeesTopic(*name) })
	}
	if s.Subscription != nil && t.SeesGroup(s.Subscription.Group) {
		s.Subscription = new(*s.Subscription)
		s.Subscription.Subscriptions = inspect.VisibleSubscriptions(t, s.Subscription.Subscriptions)
	} else {
		s.Subscription = nil
	}
	d.Settings = &s
	return d, true
}

func (b teamBroker) MessagesAt(ctx context.Context, position int64) [][]byte {
	return Only(b.t.broker.MessagesAt(ctx, position), b.t.seesRaw)
}

func (b teamBroker) Find(ctx context.Context, topic, key string, unique bool) ([][]byte, error) {
	found, err := b.t.broker.Find(ctx, topic, key, unique)
	return Only(found, b.t.seesRaw), err
}

func (b teamBroker) Read(broker, topic string, queue int32, from int64, most int) ([]message.View, error) {
	read, err := b.t.broker.Read(broker, topic, queue, from, most)
	return Only(read, func(v *message.View) bool { return b.t.SeesMessage(*v) }), err
}

func (t *TeamScope) seesRaw(raw *[]byte) bool {
	v, err := message.Parse(*raw)
	return err == nil && t.SeesMessage(v)
}

// SeesMessage reports whether the user sees a stored message. For a retry or dead letter, it must see both the consumer
// group and the topic from which the group consumed the message.
func (t *TeamScope) SeesMessage(v message.View) bool {
	m := fromlog.FromLog(v, inspect.Node{})
	return t.SeesTopic(string(v.Destination())) && (m.OriginTopic == "" || t.SeesTopic(m.OriginTopic)) &&
		(m.PopGroup == "" || t.SeesGroup(m.PopGroup))
}

// SeesAllTopicsOf reports whether a consumer group exists, and the user sees every topic that it subscribes to or has
// an offset in. Unlike Group.HiddenTopics, that includes the topics to which it no longer subscribes.
func (t *TeamScope) SeesAllTopicsOf(group string) bool {
	g, ok := t.broker.InspectGroup(group)
	return ok && len(inspect.VisibleSubscriptions(t, g.Subscriptions)) == len(g.Subscriptions) &&
		!slices.ContainsFunc(g.Queues, func(q inspect.GroupQueue) bool { return !t.SeesTopic(q.Topic) })
}

// restrictClient keeps a client that consumes or produces in a visible group.
func (t *TeamScope) restrictClient(c *inspect.Client) bool {
	visible := func(name *string) bool { return t.SeesGroup(*name) }
	c.ConsumerOf, c.ProducerOf = Only(c.ConsumerOf, visible), Only(c.ProducerOf, visible)
	return len(c.ConsumerOf)+len(c.ProducerOf) > 0
}
