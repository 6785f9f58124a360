package remoting

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// brokerConsumeStats handles GET_BROKER_CONSUME_STATS. The response body is a ConsumeStatsList,
// with one ConsumeStats per group and topic. If isOrder is true, only ordered topics are included.
func brokerConsumeStats(c *conn, call *rpc.Call, f *wire.Frame) {
	ordered := map[string]bool{}
	for _, t := range c.s.svc.Admin.Topics() {
		ordered[t.Name] = t.Order
	}
	lag, inFlight := int64(0), int64(0)
	body := fmt.Appendf(nil, `{"brokerAddr":%q,"consumeStatsList":[`, c.s.svc.Inspect.Node().StoreHost)
	v := c.viewer()
	groups := slices.DeleteFunc(slices.Clone(c.s.svc.Admin.Groups()), func(g catalog.Group) bool { return !v.SeesGroup(g.Name) })
	for n, entry := range groups {
		g, _ := c.s.svc.Inspect.Group(entry.Name)
		byTopic, topics := map[string][]inspect.GroupQueue{}, []string{}
		for _, q := range g.Queues {
			if f.Bool("isOrder", false) && !ordered[q.Topic] {
				continue
			}
			if byTopic[q.Topic] == nil {
				topics = append(topics, q.Topic)
			}
			byTopic[q.Topic] = append(byTopic[q.Topic], q)
			if o := consumeOffsetOf(&q); !q.Unsubscribed {
				lag, inFlight = lag+o.Broker-o.Consumer, inFlight+o.Pull-o.Consumer
			}
		}
		name, err := json.Marshal(g.Name)
		if n > 0 {
			body = append(body, ',')
		}
		body = append(append(append(body, '{'), name...), ":["...)
		keyOf := c.queueKeys(v, g.Name)
		for i, topic := range topics {
			if i > 0 {
				body = append(body, ',')
			}
			if err == nil {
				body, err = c.appendConsumeStats(body, g.Name, topic, byTopic[topic], keyOf)
			}
		}
		if err != nil {
			call.Fail(service.CodeSystemError, "cannot encode response: %v", err)
			return
		}
		body = append(body, "]}"...)
	}
	call.OK(fmt.Appendf(body, `],"totalDiff":%d,"totalInflightDiff":%d}`, lag, inFlight))
}

// appendConsumeStats appends a group's ConsumeStats for one topic to dst.
func (c *conn) appendConsumeStats(dst []byte, group, topic string, queues []inspect.GroupQueue,
	keyOf func(*inspect.GroupQueue) queueKey) ([]byte, error) {
	table := byQueue[consumeOffset]{}
	for i := range queues {
		table[keyOf(&queues[i])] = consumeOffsetOf(&queues[i])
	}
	dst, err := table.append(append(dst, `{"offsetTable":`...))
	perSecond := c.s.svc.Inspect.GroupGetsPerSecond(group, map[string]bool{topic: true})
	return fmt.Appendf(dst, `,"consumeTps":%.2f}`, perSecond), err
}
