package registrar

import (
	"time"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// Apache is a name server of Apache RocketMQ. Version 4 cannot update single topics, so use Registrar.Refresh with it
// instead of Registrar.Changed.
type Apache struct{ *Remote }

// NewApache returns the name server at addr. Its requests are not signed, because Apache's name server has no users.
func NewApache(addr string) Apache { return Apache{NewRemote(rpc.Client{Addr: addr})} }

// Register sends all topics under a new version. The name server ignores the topics of a version that it has seen, even
// if it saw it when the replica was a follower, whose topics it does not store.
func (a Apache) Register(m namesrv.Member, topics []catalog.Topic) error {
	body, err := registration(topics)
	if err != nil {
		return err
	}
	body.Topics.Version.Counter = time.Now().UnixNano()
	b, err := body.Encode()
	if err != nil {
		return err
	}
	return a.doLarge(wire.RegisterBroker, append(memberFields(m), rpc.Field{Name: "haServerAddr", Value: m.Addr}), b)
}

// Unregister also closes the connection.
func (a Apache) Unregister(m namesrv.Member) error {
	err := a.Remote.Unregister(m)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.client.Close()
	return err
}
