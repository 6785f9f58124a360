package grpcapi

import (
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
)

// Defaults and limits for client settings. The retry defaults are those of RocketMQ's
// GrpcClientSettingsManager.
const (
	sendAttempts       = 3
	sendInitialBackoff = 10 * time.Millisecond
	sendMaxBackoff     = time.Second
	maxClientTopics    = 1000      // topics or subscriptions per client
	maxSettingsBytes   = 256 << 10 // every node keeps the settings for the life of the client

	consumesPassively, consumesActively = "CONSUME_PASSIVELY", "CONSUME_ACTIVELY"
	clustering, fromLast                = "CLUSTERING", "CONSUME_FROM_LAST_OFFSET"
)

// completeSettings returns a copy of the client's settings, with the values that the broker decides
// filled in.
func (s *Server) completeSettings(settings *pb.Settings) *pb.Settings {
	a := proto.Clone(settings).(*pb.Settings)
	a.Metric = &pb.Metric{}
	if p := a.GetPublishing(); p != nil {
		p.MaxBodySize, p.ValidateMessageType = int32(s.maxBody()), true
		a.BackoffPolicy = &pb.RetryPolicy{MaxAttempts: sendAttempts,
			Strategy: &pb.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &pb.ExponentialBackoff{
				Initial: durationpb.New(sendInitialBackoff), Max: durationpb.New(sendMaxBackoff), Multiplier: 2,
			}}}
		return a
	}
	sub := a.GetSubscription()
	g := s.groupSettings(s.groupName(sub.GetGroup()), s.subscribedTopics(sub)...)
	sub.Fifo, sub.ReceiveBatchSize, sub.LongPollingTimeout = &g.ConsumeMessageOrderly,
		proto.Int32(s.o.Consuming.ReceiveMax),
		durationpb.New(s.o.Consuming.PollMax)
	if of := lite.GroupOf(&g); of.Parent != "" {
		sub.LiteSubscriptionQuota, sub.MaxLiteTopicSize = proto.Int32(int32(of.Quota)), proto.Int32(lite.NameMax)
	}
	a.BackoffPolicy = backoffOf(&g)
	limitBackoff(a.BackoffPolicy, s.o.MaxRetryDelay)
	adaptBackoff(a.BackoffPolicy, settings.GetUserAgent())
	return a
}

func (s *Server) maxBody() int {
	if all := s.o.Members(); len(all) > 0 {
		return all[0].Service.MaxMessage()
	}
	return 0
}

// groupSettings returns a consumer group's settings, or the defaults if no broker group has it yet. The group is ordered if one of
// the topics that it consumes makes it so, even if this node's catalog does not show that yet; see ensureGroup.
func (s *Server) groupSettings(name string, topics ...string) catalog.Group {
	g := catalog.NewGroup(name)
	for _, m := range s.o.Members() {
		if stored, ok := m.group(name); ok {
			g = stored
			break
		}
	}
	g.ConsumeMessageOrderly = g.ConsumeMessageOrderly || s.orderingTopic(&g, topics...) != nil
	return g
}

// orderingTopic returns one of the topics for which g must become ordered, or nil.
func (s *Server) orderingTopic(g *catalog.Group, topics ...string) *catalog.Topic {
	for _, name := range topics {
		for _, m := range s.o.Members() {
			t, ok := m.topic(name)
			if ok && g.NeedsOrderFor(&t) {
				return new(t)
			}
			if ok { // the other broker groups have the same type
				break
			}
		}
	}
	return nil
}

func (s *Server) subscribedTopics(sub *pb.Subscription) (topics []string) {
	for _, e := range sub.GetSubscriptions() {
		topics = append(topics, s.topicName(e.GetTopic()))
	}
	return topics
}

// backoffOf returns the group's retry policy. It always sets a strategy, because SDKs require one.
func backoffOf(g *catalog.Group) *pb.RetryPolicy {
	settings := &pb.RetryPolicy{MaxAttempts: min(g.Retries(), catalog.UnlimitedRetries) + 1}
	if e, ok := delivery.Exponential(g); ok {
		settings.Strategy = &pb.RetryPolicy_ExponentialBackoff{ExponentialBackoff: &pb.ExponentialBackoff{
			Initial: millis(e.InitialMillis), Max: millis(e.MaxMillis), Multiplier: float32(e.Multiplier),
		}}
		return settings
	}
	var next []*durationpb.Duration
	for _, n := range delivery.RetryDelays(g) {
		next = append(next, millis(n))
	}
	settings.Strategy = &pb.RetryPolicy_CustomizedBackoff{CustomizedBackoff: &pb.CustomizedBackoff{Next: next}}
	return settings
}

func millis(n int64) *durationpb.Duration { return durationpb.New(time.Duration(n) * time.Millisecond) }

// heartbeatOf converts a client's settings to a heartbeat for the registries. A gRPC producer has
// no producer group, so its topics are used as group names.
func (s *Server) heartbeatOf(id string, settings *pb.Settings) *group.Heartbeat {
	hb := &group.Heartbeat{ClientID: id}
	if p := settings.GetPublishing(); p != nil {
		for _, t := range p.GetTopics() {
			hb.Producers = append(hb.Producers, group.ProducerData{Group: s.topicName(t)})
		}
		return hb
	}
	sub := settings.GetSubscription()
	c := group.ConsumerData{Group: s.groupName(sub.GetGroup()), ConsumeType: consumesPassively, Model: clustering,
		FromWhere: fromLast}
	if isSimpleConsumer(settings.GetClientType()) {
		c.ConsumeType = consumesActively
	}
	for _, e := range sub.GetSubscriptions() {
		kind, expression := expressionOf(e.GetExpression())
		c.Subscriptions = append(c.Subscriptions,
			group.Subscription{Topic: s.topicName(e.GetTopic()), Expression: expression, Type: kind})
	}
	hb.Consumers = []group.ConsumerData{c}
	return hb
}

func expressionOf(f *pb.FilterExpression) (kind, expression string) {
	kind, expression = "TAG", f.GetExpression()
	if f.GetType() == pb.FilterType_SQL {
		kind = "SQL92"
	}
	if expression == "" {
		expression = "*"
	}
	return kind, expression
}

// checkSettings validates a client's settings.
func (s *Server) checkSettings(settings *pb.Settings) *pb.Status {
	switch {
	case proto.Size(settings) > maxSettingsBytes:
		return statusf(pb.Code_BAD_REQUEST, "settings of %d bytes exceed the limit of %d", proto.Size(settings), maxSettingsBytes)
	case settings.GetPublishing() != nil:
		if n := len(settings.GetPublishing().GetTopics()); n > maxClientTopics {
			return statusf(pb.Code_BAD_REQUEST, "settings with %d topics exceed the limit of %d", n, maxClientTopics)
		}
		for _, t := range settings.GetPublishing().GetTopics() {
			if _, st := s.checkTopic(t); st != nil {
				return st
			}
		}
	case settings.GetSubscription() != nil:
		if _, st := s.checkGroup(settings.GetSubscription().GetGroup()); st != nil {
			return st
		}
		if n := len(settings.GetSubscription().GetSubscriptions()); n > maxClientTopics {
			return statusf(pb.Code_BAD_REQUEST, "settings with %d subscriptions exceed the limit of %d", n, maxClientTopics)
		}
		return s.checkMode(settings)
	default:
		return statusf(pb.Code_BAD_REQUEST, "there is no publishing or subscription data in settings")
	}
	return nil
}
