package remoting

import (
	"strconv"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// allTopicConfig handles GET_ALL_TOPIC_CONFIG. The response body is a
// TopicConfigAndMappingSerializeWrapper with all topics on one page.
func allTopicConfig(c *conn, call *rpc.Call, _ *wire.Frame) {
	table := map[string]catalog.Topic{}
	for _, t := range c.s.svc.Admin.Topics() {
		table[t.Name] = t
	}
	call.JSON(map[string]any{
		"dataVersion": dataVersion{}, "mappingDataVersion": dataVersion{}, "topicConfigTable": table,
		"topicQueueMappingDetailMap": map[string]any{}, "topicQueueMappingInfoMap": map[string]any{},
	}, rpc.Field{Name: "totalTopicNum", Value: strconv.Itoa(len(table))})
}
