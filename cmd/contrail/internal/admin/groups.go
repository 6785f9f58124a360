package admin

import (
	"encoding/json"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

func PutGroup(in *inspect.BrokerGroup, config *catalog.Group) error {
	body, err := json.Marshal(config)
	if err == nil {
		_, err = AskGroup(in, wire.UpdateGroup, body)
	}
	return err
}
