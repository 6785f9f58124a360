package grpcapi

import (
	"maps"
	"slices"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Limits on the summary of a client's settings that the console shows. Truncated lists report how
// many items were omitted.
const (
	maxSummaryBytes      = 16 << 10 // total bytes of a client's topics and expressions, and of its properties
	maxSummaryItems      = 100      // items in a list of topics, subscriptions, delays or properties
	maxSummaryExpression = 1 << 10  // bytes of an expression or of a property's value
	maxSummaryName       = 255      // bytes of a name, platform or host name
)

// summarize converts the settings that were returned to a client into the form that the console shows.
func (s *Server) summarize(a *pb.Settings, givenAt int64) *inspect.ClientSettings {
	ua := a.GetUserAgent()
	out := &inspect.ClientSettings{
		GivenAt: givenAt, ClientType: a.GetClientType().String(), RequestTimeout: inMillis(a.GetRequestTimeout()),
		UserAgent: inspect.UserAgent{Version: inspect.Cut(ua.GetVersion(), maxLabelBytes),
			Platform: inspect.Cut(ua.GetPlatform(), maxSummaryName), Hostname: inspect.Cut(ua.GetHostname(), maxSummaryName)},
		Backoff: summarizeBackoff(a.GetBackoffPolicy()),
	}
	if ua.GetLanguage() != pb.Language_LANGUAGE_UNSPECIFIED {
		out.UserAgent.Language = ua.GetLanguage().String()
	}
	if p := a.GetPublishing(); p != nil {
		out.Publishing = s.summarizePublishing(p)
	}
	if sub := a.GetSubscription(); sub != nil {
		out.Subscription = s.summarizeSubscription(sub)
	}
	out.Properties, out.PropertiesOmitted = summarizeProperties(clientProperties(a))
	return out
}

// clientProperties decodes the map client_properties, which the Go SDK's definition of Settings does not have yet. It
// skips a malformed entry, because the client works without its properties.
func clientProperties(s *pb.Settings) map[string]string {
	const propertiesField, keyField, valueField = 9, 1, 2
	all := map[string]string{}
	fields(s.ProtoReflect().GetUnknown(), func(field protowire.Number, entry []byte, _ uint64) bool {
		if field != propertiesField {
			return true
		}
		var key, value string
		wellFormed := fields(entry, func(field protowire.Number, text []byte, _ uint64) bool {
			switch field {
			case keyField:
				key = strings.ToValidUTF8(string(text), "\ufffd")
			case valueField:
				value = strings.ToValidUTF8(string(text), "\ufffd")
			}
			return true
		})
		if wellFormed && key != "" {
			all[key] = value
		}
		return true
	})
	return all
}

// summarizeProperties keeps all properties that the Java SDK can send, which are at most 32 with 4 KiB in total.
func summarizeProperties(all map[string]string) (kept map[string]string, omitted int) {
	if len(all) == 0 {
		return nil, 0
	}
	kept = map[string]string{}
	left := maxSummaryBytes
	for _, key := range slices.Sorted(maps.Keys(all)) {
		name, value := inspect.Cut(key, maxSummaryName), inspect.Cut(all[key], maxSummaryExpression)
		left -= len(name) + len(value)
		if left < 0 || len(kept) == maxSummaryItems {
			break
		}
		kept[name] = value
	}
	return kept, len(all) - len(kept)
}

func summarizeBackoff(p *pb.RetryPolicy) *inspect.Backoff {
	if p == nil {
		return nil
	}
	b := &inspect.Backoff{MaxAttempts: p.GetMaxAttempts(), Delays: []int64{}}
	if e := p.GetExponentialBackoff(); e != nil {
		b.Strategy, b.Initial, b.Max, b.Multiplier = "exponential", inMillis(e.GetInitial()), inMillis(e.GetMax()),
			e.GetMultiplier()
	}
	if c := p.GetCustomizedBackoff(); c != nil {
		next := c.GetNext()
		kept := next[:min(len(next), maxSummaryItems)]
		b.Strategy, b.DelaysOmitted = "customized", len(next)-len(kept)
		for _, d := range kept {
			b.Delays = append(b.Delays, inMillis(d))
		}
	}
	return b
}

func (s *Server) summarizePublishing(p *pb.Publishing) *inspect.Publishing {
	out := &inspect.Publishing{Topics: []string{}, MaxBodyBytes: p.GetMaxBodySize(),
		ValidateMessageType: p.GetValidateMessageType()}
	left := maxSummaryBytes
	for i, t := range p.GetTopics() {
		name := inspect.Cut(s.topicName(t), maxSummaryName)
		left -= len(name)
		if left < 0 || i == maxSummaryItems {
			out.TopicsOmitted = len(p.GetTopics()) - i
			break
		}
		out.Topics = append(out.Topics, name)
	}
	return out
}

func (s *Server) summarizeSubscription(sub *pb.Subscription) *inspect.Subscribed {
	out := &inspect.Subscribed{
		Group: inspect.Cut(s.groupName(sub.GetGroup()), maxSummaryName), FIFO: sub.GetFifo(),
		ReceiveBatchSize: sub.GetReceiveBatchSize(),
		LongPolling:      inMillis(sub.GetLongPollingTimeout()), Subscriptions: []inspect.Subscription{},
	}
	left := maxSummaryBytes
	for i, e := range sub.GetSubscriptions() {
		kind, expression := expressionOf(e.GetExpression())
		one := inspect.Subscription{Topic: inspect.Cut(s.topicName(e.GetTopic()), maxSummaryName), Type: kind,
			Expression: inspect.Cut(expression, maxSummaryExpression)}
		left -= len(one.Topic) + len(one.Expression)
		if left < 0 || i == maxSummaryItems {
			out.SubscriptionsOmitted = len(sub.GetSubscriptions()) - i
			break
		}
		out.Subscriptions = append(out.Subscriptions, one)
	}
	return out
}

func inMillis(d *durationpb.Duration) int64 { return d.AsDuration().Milliseconds() }
