package admin

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// PutGroup creates or updates a consumer group in a broker group.
func PutGroup(in *inspect.BrokerGroup, config *catalog.Group) error {
	body, err := json.Marshal(config)
	if err == nil {
		_, err = RequestGroup(in, wire.UpdateGroup, body)
	}
	return err
}
