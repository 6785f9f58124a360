package admin

import (
	"encoding/json"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// InitOffsets initializes consumer offsets in a broker group to which the topic was just added. Each
// consumer group that has offsets for the topic in the source broker group starts at offset 0, so
// that a group that is offline does not miss messages stored in the meantime.
func InitOffsets(all []inspect.BrokerGroup, source string, to *inspect.BrokerGroup, t *catalog.Topic) error {
	i := slices.IndexFunc(all, func(g inspect.BrokerGroup) bool { return g.Name == source })
	if i < 0 {
		return nil
	}
	topic := rpc.Field{Name: "topic", Value: t.Name}
	b, err := RequestGroup(&all[i], wire.TopicConsumeByWho, nil, topic)
	if err != nil {
		return err
	}
	var consumers struct {
		Groups []string `json:"groupList"`
	}
	if err := json.Unmarshal(b, &consumers); err != nil {
		return err
	}
	for _, name := range consumers.Groups {
		group := rpc.Field{Name: "consumerGroup", Value: name}
		tracked, err := hasOffsets(&all[i], t.Name, group)
		if err != nil {
			return err
		}
		for id := 0; tracked && id < int(t.ReadQueues); id++ {
			_, err := RequestGroup(to, wire.UpdateConsumerOffset, nil, group, topic,
				rpc.Field{Name: "queueId", Value: strconv.Itoa(id)}, rpc.Field{Name: "commitOffset", Value: "0"})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// hasOffsets reports whether the broker stores offsets for the consumer group in the topic.
// Broadcasting clients store their own.
func hasOffsets(g *inspect.BrokerGroup, topic string, group rpc.Field) (bool, error) {
	b, err := RequestGroup(g, wire.InspectGroup, nil, group)
	if err != nil {
		return false, err
	}
	var found inspect.Group
	if err := json.Unmarshal(b, &found); err != nil {
		return false, err
	}
	has := func(q inspect.GroupQueue) bool { return q.Topic == topic && q.Committed >= 0 }
	return slices.ContainsFunc(found.Queues, has), nil
}
