package admin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Settings holds the topics and consumer groups of several brokers, by name. Topics and groups that the brokers create
// for their own use are left out.
type Settings struct {
	Topics map[string]*Merged[catalog.Topic]
	Groups map[string]*Merged[catalog.Group]
	System map[string]bool // names of the brokers' system topics
	Static map[string]bool // names of static topics, whose queues RocketMQ numbers across all brokers

	total struct{ topics, groups int } // in the last broker, including those that are left out
}

// Merged is one topic or consumer group, combined from all brokers that have it.
type Merged[T any] struct {
	Value   T        // if brokers differ, the topic with the most write queues or the first broker's group
	Brokers []string // names of the brokers that have it
	Differs bool
}

// NewSettings returns empty Settings.
func NewSettings() Settings {
	return Settings{Topics: map[string]*Merged[catalog.Topic]{}, Groups: map[string]*Merged[catalog.Group]{},
		System: map[string]bool{}, Static: map[string]bool{}}
}

// A Request sends a request without a body to one broker, and returns the body of the response.
type Request func(code int32, fields ...rpc.Field) ([]byte, error)

// RequestTo returns the Request for a broker group.
func RequestTo(g *inspect.BrokerGroup) Request {
	return func(code int32, fields ...rpc.Field) ([]byte, error) { return RequestGroup(g, code, nil, fields...) }
}

// Pages calls read with each page of a response. A broker that does not know wire.PageField has only one.
func (r Request) Pages(code int32, read func([]byte) error) error {
	for from := wire.FirstPage; ; {
		var page struct {
			Next string `json:"_ctrlPage"`
		}
		b, err := r(code, rpc.Field{Name: wire.PageField, Value: from})
		if err == nil {
			err = read(b)
		}
		if err != nil || json.Unmarshal(b, &page) != nil || page.Next <= from { // RocketMQ's JSON is not always valid
			return err
		}
		from = page.Next
	}
}

func decodeGroupsInto(all map[string]catalog.Group, body []byte) error {
	groups, err := DecodeGroups(body)
	maps.Copy(all, groups)
	return err
}

// Add fetches a broker's topics and consumer groups with request, and merges them into s.
func (s *Settings) Add(broker string, request Request) error {
	var topics struct {
		Table  map[string]catalog.Topic `json:"topicConfigTable"`
		Static map[string]struct{}      `json:"topicQueueMappingDetailMap"`
		More   int                      `json:"_ctrlOnly"`
	}
	var rest struct {
		More int `json:"_ctrlOnly"`
	}
	var system struct {
		Names []string `json:"topicList"`
	}
	groups := map[string]catalog.Group{}
	for _, part := range []struct {
		code int32
		read func([]byte) error
	}{
		{wire.AllTopicConfig, func(b []byte) error { return wire.Unmarshal(b, &topics) }},
		{wire.SystemTopicsBroker, func(b []byte) error { return wire.Unmarshal(b, &system) }},
		{wire.AllGroupConfig, func(b []byte) error { return cmp.Or(decodeGroupsInto(groups, b), wire.Unmarshal(b, &rest)) }},
	} {
		if err := request.Pages(part.code, part.read); err != nil {
			return fmt.Errorf("%s: %w", broker, err)
		}
	}
	s.total.topics, s.total.groups = len(topics.Table)+topics.More, len(groups)+rest.More
	for _, name := range append(system.Names, broker) { // each broker has a system topic named after itself
		s.System[name] = true
	}
	for name := range topics.Static {
		s.Static[name] = true
	}
	for name, t := range topics.Table {
		if _, owned := message.OwnerOf(name); !owned && !s.System[name] {
			merge(s.Topics, name, broker, t, func(current catalog.Topic) bool { return t.WriteQueues > current.WriteQueues })
		}
	}
	for name, g := range groups {
		if !service.IsSystemGroup(name) {
			merge(s.Groups, name, broker, g, func(catalog.Group) bool { return false })
		}
	}
	return nil
}

func merge[T any](all map[string]*Merged[T], name, broker string, value T, prefer func(current T) bool) {
	c := all[name]
	if c == nil {
		all[name] = &Merged[T]{Value: value, Brokers: []string{broker}}
		return
	}
	c.Brokers, c.Differs = append(c.Brokers, broker), c.Differs || !equalJSON(c.Value, value)
	if prefer(c.Value) {
		c.Value = value
	}
}

// equalJSON reports whether a and b have the same JSON encoding. Unlike a deep comparison, this can treat an empty map
// like the missing one that older brokers return.
func equalJSON(a, b any) bool {
	x, err := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err == nil && err2 == nil && bytes.Equal(x, y)
}
