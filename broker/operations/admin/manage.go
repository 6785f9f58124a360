package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Manager returns a manager whose steps send their requests through a. They leave descriptions to the manage.Batch.
func (a Client) Manager() manage.Manager {
	a.inBatch = true
	return manage.Manager{Brokers: &a}
}

// Catalog and the following methods implement manage.Brokers.
func (a *Client) Catalog(in *inspect.BrokerGroup, only []string) (manage.Catalog, error) {
	s := NewSettings()
	err := s.Add(in.Name, func(code int32, fields ...rpc.Field) ([]byte, error) {
		return RequestGroup(in, code, nil, append(fields, rpc.Field{Name: wire.OnlyField, Value: strings.Join(only, " ")})...)
	})
	return manage.Catalog{Topics: valuesOf(s.Topics), Groups: valuesOf(s.Groups), SystemTopics: s.System,
		TopicCount: s.total.topics, GroupCount: s.total.groups}, err
}

func valuesOf[T any](all map[string]*Merged[T]) map[string]T {
	values := make(map[string]T, len(all))
	for name, m := range all {
		values[name] = m.Value
	}
	return values
}

func (a *Client) InspectTopics(in *inspect.BrokerGroup, name string) ([]inspect.Topic, error) {
	return request[[]inspect.Topic](in, wire.InspectTopics, rpc.Field{Name: "topic", Value: name})
}

func (a *Client) PreviewExpiry(in *inspect.BrokerGroup, name string, keepFor time.Duration) ([]inspect.TopicPreview, error) {
	return request[[]inspect.TopicPreview](in, wire.InspectTopics, rpc.Field{Name: "topic", Value: name},
		Number(inspect.PreviewKeepFor, keepFor.Milliseconds()))
}

func (a *Client) PreviewOrder(in *inspect.BrokerGroup, name string) ([]inspect.TopicPreview, error) {
	return request[[]inspect.TopicPreview](in, wire.InspectTopics, rpc.Field{Name: "topic", Value: name},
		rpc.Field{Name: inspect.PreviewOrder, Value: "true"})
}

func (a *Client) PreviewDeletion(in *inspect.BrokerGroup, name string) ([]inspect.TopicPreview, error) {
	return request[[]inspect.TopicPreview](in, wire.InspectTopics, rpc.Field{Name: "topic", Value: name},
		rpc.Field{Name: inspect.PreviewDeletion, Value: "true"})
}

func (a *Client) InspectGroup(in *inspect.BrokerGroup, name string) (inspect.Group, error) {
	g, err := request[inspect.Group](in, wire.InspectGroup, rpc.Field{Name: "consumerGroup", Value: name})
	if r, ok := errors.AsType[*BrokerError](err); ok && r.Code == service.CodeSubscriptionGroupMissing {
		return inspect.Group{}, nil
	}
	return g, err
}

func (a *Client) PutTopicIn(in *inspect.BrokerGroup, t *catalog.Topic) error {
	return PutTopic(in, *t, Queues{Force: true}, a.Actor()) // the plan has checked the order
}

func (a *Client) PutGroupIn(in *inspect.BrokerGroup, g *catalog.Group) error {
	return PutGroup(in, g, a.Actor())
}

// deletion returns the fields of a request that deletes a topic or consumer group.
func (a *Client) deletion(field, name string) []rpc.Field {
	fields := []rpc.Field{{Name: field, Value: name}, a.Actor()}
	if a.inBatch {
		fields = append(fields, rpc.Field{Name: manage.InBatchField, Value: "true"})
	}
	return fields
}

// request sends a request to a broker group and decodes the response.
func request[T any](to *inspect.BrokerGroup, code int32, fields ...rpc.Field) (v T, err error) {
	b, err := RequestGroup(to, code, nil, fields...)
	if err == nil {
		err = json.Unmarshal(b, &v)
	}
	if err != nil {
		return v, fmt.Errorf("%s: %w", to.Name, err)
	}
	return v, nil
}

// ParseMetadata reads the file that "mqadmin exportMetadata" writes. It also reads a broker's topics.json and
// subscriptionGroup.json, which have the same tables.
func (a Client) ParseMetadata(file []byte) (out manage.ParsedDefinitions, err error) {
	var source struct {
		Topics map[string]catalog.Topic `json:"topicConfigTable"`
		// Only the export of a whole cluster has a time. It adds up the queues of all brokers.
		ExportTime int64 `json:"exportTime"`
	}
	var groups map[string]catalog.Group
	if err = wire.Unmarshal(file, &source); err == nil {
		groups, err = DecodeGroups(file)
	}
	if err != nil {
		return out, &BrokerError{Code: service.CodeInvalidParameter, Text: fmt.Sprintf("invalid JSON: %v", err)}
	}
	if len(source.Topics)+len(groups) == 0 {
		return out, &BrokerError{Code: service.CodeInvalidParameter,
			Text: "it has no entries in topicConfigTable or subscriptionGroupTable"}
	}
	if n := len(source.Topics) + len(groups); n > manage.MaxBatchEntries {
		return out, &BrokerError{Code: service.CodeInvalidParameter,
			Text: fmt.Sprintf("it has %d entries, and the limit is %d", n, manage.MaxBatchEntries)}
	}
	out, err = a.Manager().Convert(source.Topics, groups)
	out.QueuesAreTotals = source.ExportTime != 0 && len(out.Topics) > 0
	return out, err
}
