package remoting

import (
	"encoding/json"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// updateTopicList handles UPDATE_AND_CREATE_TOPIC_LIST, the batch form of updateTopic. The body is
// {"topicConfigList":[TopicConfig]}, and omitted settings get RocketMQ's defaults. System topics and invalid
// attributes are rejected before any topic is changed. After any other error, the topics earlier in the list remain
// changed.
func updateTopicList(c *conn, call *rpc.Call, f *wire.Frame) {
	start := time.Now()
	name, err := c.changeTopics(f)
	c.s.svc.Admin.ObserveTopicChange(start, name, err)
	c.done(call, err)
}

// changeTopics creates or updates the listed topics. It stops at the first error and returns the
// name of the topic that caused it.
func (c *conn) changeTopics(f *wire.Frame) (name string, rejection *service.Error) {
	var body struct {
		Topics []json.RawMessage `json:"topicConfigList"`
	}
	err := wire.Unmarshal(f.Body, &body)
	topics := make([]catalog.Topic, len(body.Topics))
	for i := range topics {
		topics[i] = catalog.NewTopic("", 16)
		if err == nil {
			err = wire.Unmarshal(body.Topics[i], &topics[i])
		}
	}
	if err != nil {
		return "", service.Reject(service.CodeSystemError, "cannot parse topic settings: %v", err)
	}
	for i := range topics {
		t := &topics[i]
		if c.s.svc.IsSystemTopic(t.Name) {
			return t.Name, service.Reject(service.CodeInvalidParameter, "The topic[%s] is conflict with system topic.",
				t.Name)
		}
		old, wanted := c.s.svc.Admin.BaseTopic(t.Name), t.Attributes
		if t.Attributes, rejection = changeAttributes(setting.Topics, old.Attributes, wanted); rejection != nil {
			return t.Name, rejection
		}
		if rejection = c.s.svc.CheckOrder(t); rejection != nil {
			return t.Name, rejection
		}
		// Without a plus sign, an unchanged value was merely read and written back.
		if wanted["+"+catalog.ReserveTime] != "" || t.Attributes[catalog.ReserveTime] != old.Attributes[catalog.ReserveTime] {
			c.s.svc.Admin.HonorReserveTime(t)
		}
	}
	ctx, cancel := c.changeContext(f)
	defer cancel()
	for _, t := range topics {
		if rejection := c.s.svc.Admin.PutTopic(ctx, t); rejection != nil {
			return t.Name, rejection
		}
	}
	return "", nil
}
