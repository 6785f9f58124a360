package remoting

import (
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// allTopicConfig handles GET_ALL_TOPIC_CONFIG. The response body is a
// TopicConfigAndMappingSerializeWrapper with all topics, unless the request asks for a part of them.
func allTopicConfig(c *conn, call *rpc.Call, f *wire.Frame) {
	a := c.s.svc.Admin
	body := map[string]any{"dataVersion": dataVersion{}, "mappingDataVersion": dataVersion{},
		"topicQueueMappingDetailMap": map[string]any{}, "topicQueueMappingInfoMap": map[string]any{}}
	topics := listing[catalog.Topic]{a.TopicCount(), topicsPerPage, a.Topics, a.Topic, func(t catalog.Topic) string { return t.Name }}
	v := c.viewer()
	if v != nil {
		topics = topics.only(v.SeesTopic)
	}
	table := topics.part(f, body)
	for name, t := range table {
		if v != nil {
			t.Attributes = inspect.VisibleAttributes(v, t.Name, t.Attributes)
			table[name] = t
		}
	}
	body["topicConfigTable"] = table
	call.JSON(body, rpc.Field{Name: "totalTopicNum", Value: strconv.Itoa(topics.count)})
}

// A broker group can have more topics and consumer groups than fit in one response.
const (
	topicsPerPage = 20_000
	groupsPerPage = 10_000
)

// A listing gives access to the topics or to the consumer groups.
type listing[T any] struct {
	count, perPage int
	all            func() []T // sorted by name
	one            func(name string) (T, bool)
	name           func(T) string
}

// only returns the listing of the entries whose names are visible.
func (l listing[T]) only(visible func(name string) bool) listing[T] {
	kept := slices.DeleteFunc(slices.Clone(l.all()), func(v T) bool { return !visible(l.name(v)) })
	one := func(name string) (v T, ok bool) {
		if !visible(name) {
			return v, false
		}
		return l.one(name)
	}
	return listing[T]{len(kept), l.perPage, func() []T { return kept }, one, l.name}
}

// part returns the entries that a request asks for. It sets wire.PageField or wire.OnlyField in the response's body.
func (l listing[T]) part(f *wire.Frame, body map[string]any) map[string]T {
	table := map[string]T{}
	if only := f.String(wire.OnlyField); only != "" {
		for name := range strings.FieldsSeq(only) {
			if v, ok := l.one(name); ok {
				table[name] = v
			}
		}
		body[wire.OnlyField] = l.count - len(table)
		return table
	}
	all := l.all()
	if from := f.String(wire.PageField); from != "" {
		i, _ := slices.BinarySearchFunc(all, from, func(v T, from string) int { return strings.Compare(l.name(v), from) })
		if all = all[i:]; len(all) > l.perPage {
			all, body[wire.PageField] = all[:l.perPage], l.name(all[l.perPage])
		}
	}
	for _, v := range all {
		table[l.name(v)] = v
	}
	return table
}
